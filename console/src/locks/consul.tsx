// The locks of Consul's API, which are keys that a session holds.

import { can, collect, type Collected, type Live, read, type Schemas, useLive } from "../api";
import { Age, Card, formatCount, formatName, hrefOfKey, LeaseLink, Table } from "../ui";
import { POLL_MS } from "./report";

export type HeldKey = Schemas["Locks.HeldKey"];

const MAX_HELD_KEYS = 20_000;

async function readHeldKeys(signal: AbortSignal): Promise<Collected<HeldKey>> {
  if (!can("read", "keys")) return { items: [], next: "" };
  const { items, next } = await collect(
    async (page) => {
      const list = await read("locks/heldKeys", { page }, signal);
      return [list.keys, list.page];
    },
    { limit: MAX_HELD_KEYS },
  );
  const named = items.map((held) => ({ held, name: formatName(held.key) }));
  return { items: named.sort((a, b) => (a.name < b.name ? -1 : 1)).map(({ held }) => held), next };
}

export function useHeldKeys(): Live<Collected<HeldKey>> {
  return useLive(readHeldKeys, [], { everyMs: POLL_MS });
}

/** `text` is in lower case. */
export function matchesHeldKey({ key, sessionName, node }: HeldKey, text: string): boolean {
  return [formatName(key), sessionName, node].some((field) => field.toLowerCase().includes(text));
}

export function ConsulLocks({ rows, truncated }: { rows: HeldKey[]; truncated: boolean }) {
  const none = <span class="muted">–</span>;
  const text = (value: string) => (value === "" ? none : <bdi class="wrap">{formatName(value)}</bdi>);
  const note = truncated
    ? `Only the first ${formatCount(MAX_HELD_KEYS)} are listed`
    : "Keys that a session holds. These locks have no queue.";
  return (
    <Card title="Consul locks" actions={<span class="muted small">{note}</span>} flush>
      <Table
        label="Consul locks"
        rows={rows}
        rowKey={({ key }) => JSON.stringify(key)}
        columns={[
          {
            header: "Key",
            cell: ({ key }) => (
              <a class="mono wrap" href={hrefOfKey(key)}>
                <bdi>{formatName(key)}</bdi>
              </a>
            ),
          },
          { header: "Session", cell: ({ sessionName }) => text(sessionName) },
          { header: "Node", cell: ({ node }) => text(node) },
          { header: "Lease", secondary: true, cell: ({ session }) => <LeaseLink id={session} /> },
          {
            header: "Acquired or changed",
            numeric: true,
            secondary: true,
            cell: ({ changedMs }) =>
              Number(changedMs) > 0 ? <Age sinceMs={changedMs} suffix=" ago" /> : none,
          },
        ]}
      />
    </Card>
  );
}
