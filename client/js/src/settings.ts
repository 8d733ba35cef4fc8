// Ref: docs/internals/client-protocol.md, "Validated settings".
import { brand } from "./brand.js";
import { Cache } from "./cache.js";
import type { Core } from "./core.js";
import { Entries } from "./entries.js";
import { hasCode, invalid, messageOf, RejectedError } from "./errors.js";
import { type Entry, fromEntry, readRange, toEntry } from "./keys.js";
import { type FollowedKeys, quoted } from "./layers.js";
import { Listener } from "./listener.js";
import { RejectionReporter } from "./rejections.js";
import { type Copy, Reporter, Snapshot, validateCopy, Values } from "./snapshot.js";
import { Subscription } from "./subscription.js";
import { Instant } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { type Limits, Scope, succeeds } from "./waiting.js";
import { type Change, keyChanges, type Position } from "./watch.js";
import { type Int64, type KeyValue, range } from "./wire.js";

export interface FollowOptions<T = unknown> extends CallOptions {
  /**
   * Converts each snapshot to the application's type, or throws to reject it. A malformed value in a typed
   * getter, or a key outside the prefix, also rejects the snapshot. The last valid settings then stay in use.
   * If the first snapshot is rejected and no cache file is usable, follow() fails with `invalid_argument`.
   */
  validate?: ((snapshot: Snapshot) => T | Promise<T>) | undefined;
  /**
   * Receives the first valid snapshot and each later one. If it returns a promise, the next call waits for
   * the promise and receives the newest snapshot. Errors are logged.
   */
  onChange?: ((snapshot: Snapshot, value: T) => unknown) | undefined;
  /** The path of a file with the last valid settings, from which follow() can start during an outage. */
  cacheFile?: string | undefined;
}

/** @internal */
export const followChecks =
  { validate: check.callback, onChange: check.callback, cacheFile: check.nonEmptyText };

/** A move to another member is shorter, and does not make the settings stale. */
const STALE_AFTER_MS = 3000;

/** A revision in one history. The epoch "0" is unknown. */
interface Seen { readonly revision: string; readonly epoch: string }

interface Version {
  readonly copy: Copy;
  /** Where the cluster had this copy. It is undefined only before the first copy. */
  readonly seen?: Seen;
  /** The layers whose keys the cluster has lost. While there are any, `seen` does not advance. */
  readonly kept?: readonly string[];
  /** When the copy was last known to be current. It is undefined until a newer copy arrives. */
  currentAt?: Instant;
  readonly isCached?: boolean;
}

interface Published<T> { readonly version: Version; readonly value: T }
/** Files from before 0.6.0 do not have `seen`. */
interface Stored { readonly revision: Int64; readonly entries: KeyValue[]; readonly seen?: Seen | undefined }

/**
 * A copy of the keys under a prefix that stays current. The copy never shows a part of a transaction,
 * and keeps its values during an outage. `T` is the result of the `validate` function.
 */
export class Settings<T = unknown> extends Values implements Disposable {
  static { brand(this, "Settings"); }

  readonly #core: Core;
  readonly #keys: FollowedKeys;
  readonly #rejections: RejectionReporter;
  readonly #scope: Scope;
  readonly #subscription: Subscription;
  readonly #validate: FollowOptions<T>["validate"];
  readonly #validation: Listener<Version>;
  readonly #onChange: Listener<Published<T>> | undefined;
  readonly #cache: Cache<Stored> | undefined;
  /** The cluster's newest copy, which may be invalid. */
  #latest: Version;
  #position: Position | undefined;
  #published: Published<T>;
  #rejection: Error | undefined;
  /** The kept layers while the cluster has lost all of them. `#latest` is then not replaced. */
  #withheld: Version | undefined;

