// Derives a verdict and a list of problems from the members' conditions.
import type { Live } from "../api";
import { plural, type Tone } from "../ui";
import { NO_QUORUM, adviceFor, type Advice } from "./advice";
import type { Incidents } from "./incidents";
import { hasCondition, type Member, type Snapshot } from "./snapshot";

export interface Verdict {
  tone: Tone;
  title: string;
  detail: string;
}

export interface Problem extends Advice {
  condition: string;
  reports: { member: string; reason: string }[];
}

/** A voter with one of these conditions does not count toward a quorum. */
const NOT_VOTING = ["unreachable", "cut_off", "peer_rejected", "older_copy", "stopping"];

function countVoters({ members }: Snapshot): { total: number; available: number; quorum: number } {
  const voters = members.filter((member) => member.voter);
  const available = voters.filter((member) => !NOT_VOTING.some((name) => hasCondition(member, name)));
  return { total: voters.length, available: available.length, quorum: Math.floor(voters.length / 2) + 1 };
}

/**
 * Returns how many more voters may fail, or -1 without a quorum. The voters are counted here only if the
 * member reports no value, because the user may not read the cluster's status.
 */
function toleranceOf(snapshot: Snapshot): number {
  const { available, quorum } = countVoters(snapshot);
  return snapshot.failureTolerance ?? (snapshot.leader ? Math.max(-1, available - quorum) : -1);
}

function describeTolerance(snapshot: Snapshot): string {
  const { total, quorum } = countVoters(snapshot);
  if (total === 1) return "It has a single voter, so it is unavailable while that member is down.";
  const tolerance = toleranceOf(snapshot);
  if (tolerance < 0) return `Fewer than ${quorum} of ${total} voters are available to this member.`;
  const voters = `${quorum + tolerance} of ${total} voters are available`;
  if (tolerance === 0) return `${voters}. One more failure would stop the cluster.`;
  return `${voters}, so the cluster tolerates ${plural(tolerance, "failure")}.`;
}

/** A tolerance of 0 is no warning for one or two voters, because such a cluster cannot do better. */
export function toleranceBadgeOf(snapshot: Snapshot): { tone: Tone; text: string } {
  const tolerance = toleranceOf(snapshot);
  if (tolerance < 0) return { tone: "bad", text: "No quorum" };
  const text = `Failure tolerance: ${tolerance}`;
  if (tolerance > 0) return { tone: "ok", text };
  return { tone: countVoters(snapshot).total > 2 ? "warn" : "neutral", text };
}

/** Describes a cluster that has a quorum, but could survive more failures if all voters were available. */
export function reducedToleranceOf(snapshot: Snapshot): string | undefined {
  const { total, quorum } = countVoters(snapshot);
  const tolerance = toleranceOf(snapshot);
  if (tolerance < 0 || tolerance >= total - quorum) return undefined;
  const failures = `${plural(tolerance, "more failure")} instead of ${total - quorum}`;
  return `The cluster can survive ${failures}. Restore the missing voters before you stop another member.`;
}

function isOutOfMemory({ status }: Member): boolean {
  const quota = Number(status?.memory?.quota ?? 0);
  return quota > 0 && Number(status?.memory?.state) >= quota;
}

