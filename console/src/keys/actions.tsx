// The dialogs that create, delete and roll back a key.

import { useState } from "preact/hooks";
import { call, can, type Int64, type Outcome } from "../api";
import { ActionDialog, Button, Dialog, Field, Id, navigate, Notice, toast } from "../ui";
import { deleteCommand, rollbackCommand, VALUE_FILE, type WriteCommand } from "./commands";
import { Comparison } from "./comparison";
import { useDrafts } from "./drafts";
import { HeldWarning } from "./holder";
import { formatKey, fromKey, type Key, keyHref, toKey } from "./key";
import { KeyRules } from "./rules";
import { type Change, compareAndSwap, type Entry, heldBy, leaseOf } from "./store";
import { download } from "./value";

export function ValueFile({ command: { file } }: { command: WriteCommand }) {
  if (!file) return null;
  return (
    <div class="row">
      <span class="muted small">The equivalent command reads the value from a file.</span>
      <Button small onClick={() => download(VALUE_FILE, file)}>
        Download {VALUE_FILE}
      </Button>
    </div>
  );
}

/** Asks for the name of a key, and opens an empty draft. */
export function CreateDialog({ folder, onClose }: { folder: Key; onClose: () => void }) {
  const drafts = useDrafts();
  const shownFolder = formatKey(folder);
  const [text, setText] = useState(shownFolder);
  // The folder's name can contain bytes that are shown as escapes.
  const name = text.startsWith(shownFolder) ? folder + toKey(text.slice(shownFolder.length)) : toKey(text);
  const isNamed = name !== "" && name !== folder;
  const isAllowed = can("read", "keys", fromKey(name)) && can("write", "keys", fromKey(name));
  const submit = (event: Event) => {
    event.preventDefault();
    drafts.start(name, undefined);
    navigate(keyHref(name));
    onClose();
  };
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" type="submit" form="keys-create" disabled={!isNamed || !isAllowed}>
        Continue
      </Button>
    </>
  );
  const hint = isNamed && !isAllowed ? "You may not edit this key." : "Slashes separate folders.";
  return (
    <Dialog title="New key" onClose={onClose} footer={footer}>
      <form id="keys-create" onSubmit={submit}>
        <Field label="Name" hint={hint}>
          <input
            class="mono"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </Field>
      </form>
    </Dialog>
  );
}

/** `entry` is the version that the user saw. A newer version is not deleted. */
export function DeleteDialog({ entry, onClose }: { entry: Entry; onClose: () => void }) {
  const request = { delete: { range: { key: fromKey(entry.key) }, expected: entry.revision } };
  return (
    <ActionDialog
      title="Delete this key?"
      confirm="Delete"
      danger
      command={deleteCommand(entry)}
      run={() => call("config/delete", request)}
      onClose={onClose}
      onDone={({ revision }) => toast(`Deleted at revision ${revision}`)}
    >
      <p class="mono wrap">{formatKey(entry.key)}</p>
      <HeldWarning entry={entry} change="delete" />
      <KeyRules name={entry.key} />
      <p>
        The key is deleted only if it is still at revision {entry.revision}. You can restore its value from
        the history until the history is compacted.
      </p>
    </ActionDialog>
  );
}

interface RollbackProps {
  /** The version that the user saw. A newer version is not replaced. */
  current: Entry | undefined;
  target: Change;
  onClose: () => void;
}

export function RollbackDialog({ current, target, onClose }: RollbackProps) {
  const { key, value = new Uint8Array() } = target;
  const run = async (): Promise<Outcome<Int64>> => {
    const outcome = await compareAndSwap(key, current, value, target.flags);
    if (outcome.status !== "ok") return outcome;
    if (outcome.value.saved) return { status: "ok", value: outcome.value.revision };
    const message = "The key has changed since you opened this dialog. Check the history again.";
    return { status: "failed", error: { code: "revision_mismatch", message } };
  };
  const [includeHeld, setIncludeHeld] = useState(false);
  const owner = heldBy(current) ?? heldBy(target);
  const lease = leaseOf(current);
  const command = rollbackCommand(current, target, value);
  return (
    <ActionDialog
      title={`Roll back to revision ${target.revision}?`}
      confirm="Roll back"
      wide
      disabled={owner !== undefined && !includeHeld}
      command={command.text}
      run={run}
      onClose={onClose}
      onDone={(revision) => toast(`Rolled back at revision ${revision}`)}
    >
      <p>
        The old value is written as a new revision, so the history is kept.
        {lease && [" The key stays attached to the lease ", <Id id={lease} />]}
        {!lease && leaseOf(target) && " The key is not attached to its former lease, so it will not expire."}
      </p>
      {owner && (
        <>
          <Notice tone="warn" title={`This key ${heldBy(current) ? "belongs" : "belonged"} to ${owner}`}>
            A rollback can break a lock that is in use, or restore the name of a process that has exited.
          </Notice>
          <label class="keys-choice">
            <input
              type="checkbox"
              checked={includeHeld}
              onChange={(event) => setIncludeHeld(event.currentTarget.checked)}
            />
            <span>Change this key anyway</span>
          </label>
        </>
      )}
      <Comparison
        before={{ label: "Current value", value: current?.value }}
        after={{ label: `Revision ${target.revision}`, value }}
      />
      <ValueFile command={command} />
    </ActionDialog>
  );
}
