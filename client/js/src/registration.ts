// Ref: docs/internals/client-protocol.md, "Registering an instance".
import { brand } from "./brand.js";
import type { Core } from "./core.js";
import { hasCode, isOutage, messageOf, RejectedError } from "./errors.js";
import {
  changeChecks, checkHealth, describeChanges, describeInstance, type Health, type InstanceChanges,
  registerChecks, type RegisterOptions,
} from "./instance.js";
import { Lease } from "./lease.js";
import { failed, type Reason } from "./reason.js";
import { idempotent } from "./rpc.js";
import { Instant, keepAlive, now } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { type Limits, onAbort, pause, Scope, Semaphore, toAbortSignal } from "./waiting.js";
import type { Responses } from "./wire.js";

export interface HealthOptions extends CallOptions {
  /** The reason for the health, for people. */
  note?: string | undefined;
}

type Write = "registry/register" | "registry/mark" | "registry/deregister";

const DEFAULT_TTL_MS = 10_000;
/** The ID of the ended lease with which a registration starts. No request may contain this ID. */
const NO_LEASE = 0n;
/** The errors with which a request finds the instance missing under its lease. */
const MISSING = ["service_not_found", "instance_not_found", "not_holder", "lease_not_found"];
/** The errors for a report that the cluster will never accept, for example because its note is too long. */
const MALFORMED = ["invalid_argument", "limit_exceeded"];

/** A registered service instance. It returns after a lost lease, but not after an operator has removed it. */
export class Registration implements AsyncDisposable {
  static { brand(this, "Registration"); }

  /** Aborts when the registration has ended for good: by deregister(), by close() or by an operator. */
  readonly signal: AbortSignal;

  readonly #core: Core;
  readonly #scope: Scope;
  readonly #name: { service: string; id: string };
  readonly #shared: boolean | undefined;
  /** Requests are sent one at a time, so that an older health cannot overwrite a newer one. */
  readonly #turn = new Semaphore(1);
  /** The properties for the next registration. */
  #instance: object;
  /** The properties that the cluster has last accepted. It is undefined before the first registration. */
  #accepted: object | undefined;
  /** Set while the latest properties must be registered in the background. */
  #isUpdatePending = false;
  #status: { health: Health; note?: string | undefined };
  /** Set while the latest health must be sent in the background. */
  #isReportPending = false;
  /** Set from a logged loss until the next registration. */
  #isLost = false;
  #lease: Lease;
  #registeredAt: bigint | undefined;
  /** When the last request was answered. Only a later renewal can show that the cluster's state differs. */
  #answeredAt = 0;
  /** The `sequence` of the last request that succeeded, or 0 if that request had none. */
  #applied = 0;
  #reason: Reason | undefined;
  #removal: Promise<void> | undefined;

