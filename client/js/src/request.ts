// Ref: docs/internals/client-protocol.md, "Acquiring a lock".
import { Claim } from "./claim.js";
import type { Core } from "./core.js";
import { hasCode, RejectedError } from "./errors.js";
import { Failure, UNKNOWN_METHOD } from "./failure.js";
import { type Lease, rejectsSequence } from "./lease.js";
import type { Call } from "./rpc.js";
import { now } from "./time.js";
import { type Limits, Scope } from "./waiting.js";
import { wholeMs } from "./wire.js";

export type Terms = { lock: string; queue: boolean; once: string | undefined } & Record<string, unknown>;

const HEARTBEAT_MS = 1000;
/** A wait can be unlimited, so each attempt needs a limit of its own in case the member hangs. */
const ATTEMPT_MS = 5000;

/** Sends the requests of one claim under one lease, until the claim is held or lost. */
export class LockRequest {
  readonly claim: Claim;

  readonly #core: Core;
  readonly #terms: Terms;
  readonly #lease: Lease;
  readonly #isLeaseReused: boolean;
  readonly #waitUntil: number;
  /** The deadline of the first locks/enqueue. */
  #joinBy: number;
  /** The request or wait that is in progress. */
  #step: Scope | undefined;

  constructor(core: Core, terms: Terms, lease: Lease, waitUntil: number, joinBy: number) {
    this.#core = core;
    this.#terms = terms;
    this.#lease = lease;
    this.#isLeaseReused = lease.requests > 0;
    this.#waitUntil = waitUntil;
    this.#joinBy = joinBy;
    const sequence = lease.nextSequence();
    const id = { lock: terms.lock, lease: lease.id, attempt: core.claims.attempt(lease.requests) };
    this.claim = lease.claim = new Claim(id, sequence, () => { this.#step?.abort(); });
  }

  /** Returns false if the caller needs a new lease. Only a success leaves a claim. */
  async run(limits: Limits): Promise<boolean> {
    const { claim } = this;
    try {
      return await this.#obtain(limits);
    } catch (error) {
      // A retry would have returned a grant under this lease, unless an operator has unlocked that grant.
      if (this.#terms.once !== undefined && claim.wasGranted === "possibly"
        && hasCode(error, "lock_held", "wait_timed_out") && await this.#isRenewable(limits)) {
        claim.wasGranted = "no";
      }
      throw error;
    } finally {
      if (claim.state !== "held") this.#cleanUp();
    }
  }

  async #obtain(limits: Limits): Promise<boolean> {
    const { claim } = this;
    const lease = this.#lease;
    for (;;) {
      limits.signal.throwIfAborted();
      if (lease.ended.aborted || claim.state === "lost") return false;
      if (claim.state !== "granted") {
        await this.#send(limits);
        continue;
      }
      // A grant can arrive long after it was made, and the work needs time for a renewal.
      if (lease.safeMs() > lease.ttlMs / 3) break;
      const giveBackAt = claim.grantedAt + lease.ttlMs;
      if (now() >= giveBackAt) return false;
      if (now() >= limits.deadline) throw this.#core.rpc.timedOut();
      await lease.changed.wait({ signal: limits.signal, deadline: Math.min(limits.deadline, giveBackAt) });
    }
    claim.state = "held";
    return true;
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
    leases.revoke(lease, (limits) => lease.sendOrdered(claim.sequence,
      (sequence) => rpc.call("locks/cancel", { ...claim.id, sequence }, limits)));
  }

  /** Sends the request and waits for its result, unless a renewal reports the result first. */
  async #send({ signal, deadline }: Limits): Promise<void> {
    const { claim } = this;
    const step = this.#step = new Scope(signal, this.#lease.ended);
    const onAmbiguous = (): void => { claim.doubt(); };
    claim.state = "requesting";
    try {
      await this.#transmit({ signal: step.signal, deadline, maxAttemptMs: ATTEMPT_MS, onAmbiguous });
    } catch (error) {
      if (!step.signal.aborted && !this.#recover(error)) throw error;
    } finally {
      step.detach();
      this.#step = undefined;
    }
  }

  /** Returns true if the request can continue, either under this lease or under a new lease. */
  #recover(error: unknown): boolean {
    if (this.claim.sequence !== undefined && rejectsSequence(error)) {
      this.#lease.level = 0;
      this.claim.sequence = undefined;
      // An unordered request could inherit an older claim of the lease.
      if (this.#isLeaseReused) this.claim.state = "lost";
    } else if (hasCode(error, "lease_not_found")
      || (this.#isLeaseReused && hasCode(error, "permission_denied"))) {
      // The lease can outlive a finished request, and a reused lease can belong to an earlier user.
      this.claim.state = "lost";
    } else {
      return false;
    }
    return true;
  }

  async #transmit(call: Call): Promise<void> {
    const { rpc, claims } = this.#core;
    if (!this.#terms.queue) {
      this.claim.granted(BigInt((await rpc.call("locks/acquire", this.#body, call)).token));
    } else if (claims.usesFallback) {
      await rpc.retry(call, () => this.#stream(call));
    } else {
      await this.#enqueue(call);
    }
  }

  readonly #body = (): object => {
    const waitMs = this.#waitUntil === Infinity ? undefined : wholeMs(Math.max(this.#waitUntil - now(), 1));
    return { acquire: { ...this.#terms, ...this.claim.id, sequence: this.claim.sequence, waitMs } };
  };

  async #enqueue(call: Call): Promise<void> {
    const { rpc, claims } = this.#core;
    const { claim } = this;
    const joining = { ...call, deadline: Math.min(call.deadline, this.#joinBy), queueUntil: call.deadline };
    this.#joinBy = Infinity;
    const waiter = claims.add(claim.id);
    try {
      const { token, revision } = await rpc.call("locks/enqueue", this.#body, joining);
      if (BigInt(token) !== 0n) {
        claim.granted(BigInt(token));
        return;
      }
      if (claim.state === "requesting") claim.state = "queued";
      claims.watchAs(rpc.accessToken);
      const outcome = await claims.outcome(waiter, BigInt(revision), call);
      const failure = outcome?.error && Failure.fromError(outcome.error);
      if (outcome && BigInt(outcome.token) !== 0n) claim.granted(BigInt(outcome.token));
      else if (failure?.kind === "rejected") throw failure.toRejection();
      else claim.doubt();
    } catch (error) {
      if (claim.sequence !== undefined || !isUnsupported(error)) throw error;
      claims.fallBack();
    } finally {
      claims.remove(claim.id);
    }
  }

  /** Waits on a connection of its own. The stream is read to its end, so that the connection is reused. */
  async #stream(call: Call): Promise<void> {
    for await (const event of this.#core.rpc.stream("streams/acquire", this.#body(), HEARTBEAT_MS, call)) {
      if (event.name === "granted") this.claim.granted(BigInt(event.data.token));
    }
  }
}

function isUnsupported(error: unknown): boolean {
  return error instanceof RejectedError && (error.code === "not_enabled" || error.reason === UNKNOWN_METHOD);
}
