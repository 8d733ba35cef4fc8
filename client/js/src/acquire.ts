// Ref: docs/internals/client-protocol.md, "Acquiring a lock".
import { hostname } from "node:os";

import type { Core } from "./core.js";
import { hasCode, invalid, messageOf, RejectedError, UnknownOutcomeError } from "./errors.js";
import { LOCKS_PAUSED } from "./failure.js";
import { Hold } from "./hold.js";
import type { Lease } from "./lease.js";
import { Lock } from "./lock.js";
import { Nesting } from "./nesting.js";
import { followOuterHold } from "./outer.js";
import { LockRequest, locksOf, type Terms } from "./request.js";
import { now } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import type { Limits } from "./waiting.js";
import { wholeMs } from "./wire.js";

export interface CampaignOptions extends CallOptions {
  /** Cancels the wait. After the grant, it only aborts `lock.signal`, and the lock stays held. */
  signal?: AbortSignal | undefined;
  /** How long the lock outlives a holder that has crashed or is cut off. The default is 10 s. */
  ttlMs?: number | undefined;
  /**
   * The longest wait, counted from the call, after which the call fails with `wait_timed_out`. During an
   * outage, the call can take 500 ms longer, and the error has the reason `cluster_unavailable`. With 0, a
   * busy lock fails with `lock_held`. By default, the wait is unlimited and continues through outages once
   * it has begun.
   */
  waitMs?: number | undefined;
  /** The lock delay: how long the lock stays unavailable after this holder has lost it. */
  delayMs?: number | undefined;
  /** A label for people. The default is HOST:PID. */
  owner?: string | undefined;
  /**
   * A lock of this client that the caller holds. The request overtakes the waiters that this lock blocks,
   * which prevents a deadlock. The callbacks of withLock(), lead() and runOnce() do not need the option.
   */
  inside?: Lock | undefined;
}

export interface LockOptions extends CampaignOptions {
  /** Acquires a read lock, which excludes only exclusive holders. */
  shared?: boolean | undefined;
  /** Acquires one permit of a semaphore with this many permits. */
  permits?: number | undefined;
  /** Further locks, which are granted together under one token. */
  also?: readonly string[] | undefined;
  /**
   * The name of a run that is granted only once. Later requests fail with `lock_held`. A request that ends
   * undecided, for example because it is aborted, fails with an UnknownOutcomeError.
   */
  once?: string | undefined;
  /**
   * How long the cluster remembers the run, from 1 s to the default of 30 days. After that time, the run can
   * be granted again.
   */
  keepMs?: number | undefined;
  /** The minimum hold time, counted from the grant. It outlasts the release. */
  atLeastMs?: number | undefined;
  /**
   * The maximum hold time, counted from the grant. The lock is then lost, and becomes free when the work has
   * stopped or the lease has expired.
   */
  atMostMs?: number | undefined;
  /** Makes a request that starts during an outage retry until `waitMs`, instead of until `timeoutMs`. */
  outlastOutages?: boolean | undefined;
  /**
   * Re-enters this held lock without a request. The new handle has the same token, and the last release frees
   * the lock. A request for more than the hold has fails with `invalid_argument`.
   */
  reenter?: Lock | undefined;
}

const lockHandle = check.expecting("a Lock", (value) => value instanceof Lock);

/** @internal */
export const campaignChecks = {
  ttlMs: check.durationFrom(100),
  waitMs: check.durationFrom(0),
  delayMs: check.durationFrom(0),
  owner: check.text,
  inside: lockHandle,
};

/** @internal */
export const lockChecks = {
  ...campaignChecks,
  shared: check.flag,
  permits: check.integer(1, 2 ** 32 - 1),
  also: check.arrayOf(check.nonEmptyText),
  once: check.nonEmptyText,
  keepMs: check.durationFrom(1000),
  atLeastMs: check.durationFrom(0),
  atMostMs: check.durationFrom(1),
  outlastOutages: check.flag,
  reenter: lockHandle,
};

/** @internal */
export interface AcquireOptions extends LockOptions {
  /** Joins the queue even if `waitMs` is 0. */
  alwaysQueues?: boolean;
}

const DEFAULT_TTL_MS = 10_000;
/** The cluster's clock can lag during an election, so the wait also ends locally after this margin. */
const WAIT_MARGIN_MS = 500;
/** The reason of `wait_timed_out` if the cluster has not reported the end of the wait. */
const CLUSTER_UNAVAILABLE = "cluster_unavailable";