  private constructor(core: Core, keys: FollowedKeys, { validate, onChange, cacheFile }: FollowOptions<T>) {
    super();
    const { warn } = core.config;
    const { signal } = this.#scope = new Scope(core.lifetime.closing);
    this.#core = core;
    this.#keys = keys;
    this.#rejections = new RejectionReporter(core, signal);
    this.#subscription = new Subscription(core.streams);
    this.#validate = validate;
    this.#validation = new Listener("validate", warn, signal, (version) => this.#publishIfValid(version));
    this.#onChange = onChange && new Listener("onChange", warn, signal,
      ({ version, value }) => onChange(new Snapshot(version.copy), value));
    this.#cache = cacheFile === undefined ? undefined : new Cache(core, cacheFile, keys.query, signal);
    this.#latest = { copy: { revision: 0n, keys, entries: Entries.from([]), reporter: new Reporter(warn) } };
    this.#published = { version: this.#latest, value: undefined as T };
  }

  /** @internal */
  static async open<T>(core: Core, keys: FollowedKeys, options: FollowOptions<T>, limits: Limits):
      Promise<Settings<T>> {
    const settings = new Settings(core, keys, options);
    try {
      // The cache file is read after the deadline, so only the signal limits the whole start.
      await core.rpc.within(settings.#start(limits), { ...limits, deadline: Infinity });
    } catch (error) {
      settings.close();
      await settings.#cache?.deleteIfDenied(error);
      throw error;
    }
    core.supervise(`following ${keys.label}`, settings.#scope.signal, () =>
      settings.#follow().catch(async (error: unknown) => {
        await settings.#cache?.deleteIfDenied(error);
        throw error;
      }));
    return settings;
  }

  /** The result of `validate` for the last valid snapshot, or undefined without that option. */
  get value(): T {
    return this.#published.value;
  }

  /** The error with which `validate` has rejected the newest snapshot, or undefined if it is valid. */
  get rejection(): Error | undefined {
    return this.#rejection;
  }

  /** The time since these values were last known to be current. It is normally below one second. */
  get ageMs(): number {
    return this.#published.version.currentAt?.elapsedMs() ?? this.#subscription.ageMs;
  }

  /**
   * True while an update is rejected, while the values come from the cache file, while the cluster has lost
   * them, and during an outage.
   */
  get stale(): boolean {
    const { isCached, kept } = this.#published.version;
    if (this.#rejection || this.#withheld || isCached || kept?.length) return true;
    return !this.#subscription.isLive && this.ageMs > STALE_AFTER_MS;
  }

  /** Returns the current values, for consistent reads on both sides of an `await`. */
  snapshot(): Snapshot {
    return new Snapshot(this.copy());
  }

  /** Stops the updates. The last values stay readable. */
  close(): void {
    this.#scope.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** @internal */
  protected override copy(): Copy {
    return this.#published.version.copy;
  }

  async #start(limits: Limits): Promise<void> {
    const { rpc } = this.#core;
    if (rpc.hasAwaitedOutage && await succeeds(this.#startFromCache(rpc.timedOut()))) return;
    try {
      await this.#read(limits);
    } catch (error) {
      if (!hasCode(error, "unavailable")) throw error;
      await this.#startFromCache(error as RejectedError);
      rpc.hasAwaitedOutage = true;
      return;
    }
    if (this.#withheld) return;
    await this.#publishIfValid(this.#latest);
    if (!this.#rejection) return;
    const message = `the settings under ${this.#keys.label} are invalid: ${messageOf(this.#rejection)}`;
    await this.#startFromCache(invalid(message));
  }

  async #startFromCache(cause: RejectedError): Promise<void> {
    if (!this.#cache) throw cause;
    await this.#cache.load(cause, async (stored, currentAt) => {
      const entries = Entries.from(stored.entries.map(toEntry));
      const copy = { ...this.#latest.copy, revision: BigInt(stored.revision), entries };
      this.#publish({ copy, seen: seenOf(stored), currentAt, isCached: true }, await this.#valueOf(copy));
    });
  }

  async #read(limits: Limits): Promise<Position> {
    const [first, ...further] = this.#keys.prefixes;
    const others = further.map((one) => range(one, true));
    const reading = readRange(this.#core.rpc, range(first, true), limits, others);
    const { revision, epoch, entries } = await this.#core.streams.starting(reading);
    const position = { startRevision: revision + 1n, epoch };
    const copy = { ...this.#latest.copy, revision, entries: Entries.from(entries) };
    const read = { copy, seen: seenAt(position) };
    const filled = await this.#keepLostLayers(read, entries, limits);
    if (filled === read || entries.length > 0) this.#advance(filled);
    else if (!await this.#withhold(filled)) this.#advance(read);
    this.#subscription.confirm();
    this.#subscription.defer();
    this.#cache?.readSucceeded();
    return this.#position = position;
  }

  /** Adds the last keys of each layer that is empty because the cluster has lost its data. */
  async #keepLostLayers(read: Version, entries: Entry[], limits: Limits): Promise<Version> {
    if (this.#keys.prefixes.every((prefix) => entries.some(({ key }) => key.startsWith(prefix)))) return read;
    const { version } = this.#published;
    const stored = version.seen ? undefined : await this.#cache?.peek();
    const seen = stored ? seenOf(stored) : this.#latest.seen ?? version.seen;
    const last = stored?.entries.map(toEntry) ?? [...version.copy.entries.values()];
    const kept = this.#keys.emptied(last, entries);
    if (!seen || kept.length === 0) return read;
    const { lost, restored } = await this.#core.rpc.call("cluster/compareHistory", { seen }, limits);
    // Without an epoch, the loss shows only until the new history reaches the revision.
    if (!lost && !(this.#withheld && seen.epoch === "0" && !restored)) return read;
    if (quoted((this.#withheld ?? this.#latest).kept ?? []) !== quoted(kept)) {
      this.#core.config.warn(`the cluster has lost its data and has no key under ${quoted(kept)}; keeping `
        + "the last settings until you restore a backup or write a key there");
    }
    const keptEntries = last.filter(({ key }) => kept.some((prefix) => key.startsWith(prefix)));
    return { copy: { ...read.copy, entries: Entries.from([...entries, ...keptEntries]) }, seen, kept };
  }

  /** Keeps the last settings after a loss of all layers. Returns false if the cache file is unusable. */
  async #withhold(lost: Version): Promise<boolean> {
    try {
      if (!this.#published.version.seen) await this.#startFromCache(invalid("the cluster has no settings"));
    } catch (error) {
      this.#core.config.warn(messageOf(error));
      return false;
    }
    this.#latest.currentAt ??= new Instant(this.#subscription.ageMs);
    this.#withheld = lost;
    return true;
  }

  async #readAgain(): Promise<Position> {
    this.#position = undefined;
    const position = await this.#read(this.#core.limits(this.#scope.signal));
    if (!this.#withheld) this.#submitLatest();
    return position;
  }

  async #follow(): Promise<void> {
    if (this.#cache?.isDenied) this.#position = undefined; // Only a successful read restores the file.
    const position = this.#position ?? await this.#readAgain();
    try {
      const [first, ...further] = this.#keys.prefixes;
      const source = keyChanges(range(first, true), position, (changes) => {
        this.#rejections.watching(position.watchId);
        this.#apply(changes, position);
      }, further);
      await this.#subscription.run(source, this.#scope.signal);
    } catch (error) {
      if (!hasCode(error, "compacted", "history_changed", "future_revision")) throw error;
      await this.#readAgain();
    }
  }

  #apply(changes: Change[], position: Position): void {
    const last = changes.at(-1);
    if (!last) return;
    const { copy, seen, kept: keptBefore = [] } = this.#withheld ?? this.#latest;
    const replaced = keptBefore.filter((prefix) => changes.some(({ entry }) => entry.key.startsWith(prefix)));
    const kept = keptBefore.filter((prefix) => !replaced.includes(prefix));
    if (replaced.length > 0 && kept.length > 0) {
      this.#core.config.warn(`still keeping the last settings under ${quoted(kept)} `
        + "until you write a key there");
    }
    const base = replaced.length === 0 ? copy.entries : Entries.from(
      [...copy.entries.values()].filter(({ key }) => !replaced.some((prefix) => key.startsWith(prefix))));
    this.#advance({
      copy: { ...copy, revision: last.entry.modRevision, entries: base.with(changes) },
      seen: seen && kept.length > 0 ? seen : seenAt(position),
      kept,
    });
    this.#submitLatest();
  }

  #advance(version: Version): void {
    this.#latest.currentAt ??= new Instant(this.#subscription.ageMs);
    this.#latest = version;
    this.#withheld = undefined;
  }

  #submitLatest(): void {
    if (this.#validate) this.#validation.update(this.#latest);
    else this.#publish(this.#latest, undefined as T);
  }

  async #valueOf(copy: Copy): Promise<T> {
    return this.#validate ? validateCopy(copy, this.#validate) : undefined as T;
  }

  async #publishIfValid(version: Version): Promise<void> {
    try {
      this.#publish(version, await this.#valueOf(version.copy));
    } catch (error) {
      if (this.#scope.signal.aborted) return;
      this.#rejection = error instanceof Error ? error : new Error(messageOf(error), { cause: error });
      this.#rejections.validated(version.copy.revision, true);
      this.#core.config.warn(`rejected the settings under ${this.#keys.label} at revision `
        + `${String(version.copy.revision)}: ${messageOf(error)}`);
    }
  }

  #publish(version: Version, value: T): void {
    if (this.#scope.signal.aborted) return;
    this.#published = { version, value };
    this.#onChange?.update(this.#published);
    if (version.isCached) return;
    this.#rejection = undefined;
    this.#rejections.validated(version.copy.revision, false);
    this.#cache?.store(() => ({ data: toStored(version), ageMs: this.ageMs }));
  }
}

function toStored({ copy: { revision, entries }, seen }: Version): Stored {
  return { revision: String(revision), entries: Array.from(entries.values(), fromEntry), seen };
}

function seenAt({ startRevision = 1n, epoch = 0n }: Position): Seen {
  return { revision: String(startRevision - 1n), epoch: String(epoch) };
}

function seenOf({ seen, revision }: Stored): Seen {
  return seen ?? { revision: String(revision), epoch: "0" };
}
