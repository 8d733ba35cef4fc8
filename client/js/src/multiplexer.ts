// Ref: docs/internals/client-protocol.md, "Streams".
import { Failure } from "./failure.js";
import type { Rpc } from "./rpc.js";
import { type Watcher, WatchStream } from "./stream.js";
import { Alarm, backgroundPauseMs, jitter, now, recoveryPauseMs } from "./time.js";
import { serialize } from "./wire.js";

const MAX_WATCHES = 1000;
const MAX_REQUEST_BYTES = 512 * 1024;
/** Covers the ID of a watch and the rest of the request. */
const OVERHEAD_BYTES = 48;
/** Further watches wait and form one batch, so that a slow member does not cost a connection per watch. */
const MAX_STARTING_STREAMS = 4;
const MAX_PINNED_STREAMS = 32;
/** This many pinned streams may outlast a shortage, in addition to one per MAX_WATCHES. */
const LASTING_PINNED_STREAMS = 3;
const BUSY_PAUSE_MS = 20;
/** Deferred watches open after this time without a starting call or a new deferred watch. */
const QUIET_MS = 100;
const MAX_DEFERRAL_MS = 1000;
const CONSOLIDATION_MS = 1000;
const CONSOLIDATION_MS_PER_WATCH = 10;
/** After this time, further changes to the set of watches do not postpone a consolidation. */
const MAX_POSTPONEMENT_MS = 30_000;
const MINUTE_MS = 60_000;

/**
 * Carries all watches of a client on as few streams as possible.
 *
 * A stream cannot be changed, so new watches open a new stream. That stream absorbs the streams that are
 * no larger, like the carry of a binary counter, so n watches cost O(n log n) openings and O(log n)
 * connections. The remaining streams are consolidated when the set of watches has stopped changing.
 *
 * A watch that follows a first read is deferred while the program is still starting, so that a start opens
 * one stream.
 */
export class Multiplexer {
  readonly #rpc: Rpc;
  readonly #watchers = new Set<Watcher>();
  /** New and failed watches, which open together. */
  readonly #pending = new Set<Watcher>();
  readonly #deferred = new Set<Watcher>();
  /** Groups of watches that each wait for a stream of their own. */
  readonly #batches: Watcher[][] = [];
  /** In the order of opening. */
  readonly #streams = new Set<WatchStream>();
  readonly #opening = new Alarm(() => { this.#open(); });
  readonly #deferral = new Alarm(() => { this.#openDeferred(); });
  readonly #consolidation = new Alarm(() => { this.#consolidate(); });
  readonly #rebalancing = new Alarm(() => { this.#rebalance(); });
  /** New streams skip this many addresses, because members had no capacity for a watch. */
  #detour = 0;
  #startingCalls = 0;
  #deferredUntil: number | undefined;
  #firstChangeAt: number | undefined;
  #maxRequestBytes = MAX_REQUEST_BYTES;
  /** Shared by the watches that fail together, because the minimum of many random pauses is not random. */
  #jitter = jitter();

  constructor(rpc: Rpc) {
    this.#rpc = rpc;
    rpc.onRecovery = () => {
      if (this.#pending.size > 0) this.#opening.advance(recoveryPauseMs());
    };
  }

  add(watcher: Watcher, isDeferred: boolean): void {
    this.#watchers.add(watcher);
    this.#deferred.add(watcher);
    this.#deferredUntil ??= now() + MAX_DEFERRAL_MS;
    if (isDeferred) this.#scheduleDeferred();
    else this.#openDeferred();
  }

  /** Waits for a first read or a registration, which more watches are likely to follow. */
  async starting<T>(call: Promise<T>): Promise<T> {
    this.#startingCalls++;
    this.#scheduleDeferred();
    try {
      return await call;
    } finally {
      this.#startingCalls--;
      this.#scheduleDeferred();
    }
  }

  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#pending.delete(watcher);
    this.#deferred.delete(watcher);
    this.#detach(watcher);
    watcher.isCurrent = false;
    this.#scheduleConsolidation();
    if (this.#watchers.size === 0) this.#rebalancing.cancel();
  }

  #scheduleDeferred(): void {
    if (this.#deferredUntil === undefined) return;
    this.#deferral.set(Math.min(this.#deferredUntil - now(), this.#startingCalls > 0 ? Infinity : QUIET_MS));
  }

  #openDeferred(): void {
    for (const watcher of this.#deferred) this.#pending.add(watcher);
    this.#deferred.clear();
    this.#deferredUntil = undefined;
    this.#deferral.cancel();
    this.#opening.advance(0);
  }

  #detach(watcher: Watcher): void {
    const { stream } = watcher;
    stream?.detach(watcher);
    if (stream?.isClosed) this.#streams.delete(stream);
  }

