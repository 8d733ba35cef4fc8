import { messageOf } from "./errors.js";
import { Leases } from "./leases.js";
import { Lifetime } from "./lifetime.js";
import type { Config } from "./options.js";
import { Rpc } from "./rpc.js";
import { Writer } from "./session.js";
import { Subscription } from "./subscription.js";
import { keepAlive, now } from "./time.js";
import type { CallOptions } from "./types.js";
import { callChecks, type Check, fields } from "./validate.js";
import { ignore, type Limits, pause, Scope } from "./waiting.js";

const DISCOVERY_HEARTBEAT_MS = 5000;
const RESTART_PAUSE_MS = 1000;

/** The parts that a client shares with its locks, watches and registrations. */
export class Core {
  readonly lifetime: Lifetime;
  readonly rpc: Rpc;
  readonly leases: Leases;
  readonly writer: Writer;

  constructor(readonly config: Config) {
    this.lifetime = new Lifetime(config.timeoutMs);
    this.rpc = new Rpc(config, this.lifetime);
    this.leases = new Leases(this.rpc, this.lifetime, config.warn);
    this.writer = new Writer(this.rpc, this.leases, this.lifetime, config.sessionTtlMs);
    if (config.discover) this.rpc.onContact = () => { this.#startDiscovery(); };
  }

  /** Runs a public method: checks its options, applies its limits, and keeps the process alive meanwhile. */
  async run<T>(options: CallOptions, checks: Record<string, Check>, body: (limits: Limits) => Promise<T>):
      Promise<T> {
    fields("the options", options, { ...checks, ...callChecks });
    const scope = new Scope(options.signal, this.lifetime.closing);
    try {
      scope.signal.throwIfAborted();
      return await keepAlive(this.lifetime.track(body(this.limits(scope.signal, options.timeoutMs))));
    } finally {
      scope.detach();
    }
  }

  limits(signal: AbortSignal, timeoutMs = this.config.timeoutMs): Limits {
    return { signal, deadline: now() + timeoutMs };
  }

  /** Restarts a background task after each failure, until the signal aborts. Logs each new problem once. */
  supervise(description: string, signal: AbortSignal, task: () => Promise<void>): void {
    let reported = "";
    const report = (error: unknown): void => {
      if (signal.aborted || messageOf(error) === reported) return;
      reported = messageOf(error);
      this.config.warn(`${description} failed and will be retried: ${reported}`);
    };
    void (async () => {
      while (!signal.aborted) {
        await task().catch(report);
        await pause(RESTART_PAUSE_MS, signal);
      }
    })();
  }

  #startDiscovery(): void {
    this.rpc.onContact = ignore;
    const subscription = new Subscription(this.rpc, this.lifetime.closing, DISCOVERY_HEARTBEAT_MS);
    this.supervise("the discovery of members", subscription.signal, async () => {
      for await (const event of subscription.events(() => ({ cluster: {} }))) {
        if (event.name === "cluster") this.rpc.members.discovered(event.data.endpoints);
      }
    });
  }
}
