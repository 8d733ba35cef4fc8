// Ref: docs/internals/client-protocol.md, "Watching services".
import type { Core } from "./core.js";
import type { Health } from "./registration.js";
import { Subscription } from "./subscription.js";
import { type Limits, Scope } from "./waiting.js";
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

function toInstance(json: wire.Instance): Instance {
  const { id, address, port, weight, health, tags, zone, version } = json;
  return {
    id, address, port, weight, health, tags, zone, version,
    metadata: Object.fromEntries(json.metadata.map(({ key, value }) => [key, value])),
    ports: Object.fromEntries(json.ports.map((named) => [named.name, named.port])),
  };
}

/** A list of the instances that should receive traffic. It stays current, and is kept during an outage. */
export class Resolver implements Disposable {
  readonly #service: string;
  readonly #scope: Scope;
  readonly #subscription: Subscription;
  #clusterId: wire.Int64 | undefined;
  readonly #routable = new Map<string, wire.Instance>();
  /** The instances that may be used if their leases turn out to have expired together. */
  #fallback = new Map<string, wire.Instance>();
  #instances: readonly Instance[] = [];

  private constructor(core: Core, service: string) {
    this.#service = service;
    this.#scope = new Scope(core.lifetime.closing);
    this.#subscription = new Subscription(core.rpc, this.#scope.signal);
  }

  /** @internal */
  static async open(core: Core, service: string, limits: Limits): Promise<Resolver> {
    const resolver = new Resolver(core, service);
    let updates = resolver.#updates();
    try {
      await core.rpc.within(updates.next(), limits);
    } catch (error) {
      resolver.close();
      void updates.return();
      throw error;
    }
    core.supervise(`watching the service ${service}`, resolver.#scope.signal, async () => {
      try {
        while (!(await updates.next()).done);
      } finally {
        // After `history_changed`, the resolver continues with the restored cluster.
        resolver.#clusterId = undefined;
        updates = resolver.#updates();
      }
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

  /** Returns a random instance in proportion to the weights, or undefined if no instance is available. */
  pick(): Instance | undefined {
    const instances = this.#instances;
    let rest = Math.random() * instances.reduce((sum, { weight }) => sum + weight, 0);
    const weighted = instances.find(({ weight }) => (rest -= weight) < 0);
    return weighted ?? instances[Math.floor(Math.random() * instances.length)];
  }

  /** Stops the updates. The last list stays available. */
  close(): void {
    this.#scope.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Yields after each update of the list. */
  async *#updates(): AsyncGenerator<void, void> {
    const describe = (): object => ({
      service: { service: this.#service, routable: true, linearizable: true, clusterId: this.#clusterId },
    });
    let parts: wire.InstanceChange[][] = [];
    let isFirstBatch = true;
    for await (const { name, data } of this.#subscription.events(describe)) {
      if (name === "started") {
        this.#clusterId ??= data.clusterId;
        parts = [];
        isFirstBatch = true;
      } else if (name === "service") {
        parts.push(data.changes);
        if (!data.complete) continue;
        if (isFirstBatch) this.#routable.clear();
        isFirstBatch = false;
        this.#apply(parts.splice(0).flat(), new Set(data.lost));
        yield;
      }
    }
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
  }
}
