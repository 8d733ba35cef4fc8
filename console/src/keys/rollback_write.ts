// Writes a folder's rollback. Each transaction checks the revision of every key that it changes.

import {
  type ApiError,
  call,
  fromBytes,
  type Int64,
  type Outcome,
  PARTLY_APPLIED,
  type Schemas,
} from "../api";
import { formatCount, plural } from "../ui";
import { fromKey } from "./key";
import type { Difference } from "./rollback_plan";

/** The default and the highest value of `--max-txn-ops`. */
const MAX_STEPS = 10_000;
/** The default of `--max-txn-ops` before version 0.6.0. */
const OLD_MAX_STEPS = 128;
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
  return changes.slice(0, maxSteps).filter((change, index) => {
    bytes += sizeOf(change);
    return index === 0 || bytes <= MAX_BYTES;
  });
}

function stepOf({ key, current, target }: Difference): Schemas["Config.Step"] {
  if (!target) return { delete: { range: { key: fromKey(key) } } };
  const put = { key: fromKey(key), value: fromBytes(target.value), lease: target.lease };
  // Setting flags needs feature level 10, so unchanged flags are not sent.
  const { flags } = target;
  return { put: flags === (current?.flags ?? 0) ? put : { ...put, replaceFlags: true, flags } };
}

/**
 * Writes all changes or none. Acquiring a key changes its revision, so the comparisons also protect a key that
 * has become held.
 */
export async function writeAtomically(part: Difference[]): Promise<Outcome<Int64>> {
  const compares = part.map(({ key, current }) => ({
    range: { key: fromKey(key) },
    modRevision: current?.revision ?? 0,
  }));
  const outcome = await call("config/transact", { transaction: { compares, then: part.map(stepOf) } });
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

/** Uses as many transactions as the cluster's limits require. Returns the revision of the last change. */
export async function writeInParts(changes: Difference[]): Promise<Outcome<Int64>> {
  for (let written = 0, maxSteps = MAX_STEPS; ;) {
    const part = firstPart(changes.slice(written), maxSteps);
    const outcome = await writeAtomically(part);
    if (outcome.status === "ok") {
      written += part.length;
      if (written === changes.length) return outcome;
    } else if (isTooLarge(outcome) && part.length > 1) {
      maxSteps = part.length > OLD_MAX_STEPS ? OLD_MAX_STEPS : part.length >> 1;
    } else {
      return written === 0 ? outcome : partly(written, changes.length, outcome.error);
    }
  }
}
