import { Claims } from "./claims.js";
import { messageOf } from "./errors.js";
import { IdleLeases } from "./idle.js";
import { Leases } from "./leases.js";
import { Lifetime } from "./lifetime.js";
import { Multiplexer } from "./multiplexer.js";
import type { Config } from "./options.js";
import { Rpc } from "./rpc.js";
import { Writer } from "./session.js";
import { Subscription } from "./subscription.js";
import { backoffMs, keepAlive, now } from "./time.js";
import type { CallOptions } from "./types.js";
import { callChecks, type Check, fields } from "./validate.js";
import { ignore, type Limits, pause, Scope, Semaphore, type Signal } from "./waiting.js";

const RESTART_PAUSE_MS = 1000;
const MAX_RESTART_PAUSE_MS = 5000;

/** The parts that a client shares with its locks, watches and registrations. */
export class Core {
  readonly lifetime: Lifetime;
  readonly rpc: Rpc;
  readonly leases: Leases;
  readonly idleLeases: IdleLeases;
  readonly writer: Writer;
  readonly streams: Multiplexer;
  readonly claims: Claims;
  /** Resolvers that start together share one connection. */
  readonly resolverReads = new Semaphore(1);
  #fileAccess = Promise.resolve();

  constructor(readonly config: Config) {
    this.lifetime = new Lifetime(config.timeoutMs);
    this.rpc = new Rpc(config, this.lifetime);
    this.leases = new Leases(this.rpc, this.lifetime, config.warn);
    this.idleLeases = new IdleLeases(this.leases, this.rpc.members, this.lifetime.closing);
    this.writer = new Writer(this.rpc, this.leases, this.lifetime, config.sessionTtlMs);
    this.streams = new Multiplexer(this.rpc);
    this.claims = new Claims(this.streams, this.lifetime.closing);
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

  limits(signal: Signal, timeoutMs = this.config.timeoutMs): Limits {
    return { signal, deadline: now() + timeoutMs };
  }

  /**
   * Runs file operations in order, so that a read sees the last write of closed settings. A slow disk then
   * also occupies only one thread of Node's pool, which name lookups share. close() waits for the task.
   */
  accessFile<T>(task: () => Promise<T>): Promise<T> {
    const result = this.lifetime.track(this.#fileAccess.then(task));
    this.#fileAccess = result.then(ignore, ignore);
    return result;
  }

  /** Restarts a background task after each failure, until the signal aborts. Logs each new problem once. */
  supervise(description: string, signal: Signal, task: () => Promise<void>): void {
    let reported = "";
    const report = (error: unknown): void => {
      if (signal.aborted || messageOf(error) === reported) return;
      reported = messageOf(error);
      this.config.warn(`${description} failed and will be retried: ${reported}`);
    };
    void (async () => {
      for (let failures = 0; !signal.aborted;) {
        const startedAt = now();
        await task().catch(report);
        if (now() - startedAt > MAX_RESTART_PAUSE_MS && !this.rpc.isFailing) failures = 0;
        await pause(backoffMs(++failures, RESTART_PAUSE_MS, MAX_RESTART_PAUSE_MS), signal);
      }
    })();
  }

  #startDiscovery(): void {
    this.rpc.onContact = ignore;
    const { closing } = this.lifetime;
    const subscription = new Subscription(this.streams);
    subscription.defer();
    this.supervise("the discovery of members", closing, () => subscription.run({
      describe: () => ({ cluster: {} }),
      receive: ({ name, data }) => {
        if (name === "cluster") this.rpc.members.discovered(data.endpoints);
      },
    }, closing));
  }
}