function verdictOnMembers(snapshot: Snapshot): Verdict {
  const { members, leader } = snapshot;
  const anyHas = (name: string) => members.some((member) => hasCondition(member, name));
  const bad = (title: string, detail: string): Verdict => ({ tone: "bad", title, detail });
  if (anyHas("waits_for_founders") && !leader) {
    return bad("The cluster has not formed yet", "Requests fail until all initial members are connected.");
  }
  if (!leader) {
    const { total, available, quorum } = countVoters(snapshot);
    const voters = `Available voters: ${available} of ${total}. A quorum needs ${quorum}.`;
    return bad("The cluster has no leader", `Writes and linearizable reads fail. ${voters}`);
  }
  if (anyHas("state_disputed")) return bad("The members' states differ", "Reads may return wrong data.");
  if (anyHas("stalled")) return bad("The cluster is not committing writes", `The leader is ${leader}.`);
  if (members.some((member) => member.name === leader && hasCondition(member, "short_of_space"))) {
    return bad("The cluster rejects new data", `The disk of the leader, ${leader}, is nearly full.`);
  }
  if (members.some(isOutOfMemory)) return bad("The cluster rejects new data", "The memory quota is used up.");
  const detail = describeTolerance(snapshot);
  if (anyHas("locks_paused")) return { tone: "warn", title: "The cluster grants no locks yet", detail };
  if (members.some((member) => member.conditions.length > 0) || reducedToleranceOf(snapshot)) {
    return { tone: "warn", title: "The cluster works, but needs attention", detail };
  }
  return { tone: "ok", title: "The cluster is healthy", detail };
}

/** The verdict is "healthy" only if the locks and services have been checked too. */
export function verdictOf(snapshot: Snapshot, { data, error }: Live<Incidents>): Verdict {
  const verdict = verdictOnMembers(snapshot);
  if (verdict.tone !== "ok") return verdict;
  const detail = `The cluster itself works. ${verdict.detail}`;
  if (error) {
    const title = "Locks and services could not be checked";
    return { tone: "warn", title, detail: `${detail} The error was: ${error.message}` };
  }
  if (!data) return { tone: "neutral", title: "Checking locks and services…", detail };
  const count = data.deadlocks.length + data.services.length;
  if (count === 0) return verdict;
  const tone = data.deadlocks.length > 0 || data.services.some(({ down }) => down) ? "bad" : "warn";
  return { tone, title: `${plural(count, "problem needs", "problems need")} attention`, detail };
}

/** Returns the member's conditions, without those that only follow from its being unreachable. */
export function causesOf(member: Member): Member["conditions"] {
  const unreachable = member.conditions.filter(({ name }) => name === "unreachable");
  return unreachable.length > 0 ? unreachable : member.conditions;
}

/** Returns one problem for each condition, however many members have it. A missing quorum comes first. */
export function problemsOf({ members, leader }: Snapshot): Problem[] {
  const problems = new Map<string, Problem>();
  if (!leader && members.some((member) => hasCondition(member, "no_leader"))) {
    problems.set("no_leader", { ...NO_QUORUM, condition: "no_leader", reports: [] });
  }
  for (const member of members) {
    for (const { name, reason } of causesOf(member)) {
      const problem = problems.get(name) ?? { ...adviceFor(name), condition: name, reports: [] };
      // Some reasons start with the member's name, which the report already contains.
      const start = reason.startsWith(`${member.name} `) ? member.name.length + 1 : 0;
      problem.reports.push({ member: member.name, reason: reason.slice(start) });
      problems.set(name, problem);
    }
  }
  return [...problems.values()];
}

/** Returns facts that deserve attention although they do not affect the cluster's health. */
export function remarksOf({ members }: Snapshot): string[] {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const remarks = statuses.flatMap(({ name, sharedCa }) => (sharedCa ? `${name}: ${sharedCa}` : []));
  const versions = new Set(statuses.map(({ version }) => version));
  if (versions.size > 1) {
    remarks.push(`The members run different versions (${[...versions].join(", ")}). Complete the upgrade.`);
  }
  const open = statuses.filter(({ authMode, checksMembers }) => authMode !== "off" && !checksMembers);
  if (open.length > 0) {
    remarks.push(
      `Anyone who can reach the peer port of ${open.map(({ name }) => name).join(", ")} has root access. ` +
        "Start all members with --peer-secret-file or --certs.",
    );
  }
  if (statuses.some(({ authMode }) => authMode === "warn")) {
    remarks.push("Authentication only warns. “holdfast status” lists the clients that it would reject.");
  }
  return remarks;
}
