// Reads locks with their queues, past holders and deadlocks, and keeps the result current.

import { useState } from "preact/hooks";
import { type Live, type Schemas, can, read, useLive } from "../api";

export type Lock = Schemas["Locks.Lock"];
export type Holder = Schemas["Locks.Holder"];
export type Waiter = Schemas["Locks.Waiter"];
export type PastHolder = Schemas["Locks.PastHolder"];
export type Cycle = Schemas["Locks.Cycle"];

export interface Report {
  locks: Lock[];
  past: PastHolder[];
  cycles: Cycle[];
  /** The browser's time at the read. All durations in the report refer to this time. */
  readAt: number;
  /** The number of holders and waiters that were read. */
  claims: number;
  /** True if more claims exist than the console reads. */
  truncated: boolean;
}

const MAX_CLAIMS = 50_000;
/** Each event of a watch repeats all claims, and a watch fails above one page. Larger states are polled. */
const MAX_WATCHED_CLAIMS = 1000;
/** A deadlock can form through another lock, which the watch of a single lock does not report. */
export const POLL_MS = 3000;

/** A lock whose claims do not fit on a page continues on the next page under the same name. */
function append(locks: Lock[], part: Lock): void {
  const last = locks.at(-1);
  if (last?.lock !== part.lock) {
    locks.push(part);
    return;
  }
  last.holders.push(...part.holders);
  last.queue.push(...part.queue);
}

async function readReport(name: string, signal: AbortSignal): Promise<Report> {
  const report: Report = { locks: [], past: [], cycles: [], readAt: 0, claims: 0, truncated: false };
  if (!can("read", "locks")) return report;
  let cursor = "";
  do {
    const request = { lock: name, past: name !== "", cycles: true, page: { cursor } };
    const page = await read("locks/inspect", request, signal);
    if (cursor === "") Object.assign(report, { past: page.past, cycles: page.cycles, readAt: Date.now() });
    for (const lock of page.locks) {
      report.claims += Math.max(1, lock.holders.length + lock.queue.length);
      append(report.locks, lock);
    }
    cursor = page.page?.next ?? "";
  } while (cursor !== "" && report.claims < MAX_CLAIMS);
  return { ...report, truncated: cursor !== "" };
}

/** The label under which a waiter blocks the previous waiter. Its own request may have another label. */
export function programOf(waits: Cycle["waits"], index: number): string {
  return waits.at(index - 1)?.blocker ?? "";
}

export function isPolled(report: Report): boolean {
  return report.claims > MAX_WATCHED_CLAIMS;
}

/** Follows one lock, or all locks that the user may read if `name` is empty. */
export function useReport(name: string): Live<Report> {
  const [watched, setWatched] = useState(false);
  const load = async (signal: AbortSignal) => {
    const report = await readReport(name, signal);
    setWatched(can("read", "locks") && !isPolled(report));
    return report;
  };
  return useLive(load, [name], { watches: watched ? [{ locks: { lock: name } }] : [], everyMs: POLL_MS });
}
