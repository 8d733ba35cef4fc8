// Ref: docs/internals/client-protocol.md, "Watching services".
import type { Core } from "./core.js";
import type { Health } from "./instance.js";
import { Picker } from "./picker.js";
import type { Source } from "./stream.js";
import { Subscription } from "./subscription.js";
import { now } from "./time.js";
import * as check from "./validate.js";
import { ignore, type Limits, pause, Scope } from "./waiting.js";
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
  readonly #service: string;
  readonly #scope: Scope;
  readonly #subscription: Subscription;
  readonly #routable = new Map<string, wire.Instance>();
  /** The instances that may be used if their leases turn out to have expired together. */
  #fallback = new Map<string, wire.Instance>();
  #instances: readonly Instance[] = [];
  readonly #picker = new Picker<Instance>();
  /** True once a linearizable list has arrived. */
  #hasCurrentList = false;

  private constructor(core: Core, service: string) {
    this.#service = service;
    this.#scope = new Scope(core.lifetime.closing);
    this.#subscription = new Subscription(core.streams);
  }

  /** @internal */
  static async open(core: Core, service: string, limits: Limits): Promise<Resolver> {
    const resolver = new Resolver(core, service);
    let firstRun: Promise<void> | undefined;
    const first = new Promise<void>((resolve, reject) => {
      firstRun = resolver.#watch(resolve);
      firstRun.catch(reject);
    });
    const opening = new Scope(limits.signal);
    try {
      const staleList = resolver.#useStaleList(core, opening.signal, (now() + limits.deadline) / 2);
      // The linearizable watch reports the errors.
      await core.rpc.within(Promise.race([first, staleList.catch(() => first)]), limits);
    } catch (error) {
      resolver.close();
      throw error;
    } finally {
      opening.abort();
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

  /** Returns a random instance in proportion to the weights, or undefined if no instance is available. */
  pick(): Instance | undefined {
    return this.#picker.pick();
  }

  /**
   * Reports that a call to the instance could not connect or has timed out. pick() then excludes the
   * instance for 5 s, and for up to 80 s after repeated failures, unless all instances are excluded.
   */
  reportFailure(instance: Instance): void {
    check.expecting("an instance from pick()", check.isObject)("the argument of reportFailure", instance);
    this.#picker.failed(instance);
  }

  /** Stops the updates. The last list stays available. */
  close(): void {
    this.#scope.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Reads the list of any member, and uses it at the time `useAt` unless a current list has arrived. */
  async #useStaleList({ streams }: Core, signal: AbortSignal, useAt: number): Promise<void> {
    await pause(Math.min(STALE_READ_DELAY_MS, useAt - now()), signal);
    const reading = new Scope(signal);
    let list: wire.InstanceChange[] = [];
    await new Subscription(streams).run(batchesOf(this.#service, false, (changes) => {
      list = changes;
      reading.abort();
    }), reading.signal);
    await pause(useAt - now(), signal);
    signal.throwIfAborted();
    if (!this.#hasCurrentList) this.#apply(list, new Set());
  }

  #watch(onUpdate: () => void): Promise<void> {
    return this.#subscription.run(batchesOf(this.#service, true, (changes, lost, isWhole) => {
      if (isWhole) {
        this.#routable.clear();
        this.#subscription.confirm();
        this.#hasCurrentList = true;
      }
      this.#apply(changes, new Set(lost));
      onUpdate();
    }), this.#scope.signal);
  }

  #apply(changes: wire.InstanceChange[], lost: Set<string>): void {
    for (const { instance, removed, unroutable } of changes) {
      if (removed) this.#routable.delete(instance.id);
      else this.#routable.set(instance.id, instance);
      if (unroutable) this.#fallback.delete(instance.id);
    }
    if (this.#routable.size > 0) this.#fallback = new Map(this.#routable);
    const usable = (one: wire.Instance): boolean =>
      this.#routable.size > 0 || (lost.has(one.id) && !one.strictHealth);
    this.#instances = Object.freeze([...this.#fallback.values()].filter(usable).map(toInstance));
    this.#picker.update(this.#instances);
  }
}
