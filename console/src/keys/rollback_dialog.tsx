// The preview and the confirmation of a folder's rollback.

import { useMemo, useState } from "preact/hooks";
import { useLive } from "../api";
import type { Event } from "../events";
import {
  ActionDialog,
  Badge,
  Button,
  formatId,
  formatTime,
  Loaded,
  Notice,
  plural,
  Segmented,
  Table,
  toast,
} from "../ui";
import { command } from "./commands";
import { Comparison } from "./comparison";
import { formatKey, type Key } from "./key";
import { type Difference, readDifferences, reasonToSkip } from "./rollback_plan";
import { isTooLarge, writeAtomically, writeInParts } from "./rollback_write";

const KEYS_PER_PAGE = 10;
const SIDES = [
  { value: "after", label: "Just after this change" },
  { value: "before", label: "Just before this change" },
] as const;

type Splitting = "unneeded" | "offered" | "allowed";

interface Props {
  folder: Key;
  /** The point in the folder's history. */
  event: Event;
  onClose: () => void;
}

export function FolderRollbackDialog({ folder, event, onClose }: Props) {
  const [side, setSide] = useState<"after" | "before">("after");
  const [includeHeld, setIncludeHeld] = useState(false);
  const [splitting, setSplitting] = useState<Splitting>("unneeded");
  const [previews, setPreviews] = useState(0);
  const [warnings, setWarnings] = useState<string[]>([]);
  const revision = String(BigInt(event.revision) - (side === "before" ? 1n : 0n));
  // A preview never changes by itself, so the rollback writes only what the user has seen.
  const preview = useMemo<{ differences?: Difference[] }>(() => ({}), [revision, previews]);
  const live = useLive(
    async (signal) => (preview.differences ??= await readDifferences(folder, revision, signal)),
    [preview],
  );
  const differences = live.data ?? [];
  const changes = differences.filter((difference) => !reasonToSkip(difference, includeHeld));
  const options = ["--prefix", "--to", revision, ...(includeHeld ? ["--include-held"] : [])];
  // The API reads revision 0 as the current revision.
  const sides = BigInt(event.revision) > 1n ? SIDES : SIDES.slice(0, 1);
  const wereShown = (found: string[]) => {
    setWarnings(found);
    return warnings.length > 0;
  };
  // Only the member knows its limits, so the rollback is split only after a rejection and the user's consent.
  const run = async () => {
    const outcome = await (splitting === "allowed"
      ? writeInParts(changes, wereShown)
      : writeAtomically(changes));
    if (splitting === "unneeded" && changes.length > 1 && isTooLarge(outcome)) setSplitting("offered");
    return outcome;
  };
  return (
    <ActionDialog
      key={previews}
      title={`Roll back ${formatKey(folder) || "all keys"} to revision ${revision}?`}
      confirm={changes.length > 0 ? `Roll back ${plural(changes.length, "key")}` : "Roll back"}
      wide
      danger
      disabled={changes.length === 0}
      command={command("rollback", [folder], options) ?? "# A shell cannot pass the name of this folder."}
      run={run}
      onClose={onClose}
      onDone={(written) => toast(`Rolled back ${plural(changes.length, "key")} at revision ${written}`)}
    >
      <p>
        The selected change was made at revision {event.revision}
        {Number(event.timeMs) > 0 && `, at ${formatTime(event.timeMs)}`}. The rollback writes a new revision,
        so the history is kept.
      </p>
      <div class="spread">
        <Segmented label="State to restore" value={side} options={sides} onChange={setSide} />
        <Button small icon="refresh" onClick={() => setPreviews(previews + 1)}>
          Refresh preview
        </Button>
      </div>
      <Loaded live={live}>
        {() => (
          <>
            <Changes changes={changes} revision={revision} />
            <Skipped differences={differences} includeHeld={includeHeld} />
            {differences.some(({ owner }) => owner) && (
              <label class="keys-choice">
                <input type="checkbox" checked={includeHeld} onChange={() => setIncludeHeld(!includeHeld)} />
                <span>Also roll back held keys. This can give a lock two holders.</span>
              </label>
            )}
            {splitting !== "unneeded" && <SplitChoice splitting={splitting} onChange={setSplitting} />}
            {warnings.map((warning) => (
              <Notice key={warning} tone="warn" title="Warning">
                {warning}
              </Notice>
            ))}
          </>
        )}
      </Loaded>
    </ActionDialog>
  );
}

function SplitChoice({ splitting, onChange }: { splitting: Splitting; onChange: (next: Splitting) => void }) {
  return (
    <>
      <Notice tone="warn" title="This rollback is too large to be atomic">
        It can be written in several transactions. Applications then see a mix of old and new values until the
        last transaction, and an error can stop the rollback halfway.
      </Notice>
      <label class="keys-choice">
        <input
          type="checkbox"
          checked={splitting === "allowed"}
          onChange={(event) => onChange(event.currentTarget.checked ? "allowed" : "offered")}
        />
        <span>Roll back in several transactions</span>
      </label>
    </>
  );
}

function Changes({ changes, revision }: { changes: Difference[]; revision: string }) {
  return (
    <div class="card keys-preview">
      <Table
        label="Keys to change"
        limit={KEYS_PER_PAGE}
        rows={changes}
        rowKey={({ key }) => key}
        empty="No key needs to change."
        columns={[
          { header: "Key to change", cell: (change) => <Values change={change} revision={revision} /> },
          { header: "Effect", cell: (change) => <Effect change={change} /> },
        ]}
      />
    </div>
  );
}

function Effect({ change: { current, target } }: { change: Difference }) {
  if (!target)
    return (
      <Badge tone="warn" icon="trash">
        Delete
      </Badge>
    );
  return current ? (
    <Badge icon="edit">Change</Badge>
  ) : (
    <Badge tone="info" icon="plus">
      Restore
    </Badge>
  );
}

/** A diff is computed only when it is opened. */
function Values({ change: { key, current, target }, revision }: { change: Difference; revision: string }) {
  const [open, setOpen] = useState(false);
  const lease = target && target.lease !== (current?.lease ?? 0) ? target.lease : undefined;
  return (
    <details class="keys-details" onToggle={(toggled) => setOpen(toggled.currentTarget.open)}>
      <summary class="mono wrap">{formatKey(key)}</summary>
      {open && (
        <>
          <Comparison
            before={{ label: "Current value", value: current?.value }}
            after={{ label: `Revision ${revision}`, value: target?.value }}
          />
          <p class="muted small">
            {lease !== undefined &&
              (lease ? `The lease becomes ${formatId(lease)}. ` : "The key loses its lease. ")}
            {target && target.flags !== (current?.flags ?? 0) && `The flags become ${target.flags}.`}
          </p>
        </>
      )}
    </details>
  );
}

function Skipped({ differences, includeHeld }: { differences: Difference[]; includeHeld: boolean }) {
  const skipped = differences.filter((difference) => reasonToSkip(difference, includeHeld));
  if (skipped.length === 0) return null;
  return (
    <div class="card keys-preview">
      <Table
        label="Skipped keys"
        limit={KEYS_PER_PAGE}
        rows={skipped}
        rowKey={({ key }) => key}
        rowTone={() => "warn"}
        columns={[
          { header: "Skipped key", cell: ({ key }) => <span class="mono wrap">{formatKey(key)}</span> },
          { header: "Reason", cell: (difference) => reasonToSkip(difference, includeHeld) },
        ]}
      />
    </div>
  );
}
