import { acquire, campaignChecks, type CampaignOptions, lockChecks, type LockOptions } from "./acquire.js";
import { brand } from "./brand.js";
import { Core } from "./core.js";
import { type Leader, leaders, Leadership, toLeader } from "./election.js";
import { hasCode, isBusy } from "./errors.js";
import { createFetch, type FetchOptions } from "./fetch.js";
import { registerChecks, type RegisterOptions } from "./instance.js";
import * as keys from "./keys.js";
import { FollowedKeys } from "./layers.js";
import { Lock } from "./lock.js";
import { configure } from "./options.js";
import {
  lead, leadChecks, type LeadOptions, putExpiring, runOnce, type RunOnceOptions, type RunOutcome,
} from "./recipes.js";
import { Registration } from "./registration.js";
import { Resolver, resolverChecks, type ResolverOptions } from "./resolver.js";
import { followChecks, type FollowOptions, Settings } from "./settings.js";
import { keepAlive } from "./time.js";
import type { CallOptions, ClientOptions, Data } from "./types.js";
import * as check from "./validate.js";
import { openWatch, type Revision, revisions, type Watch } from "./watch.js";
import { encode, range } from "./wire.js";

export interface PutOptions extends CallOptions {
  /** The required `modRevision`, or 0n for a missing key. Otherwise the error is `revision_mismatch`. */
  expected?: bigint | undefined;
  /** Deletes the key after this time, which is at least 100 ms. A later put replaces or removes the TTL. */
  ttlMs?: number | undefined;
}

export interface DeleteOptions extends Omit<PutOptions, "ttlMs"> {
  /** Deletes all keys that start with the given key. */
  prefix?: boolean | undefined;
}

export interface WatchOptions extends CallOptions {
  /** Cancels the call, and later makes the iteration reject with the signal's reason. */
  signal?: AbortSignal | undefined;
  /** Watches all keys that start with the given key. */
  prefix?: boolean | undefined;
  /** The first revision to report. By default, the watch reports future changes. */
  from?: bigint | undefined;
}

const expected = check.bigintFrom(0n);
const putChecks = { expected, ttlMs: check.durationFrom(100) };
const tryLockChecks = check.without(lockChecks, "waitMs");

/**
 * A client of a Holdfast cluster. It connects on first use, and retries on other members until a call's
 * timeout. A retried write takes effect once. Only pending calls keep the process alive.
 */
export class Client implements AsyncDisposable {
  static { brand(this, "Client"); }

  readonly #core: Core;

  /** Throws RejectedError if an option, a variable or a file is invalid. */
  constructor(options: ClientOptions = {}) {
    this.#core = new Core(configure(options));
  }

  /** Returns the entry, or undefined if the key does not exist. */
  get(key: Data, options: CallOptions = {}): Promise<keys.Entry | undefined> {
    return this.#core.run(options, {}, async (limits) => {
      check.data("the key", key);
      return (await keys.readRange(this.#core.rpc, range(key), limits)).entries[0];
    });
  }

