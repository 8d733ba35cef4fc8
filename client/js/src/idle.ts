// Ref: docs/internals/client-protocol.md, "Reusing a lease".
import type { Claim } from "./claim.js";
import type { Lease } from "./lease.js";
import type { Leases } from "./leases.js";
import type { Members } from "./members.js";
import { Alarm, now } from "./time.js";
import { onAbort, type Signal } from "./waiting.js";

const IDLE_MS = 1000;
const SPARE_TTLS = 30;
const MAX_SPARE_MS = 300_000;
const MAX_SPARES = 4;
/** The count is the low half of the attempt number. */
const MAX_ACQUISITIONS = 2 ** 32 - 1;

interface Idle {
  readonly lease: Lease;
  readonly since: number;
  readonly unlink: () => void;
}

/**
 * Keeps the leases of ended claims for the next requests, which saves a grant and a revocation each.
 * The newest lease of a TTL stays for minutes as a spare, and the other leases stay for a second.
 */
export class IdleLeases {
  readonly #leases: Leases;
  readonly #members: Members;
  readonly #closing: Signal;
  /** The newest lease is last. It is used first, so that surplus leases time out. */
  readonly #stack: Idle[] = [];
  readonly #expiry = new Alarm(() => { this.#revokeDue(now()); });

  constructor(leases: Leases, members: Members, closing: Signal) {
    this.#leases = leases;
    this.#members = members;
    this.#closing = closing;
    onAbort(closing, () => { this.#revokeDue(Infinity); });
  }

  /** A grant with a run or a minimum hold time outlasts its release. */
  take(ttlMs: number, outlastsRelease: boolean): Lease | undefined {
    for (let index = this.#stack.length - 1; index >= 0; index--) {
      const idle = this.#stack[index];
      if (idle?.lease.ttlMs !== ttlMs) continue;
      // An outage since then would leave the grant in doubt, but a lease grant fails harmlessly.
      if (outlastsRelease && now() - idle.since > IDLE_MS) break;
      const lease = this.#remove(idle);
      if (lease.safeMs() > ttlMs / 2) {
        lease.finishedAttempt = undefined;
        return lease;
      }
      this.#leases.revokeSpare(lease);
    }
    return undefined;
  }

  /** Takes over a lease whose claim has certainly ended. Revokes a lease that cannot be reused. */
  put(lease: Lease, { id, sequence }: Claim): void {
    lease.claim = undefined;
    const isReusable = sequence < MAX_ACQUISITIONS && lease.pins === 0;
    if (!isReusable || lease.ended.aborted || this.#closing.aborted) {
      this.#leases.revoke(lease);
      return;
    }
    lease.finishedAttempt = id.attempt;
    const unlink = onAbort(lease.ended, () => { this.#leases.revokeSpare(this.#remove(idle)); });
    const idle = { lease, since: now(), unlink };
    this.#stack.push(idle);
    this.#expiry.advance(IDLE_MS);
  }

  #remove(idle: Idle): Lease {
    this.#stack.splice(this.#stack.lastIndexOf(idle), 1);
    idle.unlink();
    return idle.lease;
  }

  #revokeDue(time: number): void {
    const spareTtls = new Set<number>();
    for (const idle of [...this.#stack].reverse()) {
      const { ttlMs } = idle.lease;
      const isKept = !spareTtls.has(ttlMs) && spareTtls.size < MAX_SPARES;
      if (isKept) spareTtls.add(ttlMs);
      const idleMs = time - idle.since;
      const spareMs = Math.min(SPARE_TTLS * ttlMs, MAX_SPARE_MS);
      if (idleMs < IDLE_MS) {
        this.#expiry.advance(IDLE_MS - idleMs);
      } else if (!isKept) {
        this.#leases.revoke(this.#remove(idle));
      } else if (idleMs < spareMs) {
        this.#expiry.advance(spareMs - idleMs);
        // The next lock request borrows this connection, after the other connections have timed out.
        this.#members.reserveForRenewals(Math.min(Math.max(...spareTtls) / 3, MAX_SPARE_MS));
      } else {
        this.#leases.revokeSpare(this.#remove(idle));
      }
    }
  }
}
