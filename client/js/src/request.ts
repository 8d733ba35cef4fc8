// Ref: docs/internals/client-protocol.md, "Acquiring a lock".
import { Claim } from "./claim.js";
import type { Core } from "./core.js";
import { hasCode, isOutage, NOT_HELD } from "./errors.js";
import { Failure } from "./failure.js";
import type { Lease } from "./lease.js";
import type { Nesting } from "./nesting.js";
import type { Call } from "./rpc.js";
import { now } from "./time.js";
import { type Limits, Scope } from "./waiting.js";
import { type Grant, wholeMs } from "./wire.js";

/** The fields of a lock request that do not depend on its lease. */
export interface Terms extends Record<string, unknown> {
  lock: string;
  also: string[] | undefined;
  mode: string;
  permits: number | undefined;
  queue: boolean;
  once: string | undefined;
  delayMs: number | undefined;
  atLeastMs: number | undefined;
  atMostMs: number | undefined;
}

export function locksOf({ lock, also = [] }: Terms): string[] {
  return [lock, ...also];
}

/** A wait can be unlimited, so each attempt needs a limit of its own in case the member hangs. */
const ATTEMPT_MS = 5000;

/** Sends the requests of one claim under one lease, until the claim is held or lost. */
export class LockRequest {
  readonly claim: Claim;
  /** Set if the request is a nested reader, which has no claim of its own. */
  outerGrant: Grant | undefined;

  readonly #core: Core;
  readonly #terms: Terms;
  readonly #nesting: Nesting;
  readonly #lease: Lease;
  readonly #isLeaseReused: boolean;
  readonly #waitUntil: number;
  /** The deadline of the first locks/enqueue. */
  #joinBy: number;
  /** The request or wait that is in progress. */
  #step: Scope | undefined;
  readonly #defersRun: boolean;
  /** A deferred run starts only with an immediate grant, or with locks/startRun. */
  #mayHaveStartedRun = false;

