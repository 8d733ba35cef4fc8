// The number of keys in a folder and their latest changes.

import { useRef } from "preact/hooks";
import { can, canPrefix, type Int64, read, useLive } from "../api";
import { Card, Command, Empty, Loaded, plural, Table } from "../ui";
import { command } from "./commands";
import { Author, ChangeBadge, When } from "./history";
import { formatKey, fromKey, type Key, keyHref } from "./key";
import { type Change, readRecentChanges } from "./store";
import { POLL_MS } from "./tree";

export function FolderSummary({ folder }: { folder: Key }) {
  if (canPrefix("read", "keys", fromKey(folder))) return <RecentChanges folder={folder} />;
  return (
    <Empty icon="keys" title="Select a key">
      The tree and the search show the keys that you may read.
    </Empty>
  );
}

function RecentChanges({ folder }: { folder: Key }) {
  const last = useRef<{ count: Int64; state: string; changes: Change[] }>();
  const live = useLive(
    async (signal) => {
      const get = { range: { prefix: fromKey(folder) }, countOnly: true };
      const { count, changedRevision } = await read("config/get", { get }, signal);
      const state = `${count} ${changedRevision}`;
      if (last.current?.state !== state) {
        last.current = { count, state, changes: await readRecentChanges(folder, signal) };
      }
      return last.current;
    },
    [folder],
    { everyMs: POLL_MS },
  );
  const history = command("history", [folder], ["--prefix", "--limit", "10"]);
  return (
    <Loaded live={live}>
      {({ count, changes }) => (
        <>
          {count === 0 && <NoKeys folder={folder} />}
          {(count !== 0 || changes.length > 0) && (
            <Card title="Recent changes" actions={<span class="muted">{plural(count, "key")}</span>} flush>
              <Table
                label="Recent changes"
                rows={changes}
                rowKey={(change) => `${change.revision}:${change.key}`}
                empty="The retained history has no changes to these keys."
                columns={[
                  { header: "Key", cell: (change) => <ChangeLink folder={folder} change={change} /> },
                  { header: "Change", cell: (change) => <ChangeBadge change={change} /> },
                  { header: "User", cell: (change) => <Author version={change} />, secondary: true },
                  { header: "When", cell: (change) => <When version={change} /> },
                  { header: "Revision", cell: (change) => change.revision, numeric: true, secondary: true },
                ]}
              />
            </Card>
          )}
          {changes.length > 0 && history && <Command text={history} />}
        </>
      )}
    </Loaded>
  );
}

function ChangeLink({ folder, change }: { folder: Key; change: Change }) {
  return (
    <a class="mono wrap" href={keyHref(change.key, { tab: "history", to: String(change.revision) })}>
      {formatKey(change.key.slice(folder.length) || change.key)}
    </a>
  );
}

function NoKeys({ folder }: { folder: Key }) {
  const example = `${folder || "app/"}color`;
  const put = can("write", "keys", fromKey(example)) && command("put", [example, "blue"]);
  return (
    <Empty icon="keys" title={folder ? "No keys in this folder" : "No keys yet"}>
      <p>Keys store configuration. Slashes in their names group the keys into folders.</p>
      {put && <p>Choose New key, or run:</p>}
      {put && <Command text={put} />}
    </Empty>
  );
}