  /** Returns all keys that start with the prefix, as of one revision. */
  list(prefix: Data, options: CallOptions = {}): Promise<keys.Listing> {
    return this.#core.run(options, {}, async (limits) => {
      check.data("the prefix", prefix);
      const { revision, entries } = await keys.readRange(this.#core.rpc, range(prefix, true), limits);
      return { revision, entries };
    });
  }

  /** Writes a key, and returns the revision of the write. */
  put(key: Data, value: Data, options: PutOptions = {}): Promise<bigint> {
    return this.#core.run(options, putChecks, async (limits) => {
      check.data("the key", key);
      check.data("the value", value);
      const put = { key: encode(key), value: encode(value), expected: options.expected };
      const { revision } = options.ttlMs === undefined
        ? await this.#core.writer.write("config/put", { put }, limits)
        : await putExpiring(this.#core, put, options.ttlMs, limits);
      return BigInt(revision);
    });
  }

  /** Returns the number of deleted keys. */
  delete(key: Data, options: DeleteOptions = {}): Promise<number> {
    return this.#core.run(options, { expected, prefix: check.flag }, async (limits) => {
      check.data("the key", key);
      const request = { delete: { range: range(key, options.prefix), expected: options.expected } };
      return Number((await this.#core.writer.write("config/delete", request, limits)).deleted);
    });
  }

  /** Runs a transaction atomically. A false comparison is not an error, so check `succeeded`. */
  transact(transaction: keys.Transaction, options: CallOptions = {}): Promise<keys.TransactionResult> {
    return this.#core.run(options, {}, async (limits) => {
      const request = keys.transactionRequest(transaction);
      return keys.toTransactionResult(await this.#core.writer.write("config/transact", request, limits));
    });
  }

  /**
   * Resolves once the starting point is fixed. The watch delivers each complete revision once, and moves
   * between members. It rejects with `compacted` or `history_changed` if it cannot continue without a gap.
   */
  watch(key: Data, options: WatchOptions = {}): Promise<Watch<Revision>> {
    return this.#core.run(options, { prefix: check.flag, from: check.bigintFrom(1n) }, (limits) => {
      check.data("the key", key);
      return openWatch<Revision>(this.#core, options.signal, limits,
        (deliver) => revisions(range(key, options.prefix), options.from, deliver));
    });
  }

  /**
   * Reads the keys under a prefix, and keeps the copy current. The signal cancels only this call.
   * An array has 1 to 32 layers, of which a later one overrides an earlier one. The getters then take the
   * name that follows the prefix.
   */
  follow<T>(prefix: string | readonly string[], options: FollowOptions<T> = {}): Promise<Settings<T>> {
    return this.#core.run(options, followChecks, (limits) =>
      Settings.open(this.#core, new FollowedKeys(prefix), options, limits));
  }

  /** Waits for a distributed lock, which the caller must release. See `inside` and `reenter`. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#core.run(options, lockChecks, async (limits) =>
      new Lock(this.#core, await acquire(this.#core, name, options, limits), options.signal, name));
  }

  /** Like lock(), but returns undefined instead of waiting if the lock is busy. */
  async tryLock(name: string, options: Omit<LockOptions, "waitMs"> = {}): Promise<Lock | undefined> {
    check.fields("the options", options, { ...tryLockChecks, ...check.callChecks });
    try {
      return await this.lock(name, { ...options, waitMs: 0 });
    } catch (error) {
      if (hasCode(error, "lock_held")) return undefined;
      throw error;
    }
  }

  /**
   * Runs `work` under a lock, and releases the lock when the work has settled. The work should stop when
   * `lock.signal` aborts. If the lock was lost, the call rejects with LockLostError.
   */
  async withLock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}):
      Promise<T> {
    check.callback("the second argument of withLock", work);
    const lock = await this.lock(name, options);
    return keepAlive(lock.runAndRelease(() => work(lock)));
  }

  /**
   * Like withLock(), but skips the work if the lock is busy, and resolves to whether the work has run. It
   * waits only with `waitMs`. Only the cluster's report counts as busy, so the call rejects during an outage.
   */
  async tryWithLock(name: string, work: (lock: Lock) => unknown, options: LockOptions = {}):
      Promise<boolean> {
    check.callback("the second argument of tryWithLock", work);
    check.fields("the options", options, { ...lockChecks, ...check.callChecks });
    const waitMs = options.waitMs ?? 0;
    const lock = await this.lock(name, { ...options, waitMs }).catch((error: unknown) => {
      if (!isBusy(error)) throw error;
    });
    if (lock) await keepAlive(lock.runAndRelease(() => work(lock)));
    return lock !== undefined;
  }

  /**
   * Runs `job` under the lock `name`, unless any client has already claimed `run`, such as a date.
   * An error of the job rejects the call, and the run stays claimed. `onLost` reports a lost lock.
   */
  async runOnce(name: string, run: string, job: (lock: Lock) => unknown, options: RunOnceOptions = {}):
      Promise<RunOutcome> {
    check.nonEmptyText("the run name", run);
    check.callback("the third argument of runOnce", job);
    return keepAlive(runOnce(this.#core, name, run, job, options));
  }

  /**
   * Runs `work` whenever this process is the leader of an election. The work must stop when
   * `leadership.signal` aborts, which here includes a request to resign. After the work has settled, the
   * call resigns. It campaigns again if the leadership was interrupted or the work failed because of an
   * outage or the loss of another lock. Otherwise it settles like the work.
   */
  async lead<T>(name: string, work: (leadership: Leadership) => T | Promise<T>, options: LeadOptions = {}):
      Promise<T> {
    check.callback("the second argument of lead", work);
    check.fields("the options", options, { ...leadChecks, ...check.callChecks });
    const { value = "", ...rest } = options;
    return keepAlive(lead(this.#core, name, options.signal,
      (signal) => this.campaign(name, value, { ...rest, signal }), work));
  }

  /** Waits until this process is the leader of an election. Observers receive `value`. */
  campaign(name: string, value: string, options: CampaignOptions = {}): Promise<Leadership> {
    return this.#core.run(options, campaignChecks, async (limits) => {
      check.text("the value", value);
      const hold = await acquire(this.#core, name, options, limits, value);
      return new Leadership(this.#core, hold, options.signal);
    });
  }

  /** Returns the leader of an election, or undefined if there is no leader. */
  leader(name: string, options: CallOptions = {}): Promise<Leader | undefined> {
    return this.#core.run(options, {}, async (limits) => {
      check.nonEmptyText("the election name", name);
      const { locks } = await this.#core.rpc.call("locks/show", { lock: name, page: { limit: 1 } }, limits);
      return toLeader(locks[0]?.holders ?? []);
    });
  }

  /** Delivers the current leader of an election, and then each change. The signal also ends the watch. */
  observe(name: string, options: CallOptions = {}): Promise<Watch<Leader | undefined>> {
    return this.#core.run(options, {}, (limits) => {
      check.nonEmptyText("the election name", name);
      return openWatch<Leader | undefined>(this.#core, options.signal, limits,
        (deliver) => leaders(name, deliver));
    });
  }

  /** Registers a service instance, and keeps it registered. The signal cancels only this call. */
  register(service: string, options: RegisterOptions): Promise<Registration> {
    return this.#core.run(options, registerChecks,
      (limits) => Registration.open(this.#core, service, options, limits));
  }

  /**
   * Reads the instances of a service, and keeps the list current. The signal cancels only this call.
   * Without a quorum, the call resolves after half of its timeout with a stale list.
   */
  resolver(service: string, options: ResolverOptions = {}): Promise<Resolver> {
    return this.#core.run(options, resolverChecks, (limits) => {
      check.nonEmptyText("the service name", service);
      return Resolver.open(this.#core, service, options, limits);
    });
  }

  /**
   * Returns a fetch() that sends requests for NAME.service.holdfast to the instances of that service, and
   * passes other requests to the global fetch(). It keeps one resolver per service until close().
   */
  createFetch(options: FetchOptions = {}): typeof fetch {
    return createFetch((service, resolverOptions) => this.resolver(service, resolverOptions), options);
  }

  /**
   * Ends calls, lock waits and watches, deregisters instances, and closes the connections. It waits for
   * the cluster for at most the client's timeout, and never rejects.
   *
   * A held lock is not released, because its work may still be running. Its signal aborts, and the lock
   * is renewed until release(), which then closes the remaining connections.
   */
  close(): Promise<void> {
    return this.#core.lifetime.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
