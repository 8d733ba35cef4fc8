// Ref: docs/internals/client-protocol.md, "Locks".
import { randomInt } from "node:crypto";

import type { ClaimId } from "./claim.js";
import { RejectedError } from "./errors.js";
import type { Multiplexer } from "./multiplexer.js";
import type { Source } from "./stream.js";
import { Subscription } from "./subscription.js";
import { Alarm } from "./time.js";
import { type Limits, onAbort, Scope, type Signal, Waiters } from "./waiting.js";
import type * as wire from "./wire.js";

/** How long the watch stays open after its last waiter. */
const LINGER_MS = 30_000;

/** A lock request of this client, with the newest report about its claim. */
export class Waiter {
  readonly changed = new Waiters();
  /** `state` is undefined if a snapshot lacked the claim. */
  report: { revision: bigint; state: wire.Claim | undefined } | undefined;

  update(revision: bigint, state: wire.Claim | undefined): void {
    if (this.report && this.report.revision > revision) return;
    this.report = { revision, state };
    if (!state || hasLeftQueue(state)) this.changed.wakeAll();
  }
}

/** The client's queued lock requests, whose outcomes arrive through one watch of its claim group. */
export class Claims {
  readonly #streams: Multiplexer;
  readonly #closing: Signal;
  readonly #group = randomInt(1, 2 ** 31);
  readonly #waiters = new Map<string, Waiter>();
  readonly #linger = new Alarm(() => { this.#watch?.abort(); });
  #watch: Scope | undefined;
  /** The part of the watch that uses one access token. */
  #opening: Scope | undefined;
  #accessToken: string | undefined;
  #queued = 0;

  constructor(streams: Multiplexer, closing: Signal) {
    this.#streams = streams;
    this.#closing = closing;
  }

  /** The attempt number of a lease's nth acquisition. Its high half is the claim group. */
  attempt(n: number): bigint {
    return (BigInt(this.#group) << 32n) | BigInt(n);
  }

  /** Must precede the request, because an event can arrive before the response. */
  add(id: ClaimId): Waiter {
    const waiter = new Waiter();
    this.#waiters.set(keyOf(id), waiter);
    return waiter;
  }

  remove(id: ClaimId): void {
    this.#waiters.delete(keyOf(id));
  }

  /** Reopens the watch for a new token, because a watch reports only what its own user may see. */
  watchAs(accessToken: string | undefined): void {
    if (accessToken !== this.#accessToken && this.#watch?.signal.aborted === false) this.#open(this.#watch);
    this.#accessToken = accessToken;
  }

  /**
   * Waits for the grant or the failure of a claim that was queued as of the revision `queuedAt`. Returns
   * undefined if the claim is missing or a limit is reached. Throws the error of a rejected watch.
   */
  async outcome(waiter: Waiter, queuedAt: bigint, limits: Limits): Promise<wire.Claim | undefined> {
    const watchEnded = this.#ensureWatch();
    const unlink = onAbort(watchEnded, () => { waiter.changed.wakeAll(); });
    this.#queued++;
    this.#linger.cancel();
    try {
      do {
        const { report } = waiter;
        // A lagging member can report a state from before the request.
        const isCurrent = report && report.revision >= queuedAt;
        if (isCurrent && (!report.state || hasLeftQueue(report.state))) return report.state;
      } while (!watchEnded.aborted && await waiter.changed.wait(limits));
      if (watchEnded.aborted) throw watchEnded.reason;
      return undefined;
    } finally {
      unlink();
      if (--this.#queued === 0) this.#linger.set(LINGER_MS);
    }
  }

  /** Returns a signal that aborts when the watch has ended. */
  #ensureWatch(): Signal {
    if (this.#watch && !this.#watch.signal.aborted) return this.#watch.signal;
    this.#open(this.#watch = new Scope(this.#closing));
    return this.#watch.signal;
  }

  #open(watch: Scope): void {
    this.#opening?.abort();
    this.#opening = new Scope(watch.signal);
    new Subscription(this.#streams).run(this.#source(), this.#opening.signal).catch((error: unknown) => {
      watch.abort(error instanceof RejectedError
        ? new RejectedError(error.code, `cannot watch the queued lock request: ${error.message}`) : error);
    });
  }

  #source(): Source {
    const snapshot = new Map<string, wire.Claim>();
    let snapshotRevision = 0n;
    return {
      describe: () => ({ claims: { group: this.#group } }),
      receive: ({ name, data }) => {
        if (name === "watching") snapshot.clear();
        if (name !== "claims") return;
        const revision = BigInt(data.revision);
        if (!data.snapshot) {
          for (const claim of data.claims) this.#waiters.get(keyOf(claim))?.update(revision, claim);
          return;
        }
        if (revision !== snapshotRevision) snapshot.clear();
        snapshotRevision = revision;
        for (const claim of data.claims) snapshot.set(keyOf(claim), claim);
        if (data.more) return;
        for (const [key, waiter] of this.#waiters) waiter.update(revision, snapshot.get(key));
        snapshot.clear();
      },
    };
  }
}

function keyOf({ lock, lease, attempt }: ClaimId | wire.Claim): string {
  return `${String(lease)} ${String(attempt)} ${lock}`;
}

function hasLeftQueue({ token, error }: wire.Claim): boolean {
  return BigInt(token) !== 0n || Boolean(error?.code);
}
