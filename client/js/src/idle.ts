// Ref: docs/internals/client-protocol.md, "Reusing a lease".
import type { Lease } from "./lease.js";
import type { Leases } from "./leases.js";
import { Alarm, now } from "./time.js";
import { onAbort } from "./waiting.js";

const IDLE_MS = 1000;
/** The count is the low half of the attempt number. */
const MAX_ACQUISITIONS = 2 ** 32 - 1;

/** Keeps the leases of released locks for the next requests, which saves a grant and a revocation each. */
export class IdleLeases {
  readonly #leases: Leases;
  readonly #closing: AbortSignal;
  /** One stack for each TTL. The most recent lease is used first, so that surplus leases time out. */
  readonly #stacks = new Map<number, { lease: Lease; until: number }[]>();
  readonly #expiry = new Alarm(() => { this.#revokeDue(now()); });

  constructor(leases: Leases, closing: AbortSignal) {
    this.#leases = leases;
    this.#closing = closing;
    onAbort(closing, () => { this.#revokeDue(Infinity); });
  }

  take(ttlMs: number): Lease | undefined {
    for (let idle; (idle = this.#stacks.get(ttlMs)?.pop());) {
      if (idle.lease.isOrdered && idle.lease.safeMs() > ttlMs / 2) return idle.lease;
      this.#leases.revoke(idle.lease);
    }
    return undefined;
  }

  /** Takes over a lease whose ordered claim has been released. Revokes a lease that cannot be reused. */
  put(lease: Lease): void {
    if (lease.requests === MAX_ACQUISITIONS || this.#closing.aborted) {
      this.#leases.revoke(lease);
      return;
    }
    const stack = this.#stacks.get(lease.ttlMs) ?? [];
    this.#stacks.set(lease.ttlMs, stack);
    stack.push({ lease, until: now() + IDLE_MS });
    this.#expiry.advance(IDLE_MS);
  }

  #revokeDue(time: number): void {
    for (const [ttlMs, stack] of this.#stacks) {
      for (; stack[0] && stack[0].until <= time; stack.shift()) this.#leases.revoke(stack[0].lease);
      if (stack[0]) this.#expiry.advance(stack[0].until - time);
      else this.#stacks.delete(ttlMs);
    }
  }
}
