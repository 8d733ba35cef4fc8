// Ref: docs/internals/client-protocol.md, "Streams".
import type { Failure } from "./failure.js";
import { LEADER_REPORT_MS, type Rpc, STABLE_AFTER_MS } from "./rpc.js";
import { Instant, now } from "./time.js";
import { Scope } from "./waiting.js";
import type { StreamEvent } from "./wire.js";

/** Three missed heartbeats end a stream, which leaves half of the 3 s in which a watch must move. */
const HEARTBEAT_MS = 500;
const DISCOVERY_HEARTBEAT_MS = 5000;

/** The part of a watch that depends on its kind. */
export interface Source {
  /** Returns the request that opens the watch at its current position. */
  describe(): object;
  /** Receives `started` and the watch's own events. It runs in the stream's reader, so it must not wait. */
  receive(event: StreamEvent): void;
}

/** The state of one watch, which outlives the streams that carry it. */
export class Watcher {
  stream: WatchStream | undefined;
  /** False until the current stream has delivered the first state, and inside a split revision. */
  isSettled = false;
  /** True from the first complete state until a failure. A deliberate reopening does not reset it. */
  isCurrent = false;
  /** Set if the last stream had no leader, which delays the confirmation by the next stream. */
  doubtsLeader = false;
  /** The number of failures since the last stable stream. */
  failures = 0;
  #confirmed: Instant | undefined;

  /** `onError` must remove the watch from its multiplexer, unless the watch should be retried. */
  constructor(readonly source: Source, readonly onError: (error: unknown) => void) {}

  /** When a member with a leader last confirmed the data. Any event of the stream is a confirmation. */
  get confirmed(): Instant | undefined {
    return (this.isSettled ? this.stream?.confirmed : undefined) ?? this.#confirmed;
  }

  setSettled(isSettled: boolean): void {
    this.#confirmed = this.confirmed;
    this.isSettled = isSettled;
    this.isCurrent ||= isSettled;
  }
}

/** Receives a watch that the member has ended, and must detach the watch. */
type OnEnded = (watcher: Watcher, failure: Failure) => void;

/** One streams/watch request. Watches can leave the stream, but cannot join it. */
export class WatchStream {
  /** The watches that have not left, with their IDs. */
  readonly #ids = new Map<Watcher, string>();
  readonly #byId = new Map<string, { watcher: Watcher; request: object }>();
  readonly #scope = new Scope();
  readonly #openedAt = now();
  #doubtsLeader = false;
  #isStable = false;
  /** The number of watches that the member has ended. */
  #ended = 0;

  /** The number of watches in the request, including those that have left. */
  readonly size: number;
  confirmed: Instant | undefined;
  hasStarted = false;
  lacksLeader = false;

  constructor(watchers: readonly Watcher[], readonly detour: number) {
    this.size = watchers.length;
    for (const watcher of watchers) {
      const id = String(this.#ids.size);
      this.#ids.set(watcher, id);
      this.#byId.set(id, { watcher, request: { id, ...watcher.source.describe() } });
      this.#doubtsLeader ||= watcher.doubtsLeader;
      watcher.stream = this;
    }
  }

  get watchers(): Watcher[] {
    return [...this.#ids.keys()];
  }

  get isClosed(): boolean {
    return this.#ids.size === 0;
  }

  /** True if the member still serves a watch that has left. */
  get hasRemoved(): boolean {
    return this.#ids.size + this.#ended < this.size;
  }

  /** True if a reopening would discard no partial state, and would not have to wait for a leader. */
  get canReopen(): boolean {
    return !this.lacksLeader && this.watchers.every(({ isSettled }) => isSettled);
  }

  /** Ignores the watch's further events. The stream closes when its last watch has left. */
  detach(watcher: Watcher): void {
    if (this.#isStable && watcher.isCurrent) watcher.failures = 0;
    watcher.doubtsLeader = this.#doubtsLeader;
    watcher.setSettled(false);
    watcher.stream = undefined;
    this.#byId.delete(this.#ids.get(watcher) ?? "");
    this.#ids.delete(watcher);
    if (this.isClosed) this.#scope.abort();
  }

  /** Dispatches events until the stream is closed, or throws when it breaks. */
  async read(rpc: Rpc, onEnded: OnEnded): Promise<void> {
    const watches = [...this.#byId.values()].map(({ request }) => request);
    const heartbeatMs = watches.every((watch) => "cluster" in watch) ? DISCOVERY_HEARTBEAT_MS : HEARTBEAT_MS;
    const limits = { signal: this.#scope.signal, deadline: Infinity };
    for await (const event of rpc.stream(watches, heartbeatMs, limits, this.detour)) {
      this.#dispatch(event, onEnded);
      this.#trackLeader(event.name);
      if (this.isClosed) return;
    }
  }

  #dispatch(event: StreamEvent, onEnded: OnEnded): void {
    if (event.name === "started") {
      this.hasStarted = true;
      for (const { source } of this.#ids.keys()) source.receive(event);
    }
    const target = this.#byId.get(event.data.id ?? "");
    if (!target) return;
    const { watcher, request } = target;
    if (event.failure) {
      this.#ended++;
      onEnded(watcher, event.failure);
      return;
    }
    watcher.setSettled(completesState(event, request) ?? watcher.isSettled);
    try {
      watcher.source.receive(event);
    } catch (error) {
      watcher.onError(error);
    }
  }

  #trackLeader(name: string): void {
    if (name === "leaderLost") this.lacksLeader = this.#doubtsLeader = true;
    if (name === "leaderFound") this.lacksLeader = false;
    if (this.lacksLeader || name === "started" || name === "ended") return;
    // A member without a leader can open the watches, and send `leaderLost` after the first events.
    const ageMs = now() - this.#openedAt;
    if (name !== "leaderFound" && ageMs < (this.#doubtsLeader ? LEADER_REPORT_MS : HEARTBEAT_MS)) return;
    this.confirmed = new Instant();
    this.#doubtsLeader = false;
    this.#isStable = ageMs >= STABLE_AFTER_MS;
  }
}

/** Returns undefined for an unknown event. */
function completesState({ name, data }: StreamEvent, request: object): boolean | undefined {
  switch (name) {
    case "watching": return "keys" in request;
    case "keys": case "claims": return !data.more;
    case "service": return data.complete;
    case "locks": case "cluster": return true;
    default: return undefined;
  }
}
