// Reads the problems of the cluster's clients: deadlocks, and services that are down or have lost instances.
import { can, collect, type Live, read, type Schemas, useLive } from "../api";
import { type Loss, readLosses } from "../events";

export interface ServiceIncident {
  name: string;
  /** Absent if the service has no instances. */
  listed?: Schemas["Registry.Service"] | undefined;
  loss?: Loss;
  /** True if the service has no healthy instance. */
  down: boolean;
}

export interface Incidents {
  deadlocks: Schemas["Locks.Cycle"][];
  /** The services that are down come first, and then those with the latest losses. */
  services: ServiceIncident[];
}

const POLL_MS = 3000;
const MAX_SERVICES = 20_000;

// The overview is polled and must keep working during an election, so these reads are always serializable.

async function readDeadlocks(signal: AbortSignal): Promise<Incidents["deadlocks"]> {
  const request = { cycles: true, holdersOnly: true, serializable: true, page: { limit: 1 } };
  return (await read("locks/inspect", request, signal)).cycles;
}

async function readServices(signal: AbortSignal): Promise<ServiceIncident[]> {
  const { items } = await collect(
    async (page) => {
      const list = await read("registry/services", { serializable: true, page }, signal);
      return [list.services, list.page];
    },
    { limit: MAX_SERVICES },
  );
  const incidents = new Map<string, ServiceIncident>();
  for (const listed of items) {
    const down = Number(listed.passing) + Number(listed.warning) === 0;
    incidents.set(listed.name, { name: listed.name, listed, down });
  }
  for (const loss of await readLosses(signal, true)) {
    const name = loss.service;
    incidents.set(name, { name, down: Number(loss.instances) === 0, ...incidents.get(name), loss });
  }
  const lastMs = ({ loss }: ServiceIncident) => Number(loss?.lastMs ?? 0);
  return [...incidents.values()]
    .filter(({ down, loss }) => down || loss)
    .sort((a, b) => Number(b.down) - Number(a.down) || lastMs(b) - lastMs(a));
}

export function useIncidents(): Live<Incidents> {
  const load = async (signal: AbortSignal) => {
    const [deadlocks, services] = await Promise.all([
      can("read", "locks") ? readDeadlocks(signal) : [],
      can("read", "services") ? readServices(signal) : [],
    ]);
    return { deadlocks, services };
  };
  return useLive(load, [], { everyMs: POLL_MS });
}