  constructor(core: Core, terms: Terms, nesting: Nesting, lease: Lease, waitUntil: number, joinBy: number) {
    this.#core = core;
    this.#terms = terms;
    this.#nesting = nesting;
    this.#lease = lease;
    this.#isLeaseReused = lease.requests > 0;
    this.#waitUntil = waitUntil;
    this.#joinBy = joinBy;
    this.#defersRun = terms.once !== undefined && terms.queue;
    const sequence = lease.nextSequence();
    const id = { lock: terms.lock, lease: lease.id, attempt: core.claims.attempt(sequence) };
    this.claim = lease.claim = new Claim(id, sequence, () => { this.#step?.abort(); });
  }

  get mayHaveUsedRun(): boolean {
    return this.#terms.once !== undefined && this.claim.wasGranted !== "no"
      && (!this.#defersRun || this.#mayHaveStartedRun);
  }

  /** Returns true if the claim holds its lock. Otherwise the request gives up its claim and its lease. */
  async run(limits: Limits): Promise<boolean> {
    const { claim } = this;
    let isRejected = false;
    try {
      return await this.#obtain(limits);
    } catch (error) {
      isRejected = hasCode(error, "lock_held") && claim.wasGranted === "no";
      // A retry would have returned a grant under this lease, unless an operator has unlocked that grant.
      if (this.mayHaveUsedRun && claim.wasGranted === "possibly"
        && hasCode(error, "lock_held", "wait_timed_out") && await this.#isRenewable(limits)) {
        claim.wasGranted = "no";
      }
      throw error;
    } finally {
      if (isRejected) this.#core.idleLeases.put(this.#lease, claim);
      else if (this.outerGrant) this.#core.leases.revoke(this.#lease);
      else if (claim.state !== "held") this.#cleanUp();
    }
  }

  async #obtain(limits: Limits): Promise<boolean> {
    const { claim } = this;
    const lease = this.#lease;
    for (;;) {
      limits.signal.throwIfAborted();
      if (lease.ended.aborted || claim.state === "lost" || this.outerGrant) return false;
      if (claim.state !== "granted") {
        await this.#send(limits);
        continue;
      }
      // A grant can arrive long after it was made, and the work needs time for a renewal.
      const isAcceptable = lease.safeMs() > lease.ttlMs / 3;
      if (isAcceptable && (!this.#defersRun || claim.runToken === claim.token)) break;
      const giveBackAt = claim.grantedAt + lease.ttlMs;
      if (now() >= giveBackAt) return false;
      if (now() >= limits.deadline) throw this.#core.rpc.timedOut();
      const accepting = { signal: limits.signal, deadline: Math.min(limits.deadline, giveBackAt) };
      await (isAcceptable ? this.#startRun(accepting) : lease.changed.wait(accepting));
    }
    claim.state = "held";
    return true;
  }

  async #startRun(limits: Limits): Promise<void> {
    const { claim } = this;
    const { token } = claim;
    const call = { ...limits, maxAttemptMs: ATTEMPT_MS };
    this.#mayHaveStartedRun = true;
    try {
      await this.#core.rpc.call("locks/startRun", { lock: claim.id.lock, token }, call);
      if (claim.state === "granted") claim.runToken = token;
    } catch (error) {
      if (hasCode(error, "lock_held")) this.#mayHaveStartedRun = false;
      if (!isOutage(error) && !hasCode(error, ...NOT_HELD)) throw error;
      claim.lost();
    }
  }

  /** True if the cluster confirms that the lease has neither expired nor been unlocked. */
  #isRenewable({ signal, deadline }: Limits): Promise<boolean> {
    const { rpc, config } = this.#core;
    const limits = { signal, deadline: Math.min(deadline, now() + config.timeoutMs) };
    return rpc.call("leases/keepAlive", { leases: [this.#lease.id] }, limits)
      .then(({ ttlMs }) => Number(ttlMs[0]) > 0, () => false);
  }

  /** Removes the claim and the lease in the background. */
  #cleanUp(): void {
    const { claim } = this;
    const lease = this.#lease;
    const { leases, rpc } = this.#core;
    if (lease.ended.aborted && claim.state !== "lost") return; // The cluster has ended the lease.
    const request = { ...claim.id, sequence: claim.sequence };
    leases.revoke(lease, (limits) => rpc.call("locks/cancel", request, limits));
  }

  /** Sends the request and waits for its result, unless a renewal reports the result first. */
  async #send({ signal, deadline }: Limits): Promise<void> {
    const { claim } = this;
    const step = this.#step = new Scope(signal, this.#lease.ended);
    const onAmbiguous = (): void => {
      claim.doubt();
      this.#mayHaveStartedRun = true;
    };
    const mayBorrow = this.#core.lifetime.heldLocks === 0;
    claim.state = "requesting";
    try {
      await this.#transmit({ signal: step, deadline, maxAttemptMs: ATTEMPT_MS, onAmbiguous, mayBorrow });
    } catch (error) {
      if (step.signal.aborted) return;
      if (!this.#needsNewLease(error)) throw error;
      claim.state = "lost";
    } finally {
      step.detach();
      this.#step = undefined;
    }
  }

  /** The lease can outlive a finished request, and a reused lease can belong to an earlier user. */
  #needsNewLease(error: unknown): boolean {
    return hasCode(error, "lease_not_found") || (this.#isLeaseReused && hasCode(error, "permission_denied"));
  }

  async #transmit(call: Call): Promise<void> {
    if (this.#terms.queue) await this.#enqueue(call);
    else this.#granted(await this.#core.rpc.call("locks/acquire", this.#body, call));
  }

  readonly #body = (): object => {
    const waitMs = this.#waitUntil === Infinity ? undefined : wholeMs(Math.max(this.#waitUntil - now(), 1));
    const { id, sequence } = this.claim;
    const fields = { sequence, deferRun: this.#defersRun || undefined, ...this.#nesting.fields };
    return { acquire: Object.assign({ waitMs }, this.#terms, id, fields) };
  };

  #granted(grant: Grant): void {
    if (BigInt(grant.outerLease ?? 0) !== 0n) this.outerGrant = grant;
    this.claim.granted(BigInt(grant.token));
    if (!grant.runStarted) return;
    this.claim.runToken = BigInt(grant.token);
    this.#mayHaveStartedRun = true;
  }

  async #enqueue(call: Call): Promise<void> {
    const { rpc, claims } = this.#core;
    const { claim } = this;
    const joining = { ...call, deadline: Math.min(call.deadline, this.#joinBy), queueUntil: call.deadline };
    this.#joinBy = Infinity;
    const waiter = claims.add(claim.id);
    try {
      const grant = await rpc.call("locks/enqueue", this.#body, joining);
      if (BigInt(grant.token) !== 0n) {
        this.#granted(grant);
        return;
      }
      if (claim.state === "requesting") claim.state = "queued";
      this.#nesting.queued();
      claims.watchAs(rpc.accessToken);
      const outcome = await claims.outcome(waiter, BigInt(grant.revision), call).catch((error: unknown) => {
        claim.doubt();
        throw error;
      });
      const failure = outcome?.error && Failure.fromError(outcome.error);
      if (outcome && BigInt(outcome.token) !== 0n) claim.granted(BigInt(outcome.token));
      else if (failure?.kind === "rejected") throw failure.toRejection();
      else claim.doubt();
    } finally {
      claims.remove(claim.id);
    }
  }
}
