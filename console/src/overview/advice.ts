// What an operator should do about each condition. Keep it in step with docs/operating/runbook.md.

export interface Advice {
  title: string;
  action: string;
  /** Commands that help to diagnose the problem. None of them changes the cluster. */
  commands?: string[];
  /** Where the manual describes the procedure. */
  manual: string;
}

const SHOW_LOG = "journalctl -u holdfastd -n 100";

export const NO_QUORUM: Advice = {
  title: "Restore the quorum",
  action:
    "Start the stopped members, or repair the network between the peer ports. A leader is elected " +
    "automatically when a majority is connected. Members cannot be removed or replaced until then. If the " +
    "other members are running, open their consoles, because they may have a quorum without this member.",
  commands: ["holdfast health"],
  manual: "operating/runbook.md, “Recover from quorum loss”, if a majority is permanently lost",
};

const BY_CONDITION: Record<string, Advice> = {
  unreachable: {
    title: "Unreachable",
    action:
      "Check that the process is running and its ports are reachable, and read the log on its machine. " +
      "If the machine is permanently lost, replace the member.",
    commands: [SHOW_LOG],
    manual: "operating/runbook.md, “Replace a machine”",
  },
  no_leader: {
    title: "No leader",
    action: "Check the network between the peer ports of this member and the leader.",
    commands: ["holdfast member list"],
    manual: "operating/runbook.md, “One member has no leader”",
  },
  cut_off: {
    title: "Cut off",
    action:
      "Compare the member's peer address with its --peer-listen option. Check the firewall and name " +
      "resolution for that address.",
    commands: ["holdfast member list"],
    manual: "operating/runbook.md, “One member has no leader”",
  },
  stalled: {
    title: "Writes are stalled",
    action: "Writes are not reaching the disks of a majority. Check the disks and network of all members.",
    commands: ["journalctl -u holdfastd | grep event=slow"],
    manual: "operating/runbook.md, “Disks are slow”",
  },
  behind: {
    title: "Lagging",
    action: "If the lag is falling, wait. Otherwise check the member's disk, free space, CPU and network.",
    manual: "operating/runbook.md, “A member lags behind”",
  },
  short_of_space: {
    title: "Disk nearly full",
    action:
      "Delete unrelated files or enlarge the volume. If the key history is large, compact it, which rules " +
      "out rollbacks to earlier revisions. Never delete the database files. Writes resume automatically.",
    commands: ["df -h /var/lib/holdfast"],
    manual: "operating/runbook.md, “Recover from a full disk”",
  },
  low_memory: {
    title: "Low memory",
    action:
      "New data is rejected when the state reaches the quota. Find the client that writes the most data, " +
      "stop it and delete its data, or give every member more memory.",
    commands: ["holdfast usage"],
    manual: "operating/runbook.md, “Recover from low memory”",
  },
  in_doubt: {
    title: "Last write in doubt",
    action: "Start all absent members. This member votes again once a leader or all voters have responded.",
    manual: "operating/runbook.md, “A member is in doubt”",
  },
  damaged: {
    title: "Damaged file",
    action: "Save a backup before you restart this member, then replace its data.",
    commands: ["journalctl -u holdfastd | grep event=storage_damaged"],
    manual: "operating/runbook.md, “A file is damaged”",
  },
  clock_skew: {
    title: "Wrong clock",
    action: "Repair the time synchronization on this member's machine. No restart is needed.",
    commands: ["timedatectl"],
    manual: "operating/runbook.md, “A clock is wrong”",
  },
  state_disputed: {
    title: "State differs",
    action:
      "No state is shared by a majority. Keep a copy of every data directory before you change anything, " +
      "and read the members' logs.",
    commands: [SHOW_LOG],
    manual: "reference/errors.md, “Log events”",
  },
  older_copy: {
    title: "Restored from an older copy",
    action: "The member does not vote until it has caught up. If its newer disk still exists, use that disk.",
    manual: "operating/runbook.md, “Recover from a rolled-back disk”",
  },
  waits_for_founders: {
    title: "Waiting for initial members",
    action:
      "A new cluster forms only when all initial members are connected. Start the missing members with the " +
      "same --cluster and --cluster-token options.",
    commands: [SHOW_LOG],
    manual: "operating/runbook.md, “A new cluster does not form”",
  },
  no_cluster: {
    title: "Not joined yet",
    action: "Check that the member was added, and that the other members can reach its peer address.",
    commands: ["holdfast member list"],
    manual: "operating/runbook.md, “Replace a machine”",
  },
  not_a_member: {
    title: "Not in the membership",
    action: "If the member has just joined, wait for it to catch up. If it was removed, stop its process.",
    commands: ["holdfast member list"],
    manual: "operating/monitoring.md, “Conditions”",
  },
  not_voting: {
    title: "Not voting yet",
    action:
      "The leader promotes this member once it has caught up. If the lag is not falling, check the " +
      "member's disk and network. Wait for the promotion before you stop another member.",
    commands: ["holdfast member list"],
    manual: "operating/monitoring.md, “Conditions”",
  },
  stopping: {
    title: "Shutting down",
    action: "Wait until the member is healthy again before you stop another member.",
    manual: "operating/runbook.md, “Restart a member”",
  },
};

/** Members of a newer version may report conditions that this console does not know. */
export function adviceFor(condition: string): Advice {
  if (Object.hasOwn(BY_CONDITION, condition)) return BY_CONDITION[condition] as Advice;
  const action = "Read the member's log.";
  const manual = "operating/monitoring.md, “Conditions”";
  return { title: condition, action, commands: [SHOW_LOG], manual };
}
