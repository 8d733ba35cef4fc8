// Ref: docs/internals/client-protocol.md, "Renewing leases" and "Ordering the requests of a lease".
import type { Claim } from "./claim.js";
import type { Reason } from "./reason.js";
import { Instant } from "./time.js";
import { Scope, type Signal, Waiters } from "./waiting.js";
import type { Belief, Verdict } from "./wire.js";

/** The rest of the TTL covers the difference between the clock rates of the client and the leader. */
const SAFE_SHARE = 0.9;

/** One lease's part of a renewal and its response. */
export interface Renewal {
  readonly sent: Instant;
  readonly belief: Belief;
  readonly isExtended: boolean;
  readonly verdict: Verdict | undefined;
  readonly instances: number | undefined;
  readonly sequence: number | undefined;
}

/** The client's knowledge of one lease. */
export class Lease {
  readonly #ended = new Scope();
  /** Aborts when the lease has ended, or when the client has stopped renewing it. */
  readonly ended: Signal = this.#ended.signal;
  /** Woken after each renewal, and when the lease ends. */
  readonly changed = new Waiters();
  /** Set from the first request for a lock until its release starts. */
  claim: Claim | undefined;
  /** The newest renewal that has extended the lease. */
  lastRenewal: Renewal | undefined;
  /** The number of acquisitions or registry requests that have used this lease. */
  requests = 0;
  /** The reason to send with the revocation. */
  revocationReason: Reason | undefined;
  /** The last attempt of an idle lease. Each renewal checks that the attempt's claim stays ended. */
  finishedAttempt: bigint | undefined;
  /** The number of pending requests that name this lease in `inside` or `around`. */
  pins = 0;

  #granted: Instant;

  constructor(readonly id: bigint, readonly ttlMs: number, granted: Instant) {
    this.#granted = granted;
  }

  /** True for an idle lease that can be kept as a spare. */
  get isSpare(): boolean {
    return this.finishedAttempt !== undefined;
  }

  /** The send time of the newest acknowledged grant or renewal. */
  get confirmed(): Instant {
    return this.lastRenewal?.sent ?? this.#granted;
  }

  /** The lease's entry in the `claims` of a renewal. */
  get belief(): Belief {
    if (this.isSpare) return { attempt: this.finishedAttempt, finished: true };
    return this.claim?.belief ?? {};
  }

  /** The time for which the lease is certain to last. It reads the clock, and depends on no timer. */
  safeMs(): number {
    const leftMs = SAFE_SHARE * this.ttlMs - this.confirmed.elapsedMs();
    // A late renewal must not revive a held lock.
    if (leftMs <= 0 && this.claim?.state === "held" && !this.ended.aborted) {
      this.revocationReason = { kind: "lostContact" };
      this.end("its lease could not be renewed in time");
    }
    if (leftMs <= 0 && this.isSpare) this.end();
    return this.ended.aborted ? 0 : Math.max(leftMs, 0);
  }

  /** Counts a request, and returns its `sequence`. */
  nextSequence(): number {
    return ++this.requests;
  }

  /** Responses can arrive in any order, and can describe a belief that has changed since. */
  renewed(renewal: Renewal): void {
    this.safeMs(); // Ends the lease of a held lock if the response is too late.
    if (this.ended.aborted) return;
    const verdict = isSame(renewal.belief, this.belief) ? renewal.verdict : undefined;
    if (verdict?.status === "lost") {
      this.claim?.lost();
      this.end("the cluster has not confirmed its fencing token");
    } else if (!renewal.isExtended) {
      if (renewal.verdict?.status !== "lost") this.end();
    } else if (renewal.sent.monotonic >= this.confirmed.monotonic) {
      this.lastRenewal = renewal;
      if (verdict && verdict.status !== "none") this.claim?.judged(verdict);
      this.changed.wakeAll();
    }
  }

  /** Applies the result of leases/show to a lease that another process renews. */
  observed(sent: Instant, remainingMs: number): void {
    this.safeMs(); // Ends the lease of a held lock if the response is too late.
    this.#granted = new Instant(sent.elapsedMs() + SAFE_SHARE * (this.ttlMs - remainingMs));
  }

  end(reason = "its lease has expired or was revoked"): void {
    this.#ended.abort(reason);
    this.changed.wakeAll();
  }
}

function isSame(a: Belief, b: Belief): boolean {
  return a.attempt === b.attempt && a.token === b.token && a.downgrading === b.downgrading
    && a.finished === b.finished;
}
