// The largest groups of one kind of data, with links to the views that show them.
import { can, canPrefix, type Response, type Schemas } from "../api";
import { Card, Meter, Table, formatCount, formatLine, formatName, formatSize, href } from "../ui";

type Group = Schemas["Cluster.UsageGroup"];
type Field = keyof Response<"cluster/usage">;

export interface UsageKind {
  field: Field;
  label: string;
  /** The unit in which a group is counted. */
  item: string;
  title: string;
}

export const KINDS: UsageKind[] = [
  { field: "keys", label: "Keys", item: "key", title: "Largest keys and prefixes" },
  { field: "services", label: "Services", item: "instance", title: "Largest services" },
  { field: "locks", label: "Locks", item: "claim", title: "Largest locks" },
  { field: "leases", label: "Leases", item: "lease", title: "Leases by user" },
  { field: "runs", label: "Runs", item: "run", title: "Records of runs by lock" },
];

/** Returns the URL at which another view shows the group, if there is one and the user may open it. */
function viewHref(field: Exclude<Field, "leases" | "runs">, { name, isPrefix }: Group): string | undefined {
  if (isPrefix) {
    if (!canPrefix("read", field, name)) return undefined;
    if (field !== "keys") return href(field, undefined, { q: formatLine(name) });
    return formatName(name).endsWith("/") ? href(field, name) : undefined;
  }
  if (!can("read", field, name)) return undefined;
  // In the Keys view, an unencoded final slash selects a folder instead of a key.
  return field === "keys" ? href(field, name).replace(/\/$/, "%2F") : href(field, name);
}

function Name({ field, group }: { field: Field; group: Group }) {
  const name = formatName(group.name);
  if (field === "leases") return name ? <span class="wrap">{name}</span> : <span class="muted">No user</span>;
  const target = viewHref(field === "runs" ? "locks" : field, group);
  if (!group.isPrefix) return <span class="mono wrap">{target ? <a href={target}>{name}</a> : name}</span>;
  return (
    <div class="usage-prefix">
      <a class="mono wrap" href={href("usage", group.name)} title="Show the usage of this prefix">
        {name}*
      </a>
      {target && (
        <a class="small" href={target} aria-label={`Browse ${name}`}>
          Browse
        </a>
      )}
    </div>
  );
}

function Share({ group, total }: { group: Group; total: number }) {
  const percent = (100 * Number(group.bytes)) / total;
  return (
    <div class="usage-share">
      <Meter label={`Share of ${formatName(group.name)}`} value={percent} max={100} tone="info" />
      <span class="numeric muted small">{percent < 1 ? "<1" : Math.round(percent)}%</span>
    </div>
  );
}

export function Ranking({ kind, list }: { kind: UsageKind; list: Schemas["Cluster.UsageList"] }) {
  const { field, item, title } = kind;
  const total = Number(list.bytes);
  return (
    <Card title={title} flush>
      <Table
        label={title}
        rows={list.largest}
        rowKey={({ name, isPrefix }) => JSON.stringify([name, isPrefix])}
        columns={[
          {
            header: field === "leases" ? "User" : "Name",
            cell: (group) => <Name field={field} group={group} />,
          },
          {
            header: `${item.charAt(0).toUpperCase()}${item.slice(1)}s`,
            cell: (group) => formatCount(group.count),
            numeric: true,
          },
          { header: "Memory", cell: (group) => formatSize(group.bytes), numeric: true },
          { header: "Share", cell: (group) => <Share group={group} total={total} />, secondary: true },
        ]}
      />
    </Card>
  );
}
