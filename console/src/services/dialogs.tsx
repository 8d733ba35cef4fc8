// The details of an instance, and the confirmation for starting or ending its maintenance.

import type { ComponentChildren } from "preact";
import { call } from "../api";
import {
  ActionDialog,
  Command,
  Dialog,
  Facts,
  LeaseLink,
  Notice,
  commandLine,
  formatDuration,
  formatName,
  formatTime,
  plural,
  toast,
} from "../ui";
import { Checks } from "./checks";
import { STATE_STATUS, isFallback, isRoutable } from "./health";
import type { Instance, InstanceListing } from "./registry";

interface Props {
  service: string;
  instance: Instance;
  onClose: () => void;
}

export function endpointOf({ address, port }: Instance): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}

function describeCheck({ check }: Instance): string {
  if (!check || check.kind === "none") return "";
  const duration = (words: string, ms: number | string) =>
    Number(ms) > 0 && `${words} ${formatDuration(Number(ms))}`;
  return [
    `${check.kind} ${check.path}`.trim(),
    check.port !== "" && `port ${check.port}`,
    duration(check.kind === "ttl" ? "critical without a mark for" : "every", check.intervalMs),
    duration("timeout", check.timeoutMs),
    duration("removed after", check.removeAfterMs),
  ]
    .filter(Boolean)
    .join(", ");
}

const MAINTENANCE_SOURCES = {
  operator: "Started by an operator",
  registration: "Set by the instance's registration",
  consulService: "Started through Consul's API",
  consulNode: "Started through Consul's API for the whole node",
};

function maintenanceLines({ maintenances }: Instance): string[] {
  const lines = maintenances.map(
    ({ source, reason }) => MAINTENANCE_SOURCES[source] + (reason && `: ${reason}`),
  );
  return lines.length > 0 ? lines : ["On"];
}

export function InstanceDialog({ service, instance, onClose }: Props) {
  const time = (unixMs: number | string) => (Number(unixMs) > 0 ? formatTime(unixMs) : "");
  const since = time(instance.healthSinceMs);
  const fields: [string, ...string[]][] = [
    ["Address", endpointOf(instance)],
    ["Named ports", ...instance.ports.map(({ name, port }) => `${name}=${port}`)],
    ["Health", STATE_STATUS[instance.health].label + (since && ` since ${since}`)],
    ["Check", describeCheck(instance)],
    ["Maintenance", ...(instance.maintenance ? maintenanceLines(instance) : ["Off"])],
    ["Strict health", instance.strictHealth ? "On" : "Off"],
    ["Zone", instance.zone],
    ["Version", instance.version],
    ["Weight", String(instance.weight)],
    ["Tags", ...instance.tags],
    ["Metadata", ...instance.metadata.map(({ key, value }) => `${key}=${value}`)],
    ["Registered", time(instance.sinceMs)],
  ];
  const facts = fields
    .filter(([, ...lines]) => lines.some(Boolean))
    .map(([label, ...lines]): [string, ComponentChildren] => [
      label,
      lines.map((line, index) => (
        <div key={index} class="wrap">
          {formatName(line)}
        </div>
      )),
    ]);
  return (
    <Dialog title={`Instance ${formatName(instance.id)}`} onClose={onClose}>
      <Facts
        items={[
          ...facts,
          ["Lease", Number(instance.lease) === 0 ? "None" : <LeaseLink id={instance.lease} />],
        ]}
      />
      <Checks service={service} instance={instance} />
      <Command args={commandLine("resolve", [service], ["--id", instance.id])} />
    </Dialog>
  );
}

export function MaintenanceDialog({
  service,
  instance,
  listing,
  onDone,
  onClose,
}: Props & { listing: InstanceListing; onDone: () => void }) {
  const maintenance = !instance.maintenance;
  const verb = maintenance ? "Start" : "End";
  const remains = instance.maintenances.some(({ source }) => source === "consulNode");
  const name = (
    <strong class="wrap">
      <bdi>{formatName(instance.id)}</bdi>
    </strong>
  );
  return (
    <ActionDialog
      title={`${verb} maintenance?`}
      confirm={`${verb} maintenance`}
      command={commandLine("maintenance", [service, instance.id, maintenance ? "on" : "off"])}
      run={() => call("registry/setMaintenance", { service, id: instance.id, maintenance })}
      onDone={() => {
        toast(
          remains
            ? "The instance is still in maintenance, because its node is."
            : `Maintenance has ${maintenance ? "started" : "ended"}.`,
        );
        onDone();
      }}
      onClose={onClose}
    >
      {maintenance ? (
        <>
          <p>
            Clients stop sending traffic to {name}. The instance stays in maintenance even if its process
            restarts.
          </p>
          {!listing.truncated && (
            <RemainingInstances others={listing.items.filter(({ id }) => id !== instance.id)} />
          )}
        </>
      ) : remains ? (
        <Notice tone="warn" title="The instance stays out of rotation">
          The node of {name} is in maintenance. To end that maintenance, run{" "}
          <code>consul maint -disable</code> on the node's host.
        </Notice>
      ) : (
        <p>
          The instance {name} returns to rotation. Its health is <strong>{instance.health}</strong>.
        </p>
      )}
    </ActionDialog>
  );
}

function RemainingInstances({ others }: { others: Instance[] }) {
  const healthy = others.filter((other) => isRoutable(other, "healthy")).length;
  if (healthy > 0) return <p>{plural(healthy, "other instance")} will continue to receive traffic.</p>;
  return (
    <Notice tone="warn" title="No other instance is healthy">
      {others.some(isFallback)
        ? "The service will fail open and send traffic to critical instances."
        : "No instance of the service will receive traffic."}
    </Notice>
  );
}