  private constructor(core: Core, service: string, options: RegisterOptions) {
    this.#core = core;
    this.#scope = new Scope(core.lifetime.closing);
    this.signal = toAbortSignal(this.#scope.signal);
    this.#name = { service, id: options.id };
    this.#instance = describeInstance(options);
    this.#shared = options.shared;
    this.#status = { health: options.health ?? "passing" };
    this.#lease = new Lease(NO_LEASE, options.ttlMs ?? DEFAULT_TTL_MS, new Instant());
    this.#lease.end();
    onAbort(this.signal, () => { core.lifetime.cleanUp(this.#removal = this.#remove()); });
  }

  /** @internal */
  static async open(core: Core, service: string, options: RegisterOptions, limits: Limits):
      Promise<Registration> {
    check.nonEmptyText("the service name", service);
    for (const field of ["id", "address", "port"] as const) registerChecks[field](field, options[field]);
    const registration = new Registration(core, service, options);
    try {
      if (!(options.outlastOutages && core.rpc.hasAwaitedOutage)) {
        const registering = registration.#inTurn(limits, () => registration.#registerWithLease(limits));
        await core.streams.starting(registering);
      }
    } catch (error) {
      if (!options.outlastOutages || !isOutage(error) || limits.signal.aborted) {
        registration.#scope.abort(error);
        throw error;
      }
      core.rpc.hasAwaitedOutage = true;
    }
    void registration.#maintain();
    return registration;
  }

  /** Reports the health. After a timeout or an abort, the latest health is sent in the background. */
  setHealth(health: Health, options: HealthOptions = {}): Promise<void> {
    return this.#core.run(options, { note: check.text }, async (limits) => {
      checkHealth("the health", health);
      const previous = this.#status;
      const status = this.#status = { health, note: options.note };
      try {
        await this.#inTurn(limits, () => this.#report(limits));
      } catch (error) {
        if (isOutage(error) || limits.signal.aborted) {
          this.#isReportPending = true;
          this.#lease.changed.wakeAll();
        } else if (this.#status === status && hasCode(error, ...MALFORMED)) {
          this.#status = previous;
        }
        throw error;
      }
    });
  }

  /**
   * Changes the given properties, and keeps the others. `tags` and `metadata` are replaced completely.
   * After a timeout or an abort, the change is sent in the background. A rejected change is discarded.
   */
  update(changes: InstanceChanges, options: CallOptions = {}): Promise<void> {
    return this.#core.run(options, {}, async (limits) => {
      check.fields("the changes", changes, changeChecks);
      const fields = describeChanges(changes);
      const apply = (): object => this.#instance = { ...this.#instance, ...fields };
      let next: object | undefined;
      try {
        // The change is applied in its turn, so that an invalid change cannot fail an earlier request.
        await this.#inTurn(limits, () => {
          const previous = this.#instance;
          next = apply();
          return this.#registerWithLease(limits).catch((error: unknown) => {
            const isRejected = !isOutage(error) && !limits.signal.aborted;
            if (isRejected && this.#instance === next) this.#instance = previous;
            throw error;
          });
        });
      } catch (error) {
        if (isOutage(error) || limits.signal.aborted) {
          if (!next) apply();
          this.#isUpdatePending = true;
          this.#lease.changed.wakeAll();
        }
        throw error;
      }
    });
  }

  /**
   * Makes the deregistration report that the instance has failed, with the first 200 bytes of `text`.
   * The call sends no request, never throws, and does not change the health.
   */
  markFailed(text: string): void {
    this.#reason = failed(text);
  }

  /** Removes the instance. The options limit only the caller's wait, and the removal continues. */
  async deregister(options: CallOptions = {}): Promise<void> {
    check.fields("the options", options, check.callChecks);
    this.#scope.abort(new RejectedError("instance_not_found", `${this.#describe()} has been deregistered`));
    const removal = this.#removal ?? Promise.resolve();
    const { signal = new Scope().signal, timeoutMs = Infinity } = options;
    await keepAlive(this.#core.rpc.within(removal, this.#core.limits(signal, timeoutMs)));
  }

  /**
   * Removes the instance, and then waits for `waitMs` so that callers notice. Keep serving until the call
   * settles. A failed removal is reported after the wait. Only the signal ends the wait early.
   */
  async drain(waitMs: number, options: CallOptions = {}): Promise<void> {
    check.durationFrom(0)("the wait of drain", waitMs);
    check.fields("the options", options, check.callChecks);
    try {
      await this.deregister(options);
    } finally {
      this.#removal = undefined; // A later deregister() must not report the failure again.
      await keepAlive(pause(waitMs, options.signal));
    }
    options.signal?.throwIfAborted();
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

  /** The sequence number keeps a late copy of the request from undoing a newer request. */
  async #send<M extends Write>(method: M, request: object, limits: Limits): Promise<Responses[M]> {
    const sequence = this.#lease.nextSequence();
    const response = await this.#core.rpc.call(method, { ...request, sequence }, idempotent(limits));
    this.#answeredAt = now();
    this.#applied = sequence;
    return response;
  }

  async #report(limits: Limits): Promise<void> {
    const status = this.#status;
    try {
      if (!this.#accepted) await this.#registerWithLease(limits);
      else await this.#send("registry/mark", { ...this.#name, ...status, lease: this.#lease.id }, limits);
    } catch (error) {
      if (!hasCode(error, ...MISSING)) throw error;
      if (hasCode(error, "lease_not_found")) this.#lease.end();
      this.#logLoss();
      await this.#registerWithLease(limits);
    }
    if (status === this.#status) this.#isReportPending = false;
  }

  async #register(limits: Limits): Promise<void> {
    const properties = this.#instance;
    const instance = { ...properties, ...this.#status, lease: this.#lease.id };
    const { service } = this.#name;
    const request = { service, instance, shared: this.#shared, registeredAt: this.#registeredAt };
    this.#registeredAt = BigInt((await this.#send("registry/register", request, limits)).revision);
    this.#isLost = false;
    this.#accepted = properties;
    if (properties === this.#instance) this.#isUpdatePending = false;
  }

  #logLoss(): void {
    if (this.#isLost || !this.#accepted) return;
    this.#isLost = true;
    const reason = String(this.#lease.ended.reason ?? "it was removed or replaced");
    this.#core.config.warn(`lost the registration of ${this.#describe()}: ${reason}`);
  }

  /** Registers the instance, and first replaces a lease that has ended. */
  async #registerWithLease(limits: Limits): Promise<void> {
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

  /** What the renewals show. After a restore, the cluster can have an older registration or health. */
  #clusterState(): "current" | "outdated" | "missing" {
    const { ended, lastRenewal } = this.#lease;
    if (ended.aborted || !this.#accepted) return "missing";
    if (!lastRenewal || lastRenewal.sent.monotonic <= this.#answeredAt) return "current";
    if (lastRenewal.instances === 0) return "missing";
    return (lastRenewal.sequence ?? 0) < this.#applied ? "outdated" : "current";
  }

  /** Checks the state again, because setHealth() may have done the work during the wait for the turn. */
  async #repair(limits: Limits): Promise<void> {
    const status = this.#status;
    const properties = this.#instance;
    try {
      if (this.#clusterState() === "missing") this.#logLoss();
      if (this.#clusterState() !== "current" || this.#isUpdatePending) await this.#registerWithLease(limits);
      if (this.#isReportPending) await this.#report(limits);
    } catch (error) {
      // A replaced instance sends its health when it registers again.
      if (status === this.#status && hasCode(error, "not_holder", ...MALFORMED)) {
        this.#isReportPending = false;
      }
      if (properties === this.#instance && hasCode(error, "not_holder", ...MALFORMED)) {
        this.#isUpdatePending = false;
        if (hasCode(error, ...MALFORMED)) this.#instance = this.#accepted ?? properties;
      }
      throw error;
    }
  }

  async #maintain(): Promise<void> {
    let logged = "";
    const log = (error: unknown): void => {
      if (this.signal.aborted || isOutage(error) || messageOf(error) === logged) return;
      logged = messageOf(error);
      const action = this.#isLost ? "be registered again" : "report its health or properties";
      this.#core.config.warn(this.#accepted
        ? `${this.#describe()} could not ${action}: ${logged}`
        : `lost the registration of ${this.#describe()}: ${logged}`);
    };
    for (let failures = 0; !this.signal.aborted;) {
      if (this.#clusterState() !== "current" || this.#isReportPending || this.#isUpdatePending) {
        const limits = { ...this.#core.limits(this.signal), neverPauses: true };
        await this.#inTurn(limits, () => this.#repair(limits)).then(() => { failures = 0; }, log);
        await this.#core.rpc.backOff(++failures, this.signal);
      } else {
        failures = 0;
        await this.#lease.changed.wait({ signal: this.signal });
      }
    }
  }

  /** The instance leaves before its lease, because resolvers keep using an instance whose lease was lost. */
  async #remove(): Promise<void> {
    const { rpc, leases, lifetime } = this.#core;
    if (this.#lease.id === NO_LEASE) return;
    const limits = this.#core.limits(lifetime.stopped);
    try {
      await this.#turn.run(limits, rpc.timedOut, () => this.#send("registry/deregister",
        { ...this.#name, lease: this.#lease.id, reason: this.#reason }, limits));
    } catch (error) {
      if (!hasCode(error, ...MISSING)) throw error;
    } finally {
      leases.revoke(this.#lease);
    }
  }
}
