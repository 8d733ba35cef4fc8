// Ref: docs/internals/client-protocol.md, "Watching services".
import { isDeepStrictEqual } from "node:util";

import { Cache } from "./cache.js";
import type { Core } from "./core.js";
import { hasCode, type RejectedError } from "./errors.js";
import type { Health } from "./instance.js";
import { Listener } from "./listener.js";
import { Picker } from "./picker.js";
import type { Source } from "./stream.js";
import { Subscription } from "./subscription.js";
import { now } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { ignore, type Limits, pause, Scope, type Signal, succeeds } from "./waiting.js";
import type * as wire from "./wire.js";

/** An instance of a service. */
export interface Instance {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly weight: number;
  readonly health: Health;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly ports: Readonly<Record<string, number>>;
  readonly zone: string;
  readonly version: string;
}

type OnChange = (instances: readonly Instance[]) => unknown;

export interface ResolverOptions extends CallOptions {
  /** Selects the instances that have all of these tags. */
  tags?: readonly string[] | undefined;
  /** The caller's zone. pick() prefers the instances in the nearest zone. */
  near?: string | undefined;
  /**
   * Receives the first list and each different list, regardless of reported failures. If it returns a
   * promise, the next call waits for the promise and receives the newest list. Errors are logged.
   */
  onChange?: OnChange | undefined;
  /** The path of a file with the last list, from which the resolver can start during an outage. */
  cacheFile?: string | undefined;
}

/** @internal */
export const resolverChecks = {
  tags: check.arrayOf(check.text), near: check.text, onChange: check.callback, cacheFile: check.nonEmptyText,
};

/** The search for a stale list starts early, because it may have to try several hung members. */
const STALE_READ_DELAY_MS = 200;

function toInstance(json: wire.Instance): Instance {
  const { id, address, port, weight, health, tags, zone, version } = json;
  return {
    id, address, port, weight, health, tags, zone, version,
    metadata: Object.fromEntries(json.metadata.map(({ key, value }) => [key, value])),
    ports: Object.fromEntries(json.ports.map((named) => [named.name, named.port])),
  };
}

/** Skips a list that equals the previous list. A reopened watch can report it in another order. */
function skipUnchanged(onChange: OnChange): OnChange {
  let previous: Map<string, Instance> | undefined;
  return async (instances) => {
    const byId = new Map(instances.map((instance) => [instance.id, instance]));
    if (isDeepStrictEqual(byId, previous)) return;
    previous = byId;
    await onChange(instances);
  };
}

/** Reports complete batches of changes. The first batch of each stream is the whole list. */
function batchesOf(service: string, linearizable: boolean,
  report: (changes: wire.InstanceChange[], lost: string[], isWhole: boolean) => void): Source {
  let clusterId: wire.Int64 | undefined;
  let parts: wire.InstanceChange[][] = [];
  let isWhole = true;
  return {
    describe: () =>
      ({ service: { service, routable: true, ...linearizable && { linearizable, clusterId } } }),
    receive({ name, data }) {
      if (name === "started") {
        clusterId ??= data.clusterId;
        parts = [];
        isWhole = true;
      } else if (name === "service") {
        parts.push(data.changes);
        if (!data.complete) return;
        report(parts.splice(0).flat(), data.lost, isWhole);
        isWhole = false;
      }
    },
  };
}

/** A list of the instances that should receive traffic. It stays current, and is kept during an outage. */
export class Resolver implements Disposable {
  /** @internal */
  readonly picker: Picker<Instance>;

  readonly #warn: (message: string) => void;
  readonly #service: string;
  readonly #tags: readonly string[];
  readonly #onChange: Listener<readonly Instance[]> | undefined;
  readonly #cache: Cache<wire.Instance[]> | undefined;
  readonly #scope: Scope;
  readonly #subscription: Subscription;
  readonly #routable = new Map<string, wire.Instance>();
  /** The instances that may be used if their leases turn out to have expired together. */
  #fallback = new Map<string, wire.Instance>();
  #instances: readonly Instance[] = [];
  #isLastKnown = false;
  /** True once a linearizable list has arrived. */
  #hasCurrentList = false;

  private constructor(core: Core, service: string, { tags, near, onChange, cacheFile }: ResolverOptions) {
    const { signal } = this.#scope = new Scope(core.lifetime.closing);
    this.picker = new Picker(near);
    this.#warn = core.config.warn;
    this.#service = service;
    this.#tags = [...new Set(tags)].sort();
    this.#subscription = new Subscription(core.streams);
    this.#onChange = onChange && new Listener("onChange", core.config.warn, signal, skipUnchanged(onChange));
    const query = { service, tags: this.#tags };
    this.#cache = cacheFile === undefined ? undefined : new Cache(core, cacheFile, query, signal);
  }

  /** @internal */
  static async open(core: Core, service: string, options: ResolverOptions, limits: Limits):
      Promise<Resolver> {
    const resolver = new Resolver(core, service, options);
    let firstRun: Promise<void> | undefined;
    const first = new Promise<void>((resolve, reject) => {
      firstRun = resolver.#loadFallback().then(() => resolver.#watch(resolve));
      firstRun.catch(reject);
    });
    try {
      await resolver.#start(core, first, limits);
    } catch (error) {
      resolver.close();
      await resolver.#cache?.deleteIfDenied(error);
      throw error;
    }
    core.supervise(`watching the service ${service}`, resolver.#scope.signal, () => {
      // After `history_changed`, a new watch continues with the restored cluster.
      const run = firstRun ?? resolver.#watch(ignore);
      firstRun = undefined;
      return run;
    });
    return resolver;
  }

  get instances(): readonly Instance[] {
    return this.#instances;
  }

