// Ref: docs/internals/client-protocol.md, "Holding and releasing a lock".
import type { Claim } from "./claim.js";
import type { Core } from "./core.js";
import {
  hasCode, invalid, isOutage, LockLostError, NOT_HELD, RejectedError, UnknownOutcomeError,
} from "./errors.js";
import type { Lease } from "./lease.js";
import type { Reason } from "./reason.js";
import { locksOf, type Terms } from "./request.js";
import { type Call, idempotent } from "./rpc.js";
import { after, Instant, keepAlive } from "./time.js";
import { ignore, type Limits, onAbort, Scope } from "./waiting.js";

/** Timers stop during a suspend, so the lease is checked at least this often. */
const CHECK_INTERVAL_MS = 1000;
/** The cluster starts the maximum hold time before the client does, so a renewal can report its end first. */
const GRANT_DELAY_MS = 500;

/** A granted lock, from the acceptance of the grant until the last of its Lock handles is released. */
export class Hold {
  readonly #lost = new Scope();
  /** Aborts with a LockLostError. */
  readonly lost = this.#lost.signal;
  /** The reason to send with the release. */
  reason: Reason | undefined;

  readonly #accepted = new Instant();
  readonly #unlinkLease: () => void;
  #handles = 1;
  #cancelTimer = ignore;
  #keepsClientOpen = true;

  /** `enclosing` lists the holds in which the request was nested. */
  constructor(readonly core: Core, readonly terms: Terms, readonly claim: Claim, readonly lease: Lease,
    public enclosing: readonly Hold[]) {
    core.lifetime.lockAcquired();
    this.#unlinkLease = onAbort(lease.ended, () => {
      this.#cancelTimer();
      if (this.#handles === 0) return;
      this.lose(this.#causeOfLoss());
      void this.#letClientStop();
    });
    this.#checkLease();
  }

  /** The lease and the token of a nested reader belong to another process, which alone may change them. */
  get isNestedReader(): boolean {
    return this.lease.id !== this.claim.id.lease;
  }

  isSafe(): boolean {
    return this.#handles > 0 && this.#safeMs() > 0;
  }

  /** Counts another handle, or throws if the request needs more than this hold has. */
  enter(request: Terms): this {
    const problem = this.#obstacleTo(request);
    if (problem) throw invalid(`lock ${this.terms.lock} cannot be re-entered: ${problem}`);
    this.#handles++;
    return this;
  }

  /** Releases the lock if the handle is the last one. Rejects with LockLostError if the lock was lost. */
  async leave(timeoutMs: number | undefined, workFailure: Reason | undefined): Promise<void> {
    if (--this.#handles > 0) {
      if (!this.isSafe()) this.lost.throwIfAborted();
      return;
    }
    this.reason ??= workFailure;
    try {
      if (!this.isNestedReader) await this.#release(timeoutMs);
      else if (this.#safeMs() > 0) this.lease.end();
      else throw this.lose(this.#causeOfLoss(), true);
    } finally {
      this.enclosing = []; // Hand-over-hand locking would otherwise retain every earlier hold.
      this.#unlinkLease();
      this.#cancelTimer();
      await this.#letClientStop();
    }
  }

  async downgrade(limits: Limits): Promise<void> {
    if (this.claim.isDowngraded || this.isNestedReader) return;
    if (this.#handles > 1) {
      throw invalid(`lock ${this.terms.lock} is re-entered: release its other handles before downgrade()`);
    }
    try {
      await this.#sendDowngrade(limits);
    } catch (error) {
      throw hasCode(error, ...NOT_HELD) ? this.lose("the cluster has rejected its fencing token") : error;
    }
    if (!this.isSafe()) this.lost.throwIfAborted(); // The response arrived after the loss.
  }

  async revokeLease(limits: Limits): Promise<void> {
    this.lease.end();
    try {
      if (!this.isNestedReader) await this.core.rpc.call("leases/revoke", { lease: this.lease.id }, limits);
    } catch (error) {
      if (!hasCode(error, "lease_not_found")) throw error;
    }
  }

  /** A call that overlaps with the release can fail although the lock was not lost. */
  lose(reason: string, wasHeld = this.#handles > 0): LockLostError {
    if (this.#handles > 0) this.lease.end(reason);
    if (this.lost.aborted) return this.lost.reason as LockLostError;
    const loss = new LockLostError(`lock ${this.terms.lock} was lost: ${reason}`);
    if (wasHeld) {
      this.#lost.abort(loss);
      this.core.config.warn(`lost the lock ${this.terms.lock}: ${reason}`);
    }
    return loss;
  }

  #obstacleTo(request: Terms): string | undefined {
    const { terms, claim } = this;
    const missing = locksOf(request).find((lock) => !locksOf(terms).includes(lock));
    const isShared = terms.mode === "shared" || claim.isDowngraded;
    if (request.once !== undefined) return "pass either once or reenter, not both";
    if (missing !== undefined) return `the hold does not include lock ${missing}, so pass it as inside`;
    if (claim.isDowngrading) return "complete downgrade() first";
    if (request.permits !== terms.permits) return "pass the same permits as in the first request";
    if (isShared && request.mode !== "shared") return "the hold is shared, so pass shared or release it";
    if ((request.delayMs ?? 0) > (terms.delayMs ?? 0)) return "set this delayMs in the first request";
    if ((request.atLeastMs ?? 0) > (terms.atLeastMs ?? 0)) return "set this atLeastMs in the first request";
    const isShorter = (request.atMostMs ?? Infinity) < (terms.atMostMs ?? Infinity);
    return isShorter ? "set this atMostMs in the first request" : undefined;
  }

  /** The rest of the maximum hold time. */
  #allowedMs(): number {
    const { atMostMs } = this.terms;
    return atMostMs === undefined ? Infinity : atMostMs - this.#accepted.elapsedMs();
  }

  #safeMs(): number {
    const allowedMs = Math.max(this.#allowedMs(), 0);
    if (allowedMs === 0) this.lease.end();
    return Math.min(this.lease.safeMs(), allowedMs);
  }

  #causeOfLoss(): string {
    const allowedMs = this.#allowedMs();
    const limit = `its maximum hold time of ${String(this.terms.atMostMs)} ms`;
    if (allowedMs <= 0) return `${limit} has passed`;
    return String(this.lease.ended.reason) + (allowedMs < GRANT_DELAY_MS ? `, at the end of ${limit}` : "");
  }

