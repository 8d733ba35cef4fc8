// Ref: docs/internals/client-protocol.md, "Streams".
import { RejectedError } from "./errors.js";
import { Failure } from "./failure.js";
import type { Multiplexer } from "./multiplexer.js";
import { type Source, Watcher } from "./stream.js";
import { Instant, now } from "./time.js";
import { onAbort, Scope, type Signal } from "./waiting.js";
import type { StreamEvent } from "./wire.js";

const MAX_LOGINS = 2;
/** How long an established watch waits for a rotated secret to arrive in its file. */
const ROTATION_GRACE_MS = 15_000;

/** Runs one watch at a time on the client's streams, and decides which failures end the watch. */
export class Subscription {
  readonly #streams: Multiplexer;
  #watcher: Watcher | undefined;
  #confirmed = new Instant();
  #isEstablished = false;
  #isDeferred = false;
  #deniedAt: number | undefined;
  #logins = 0;

  constructor(streams: Multiplexer) {
    this.#streams = streams;
  }

  /** The time since a member with a leader last confirmed the data. */
  get ageMs(): number {
    return this.#lastConfirmed().elapsedMs();
  }

  /** True while the watch has its state, and its member has not reported the loss of its leader. */
  get isLive(): boolean {
    return this.#watcher?.isCurrent === true && !this.#watcher.stream?.lacksLeader;
  }

  /** Resets the age, for example after a linearizable read. */
  confirm(at = new Instant()): void {
    this.#confirmed = at;
  }

  /** Lets the first watch wait for other watches. The caller has just read the state, which is current. */
  defer(): void {
    this.#isDeferred = !this.#watcher;
  }

  /** Feeds the source until the signal aborts. Rejects with RejectedError if the watch cannot continue. */
  async run(source: Source, signal: Signal): Promise<void> {
    const scope = new Scope(signal);
    const receive = (event: StreamEvent): void => {
      if (event.name === "watching") this.#established();
      source.receive(event);
    };
    const watcher = new Watcher({ describe: () => source.describe(), receive }, (error) => {
      if (!(error instanceof Failure)) scope.abort(error);
      else if (error.exceedsProxyLimit) scope.abort(new RejectedError("limit_exceeded", error.message));
      else if (!this.#canRetry(error)) scope.abort(error.toRejection());
    });
    this.#confirmed = this.#lastConfirmed();
    watcher.isCurrent = this.#isDeferred;
    this.#streams.add(this.#watcher = watcher, this.#isDeferred);
    this.#isDeferred = false;
    await new Promise<void>((resolve) => onAbort(scope.signal, () => {
      this.#streams.remove(watcher);
      resolve();
    }));
    if (!signal.aborted) scope.signal.throwIfAborted();
  }

  #lastConfirmed(): Instant {
    const byStream = this.#watcher?.confirmed;
    return byStream && byStream.monotonic > this.#confirmed.monotonic ? byStream : this.#confirmed;
  }

  #established(): void {
    this.#isEstablished = true;
    this.#deniedAt = undefined;
    this.#logins = 0;
  }

  #canRetry(failure: Failure): boolean {
    if (failure.kind !== "rejected") return true;
    if (failure.hasNewCredentials && ++this.#logins <= MAX_LOGINS) return true;
    this.#deniedAt ??= now();
    return this.#isEstablished && failure.concernsCredentials && now() - this.#deniedAt <= ROTATION_GRACE_MS;
  }
}
