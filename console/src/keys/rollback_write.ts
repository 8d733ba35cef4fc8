// Writes a folder's rollback. Each transaction checks the revision of every key that it changes.

import { type ApiError, call, fromBytes, type Int64, type Outcome, PARTLY_APPLIED, type Schemas } from "../api";
import { formatCount, plural } from "../ui";
import { fromKey } from "./key";
import { otherOrders } from "./rollback_order";
import type { Difference } from "./rollback_plan";

/** The default and the highest value of `--max-txn-ops`. */
const MAX_STEPS = 10_000;
/** The default of `--max-request-bytes`. */
const MAX_BYTES = 1.5 * (1 << 20);

/** Returns what the comparison and the step count towards `--max-request-bytes`. */
function sizeOf({ key, target }: Difference): number {
  const rangeBytes = 2 * key.length + 1;
  return rangeBytes + (target ? key.length + target.value.length : rangeBytes);
}

/** Returns the first changes that fit in one transaction, and at least one change. */
function firstPart(changes: Difference[], maxSteps: number): Difference[] {
  let bytes = 0;
  const part = changes.slice(0, maxSteps).filter((change, index) => {
    bytes += sizeOf(change);
    return index === 0 || bytes <= MAX_BYTES;
  });
  // An even size keeps the two changes of a rename together.
  if (part.length > 1 && part.length < changes.length && part.length % 2 === 1) part.pop();
  return part;
}

function stepOf({ key, target }: Difference): Schemas["Config.Step"] {
  if (!target) return { delete: { range: { key: fromKey(key) } } };
  const { value, lease, flags } = target;
  return { put: { key: fromKey(key), value: fromBytes(value), lease, replaceFlags: true, flags } };
}

/** Acquiring a key changes its revision, so the comparisons also protect a key that has become held. */
function transactionOf(part: Difference[]): Schemas["Config.Transaction"] {
  const compares = part.map(({ key, current }) => ({
    range: { key: fromKey(key) },
    modRevision: current?.revision ?? 0,
  }));
  return { compares, then: part.map(stepOf) };
}

/** Writes all changes or none. */
export async function writeAtomically(part: Difference[]): Promise<Outcome<Int64>> {
  const outcome = await call("config/transact", { transaction: transactionOf(part) });
  if (outcome.status !== "ok") return outcome;
  if (outcome.value.succeeded) return { status: "ok", value: outcome.value.revision };
  const message = "a key has changed since this preview was made. Refresh the preview, and check it again";
  return { status: "failed", error: { code: "revision_mismatch", message } };
}

export function isTooLarge(outcome: Outcome<unknown>): boolean {
  return outcome.status === "failed" && outcome.error.code === "limit_exceeded";
}

function partly(written: number, total: number, cause: ApiError): Outcome<never> {
  const keys = `${formatCount(written)} of ${plural(total, "key")}`;
  const message = `at least ${keys} were rolled back before this error: ${cause.message}`;
  return { status: "unknown", error: { code: PARTLY_APPLIED, message } };
}

/** Sends parts that fit the member's limits. Returns the last outcome and the number of accepted changes. */
async function sendInParts<T>(
  changes: Difference[],
  send: (part: Difference[]) => Promise<Outcome<T>>,
): Promise<[Outcome<T>, number]> {
  for (let sent = 0, maxSteps = MAX_STEPS; ;) {
    const part = firstPart(changes.slice(sent), maxSteps);
    const outcome = await send(part);
    if (outcome.status === "ok") {
      sent += part.length;
      if (sent === changes.length) return [outcome, sent];
    } else if (isTooLarge(outcome) && part.length > 1) {
      maxSteps = part.length >> 1;
    } else {
      return [outcome, sent];
    }
  }
}

interface Verdict {
  /** The error at which the leader would stop the parts. */
  error: ApiError | undefined;
  warnings: string[];
}

async function dryRun(changes: Difference[]): Promise<Verdict> {
  let earlier: Schemas["Config.Growth"][] = [];
  const warnings = new Set<string>();
  const [last] = await sendInParts(changes, async (part): Promise<Outcome<unknown>> => {
    const outcome = await call("config/dryRun", { transaction: transactionOf(part), earlier });
    if (outcome.status !== "ok") return outcome;
    earlier = outcome.value.growth;
    for (const warning of outcome.value.warnings) warnings.add(warning);
    const message = outcome.value.violations[0]?.message;
    return message ? { status: "failed", error: { code: "invalid_argument", message } } : outcome;
  });
  return { error: last.status === "ok" ? undefined : last.error, warnings: [...warnings] };
}

/**
 * Uses as many transactions as the cluster's limits require. Returns the revision of the last change.
 * If the dry run has warnings, nothing is written unless `accepts` returns true.
 */
export async function writeInParts(
  changes: Difference[],
  accepts: (warnings: string[]) => boolean,
): Promise<Outcome<Int64>> {
  let order = changes;
  let verdict = await dryRun(order);
  for (const other of otherOrders(changes)) {
    if (verdict.error?.code !== "disk_full") break;
    order = other;
    verdict = await dryRun(order);
  }
  if (verdict.error) return { status: "failed", error: verdict.error };
  if (verdict.warnings.length > 0 && !accepts(verdict.warnings)) {
    const message = "nothing was written yet. Read the warning, and confirm again to roll back anyway";
    return { status: "failed", error: { code: "cancelled", message } };
  }
  const [outcome, written] = await sendInParts(order, writeAtomically);
  return outcome.status === "ok" || written === 0 ? outcome : partly(written, changes.length, outcome.error);
}
