// Ref: docs/internals/client-protocol.md, "Holding and releasing a lock".
import type { Grant } from "./acquire.js";
import type { Claim } from "./claim.js";
import type { Core } from "./core.js";
import {
  hasCode, isOutage, LockLostError, messageOf, RejectedError, released, UnknownOutcomeError,
} from "./errors.js";
import {
  fencedRequest, type Step, toTransactionResult, type Transaction, type TransactionResult,
} from "./keys.js";
import type { Lease } from "./lease.js";
import { failed, type Reason, reasonFor } from "./reason.js";
import { type Call, idempotent } from "./rpc.js";
import { after, keepAlive } from "./time.js";
import type { CallOptions } from "./types.js";
import { callChecks, fields } from "./validate.js";
import { ignore, type Limits, onAbort, outcomeOf, Scope, settles } from "./waiting.js";
import { range } from "./wire.js";

/** Timers stop during a suspend, so the lease is checked at least this often. */
const CHECK_INTERVAL_MS = 1000;
const NOT_HELD = ["not_holder", "lock_not_found", "lease_not_found"];

/** A held distributed lock. It is renewed until release(), or until it is lost. */
export class Lock implements AsyncDisposable {
  readonly name: string;
  /** The fencing token. Pass it to the resources that the lock protects. downgrade() replaces it. */
  readonly token: bigint;
  /**
   * Aborts when the work must stop: the lock is lost or released, the request's signal has aborted,
   * or the client is closing. After a loss, the reason is a LockLostError.
   */
  readonly signal: AbortSignal;

  readonly #core: Core;
  readonly #claim: Claim;
  readonly #lease: Lease;
  readonly #work: Scope;
  readonly #unlinkLease: () => void;
  #loss: LockLostError | undefined;
  #reason: Reason | undefined;
  #release: Promise<void> | undefined;
  #cancelTimer = ignore;
  #keepsClientOpen = true;

