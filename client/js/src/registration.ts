// Ref: docs/internals/client-protocol.md, "Registering an instance".
import type { Core } from "./core.js";
import { hasCode, invalid, messageOf, RejectedError } from "./errors.js";
import type { Lease } from "./leases.js";
import { idempotent } from "./rpc.js";
import { keepAlive, now } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { type Limits, onAbort, pause, Scope, Semaphore } from "./waiting.js";
import { wholeMs } from "./wire.js";

export type Health = "passing" | "warning" | "critical";

export interface RegisterOptions extends CallOptions {
  /** Identifies the instance within its service. */
  id: string;
  /** The host name or IP address that other machines connect to, without a port. */
  address: string;
  port: number;
  /** How long the instance outlives a process that has crashed or is cut off. The default is 10 s. */
  ttlMs?: number | undefined;
  /** The relative share of traffic. The default is 1. */
  weight?: number | undefined;
  tags?: readonly string[] | undefined;
  metadata?: Readonly<Record<string, string>> | undefined;
  /** Additional named ports. */
  ports?: Readonly<Record<string, number>> | undefined;
  zone?: string | undefined;
  version?: string | undefined;
  /** The initial health. The default is "passing". */
  health?: Health | undefined;
  /** Adds a TTL check: the instance becomes critical if setHealth() is not called for this long. */
  checkIntervalMs?: number | undefined;
}

export interface HealthOptions extends CallOptions {
  /** The reason for the health, for people. */
  note?: string | undefined;
}

const DEFAULT_TTL_MS = 10_000;
const RETRY_PAUSE_MS = 200;
/** The errors with which a request finds the instance missing under its lease. */
const MISSING = ["service_not_found", "instance_not_found", "not_holder", "lease_not_found"];

const checkHealth = check.oneOf("passing", "warning", "critical");
const checkPort = check.integer(1, 65535);

/** @internal */
export const registerChecks = {
  id: check.nonEmptyText,
  address: (name: string, value: unknown): void => {
    check.nonEmptyText(name, value);
    // server.address() returns such an address if listen() was called without a host.
    if (["0.0.0.0", "::", "[::]"].includes(value as string)) {
      throw invalid(`${name} is a wildcard address: pass the address that other machines connect to`);
    }
  },
  port: checkPort,
  ttlMs: check.durationFrom(100),
  weight: check.integer(0, 2 ** 32 - 1),
  tags: check.arrayOf(check.text),
  metadata: check.recordOf(check.text),
  ports: check.recordOf(checkPort),
  zone: check.text,
  version: check.text,
  health: checkHealth,
  checkIntervalMs: check.durationFrom(1),
};

function describeInstance(options: RegisterOptions): object {
  const { id, address, port, weight, zone, version, checkIntervalMs } = options;
  return {
    id, address, port, weight, zone, version,
    tags: [...options.tags ?? []],
    metadata: Object.entries(options.metadata ?? {}).map(([key, value]) => ({ key, value })),
    ports: Object.entries(options.ports ?? {}).map(([name, number]) => ({ name, port: number })),
    check: checkIntervalMs === undefined ? undefined : { kind: "ttl", intervalMs: wholeMs(checkIntervalMs) },
  };
}

/** A registered service instance. It returns after a lost lease, but not after an operator has removed it. */
export class Registration implements AsyncDisposable {
  /** Aborts when the registration has ended for good: by deregister(), by close() or by an operator. */
  readonly signal: AbortSignal;

  readonly #core: Core;
  readonly #scope: Scope;
  readonly #name: { service: string; id: string };
  readonly #instance: object;
  /** Requests are sent one at a time, so that an older health cannot overwrite a newer one. */
  readonly #turn = new Semaphore(1);
  #status: { health: Health; note?: string | undefined };
  #lease: Lease;
  #registeredAt: bigint | undefined;
  /** When the last registration was answered. Only a later renewal can show that the instance is missing. */
  #answeredAt = 0;
  #removal: Promise<void> | undefined;

