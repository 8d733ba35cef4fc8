// The number of keys in a folder and their latest changes.

import { useRef } from "preact/hooks";
import { can, canPrefix, read, useLive } from "../api";
import { Button, Card, Command, Empty, Loaded, plural, Table } from "../ui";
import { command } from "./commands";
import { Author, ChangeBadge, When } from "./history";
import { formatKey, fromKey, type Key, keyHref } from "./key";
import { type Change, readRecentChanges } from "./store";
import { POLL_MS } from "./tree";

/** Listing the changes of a prefix takes time in proportion to its number of keys, but counting does not. */
const MAX_LIVE_KEYS = 10_000;

export function FolderSummary({ folder }: { folder: Key }) {
  if (canPrefix("read", "keys", fromKey(folder))) return <RecentChanges folder={folder} />;
  return (
    <Empty icon="keys" title="Select a key">
      The tree and the search show the keys that you may read.
    </Empty>
  );
}

function RecentChanges({ folder }: { folder: Key }) {
  const last = useRef<{ state: string; changes: Change[] }>();
  const isRequested = useRef(false);
  const live = useLive(
    async (signal) => {
      const get = { range: { prefix: fromKey(folder) }, countOnly: true };
      const { count, changedRevision } = await read("config/get", { get }, signal);
      const state = `${count} ${changedRevision}`;
      if (last.current?.state !== state && (Number(count) <= MAX_LIVE_KEYS || isRequested.current)) {
        last.current = { state, changes: await readRecentChanges(folder, signal) };
        isRequested.current = false;
      }
      return { count, changes: last.current?.changes, isCurrent: last.current?.state === state };
    },
    [folder],
    { everyMs: POLL_MS },
  );
  const request = () => {
    isRequested.current = true;
    live.reload();
  };
  const history = command("history", [folder], ["--prefix", "--limit", "10"]);
  return (
    <Loaded live={live}>
      {({ count, changes, isCurrent }) => (
        <>
          {count === 0 && <NoKeys folder={folder} />}
          {(count !== 0 || changes?.length !== 0) && (
            <>
              <Card title="Recent changes" actions={<span class="muted">{plural(count, "key")}</span>} flush>
                {!isCurrent && (
                  <div class="spread keys-card-note">
                    <span class="muted">This folder is large, so its changes are loaded on request.</span>
                    <Button small icon="refresh" onClick={request}>
                      {changes ? "Refresh" : "Show changes"}
                    </Button>
                  </div>
                )}
                {changes && <ChangeTable folder={folder} changes={changes} />}
              </Card>
              {history && <Command text={history} />}
            </>
          )}
        </>
      )}
    </Loaded>
  );
}

function ChangeTable({ folder, changes }: { folder: Key; changes: Change[] }) {
  return (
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
  );
}

function ChangeLink({ folder, change }: { folder: Key; change: Change }) {
  const name = formatKey(change.key.slice(folder.length) || change.key);
  // A space at either end would be invisible, and the name would look like that of another key.
  return (
    <a class="mono wrap" href={keyHref(change.key, { tab: "history", to: String(change.revision) })}>
      {name.replace(/^ | $/g, "\\x20")}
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
