// The recipes that combine several calls. Ref: docs/internals/client-protocol.md#recipes.
import { acquire, campaignChecks, type CampaignOptions, lockChecks, type LockOptions } from "./acquire.js";
import type { Core } from "./core.js";
import type { Leadership } from "./election.js";
import {
  hasCode, HoldfastError, isLoss, isOutage, LockLostError, messageOf, UnknownOutcomeError,
} from "./errors.js";
import { Lock } from "./lock.js";
import { now } from "./time.js";
import * as check from "./validate.js";
import { ignore, type Limits, onAbort, Scope, toAbortSignal } from "./waiting.js";
import type { Responses } from "./wire.js";

export interface LeadOptions extends Omit<CampaignOptions, "waitMs"> {
  /** The value that observers receive. The default is empty. */
  value?: string | undefined;
  /** Stops the campaign and signals the work. The call rejects with the reason once the work has settled. */
  signal?: AbortSignal | undefined;
}

export interface RunOnceOptions
  extends CampaignOptions, Pick<LockOptions, "atLeastMs" | "atMostMs" | "keepMs" | "outlastOutages"> {
  /**
   * The longest wait for an earlier run that still holds the lock, after which the call fails with
   * `wait_timed_out`. By default, the wait is unlimited.
   */
  waitMs?: number | undefined;
  /**
   * Runs before the call settles if the job has lost its lock, also if only the release reveals the loss.
   * The outcome is still "ran". To stop the job, use `lock.signal`.
   */
  onLost?: ((error: LockLostError) => unknown) | undefined;
}

/** After "unknown", the job has not run here, and the run may be used up without having run anywhere. */
export type RunOutcome = "ran" | "claimed_elsewhere" | "unknown";

/** @internal */
export const leadChecks = { ...check.without(campaignChecks, "waitMs"), value: check.text };
const { atLeastMs, atMostMs, keepMs, outlastOutages } = lockChecks;
const runOnceChecks =
  { ...campaignChecks, atLeastMs, atMostMs, keepMs, outlastOutages, onLost: check.callback };

/** A term that lasts this long resets the pause between campaigns. */
const STABLE_TERM_MS = 5000;
/** Causes can form a cycle. */
const MAX_CAUSES = 16;

/** @internal Campaigns until the work finishes without an interruption. */
export async function lead<T>(core: Core, name: string, signal: AbortSignal | undefined,
  campaign: (signal: AbortSignal) => Promise<Leadership>, work: (leadership: Leadership) => T | Promise<T>):
    Promise<T> {
  const scope = new Scope(signal, core.lifetime.closing);
  try {
    for (let failures = 0; ;) {
      const term = new Scope(scope.signal);
      let electedAt: number | undefined;
      try {
        const leadership = await campaign(toAbortSignal(term.signal));
        electedAt = now();
        const result = await serveTerm(core, leadership, term, work);
        if (result) return result.value;
        failures = 0;
      } catch (error) {
        const isDisplaced = electedAt === undefined && hasCode(error, "cancelled", "disk_full");
        if (!isCausedByOutage(error) && !isDisplaced) throw error;
        if (electedAt !== undefined && now() - electedAt > STABLE_TERM_MS) failures = 0;
        if (failures === 0) core.config.warn(`campaigning for ${name} again: ${messageOf(error)}`);
        await core.rpc.backOff(++failures, scope.signal);
      } finally {
        term.detach();
      }
      scope.signal.throwIfAborted();
    }
  } finally {
    scope.detach();
  }
}

/** An outage can also take another lock that the work holds. */
function isCausedByOutage(error: unknown, depth = 0): boolean {
  if (error instanceof HoldfastError) return isOutage(error) || isLoss(error);
  if (!check.isObject(error) || depth === MAX_CAUSES) return false;
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [error["cause"]];
  return causes.length > 0 && causes.every((cause) => isCausedByOutage(cause, depth + 1));
}

/** Runs the work and then resigns. Returns undefined if the work was interrupted. */
async function serveTerm<T>(core: Core, leadership: Leadership, term: Scope,
  work: (leadership: Leadership) => T | Promise<T>): Promise<{ value: T } | undefined> {
  const { name, signal } = leadership;
  onAbort(leadership.askedToResign, () => { term.abort(); });
  const outcome = await leadership.runWork(() => {
    signal.throwIfAborted();
    return work(leadership);
  });
  const wasInterrupted = leadership.isLost() || term.signal.aborted;
  await leadership.releaseAfterWork().catch(ignore);
  if (outcome.status === "fulfilled") return wasInterrupted ? undefined : outcome;
  if (!wasInterrupted) throw outcome.reason;
  if (!isInterruption(outcome.reason, signal)) {
    core.config.warn(`the work of the leader of ${name} failed: ${messageOf(outcome.reason)}`);
  }
  return undefined;
}

/** Node's AbortError and the SDK's UnknownOutcomeError have the signal's reason as their cause. */
function isInterruption(error: unknown, { reason }: AbortSignal): boolean {
  return error === reason || error instanceof LockLostError
    || (check.isObject(error) && (error["cause"] === reason || error["name"] === "AbortError"));
}

/** @internal */
export async function runOnce(core: Core, name: string, run: string, job: (lock: Lock) => unknown,
  options: RunOnceOptions): Promise<RunOutcome> {
  let lock: Lock;
  try {
    lock = await core.run(options, runOnceChecks, async (limits) => {
      // Without the queue, `lock_held` could also mean that an earlier run still holds the lock.
      const hold = await acquire(core, name, { ...options, once: run, alwaysQueues: true }, limits);
      return new Lock(core, hold, options.signal);
    });
  } catch (error) {
    if (hasCode(error, "lock_held")) return "claimed_elsewhere";
    if (error instanceof UnknownOutcomeError) return "unknown";
    throw error;
  }
  const outcome = await lock.runWork(() => job(lock));
  await lock.releaseAfterWork()
    .catch((loss: unknown) => options.onLost?.(loss as LockLostError))
    .catch((error: unknown) => { core.config.warn(`the onLost callback failed: ${messageOf(error)}`); });
  if (outcome.status === "rejected") throw outcome.reason;
  return "ran";
}

/** @internal Writes a key under a lease of its own, which is never renewed. */
export async function putExpiring(core: Core, put: object, ttlMs: number, limits: Limits):
    Promise<Responses["config/put"]> {
  const { leases, lifetime, rpc, writer } = core;
  for (;;) {
    const { id: lease } = await leases.grantUnrenewed(ttlMs, limits);
    try {
      return await writer.write("config/put", { put: { ...put, lease } }, limits);
    } catch (error) {
      if (hasCode(error, "lease_not_found")) continue;
      if (!(error instanceof UnknownOutcomeError)) {
        // leases.revoke() would retry for the whole TTL, which can be days for a key.
        lifetime.cleanUp(rpc.call("leases/revoke", { lease }, core.limits(lifetime.stopped)));
      }
      throw error;
    }
  }
}
