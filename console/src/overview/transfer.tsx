// The confirmation for a leadership transfer.
import { useState } from "preact/hooks";
import { call } from "../api";
import { ActionDialog, Field, toast } from "../ui";
import { LIMIT_WARNINGS } from "./advice";
import type { Snapshot } from "./snapshot";

/** Conditions that do not keep a member from leading. */
const HARMLESS = ["low_memory", "clock_skew", "locks_paused", ...LIMIT_WARNINGS];

/** Returns the names of the voters that are fit to lead. All members have low memory together. */
export function successorsOf({ members, leader }: Snapshot): string[] {
  if (!leader) return [];
  return members
    .filter(({ voter, conditions }) => voter && conditions.every(({ name }) => HARMLESS.includes(name)))
    .map(({ name }) => name)
    .filter((name) => name !== leader);
}

export function TransferDialog({ snapshot, onClose }: { snapshot: Snapshot; onClose: () => void }) {
  // The choices are fixed, so that a live update cannot change the target just before the user confirms.
  const [choices] = useState(() => successorsOf(snapshot));
  const [name, setName] = useState(choices[0] ?? "");
  return (
    <ActionDialog
      title="Transfer leadership"
      confirm="Transfer"
      command={["leader", "transfer", name]}
      run={() => call("cluster/transferLeadership", { name })}
      onDone={({ leader }) => toast(`${leader} is the leader`)}
      onClose={onClose}
    >
      <p>
        Transfer leadership before you restart the leader, or if its machine is slow. Writes pause briefly
        while the new leader takes over. Locks, leases and watches are kept.
      </p>
      <Field label="New leader" hint={snapshot.leader && `The current leader is ${snapshot.leader}.`}>
        <select value={name} onChange={(event) => setName(event.currentTarget.value)}>
          {choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      </Field>
    </ActionDialog>
  );
}
