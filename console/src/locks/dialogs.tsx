// The confirmations for unlocking a holder and for asking a leader to resign. Both requests name the
// holder's fencing token, so the cluster rejects them if the lock has passed to another holder.

import { useState } from "preact/hooks";
import { call, toBytes } from "../api";
import { ActionDialog, Facts, Field, Id, Notice, commandLine, formatName, toast } from "../ui";
import { Owner, ownerName } from "./parts";
import type { Holder, Lock } from "./report";

export interface Action {
  kind: "unlock" | "resign";
  /** The holder as it was displayed when the dialog opened. Live updates never replace it. */
  holder: Holder;
}

interface Props {
  lock: Lock;
  holder: Holder;
  onClose: () => void;
}

const MAX_REASON_BYTES = 1024;
const MAX_SUCCESSORS = 100;
/** The cluster records this label alongside the user's name. */
const CALLER = "console";

function stillHolds(lock: Lock, holder: Holder): boolean {
  return lock.holders.some(({ token }) => token === holder.token);
}

function Target({ lock, holder }: Omit<Props, "onClose">) {
  return (
    <>
      <Facts
        items={[
          ["Lock", <bdi class="mono wrap">{formatName(lock.lock)}</bdi>],
          ["Holder", <Owner owner={holder.owner} />],
          ["Token", <span class="mono">{holder.token}</span>],
          ["Lease", <Id id={holder.lease} />],
        ]}
      />
      {!stillHolds(lock, holder) && (
        <Notice tone="info" title="This hold has ended">
          Token {holder.token} does not hold the lock anymore. Close this dialog to see the current state.
        </Notice>
      )}
    </>
  );
}

export function UnlockDialog({ lock, holder, onClose }: Props) {
  const [reason, setReason] = useState("");
  const [atOnce, setAtOnce] = useState(false);
  const why = reason.trim();
  const isTooLong = toBytes(why).length > MAX_REASON_BYTES;
  const options = [
    "--token",
    String(holder.token),
    "--by",
    CALLER,
    "--reason",
    why,
    ...(atOnce ? ["--now"] : []),
  ];
  return (
    <ActionDialog
      title="Unlock this holder?"
      confirm={atOnce ? "Unlock immediately" : "Unlock"}
      danger
      disabled={why === "" || isTooLong || !stillHolds(lock, holder)}
      command={commandLine("unlock", [lock.lock], options)}
      run={() => call("locks/unlock", { lock: lock.lock, token: holder.token, atOnce, by: CALLER, why })}
      onDone={() => {
        toast(
          atOnce ? "The holder was removed." : "The lock will be released when the holder's lease expires.",
        );
      }}
      onClose={onClose}
    >
      <Target lock={lock} holder={holder} />
      <p>
        The holder is interrupted and may leave its work unfinished. Its lease cannot be renewed afterward, so
        it also loses <strong>all other locks, keys and service instances of that lease</strong>. Unlocking
        cannot be undone.
      </p>
      <Field
        label="Reason"
        hint={
          isTooLong
            ? "The reason is longer than 1 KiB."
            : "Required. The reason is logged and shown in the lock's history."
        }
      >
        <input
          value={reason}
          required
          aria-invalid={isTooLong}
          onInput={(event) => setReason(event.currentTarget.value)}
        />
      </Field>
      <label class="locks-choice">
        <input
          type="checkbox"
          checked={atOnce}
          onChange={(event) => setAtOnce(event.currentTarget.checked)}
        />
        <span>
          Do not wait for the lease to expire (<code>--now</code>)
        </span>
      </label>
      {atOnce ? (
        <Notice tone="bad" title="Two holders can run at the same time">
          The next waiter acquires the lock while this holder may still be working, and any lock delay is
          skipped. Continue only if the holder is dead or the protected resource checks fencing tokens.
        </Notice>
      ) : (
        <p class="muted small">
          The next waiter acquires the lock after the lease has expired, so the holder has time to stop.
        </p>
      )}
    </ActionDialog>
  );
}

export function ResignDialog({ lock, holder, onClose }: Props) {
  const [successor, setSuccessor] = useState("");
  // The list is fixed when the dialog opens, so that the selection cannot change under the pointer.
  const [candidates] = useState(() => {
    const names = lock.queue.slice(0, MAX_SUCCESSORS).map(({ owner, value }) => owner || value);
    return [...new Set(names)].filter((name) => name !== "");
  });
  return (
    <ActionDialog
      title="Ask the leader to resign?"
      confirm="Ask to resign"
      disabled={!stillHolds(lock, holder)}
      command={commandLine("resign", [lock.lock], successor === "" ? [] : ["--to", successor])}
      run={() => call("locks/askToResign", { lock: lock.lock, token: holder.token, successor })}
      onDone={() => toast("The leader was asked to resign.")}
      onClose={onClose}
    >
      <Target lock={lock} holder={holder} />
      <p>
        The leader stops its work and then releases the lock. A leader that ignores the request remains the
        leader until you unlock it.
      </p>
      {lock.queue.length === 0 && (
        <Notice tone="warn" title="No candidate is standing by">
          The election will have no leader.
        </Notice>
      )}
      {candidates.length > 0 && (
        <Field label="Successor">
          <select value={successor} onChange={(event) => setSuccessor(event.currentTarget.value)}>
            <option value="">The next candidate in the queue</option>
            {candidates.map((name) => (
              <option key={name} value={name}>
                {ownerName(name)}
              </option>
            ))}
          </select>
        </Field>
      )}
    </ActionDialog>
  );
}