  #checkLease(): void {
    const safeMs = this.#handles > 0 ? this.#safeMs() : 0;
    if (safeMs === 0) return;
    this.#cancelTimer = after(Math.min(safeMs, CHECK_INTERVAL_MS), () => { this.#checkLease(); });
  }

  /** Every repetition of the request returns the same new token, so calls can overlap. */
  async #sendDowngrade(limits: Limits): Promise<void> {
    const { claim } = this;
    const request = { lock: this.terms.lock, lease: this.lease.id, token: claim.token };
    const call = { ...idempotent(limits), isAmbiguous: claim.isDowngrading };
    claim.undecidedDowngrades++;
    try {
      claim.token = BigInt((await this.core.rpc.call("locks/downgrade", request, call)).token);
      claim.isDowngraded = true;
    } catch (error) {
      if (!(error instanceof UnknownOutcomeError)) claim.undecidedDowngrades--;
      throw error;
    }
  }

  async #sendRelease(call: Call): Promise<void> {
    const { claim } = this;
    if (claim.isDowngrading) await this.#sendDowngrade(call);
    const request = { lock: claim.id.lock, token: claim.token, reason: this.reason };
    await this.core.rpc.call("locks/release", request, call);
  }

  async #release(timeoutMs: number | undefined): Promise<void> {
    const { leases, idleLeases, lifetime } = this.core;
    const { lease } = this;
    const { signal, deadline } = this.core.limits(lifetime.stopped, timeoutMs);
    const call: Call = { signal, deadline, write: "repeatable", mayBorrow: lifetime.heldLocks === 1 };
    try {
      if (this.#safeMs() === 0) throw this.lose(this.#causeOfLoss(), true);
      lease.claim = undefined;
      await keepAlive(lifetime.track(this.#sendRelease(call))).catch((error: unknown) => {
        if (!hasCode(error, ...NOT_HELD)) throw error;
        // Under a safe lease, an earlier attempt or a proxy's copy explains why the token is missing.
        const isCopy = call.isAmbiguous === true
          || (error instanceof RejectedError && error.reason === "already_released");
        if (!isCopy || lease.safeMs() === 0) throw this.lose("another client has removed it", true);
      });
      idleLeases.put(lease, this.claim);
    } catch (error) {
      // A revocation without a release counts as a loss, and would start the lock delay.
      // After a maximum hold time, only a release frees the lock early, but it would skip a lock delay.
      const mayBeOverdue = this.terms.atMostMs !== undefined && !lease.revocationReason;
      const mustRelease = isOutage(error) || (mayBeOverdue && !this.terms.delayMs);
      leases.revoke(lease, mustRelease ? (limits) => this.#sendRelease(idempotent(limits)) : undefined);
      throw error;
    }
  }

  /** A closed client keeps its connections until each of its locks is released or lost. */
  async #letClientStop(): Promise<void> {
    if (!this.#keepsClientOpen) return;
    this.#keepsClientOpen = false;
    await this.core.lifetime.lockReleased();
  }
}
