// Ref: docs/internals/client-protocol.md, "Renewing leases".
import { hasCode, messageOf } from "./errors.js";
import type { Lifetime } from "./lifetime.js";
import type { Call, Rpc } from "./rpc.js";
import { after, backoffMs, Instant, now } from "./time.js";
import { ignore, type Limits, Scope, Waiters } from "./waiting.js";

/** The rest of the TTL covers the difference between the clock rates of the client and the leader. */
const SAFE_SHARE = 0.9;
const MAX_LEASES_PER_RENEWAL = 10_000;
/** A shorter limit would fail healthy renewals on a busy machine. */
const MIN_RENEWAL_TIMEOUT_MS = 200;

export class Lease {
  readonly #ended = new Scope();
  /** Aborts when the lease has ended, or when the client has stopped renewing it. */
  readonly ended: AbortSignal = this.#ended.signal;
  /** Woken after each renewal, and when the lease ends. */
  readonly changed = new Waiters();
  /** Set for a held lock, whose lease a late renewal must not revive. */
  endsWhenUnsafe = false;
  /** The send time of the last renewal that found no service instance under this lease. */
  emptyAt = -Infinity;
  /** The number of lock requests that have used this lease. */
  acquisitions = 0;
  /** False if a delayed request could still affect the lease, which then must not serve another lock. */
  isReusable = true;

  /** `confirmed` is the send time of the last acknowledged grant or renewal. */
  constructor(readonly id: bigint, readonly ttlMs: number, public confirmed: Instant) {}

  /** The time for which the lease is certain to last. It reads the clock, and depends on no timer. */
  safeMs(): number {
    const leftMs = SAFE_SHARE * this.ttlMs - this.confirmed.elapsedMs();
    if (leftMs <= 0 && this.endsWhenUnsafe) this.end("its lease could not be renewed in time");
    return this.ended.aborted ? 0 : Math.max(leftMs, 0);
  }

  renewed(sent: Instant, instances: number | undefined): void {
    if (this.endsWhenUnsafe && this.safeMs() === 0) return;
    this.confirmed = sent;
    if (instances === 0) this.emptyAt = sent.monotonic;
    this.changed.wakeAll();
  }

  end(reason = "its lease has expired or was revoked"): void {
    this.#ended.abort(reason);
    this.changed.wakeAll();
  }
}

/** Leases with the same TTL, which one request renews. A slow renewal cannot delay a shorter TTL. */
interface Batch {
  readonly ttlMs: number;
  readonly leases: Set<Lease>;
  /** The time of the next renewal. It is -Infinity while a renewal is in progress. */
  dueAt: number;
  cancelTimer: () => void;
  failures: number;
  problem?: string | undefined;
}

/** Grants, renews and revokes the leases of a client. */
export class Leases {
  readonly #rpc: Rpc;
  readonly #lifetime: Lifetime;
  readonly #warn: (message: string) => void;
  readonly #batches = new Map<number, Batch>();

  constructor(rpc: Rpc, lifetime: Lifetime, warn: (message: string) => void) {
    this.#rpc = rpc;
    this.#lifetime = lifetime;
    this.#warn = warn;
  }

  async grant(ttlMs: number, limits: Call): Promise<Lease> {
    const lease = await this.grantUnrenewed(ttlMs, limits);
    this.#startRenewing(lease);
    return lease;
  }

  /** A cancelled grant finishes in the background, because only its response names the lease to revoke. */
  async grantUnrenewed(ttlMs: number, limits: Call): Promise<Lease> {
    let sent: Instant;
    const request = (): object => {
      // Each attempt grants a lease of its own, so the TTL counts from the attempt that succeeds.
      sent = new Instant();
      return { ttlMs: Math.ceil(ttlMs) };
    };
    const granting = this.#rpc.call("leases/grant", request, { ...limits, finishesAttempt: true })
      .then((response) => new Lease(BigInt(response.lease), Number(response.ttlMs), sent));
    try {
      return await this.#rpc.within(granting, { signal: limits.signal, deadline: Infinity });
    } catch (error) {
      this.#lifetime.cleanUp(granting.then((lease) => { this.revoke(lease); }));
      throw error;
    }
  }

  /** Stops the renewals, and revokes the lease in the background. `first` runs before the revocation. */
  revoke(lease: Lease, first?: (limits: Limits) => Promise<unknown>): void {
    lease.end();
    const limits = { signal: this.#lifetime.stopped, deadline: now() + Math.max(lease.ttlMs, 1000) };
    const revoke = (): Promise<object> => this.#rpc.call("leases/revoke", { lease: lease.id }, limits);
    this.#lifetime.cleanUp(first ? first(limits).then(revoke, revoke) : revoke());
  }

  #startRenewing(lease: Lease): void {
    const { ttlMs } = lease;
    const batch = this.#batches.get(ttlMs)
      ?? { ttlMs, leases: new Set(), dueAt: Infinity, cancelTimer: ignore, failures: 0 };
    this.#batches.set(ttlMs, batch);
    batch.leases.add(lease);
    lease.ended.addEventListener("abort", () => {
      batch.leases.delete(lease);
      if (batch.leases.size > 0) return;
      batch.cancelTimer();
      this.#batches.delete(ttlMs);
    });
    if (dueAt(lease) < batch.dueAt) this.#schedule(batch, dueAt(lease));
  }

  #schedule(batch: Batch, time: number): void {
    batch.cancelTimer();
    batch.dueAt = time;
    batch.cancelTimer = after(time - now(), () => void this.#renew(batch));
  }

  async #renew(batch: Batch): Promise<void> {
    batch.dueAt = -Infinity;
    let earliest = 0;
    try {
      for (const waiting = [...batch.leases]; waiting.length > 0;) {
        await this.#send(waiting.splice(0, MAX_LEASES_PER_RENEWAL), batch.ttlMs);
      }
      batch.problem = undefined;
      batch.failures = 0;
    } catch (error) {
      if (this.#lifetime.stopped.aborted) return;
      const problem = hasCode(error, "unavailable") ? batch.problem : messageOf(error);
      if (problem !== batch.problem) this.#warn(`a lease renewal was rejected: ${messageOf(error)}`);
      batch.problem = problem;
      batch.failures++;
      earliest = now() + retryPauseMs(batch);
    }
    const next = [...batch.leases].reduce((time, lease) => Math.min(time, dueAt(lease)), Infinity);
    this.#schedule(batch, Math.max(next, earliest));
  }

  async #send(leases: Lease[], ttlMs: number): Promise<void> {
    const sent = new Instant();
    const deadline = now() + Math.max(ttlMs / 6, MIN_RENEWAL_TIMEOUT_MS);
    const response = await this.#rpc.call("leases/keepAlive", { leases: leases.map(({ id }) => id) },
      { signal: this.#lifetime.stopped, deadline, isUrgent: true, neverPauses: true });
    for (const [index, lease] of leases.entries()) {
      if (Number(response.ttlMs[index]) > 0) lease.renewed(sent, response.instances?.[index]);
      else lease.end();
    }
  }
}

/** The pause grows only if no held lock depends on the next attempt. */
function retryPauseMs({ ttlMs, leases, failures }: Batch): number {
  const guardsLock = [...leases].some((lease) => lease.endsWhenUnsafe && lease.safeMs() > 0);
  return backoffMs(guardsLock ? 1 : failures, Math.min(Math.max(ttlMs / 20, 5), 250), ttlMs / 6);
}

function dueAt(lease: Lease): number {
  return lease.confirmed.monotonic + lease.ttlMs / 3;
}
