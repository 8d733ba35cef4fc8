// The versions of a key, and the comparison of any two of them.

import { useRef, useState } from "preact/hooks";
import { can, useLive } from "../api";
import {
  Age, Badge, Card, Command, Empty, formatSize, Loaded, navigate, Pager, Table, usePages, useRoute,
  WriteButton,
} from "../ui";
import { RollbackDialog } from "./actions";
import { command } from "./commands";
import { Comparison } from "./comparison";
import { fromKey, type Key, keyHref, type Query } from "./key";
import { type Change, type Entry, readChange, readHistory, type Version } from "./store";

interface HistoryProps {
  name: Key;
  current: Entry | undefined;
  search: Query;
}

/** The URL's `to` defaults to the newest change, and its `from` to the version that `to` replaced. */
export function History({ name, current, search }: HistoryProps) {
  const { query } = useRoute();
  const pages = usePages();
  const [rollback, setRollback] = useState<{ current: Entry | undefined; target: Change }>();
  const live = useLive((signal) => readHistory(name, pages.cursor || 0, signal), [name, pages.cursor], {
    watches: [{ keys: { range: { key: fromKey(name) } } }],
  });
  const changes = live.data?.changes;
  const revision = (parameter: string) => query.get(parameter)?.match(/^[1-9]\d{0,17}$/)?.[0];
  const [chosenFrom, chosenTo] = [revision("from"), revision("to")];
  const to = useChange(name, chosenTo ?? changes?.[0]?.revision.toString(), changes);
  const fromChange = useChange(name, chosenFrom, changes);
  const from = chosenFrom ? fromChange : to?.previous;

  const choose = (chosen: Query) => {
    const kept = { from: chosenFrom, to: chosenTo ?? to?.revision.toString() };
    navigate(keyHref(name, { ...search, tab: "history", ...kept, ...chosen }), { replace: true });
  };
  const radio = (side: "from" | "to", chosen: Version | null | undefined) => (change: Change) => (
    <input
      type="radio"
      name={`keys-${side}`}
      aria-label={`Compare ${side} revision ${change.revision}`}
      checked={chosen?.revision === change.revision}
      onChange={() => choose({ [side]: String(change.revision) })}
    />
  );
  const action = (change: Change) => {
    if (change.revision === current?.revision) return <Badge tone="ok">Current</Badge>;
    if (!change.value || !can("write", "keys", fromKey(name))) return null;
    return (
      <WriteButton
        small
        aria-label={`Roll back to revision ${change.revision}`}
        onClick={() => setRollback({ current, target: change })}
      >
        Roll back
      </WriteButton>
    );
  };

  if (changes?.length === 0 && pages.number === 1) {
    return (
      <Empty icon="history" title="No changes in the retained history">
        By default, the cluster keeps the changes of the last 7 days.
      </Empty>
    );
  }
  const text = command("history", [name]);
  const next = live.data && (live.data.more ? String(changes?.at(-1)?.revision) : "");
  return (
    <>
      <Card flush>
        <Loaded live={live}>
          {(page) => (
            <Table
              label="Versions"
              rows={page.changes}
              rowKey={(change) => String(change.revision)}
              columns={[
                { header: "From", cell: radio("from", from) },
                { header: "To", cell: radio("to", to) },
                { header: "Revision", cell: (change) => <Revision change={change} /> },
                { header: "Change", cell: (change) => <ChangeBadge change={change} />, secondary: true },
                { header: "User", cell: (change) => <Author version={change} />, secondary: true },
                { header: "When", cell: (change) => <When version={change} />, secondary: true },
                { header: "Size", cell: size, numeric: true, secondary: true },
                { header: "Action", cell: action },
              ]}
            />
          )}
        </Loaded>
        <Pager pages={pages} next={next} of="the history" />
      </Card>
      {to === null || from === null ? (
        <p class="keys-placeholder">The history has no change of this key at the selected revision.</p>
      ) : (
        to &&
        (from || !chosenFrom) && (
          <Comparison
            before={{ label: from ? `Revision ${from.revision}` : "Before", value: from?.value }}
            after={{ label: `Revision ${to.revision}`, value: to.value }}
          />
        )
      )}
      {text && <Command text={text} />}
      {rollback && <RollbackDialog {...rollback} onClose={() => setRollback(undefined)} />}
    </>
  );
}

/** Finds a change on the page or in the cluster. Returns undefined while it loads, and null if it is gone. */
function useChange(name: Key, revision: string | undefined, page: Change[] = []): Change | null | undefined {
  const known = useRef<Change | undefined>(undefined);
  known.current = [known.current, ...page].find((change) => change && String(change.revision) === revision);
  const missing = known.current ? undefined : revision;
  const { data } = useLive(
    async (signal) => (missing ? ((await readChange(name, missing, signal)) ?? null) : undefined),
    [name, missing],
  );
  return known.current ?? data;
}

function size({ value }: Version): string {
  return value ? formatSize(value.length) : "";
}

/** A narrow table has no columns for the details, so they appear below the revision. */
function Revision({ change }: { change: Change }) {
  return (
    <>
      {change.revision}
      <div class="keys-narrow-only muted small wrap">
        {!change.value && "Deleted "}
        <When version={change} />
        {change.changedBy && ` by ${change.changedBy}`}
      </div>
    </>
  );
}

export function When({ version }: { version: Version }) {
  if (version.changedMs === 0) return <span class="muted">Unknown</span>;
  return <Age sinceMs={version.changedMs} suffix=" ago" />;
}

function ChangeBadge({ change }: { change: Change }) {
  if (!change.value) return <Badge tone="warn" icon="trash">Deleted</Badge>;
  if (change.compacted) return <Badge icon="history">Oldest retained</Badge>;
  if (change.previous) return <Badge icon="edit">Changed</Badge>;
  return <Badge tone="info" icon="plus">Created</Badge>;
}

export function Author({ version }: { version: Version }) {
  return version.changedBy ? <span class="wrap">{version.changedBy}</span> : <span class="muted">None</span>;
}