  /** The time since the cluster last confirmed the list. It is normally below one second. */
  get ageMs(): number {
    return this.#subscription.ageMs;
  }

  /** True while no member with a leader confirms the list, for example during an outage. */
  get stale(): boolean {
    return !this.#subscription.isLive;
  }

  /** True while the leases of all instances have expired, and the list contains the last known instances. */
  get lastKnown(): boolean {
    return this.#isLastKnown;
  }

  /** Rotates through the instances in proportion to their weights. Returns undefined if none is available. */
  pick(): Instance | undefined {
    return this.picker.pick();
  }

  /**
   * Reports that a call to the instance could not connect or has timed out. pick() then excludes the
   * instance for 5 s, and for up to 80 s after repeated failures, unless all instances are excluded.
   */
  reportFailure(instance: Instance): void {
    check.expecting("an instance from pick()", check.isObject)("the argument of reportFailure", instance);
    this.picker.record(instance, "unreachable");
  }

  /** Stops the updates. The last list stays available. */
  close(): void {
    this.#scope.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** The first list may report the cached instances as lost. */
  async #loadFallback(): Promise<void> {
    for (const instance of await this.#cache?.peek() ?? []) this.#fallback.set(instance.id, instance);
  }

  /** Waits for the first linearizable list. Falls back to the cache file, and then to any member's list. */
  async #start(core: Core, first: Promise<void>, limits: Limits): Promise<void> {
    const { rpc } = core;
    // An empty file does not end the wait, because a member without a leader may list instances.
    if (rpc.hasAwaitedOutage && await succeeds(this.#startFromCache(rpc.timedOut(), true))) return;
    const opening = new Scope(limits.signal);
    const untilAborted = { ...limits, deadline: Infinity };
    let staleList: wire.InstanceChange[] | undefined;
    try {
      const reading = this.#readStaleList(core, opening.signal, (now() + limits.deadline) / 2);
      const current = first.then(() => undefined);
      // The linearizable watch reports the errors.
      staleList = await rpc.within(Promise.race([current, reading.catch(() => current)]), limits);
      if (!staleList) return;
    } catch (error) {
      if (!hasCode(error, "unavailable")) throw error;
    } finally {
      opening.abort();
    }
    try {
      const loading = this.#startFromCache(rpc.timedOut(), staleList !== undefined);
      await rpc.within(Promise.race([first, loading]), untilAborted);
      if (!this.#hasCurrentList) rpc.hasAwaitedOutage = true;
    } catch (error) {
      if (!staleList || !hasCode(error, "unavailable")) throw error;
      if (!this.#hasCurrentList) this.#apply(staleList, new Set());
    }
  }

  async #startFromCache(cause: RejectedError, needsInstances: boolean): Promise<void> {
    if (!this.#cache) throw cause;
    await this.#cache.load(cause, (instances, currentAt) => {
      if (this.#hasCurrentList || (needsInstances && instances.length === 0)) {
        throw new Error("a member's list takes precedence");
      }
      this.#apply(instances.map((instance) => ({ instance, removed: false })), new Set());
      this.#subscription.confirm(currentAt);
    });
  }

  /** Reads the list of any member, and returns it no earlier than the time `useAt`. */
  async #readStaleList({ streams }: Core, signal: Signal, useAt: number):
      Promise<wire.InstanceChange[]> {
    await pause(Math.min(STALE_READ_DELAY_MS, useAt - now()), signal);
    const reading = new Scope(signal);
    let list: wire.InstanceChange[] = [];
    await new Subscription(streams).run(batchesOf(this.#service, false, (changes) => {
      list = changes;
      reading.abort();
    }), reading.signal);
    await pause(useAt - now(), signal);
    signal.throwIfAborted();
    return list;
  }

  async #watch(onUpdate: () => void): Promise<void> {
    const source = batchesOf(this.#service, true, (changes, lost, isWhole) => {
      if (isWhole) {
        this.#routable.clear();
        this.#subscription.confirm();
        this.#hasCurrentList = true;
        this.#cache?.readSucceeded();
      }
      this.#apply(changes, new Set(lost));
      onUpdate();
    });
    try {
      await this.#subscription.run(source, this.#scope.signal);
    } catch (error) {
      await this.#cache?.deleteIfDenied(error);
      throw error;
    }
  }

  #apply(changes: wire.InstanceChange[], lost: Set<string>): void {
    for (const { instance, removed, unroutable } of changes) {
      const matches = this.#tags.every((tag) => instance.tags.includes(tag));
      if (removed || !matches) this.#routable.delete(instance.id);
      else this.#routable.set(instance.id, instance);
      if (unroutable || (!removed && !matches)) this.#fallback.delete(instance.id);
    }
    if (this.#routable.size > 0) this.#fallback = new Map(this.#routable);
    const usable = (one: wire.Instance): boolean =>
      this.#routable.size > 0 || (lost.has(one.id) && !one.strictHealth);
    const data = [...this.#fallback.values()].filter(usable);
    this.#instances = Object.freeze(data.map(toInstance));
    this.picker.update(this.#instances);
    this.#setLastKnown(this.#routable.size === 0 && data.length > 0);
    this.#onChange?.update(this.#instances);
    if (this.#hasCurrentList) this.#cache?.store(() => ({ data, ageMs: this.ageMs }));
  }

  #setLastKnown(isLastKnown: boolean): void {
    if (isLastKnown === this.#isLastKnown) return;
    this.#isLastKnown = isLastKnown;
    const subject = `the last known instances of service ${this.#service}`;
    this.#warn(isLastKnown
      ? `using ${subject} (${this.#instances.length}), because the leases of all instances have expired`
      : `stopped using ${subject}`);
  }
}