  private constructor(core: Core, service: string, options: RegisterOptions, lease: Lease) {
    this.#core = core;
    this.#scope = new Scope(core.lifetime.closing);
    this.signal = this.#scope.signal;
    this.#name = { service, id: options.id };
    this.#instance = describeInstance(options);
    this.#status = { health: options.health ?? "passing" };
    this.#lease = lease;
    onAbort(this.signal, () => { core.lifetime.cleanUp(this.#removal = this.#remove()); });
  }

  /** @internal */
  static async open(core: Core, service: string, options: RegisterOptions, limits: Limits):
      Promise<Registration> {
    check.nonEmptyText("the service name", service);
    for (const field of ["id", "address", "port"] as const) registerChecks[field](field, options[field]);
    const lease = await core.leases.grant(options.ttlMs ?? DEFAULT_TTL_MS, limits);
    const registration = new Registration(core, service, options, lease);
    try {
      await registration.#inTurn(limits, () => registration.#register(limits));
    } catch (error) {
      registration.#scope.abort(error);
      throw error;
    }
    void registration.#maintain();
    return registration;
  }

  /** Reports the health. If the call fails, a later automatic registration still uses this health. */
  setHealth(health: Health, options: HealthOptions = {}): Promise<void> {
    return this.#core.run(options, { note: check.text }, async (limits) => {
      checkHealth("the health", health);
      await this.#inTurn(limits, async () => {
        this.#status = { health, note: options.note };
        const request = { ...this.#name, ...this.#status, lease: this.#lease.id };
        try {
          await this.#core.rpc.call("registry/mark", request, idempotent(limits));
        } catch (error) {
          if (!hasCode(error, ...MISSING)) throw error;
          await this.#registerAgain(limits);
        }
      });
    });
  }

  /** Removes the instance. The options limit only the caller's wait, and the removal continues. */
  async deregister(options: CallOptions = {}): Promise<void> {
    check.fields("the options", options, check.callChecks);
    this.#scope.abort(new RejectedError("instance_not_found", `${this.#describe()} has been deregistered`));
    const removal = this.#removal ?? Promise.resolve();
    const { signal = new Scope().signal, timeoutMs = Infinity } = options;
    await keepAlive(this.#core.rpc.within(removal, this.#core.limits(signal, timeoutMs)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }

  #describe(): string {
    return `instance ${this.#name.id} of service ${this.#name.service}`;
  }

  #inTurn(limits: Limits, task: () => Promise<void>): Promise<void> {
    return this.#turn.run(limits, this.#core.rpc.timedOut, () => {
      this.signal.throwIfAborted();
      return task();
    });
  }

  async #register(limits: Limits): Promise<void> {
    const instance = { ...this.#instance, ...this.#status, lease: this.#lease.id };
    const request = { service: this.#name.service, instance, registeredAt: this.#registeredAt };
    const response = await this.#core.rpc.call("registry/register", request, idempotent(limits));
    this.#registeredAt = BigInt(response.revision);
    this.#answeredAt = now();
  }

  async #registerAgain(limits: Limits): Promise<void> {
    for (;;) {
      if (this.#lease.ended.aborted) {
        this.#lease = await this.#core.leases.grant(this.#lease.ttlMs, limits);
        // A removal that has stopped waiting for this task does not revoke the new lease.
        if (this.signal.aborted) this.#core.leases.revoke(this.#lease);
      }
      this.signal.throwIfAborted();
      try {
        await this.#register(limits);
        return;
      } catch (error) {
        if (hasCode(error, "lease_not_found")) {
          this.#lease.end();
        } else if (hasCode(error, "not_enabled") && this.#registeredAt !== undefined) {
          this.#registeredAt = undefined;
        } else {
          if (hasCode(error, "not_holder")) this.#answeredAt = now();
          if (hasCode(error, "instance_not_found")) {
            this.#core.config.warn(`an operator has deregistered ${this.#describe()}`);
            this.#scope.abort(error);
          }
          throw error;
        }
      }
    }
  }

  #isMissing(): boolean {
    return this.#lease.ended.aborted || this.#lease.emptyAt > this.#answeredAt;
  }

  async #maintain(): Promise<void> {
    let reported = "";
    const report = (error: unknown): void => {
      if (this.signal.aborted || hasCode(error, "unavailable") || messageOf(error) === reported) return;
      reported = messageOf(error);
      this.#core.config.warn(`${this.#describe()} could not be registered again: ${reported}`);
    };
    while (!this.signal.aborted) {
      if (this.#isMissing()) {
        const limits = this.#core.limits(this.signal);
        await this.#inTurn(limits, () => this.#registerAgain(limits)).catch(report);
        await pause(RETRY_PAUSE_MS, this.signal);
      } else {
        await this.#lease.changed.wait({ signal: this.signal });
      }
    }
  }

  /** The instance leaves before its lease, because resolvers keep using an instance whose lease was lost. */
  async #remove(): Promise<void> {
    const { rpc, leases, lifetime } = this.#core;
    const limits = this.#core.limits(lifetime.stopped);
    try {
      await this.#turn.run(limits, rpc.timedOut, () =>
        rpc.call("registry/deregister", { ...this.#name, lease: this.#lease.id }, idempotent(limits)));
    } catch (error) {
      if (!hasCode(error, ...MISSING)) throw error;
    } finally {
      leases.revoke(this.#lease);
    }
  }
}
