// Describes the state of a lock in words, and orders locks so that problems come first.

import type { Tone } from "../ui";
import type { Cycle, Lock } from "./report";

type Mode = Lock["holders"][number]["mode"];

export interface Status {
  label: string;
  tone: Tone;
}

/** In the order of the list. */
const STATUSES = {
  deadlock: { label: "Deadlock", tone: "bad" },
  unlocking: { label: "Unlocking", tone: "warn" },
  delay: { label: "Lock delay", tone: "warn" },
  resigning: { label: "Resigning", tone: "warn" },
  contended: { label: "Contended", tone: "info" },
  reserved: { label: "Reserved", tone: "info" },
  minimumHold: { label: "Minimum hold", tone: "neutral" },
  elected: { label: "Elected", tone: "ok" },
  held: { label: "Held", tone: "ok" },
  free: { label: "Free", tone: "neutral" },
} satisfies Record<string, Status>;
const ORDER: Status[] = Object.values(STATUSES);

export interface Summary {
  lock: Lock;
  status: Status;
  /** 0 in an election, where standby candidates are expected to wait. */
  longestWaitMs: number;
}

export function modeOf(lock: Lock): Mode | undefined {
  return (lock.holders[0] ?? lock.queue[0])?.mode;
}

export function isElection(lock: Lock): boolean {
  return modeOf(lock) === "candidate";
}

export function modeName(mode: Mode | undefined): string {
  if (mode === undefined) return "";
  return mode === "candidate"
    ? "Election"
    : mode === "permit"
      ? "Semaphore"
      : mode === "shared"
        ? "Shared"
        : "Exclusive";
}

export function deadlockedLocks(cycles: Cycle[]): Set<string> {
  return new Set(cycles.flatMap((cycle) => cycle.waits.map((wait) => wait.lock)));
}

function statusOf(lock: Lock, deadlocked: boolean): Status {
  if (deadlocked) return STATUSES.deadlock;
  if (lock.holders.some((holder) => holder.unlockedBy !== "")) return STATUSES.unlocking;
  if (Number(lock.delayMs) > 0) return STATUSES.delay;
  if (lock.holders.some((holder) => holder.askedToResign)) return STATUSES.resigning;
  if (lock.holders.length === 0) {
    if (Number(lock.atLeastMs) > 0) return STATUSES.minimumHold;
    return lock.queue.length > 0 ? STATUSES.reserved : STATUSES.free;
  }
  if (isElection(lock)) return STATUSES.elected;
  return lock.queue.length > 0 ? STATUSES.contended : STATUSES.held;
}

export function summarize(lock: Lock, deadlocked: Set<string>): Summary {
  return {
    lock,
    status: statusOf(lock, deadlocked.has(lock.lock)),
    longestWaitMs: isElection(lock) ? 0 : Number(lock.queue[0]?.waitingMs ?? 0),
  };
}

/** Ties keep the order of the member's list, which is by name. */
export function problemsFirst(a: Summary, b: Summary): number {
  return ORDER.indexOf(a.status) - ORDER.indexOf(b.status) || b.longestWaitMs - a.longestWaitMs;
}
