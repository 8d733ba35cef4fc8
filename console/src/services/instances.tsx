// The table of a service's instances.

import { can } from "../api";
import { Age, Badge, Table, WriteButton, formatName, formatText, useRoute } from "../ui";
import { endpointOf } from "./dialogs";
import { type Routing, STATE_STATUS, isFallback, stateOf } from "./health";
import { withQuery } from "./parts";
import type { Instance } from "./registry";

interface Props {
  name: string;
  rows: Instance[];
  routing: Routing;
  onToggle: (instance: Instance) => void;
}

export function InstanceTable({ name, rows, routing, onToggle }: Props) {
  const { query } = useRoute();
  const none = <span class="muted">–</span>;
  const text = (value: string) =>
    value === "" ? none : <bdi class="services-text">{formatName(value)}</bdi>;
  const identity = (instance: Instance) => (
    <>
      <a class="mono wrap" href={withQuery(name, query, { instance: instance.id })}>
        <bdi>{formatName(instance.id)}</bdi>
      </a>
      <div class="mono muted small wrap">{formatName(endpointOf(instance))}</div>
    </>
  );
  const toggle = (instance: Instance) => (
    <WriteButton
      small
      icon="wrench"
      aria-label={`${instance.maintenance ? "End" : "Start"} maintenance of ${formatName(instance.id)}`}
      onClick={() => onToggle(instance)}
    >
      {instance.maintenance ? "End" : "Start"}
    </WriteButton>
  );
  return (
    <Table
      label="Instances"
      rows={rows}
      rowKey={({ id }) => id}
      rowTone={(instance) =>
        instance.maintenance || instance.health === "passing" ? undefined : STATE_STATUS[instance.health].tone
      }
      empty="No instance matches the filter."
      columns={[
        { header: "Instance", cell: identity },
        { header: "Health", cell: (instance) => <Health instance={instance} routing={routing} /> },
        {
          header: "Check output",
          secondary: true,
          cell: ({ note }) =>
            note === "" ? none : <bdi class="services-output small">{formatText(note)}</bdi>,
        },
        { header: "Zone", secondary: true, cell: ({ zone }) => text(zone) },
        { header: "Version", secondary: true, cell: ({ version }) => text(version) },
        {
          header: "Age",
          numeric: true,
          secondary: true,
          cell: ({ sinceMs }) => (Number(sinceMs) > 0 ? <Age sinceMs={sinceMs} /> : none),
        },
        ...(can("write", "services", name) ? [{ header: "Maintenance", numeric: true, cell: toggle }] : []),
      ]}
    />
  );
}

function Health({ instance, routing }: { instance: Instance; routing: Routing }) {
  const { label, tone } = STATE_STATUS[stateOf(instance)];
  const remarks = [
    routing === "failingOpen" && isFallback(instance) && "receives traffic",
    !instance.hasPassed && "never passed",
    instance.strictHealth && instance.health === "critical" && "strict health",
    instance.removed && "removed from lookups",
    instance.unchecked && "unchecked",
  ];
  return (
    <>
      <Badge tone={tone} icon={instance.maintenance ? "wrench" : undefined}>
        {label}
      </Badge>
      <div class="muted small">
        {instance.maintenance && `${instance.health} `}
        {Number(instance.healthSinceMs) > 0 && (
          <>
            for <Age sinceMs={instance.healthSinceMs} />
          </>
        )}
        {remarks.map((remark) => remark && `, ${remark}`)}
      </div>
    </>
  );
}