  /** Closes a stream, and returns its watches. */
  #close({ watchers }: WatchStream): Watcher[] {
    for (const watcher of watchers) this.#detach(watcher);
    return watchers;
  }

  #open(): void {
    while (this.#batches.length > 0 || this.#pending.size > 0) {
      const starting = [...this.#streams].filter(({ hasStarted }) => !hasStarted).length;
      const delayMs = starting < MAX_STARTING_STREAMS ? this.#rpc.members.streamDelayMs : BUSY_PAUSE_MS;
      if (delayMs > 0) {
        this.#opening.advance(delayMs);
        return;
      }
      if (this.#batches.length === 0) this.#batchPending();
      const batch = this.#batches.shift()?.filter((watcher) => this.#watchers.has(watcher));
      if (batch?.length) void this.#read(new WatchStream(batch, this.#detour));
    }
  }

  #batchPending(): void {
    const batch = [...this.#pending];
    this.#pending.clear();
    this.#jitter = jitter();
    // A watch that keeps failing must not interrupt the other watches with each retry.
    const absorbs = this.#isHealthy() && batch.some(({ failures }) => failures === 0);
    for (const stream of absorbs ? this.#unpinned().reverse() : []) {
      if (stream.size > batch.length || stream.size + batch.length > MAX_WATCHES) break;
      // A member that is short of memory rejects the last watches.
      if (stream.canReopen) batch.unshift(...this.#close(stream));
    }
    this.#batches.push(...this.#pack(batch));
  }

  /** Divides the watches into groups that each fit into one request. */
  #pack(watchers: Iterable<Watcher>): Watcher[][] {
    const groups: Watcher[][] = [];
    let freeBytes = 0;
    for (const watcher of watchers) {
      const bytes = requestBytes(watcher);
      let group = groups.at(-1);
      if (!group || group.length === MAX_WATCHES || bytes > freeBytes) {
        groups.push(group = []);
        freeBytes = this.#maxRequestBytes;
      }
      group.push(watcher);
      freeBytes -= bytes;
    }
    return groups;
  }

  async #read(stream: WatchStream): Promise<void> {
    this.#streams.add(stream);
    this.#scheduleConsolidation();
    try {
      await stream.read(this.#rpc, (watcher, failure) => {
        if (failure.code === "overloaded" || stream.detour > 0) this.#skipAddress(stream, failure);
        this.#fail(watcher, failure);
      });
    } catch (error) {
      const watchers = this.#close(stream);
      if (watchers.length > 0 && stream.detour > 0) this.#skipAddress(stream, error);
      if (watchers.length > 0 && stream.size > 1 && error instanceof Failure && error.concernsRequest) {
        this.#bisect(watchers, error);
      } else {
        for (const watcher of watchers) this.#fail(watcher, error);
      }
    }
  }

  /** Streams that fail together skip only one address. */
  #skipAddress({ detour }: WatchStream, error: unknown): void {
    if (detour === this.#detour && error instanceof Failure && error.kind !== "rejected") this.#detour++;
  }

  /** A stream that was open during a shortage is not merged, because its watches could be rejected. */
  #unpinned(): WatchStream[] {
    return [...this.#streams]
      .filter((stream, index) => index >= MAX_PINNED_STREAMS || stream.detour === this.#detour);
  }

  /** Retries each half of a rejected request, so that in the end only the invalid watches fail. */
  #bisect(watchers: Watcher[], failure: Failure): void {
    if (failure.exceedsProxyLimit) {
      const bytes = watchers.reduce((sum, watcher) => sum + requestBytes(watcher), 0);
      this.#maxRequestBytes = Math.min(this.#maxRequestBytes, bytes / 2);
    }
    const middle = Math.ceil(watchers.length / 2);
    this.#batches.push(watchers.slice(0, middle), watchers.slice(middle));
    this.#opening.advance(0);
  }

  #fail(watcher: Watcher, error: unknown): void {
    this.#detach(watcher);
    // A deliberate reopening can find that the login has expired, which does not make the data stale.
    watcher.isCurrent &&= error instanceof Failure && error.hasNewCredentials;
    watcher.onError(error);
    if (!this.#watchers.has(watcher)) return;
    this.#pending.add(watcher);
    const pauses = error instanceof Failure && error.skipsPause ? 0 : watcher.failures++;
    this.#opening.advance(pauses > 0 ? backgroundPauseMs(pauses, this.#jitter) : 0);
    if (error instanceof Failure && error.kind !== "rejected") {
      this.#rebalancing.set(MINUTE_MS * (1 + 4 * Math.random()));
    }
  }

  #scheduleConsolidation(): void {
    this.#firstChangeAt ??= now();
    if (now() - this.#firstChangeAt > MAX_POSTPONEMENT_MS) return;
    this.#consolidation.set(CONSOLIDATION_MS + CONSOLIDATION_MS_PER_WATCH * this.#watchers.size);
  }

  #consolidate(): void {
    this.#firstChangeAt = undefined;
    const streams = this.#unpinned();
    for (const pinned of [...this.#streams].filter((one) => one.hasRemoved && !streams.includes(one))) {
      // Reopening on the same member frees the capacity of the removed watches.
      if (!pinned.canReopen || !this.#isHealthy()) this.#scheduleConsolidation();
      else void this.#read(new WatchStream(this.#close(pinned), pinned.detour));
    }
    const watchers = streams.flatMap((stream) => stream.watchers);
    const hasRemoved = streams.some((stream) => stream.hasRemoved);
    if (!hasRemoved && streams.length <= this.#pack(watchers).length) return;
    if (this.#canReopenAll()) this.#reopen(streams);
    else this.#scheduleConsolidation();
  }

  /** After a failover, most clients use the same members. This spreads the clients out again. */
  #rebalance(): void {
    const pinned = this.#streams.size - this.#unpinned().length;
    if (pinned > 0 && pinned <= LASTING_PINNED_STREAMS + this.#watchers.size / MAX_WATCHES) return;
    if (this.#canReopenAll()) {
      this.#detour = 0;
      this.#rpc.members.startOver();
      this.#reopen([...this.#streams]);
    } else {
      this.#rebalancing.set(MINUTE_MS * jitter());
    }
  }

  #isHealthy(): boolean {
    return !this.#rpc.isFailing && this.#rpc.members.streamDelayMs === 0;
  }

  #canReopenAll(): boolean {
    return this.#isHealthy() && [...this.#streams].every(({ canReopen }) => canReopen);
  }

  #reopen(streams: WatchStream[]): void {
    this.#batches.push(...this.#pack(streams.flatMap((stream) => this.#close(stream))));
    this.#open();
  }
}

function requestBytes({ source }: Watcher): number {
  return Buffer.byteLength(serialize(source.describe())) + OVERHEAD_BYTES;
}
