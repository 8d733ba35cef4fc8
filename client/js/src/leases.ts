// Ref: docs/internals/client-protocol.md, "Renewing leases".
import { RejectedError } from "./errors.js";
import { Lease } from "./lease.js";
import type { Lifetime } from "./lifetime.js";
import { Renewer } from "./renewer.js";
import type { Call, Rpc } from "./rpc.js";
import { Instant, now } from "./time.js";
import { type Limits, onAbort, settles } from "./waiting.js";

const REQUIRED_LEVEL = 14;
/** How long close() waits for the revocation of a spare. */
const SPARE_REVOCATION_MS = 250;

/** Grants, renews and revokes the leases of a client. */
export class Leases {
  readonly #rpc: Rpc;
  readonly #lifetime: Lifetime;
  readonly #warn: (message: string) => void;
  readonly #renewers = new Map<number, Renewer>();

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
      .then((grant) => {
        const lease = new Lease(BigInt(grant.lease), Number(grant.ttlMs), sent);
        if ((grant.featureLevel ?? 0) >= REQUIRED_LEVEL) return lease;
        this.revoke(lease);
        throw new RejectedError("not_enabled",
          `the cluster is below feature level ${String(REQUIRED_LEVEL)}, which this SDK needs; `
          + "upgrade all members to 0.8.0 or later, and run them without --hold-feature-level");
      });
    try {
      return await this.#rpc.within(granting, { signal: limits.signal, deadline: Infinity });
    } catch (error) {
      this.#lifetime.cleanUp(granting.then((lease) => { this.revoke(lease); }));
      throw error;
    }
  }

  /**
   * Stops the renewals, and revokes the lease in the background. `first` runs before the revocation.
   * Each of the two is repeated for one TTL.
   */
  revoke(lease: Lease, first?: (limits: Limits) => Promise<unknown>): void {
    lease.end();
    const limits = (): Limits => this.#cleanupLimits(lease);
    const revoke = (): Promise<object> =>
      this.#rpc.call("leases/revoke", { lease: lease.id, reason: lease.revocationReason }, limits());
    this.#lifetime.cleanUp(first ? first(limits()).then(revoke, revoke) : revoke());
  }

  /** Like revoke(), but logs nothing and does not keep the process alive. */
  revokeSpare(lease: Lease): void {
    lease.end();
    const call = { ...this.#cleanupLimits(lease), isQuiet: true, mayBorrow: this.#lifetime.heldLocks === 0 };
    const revoking = this.#rpc.call("leases/revoke", { lease: lease.id }, call);
    void this.#lifetime.track(settles(revoking, { deadline: now() + SPARE_REVOCATION_MS }));
  }

  #cleanupLimits({ ttlMs }: Lease): Limits {
    return { signal: this.#lifetime.stopped, deadline: now() + Math.max(ttlMs, 1000) };
  }

  #startRenewing(lease: Lease): void {
    const { ttlMs } = lease;
    const newest = this.#renewers.get(ttlMs);
    const renewer = newest && !newest.isFull
      ? newest : new Renewer(this.#rpc, ttlMs, this.#lifetime.stopped, this.#warn);
    this.#renewers.set(ttlMs, renewer);
    renewer.add(lease);
    onAbort(lease.ended, () => {
      renewer.remove(lease);
      if (this.#renewers.get(ttlMs)?.leases.size === 0) this.#renewers.delete(ttlMs);
      // No renewal would correct an outlier.
      if (this.#renewers.size === 0) this.#rpc.transport.roundTripMs = 0;
    });
  }
}
