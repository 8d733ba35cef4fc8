// Reads the status of the cluster, as far as the user may see it.
import { read, type Schemas } from "../api";

export type MemberStatus = Schemas["Cluster.MemberStatus"];
export type Condition = Schemas["Cluster.Condition"];

export interface Member {
  id: MemberStatus["id"];
  name: string;
  endpoint: string;
  voter: boolean;
  conditions: Condition[];
  /** Absent if the member did not respond, or if the user may not read its status. */
  status?: MemberStatus;
}

export interface Snapshot {
  clusterId: MemberStatus["clusterId"];
  /** The name of the leader, or empty if no leader is known. */
  leader: string;
  members: Member[];
  /** How many more voters may fail, or -1 without a quorum. Absent if the member does not report it. */
  failureTolerance?: number;
}

/** A member waits for the others for less than half of this time, so a silent member shows within 1 s. */
const STATUS_TIMEOUT_MS = 2000;

/** Returns the status of every member. Needs `read` on the cluster, but no quorum. */
export async function readFullSnapshot(signal: AbortSignal): Promise<Snapshot> {
  const { status } = await read("cluster/status", { call: { timeoutMs: STATUS_TIMEOUT_MS } }, signal);
  const newest = status.members.reduce<MemberStatus | undefined>(
    (best, member) => (best && Number(best.commitIndex) >= Number(member.commitIndex) ? best : member),
    undefined,
  );
  const members = status.members.map((member) => ({
    id: member.id,
    name: member.name,
    endpoint: member.endpoint,
    voter: newest?.voters.includes(member.id) ?? false,
    conditions: member.conditions,
    ...(member.healthy && { status: member }),
  }));
  const snapshot: Snapshot = { clusterId: status.clusterId, leader: status.leader, members };
  if (status.quorum === "present") snapshot.failureTolerance = status.failureTolerance;
  if (status.quorum === "lost") snapshot.failureTolerance = -1;
  return snapshot;
}

/** Returns the status of the serving member, and which other members it reaches. Needs no permission. */
export async function readLocalSnapshot(signal: AbortSignal): Promise<Snapshot> {
  const [{ member: self }, list] = await Promise.all([
    read("cluster/self", {}, signal),
    read("cluster/members", { serializable: true }, signal),
  ]);
  const members = list.members.map(({ id, name, endpoint, part }): Member => {
    const member = { id, name, endpoint, voter: part !== "learner" };
    if (id === self.id) {
      return { ...member, conditions: [...self.conditions, ...self.warnings], status: self };
    }
    const reached = self.others.some((other) => other.id === id && other.reached);
    const reason = `${self.name} cannot connect to this member`;
    return { ...member, conditions: reached ? [] : [{ name: "unreachable", reason }] };
  });
  return { clusterId: self.clusterId, leader: self.leader, members };
}

export function hasCondition(member: Member, name: string): boolean {
  return member.conditions.some((condition) => condition.name === name);
}

/** Returns how many committed entries the member has not stored, or undefined if no leader reports it. */
export function lagOf(member: Member, snapshot: Snapshot): number | undefined {
  const leader = snapshot.members.find(({ name }) => name === snapshot.leader)?.status;
  if (!leader) return undefined;
  if (leader.id === member.id) return 0;
  const stored = Number(leader.others.find(({ id }) => id === member.id)?.matchIndex ?? 0);
  return stored === 0 ? undefined : Math.max(0, Number(leader.commitIndex) - stored);
}