/** @internal Waits for a lock, or for the leadership if `value` is given. A failure leaves no claim. */
export async function acquire(core: Core, name: string, options: AcquireOptions, limits: Limits,
  value?: string): Promise<Hold> {
  check.nonEmptyText("the lock name", name);
  const terms = describeTerms(name, options, value);
  if (options.reenter) {
    options.reenter.throwUnlessHeld();
    return options.reenter.holdFor(core).enter(terms);
  }
  const outer = options.inside?.holdFor(core);
  const waitUntil = terms.queue ? now() + (options.waitMs ?? Infinity) : Infinity;
  const waits = options.waitMs !== 0;
  const waiting = waits ? { signal: limits.signal, deadline: waitUntil + WAIT_MARGIN_MS } : limits;
  const ttlMs = Math.ceil(options.ttlMs ?? DEFAULT_TTL_MS);

  // A lock request fails quickly at a wrong address, but a candidate waits for the cluster.
  const failsQuickly = value === undefined && !options.outlastOutages && limits.deadline < waiting.deadline;
  const outlastsRelease = terms.once !== undefined || Boolean(terms.atLeastMs);
  let lease = core.idleLeases.take(ttlMs, outlastsRelease);
  // An idle lease does not show that the cluster is reachable, so the enqueue gets the grant's deadline.
  let joinBy = failsQuickly && lease ? limits.deadline : Infinity;
  if (failsQuickly) lease ??= await core.leases.grant(ttlMs, { ...limits, queueUntil: waiting.deadline });
  const nesting = new Nesting(core, terms, outer);
  let mayHaveUsedRun = false;
  try {
    for (;; lease = undefined, joinBy = Infinity) {
      lease ??= await grantLease(core, ttlMs, options.timeoutMs ?? core.config.timeoutMs, waiting);
      const request = new LockRequest(core, terms, nesting, lease, waitUntil, joinBy);
      const { claim } = request;
      try {
        if (await request.run(waiting)) return new Hold(core, terms, claim, lease, nesting.holds);
      } finally {
        mayHaveUsedRun ||= request.mayHaveUsedRun;
      }
      if (!request.outerGrant) continue;
      const outerLease = await followOuterHold(core, locksOf(terms), claim, request.outerGrant, waiting);
      if (outerLease) return new Hold(core, terms, claim, outerLease, nesting.holds);
      nesting.forget(BigInt(request.outerGrant.outerLease ?? 0));
    }
  } catch (error) {
    if (mayHaveUsedRun) {
      throw new UnknownOutcomeError(
        `the lock is not held, but the run may have been used up: ${messageOf(error)}`, { cause: error });
    }
    if (error instanceof RejectedError && error.reason === LOCKS_PAUSED) {
      // A timeout would suggest that another client holds the lock.
      throw new RejectedError("unavailable", error.message);
    }
    if (!waits || now() < waitUntil || !hasCode(error, "unavailable")) throw error;
    throw new RejectedError("wait_timed_out",
      `lock ${name} was not granted within ${String(options.waitMs)} ms: ${messageOf(error)}`,
      CLUSTER_UNAVAILABLE);
  } finally {
    nesting.close();
  }
}

/** Repeats the grant through an outage. Each call has its own timeout, in case a member hangs. */
async function grantLease(core: Core, ttlMs: number, timeoutMs: number, { signal, deadline }: Limits):
    Promise<Lease> {
  for (;;) {
    const callDeadline = Math.min(now() + timeoutMs, deadline);
    try {
      return await core.leases.grant(ttlMs, { signal, deadline: callDeadline, queueUntil: deadline });
    } catch (error) {
      if (callDeadline === deadline || !hasCode(error, "unavailable")) throw error;
    }
  }
}

function describeTerms(lock: string, options: AcquireOptions, value: string | undefined): Terms {
  const { shared, permits, also, once } = options;
  if (shared && permits !== undefined) throw invalid("pass either shared or permits, not both");
  if ((options.atMostMs ?? Infinity) < (options.atLeastMs ?? 0)) {
    throw invalid("atMostMs must not be less than atLeastMs");
  }
  let mode = shared ? "shared" : "exclusive";
  if (permits !== undefined) mode = "permit";
  if (value !== undefined) mode = "candidate";
  return {
    lock, mode, permits, once, value,
    also: also && [...also],
    queue: options.alwaysQueues ?? options.waitMs !== 0,
    owner: options.owner ?? `${hostname()}:${String(process.pid)}`,
    delayMs: wholeMs(options.delayMs),
    keepMs: wholeMs(options.keepMs),
    atLeastMs: wholeMs(options.atLeastMs),
    atMostMs: wholeMs(options.atMostMs),
  };
}