  /** @internal */
  constructor(core: Core, { claim, lease }: Grant, signal: AbortSignal | undefined) {
    this.name = claim.id.lock;
    this.token = claim.token;
    this.#core = core;
    this.#claim = claim;
    this.#lease = lease;
    this.#work = new Scope(signal, core.lifetime.closing);
    this.signal = this.#work.signal;
    core.lifetime.lockAcquired();
    this.#unlinkLease = onAbort(lease.ended, () => {
      this.#cancelTimer();
      if (this.#release) return;
      this.lose(String(lease.ended.reason));
      void this.#letClientStop();
    });
    this.#checkLease();
  }

  /**
   * Returns whether the lock is certainly still held. It reads the clock, so it is correct immediately
   * after a blocked event loop or a suspend. Once it has returned false, it never returns true.
   */
  isSafe(): boolean {
    return !this.#release && this.#lease.safeMs() > 0;
  }

  /**
   * Runs steps or a transaction atomically if the cluster finds the lock still held, or rejects with
   * LockLostError. `succeeded` reports the transaction's own comparisons.
   */
  transact(transaction: readonly Step[] | Transaction, options: CallOptions = {}):
      Promise<TransactionResult> {
    return this.#core.run(options, {}, async (limits) => {
      const fence = { range: range(this.name), relation: "equal", lockToken: this.token };
      const request = fencedRequest(transaction, fence);
      this.throwUnlessHeld();
      const response = await this.#core.writer.write("config/transact", request, limits);
      if (response.succeeded) {
        const result = response.steps[0]?.transaction ?? response;
        return toTransactionResult({ ...result, revision: response.revision });
      }
      if (fence.lockToken !== this.token || this.#claim.isDowngrading) {
        throw new RejectedError("unavailable",
          `the transaction overlapped with a downgrade of lock ${this.name}: complete downgrade() first`);
      }
      throw this.lose("the cluster has rejected its fencing token");
    });
  }

  /**
   * Atomically turns an exclusive lock into a shared lock with a new `token`. After UnknownOutcomeError,
   * treat the lock as shared, and call downgrade() again or release the lock.
   */
  downgrade(options: CallOptions = {}): Promise<void> {
    return this.#core.run(options, {}, async (limits) => {
      this.throwUnlessHeld();
      try {
        if (!this.#claim.isDowngraded) await this.#sendDowngrade(limits);
      } catch (error) {
        throw hasCode(error, ...NOT_HELD) ? this.lose("the cluster has rejected its fencing token") : error;
      }
    });
  }

  /**
   * Makes the release report that the work has failed, with the first 200 bytes of `text`. The call sends
   * no request and never throws. The last text takes precedence, also over an error of the work.
   */
  markFailed(text: string): void {
    this.#reason = failed(text);
  }

  /**
   * Releases the lock, or rejects with LockLostError if the lock was lost. Further calls have the same
   * result. The signal ends only the caller's wait, and the release continues. After a timeout, the call
   * rejects, and the client repeats the release in the background for one TTL.
   */
  async release(options: CallOptions = {}): Promise<void> {
    fields("the options", options, callChecks);
    const release = this.#release ??= this.#releaseOnce(options.timeoutMs);
    if (!await settles(release, { signal: options.signal })) options.signal?.throwIfAborted();
    await release;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** @internal Records an error as the reason of the release, unless the work was signalled to stop. */
  async runWork<T>(work: () => T | Promise<T>): Promise<PromiseSettledResult<T>> {
    const outcome = await outcomeOf(work);
    if (outcome.status === "rejected" && !this.signal.aborted) this.#reason ??= reasonFor(outcome.reason);
    return outcome;
  }

  /** @internal Runs the work and then releases the lock. A loss takes precedence over the work's error. */
  async runAndRelease<T>(work: () => T | Promise<T>): Promise<T> {
    const outcome = await this.runWork(work);
    try {
      await this.releaseAfterWork();
    } catch (loss) {
      if (outcome.status === "fulfilled" || outcome.reason === loss) throw loss;
      throw new LockLostError(messageOf(loss), { cause: outcome.reason });
    }
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  }

  /** @internal Rejects only with a loss, because another error would suggest that the work did not run. */
  async releaseAfterWork(): Promise<void> {
    try {
      await this.release();
    } catch (error) {
      if (error instanceof LockLostError) throw error;
      this.#core.config.warn(`lock ${this.name} may stay held until it expires: ${messageOf(error)}`);
    }
  }

  /** @internal Reads the clock like isSafe(), but does not count a release as a loss. */
  isLost(): boolean {
    return !this.isSafe() && this.#loss !== undefined;
  }

  /** @internal Ends the lease in the cluster, as an expiry would. */
  revokeLease(options: CallOptions): Promise<void> {
    return this.#core.run(options, {}, async (limits) => {
      // The lease of a released lock may already serve another lock.
      if (this.#release) return;
      this.#lease.end();
      try {
        await this.#core.rpc.call("leases/revoke", { lease: this.#lease.id }, limits);
      } catch (error) {
        if (!hasCode(error, "lease_not_found")) throw error;
      }
    });
  }

  /** @internal */
  protected throwUnlessHeld(): void {
    if (!this.isSafe()) throw this.#loss ?? released(this.name);
  }

  /** @internal A call that overlaps with release() can fail although the lock was not lost. */
  protected lose(reason: string, wasHeld = !this.#release): LockLostError {
    const isNew = !this.#loss;
    const loss = this.#loss ??= new LockLostError(`lock ${this.name} was lost: ${reason}`);
    if (!this.#release) this.#lease.end(reason);
    this.#work.abort(loss);
    if (isNew && wasHeld) this.#core.config.warn(`lost the lock ${this.name}: ${reason}`);
    return loss;
  }

  /** Every repetition of the request returns the same new token, so calls can overlap. */
  async #sendDowngrade(limits: Limits): Promise<void> {
    const claim = this.#claim;
    const request = { lock: this.name, lease: this.#lease.id, token: this.token };
    const call = { ...idempotent(limits), isAmbiguous: claim.isDowngrading };
    claim.undecidedDowngrades++;
    try {
      const { token } = await this.#core.rpc.call("locks/downgrade", request, call);
      (this as { token: bigint }).token = claim.token = BigInt(token); // Read-only for the application.
      claim.isDowngraded = true;
    } catch (error) {
      if (!(error instanceof UnknownOutcomeError)) claim.undecidedDowngrades--;
      throw error;
    }
  }

  async #sendRelease(call: Call): Promise<void> {
    if (this.#claim.isDowngrading) await this.#sendDowngrade(call);
    await this.#lease.sendWithReason(this.#reason,
      (reason) => this.#core.rpc.call("locks/release", { lock: this.name, token: this.token, reason }, call));
  }

  #checkLease(): void {
    const safeMs = this.#lease.safeMs();
    if (safeMs === 0) return;
    this.#cancelTimer = after(Math.min(safeMs, CHECK_INTERVAL_MS), () => { this.#checkLease(); });
  }

  async #releaseOnce(timeoutMs: number | undefined): Promise<void> {
    const { leases, idleLeases, lifetime } = this.#core;
    // The application's abort listeners run below. If one calls release(), this promise must be stored.
    await Promise.resolve();
    const call = idempotent(this.#core.limits(lifetime.stopped, timeoutMs));
    const lease = this.#lease;
    try {
      if (lease.safeMs() === 0) throw this.lose(String(lease.ended.reason), true);
      lease.claim = undefined;
      this.#work.abort(released(this.name));
      await keepAlive(lifetime.track(this.#sendRelease(call))).catch((error: unknown) => {
        if (!hasCode(error, ...NOT_HELD)) throw error;
        // Under a safe lease, an earlier attempt or a proxy's copy explains why the token is missing.
        const isCopy = call.isAmbiguous === true
          || (error instanceof RejectedError && error.reason === "already_released");
        if (!isCopy || lease.safeMs() === 0) throw this.lose("another client has removed it", true);
      });
      if (this.#claim.sequence === undefined) leases.revoke(lease);
      else idleLeases.put(lease);
    } catch (error) {
      // A revocation without a release counts as a loss, and would start the lock delay.
      leases.revoke(lease, isOutage(error) ? (limits) => this.#sendRelease(idempotent(limits)) : undefined);
      throw error;
    } finally {
      this.#unlinkLease();
      this.#cancelTimer();
      await this.#letClientStop();
    }
  }

  /** A closed client keeps its connections until each of its locks is released or lost. */
  async #letClientStop(): Promise<void> {
    if (!this.#keepsClientOpen) return;
    this.#keepsClientOpen = false;
    await this.#core.lifetime.lockReleased();
  }
}
