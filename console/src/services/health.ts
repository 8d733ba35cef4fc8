// Describes the health of services and instances in words. The rules are in docs/guides/services.md.

import type { Response, Schemas } from "../api";
import type { Loss } from "../events";
import { type Tone, formatCount } from "../ui";

type Instance = Schemas["Registry.Instance"];
export type Routing = Response<"registry/resolve">["routing"];

export interface Status {
  label: string;
  tone: Tone;
}

/** The states in which instances are counted, worst first. */
export const STATES = ["critical", "warning", "maintenance", "passing"] as const;
export type State = (typeof STATES)[number];
export type Counts = Record<State, number>;

export const STATE_STATUS: Record<State, Status> = {
  critical: { label: "Critical", tone: "bad" },
  warning: { label: "Warning", tone: "warn" },
  maintenance: { label: "Maintenance", tone: "info" },
  passing: { label: "Passing", tone: "ok" },
};

/** Best first. */
const SERVICE_STATUS = {
  healthy: { label: "Healthy", tone: "ok" },
  warning: { label: "Warning", tone: "warn" },
  lostSome: { label: "Lost instances", tone: "warn" },
  degraded: { label: "Degraded", tone: "warn" },
  maintenance: { label: "In maintenance", tone: "warn" },
  failingOpen: { label: "Failing open", tone: "bad" },
  critical: { label: "Critical", tone: "bad" },
  unavailable: { label: "Unavailable", tone: "bad" },
  lostAll: { label: "All instances lost", tone: "bad" },
} satisfies Record<string, Status>;
const SEVERITIES: Status[] = Object.values(SERVICE_STATUS);

interface Health {
  counts: Counts;
  routing: Routing;
  loss?: Loss | undefined;
}

export function stateOf(instance: Instance): State {
  return instance.maintenance ? "maintenance" : instance.health;
}

export function countStates(instances: Instance[]): Counts {
  const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
  for (const instance of instances) counts[stateOf(instance)] += 1;
  return counts;
}

export function describeCounts(counts: Counts): string {
  const words = (state: State) =>
    `${formatCount(counts[state])} ${state === "maintenance" ? "in " : ""}${state}`;
  return STATES.filter((state) => counts[state] > 0)
    .map(words)
    .join(", ");
}

export function isHealthy(counts: Counts): boolean {
  return counts.passing + counts.warning > 0;
}

export function serviceStatus({ counts, routing, loss }: Health): Status {
  if (loss && Number(loss.instances) === 0) return SERVICE_STATUS.lostAll;
  if (routing === "failingOpen") return SERVICE_STATUS.failingOpen;
  if (routing === "unavailable")
    return counts.critical > 0 ? SERVICE_STATUS.unavailable : SERVICE_STATUS.maintenance;
  if (counts.critical > 0) return routing === "healthy" ? SERVICE_STATUS.degraded : SERVICE_STATUS.critical;
  if (loss) return SERVICE_STATUS.lostSome;
  return counts.warning > 0 ? SERVICE_STATUS.warning : SERVICE_STATUS.healthy;
}

/** 0 for a healthy service, and higher for worse problems. */
export function severity(health: Health): number {
  return SEVERITIES.indexOf(serviceStatus(health));
}

/** True if the instance would receive traffic while its service fails open. */
export function isFallback(instance: Instance): boolean {
  return !instance.maintenance && !instance.removed && instance.hasPassed && !instance.strictHealth;
}

export function isRoutable(instance: Instance, routing: Routing): boolean {
  if (routing === "failingOpen") return isFallback(instance);
  return !instance.maintenance && instance.health !== "critical";
}
