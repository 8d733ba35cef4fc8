// Ref: docs/internals/client-protocol.md, "Streams".
import { Failure } from "./failure.js";
import { LEADER_REPORT_MS, type Rpc } from "./rpc.js";
import { backoffMs, Instant, now } from "./time.js";
import { pause } from "./waiting.js";
import type { StreamEvent } from "./wire.js";

/** Three missed heartbeats end a stream, which leaves half of the 3 s in which a watch must move. */
const HEARTBEAT_MS = 500;
const STABLE_AFTER_MS = 1000;
/** How long an established watch waits for a rotated secret to arrive in its file. */
const ROTATION_GRACE_MS = 15_000;

/** One watch, which is reopened on another member whenever its stream breaks. */
export class Subscription {
  readonly #rpc: Rpc;
  readonly #heartbeatMs: number;
  #confirmed = new Instant();
  #stream: "closed" | "open" | "leaderless" = "closed";
  /** Set from `leaderLost` until the next confirmation, which can come from a later stream. */
  #doubtsLeader = false;
  #isEstablished = false;

  constructor(rpc: Rpc, readonly signal: AbortSignal, heartbeatMs = HEARTBEAT_MS) {
    this.#rpc = rpc;
    this.#heartbeatMs = heartbeatMs;
  }

  /** The time since a member with a leader last confirmed the data. */
  get ageMs(): number {
    return this.#confirmed.elapsedMs();
  }

  /** True while a stream is open, and its member has not reported the loss of its leader. */
  get isLive(): boolean {
    return this.#stream === "open" && !this.signal.aborted;
  }

  /** Resets the age, for example after a linearizable read. */
  confirm(): void {
    this.#confirmed = new Instant();
    this.#doubtsLeader = false;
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
        if (error.skipsPause) continue;
        if (error.kind === "rejected" && !(error.hasNewCredentials && ++logins <= 2)) {
          deniedAt ??= now();
          const mayRotate = this.#isEstablished && error.concernsCredentials;
          if (!mayRotate || now() - deniedAt > ROTATION_GRACE_MS) throw error.toRejection();
        }
      } finally {
        this.#stream = "closed";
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
      this.#stream = "leaderless";
      this.#doubtsLeader = true;
    } else if (name === "leaderFound") {
      this.#stream = "open";
      this.confirm();
    } else if (name !== "started" && this.#stream !== "leaderless") {
      this.#stream = "open";
      // A member without a leader can open the watch, and send `leaderLost` after the first events.
      if (streamAgeMs >= (this.#doubtsLeader ? LEADER_REPORT_MS : this.#heartbeatMs)) this.confirm();
    }
  }
}
