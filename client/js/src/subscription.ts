// Ref: docs/internals/client-protocol.md, "Streams".
import { Failure } from "./failure.js";
import type { Rpc } from "./rpc.js";
import { backoffMs, Instant, now } from "./time.js";
import { pause } from "./waiting.js";
import type { StreamEvent } from "./wire.js";

/** Three missed heartbeats end a stream, which leaves half of the 3 s in which a watch must move. */
const HEARTBEAT_MS = 500;
const STABLE_AFTER_MS = 1000;
/** A member without a leader reports `leaderLost` within this time after the start of a stream. */
const LEADER_REPORT_MS = 2000;
/** How long an established watch waits for a rotated secret to arrive in its file. */
const ROTATION_GRACE_MS = 15_000;

/** One watch, which is reopened on another member whenever its stream breaks. */
export class Subscription {
  readonly #rpc: Rpc;
  readonly #heartbeatMs: number;
  #confirmed = new Instant();
  #lacksLeader = false;
  #isEstablished = false;

  constructor(rpc: Rpc, readonly signal: AbortSignal, heartbeatMs = HEARTBEAT_MS) {
    this.#rpc = rpc;
    this.#heartbeatMs = heartbeatMs;
  }

  /** The time since a member with a leader last confirmed the data. */
  get ageMs(): number {
    return this.#confirmed.elapsedMs();
  }

  /**
   * Yields the events of successive streams, and calls `describe` for the request of each stream.
   * Ends only by throwing RejectedError or the signal's reason.
   */
  async *events(describe: () => object): AsyncGenerator<StreamEvent, never> {
    let deniedAt: number | undefined;
    for (let failures = 0, logins = 0; ;) {
      this.signal.throwIfAborted();
      const openedAt = now();
      try {
        for await (const event of this.#open(describe())) {
          this.#observe(event, now() - openedAt);
          if (event.name === "watching") [deniedAt, logins] = [undefined, 0];
          yield event;
        }
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        if (error.kind === "rejected" && !(error.hasNewCredentials && ++logins <= 2)) {
          deniedAt ??= now();
          const mayRotate = this.#isEstablished && error.concernsCredentials;
          if (!mayRotate || now() - deniedAt > ROTATION_GRACE_MS) throw error.toRejection();
        }
      }
      if (now() - openedAt >= STABLE_AFTER_MS) failures = 0;
      await pause(backoffMs(++failures), this.signal);
    }
  }

  #open(watch: object): AsyncGenerator<StreamEvent, void> {
    return this.#rpc.stream("streams/watch", { watches: [{ id: "watch", ...watch }] }, this.#heartbeatMs,
      { signal: this.signal, deadline: Infinity });
  }

  #observe({ name }: StreamEvent, streamAgeMs: number): void {
    if (name === "watching") this.#isEstablished = true;
    if (name === "leaderLost") {
      this.#lacksLeader = true;
    } else if (name === "leaderFound" || (this.#rpc.members.hasSeveral && streamAgeMs > LEADER_REPORT_MS)) {
      // With several members, `leaderLost` ends a stream, so a stream of this age has a leader.
      this.#lacksLeader = false;
    }
    if (!this.#lacksLeader && name !== "started" && name !== "leaderLost") this.#confirmed = new Instant();
  }
}
