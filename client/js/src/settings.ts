import type { Core } from "./core.js";
import { Entries } from "./entries.js";
import { hasCode, messageOf } from "./errors.js";
import { readRange } from "./keys.js";
import { type Copy, Reporter, Snapshot, Values } from "./snapshot.js";
import { Subscription } from "./subscription.js";
import { nextTurn } from "./time.js";
import type { CallOptions } from "./types.js";
import { type Limits, Scope } from "./waiting.js";
import { type Change, keyChanges, type Position } from "./watch.js";
import { range } from "./wire.js";

export interface FollowOptions extends CallOptions {
  /**
   * Receives the first snapshot and each later one. If it returns a promise, the next call waits for the
   * promise and receives the newest snapshot. Errors are logged.
   */
  onChange?: ((snapshot: Snapshot) => unknown) | undefined;
}

/**
 * A copy of the keys under a prefix that stays current. The copy never shows a part of a transaction,
 * and keeps its values during an outage.
 */
export class Settings extends Values implements Disposable {
  readonly #core: Core;
  readonly #range: object;
  readonly #onChange: FollowOptions["onChange"];
  readonly #scope: Scope;
  readonly #subscription: Subscription;
  #copy: Copy;
  #position: Position | undefined;
  #isNotifying = false;

  private constructor(core: Core, prefix: string, onChange: FollowOptions["onChange"]) {
    super();
    this.#core = core;
    this.#range = range(prefix, true);
    this.#onChange = onChange;
    this.#scope = new Scope(core.lifetime.closing);
    this.#subscription = new Subscription(core.streams);
    const reporter = new Reporter(prefix, core.config.warn);
    this.#copy = { revision: 0n, entries: Entries.from([]), reporter };
  }

  /** @internal */
  static async open(core: Core, prefix: string, { onChange }: FollowOptions, limits: Limits):
      Promise<Settings> {
    const settings = new Settings(core, prefix, onChange);
    try {
      await settings.#read(limits);
    } catch (error) {
      settings.close();
      throw error;
    }
    core.supervise(`following "${prefix}"`, settings.#scope.signal, () => settings.#follow());
    return settings;
  }

  /** The time since the cluster last confirmed the copy. It is normally below one second. */
  get ageMs(): number {
    return this.#subscription.ageMs;
  }

  /** Returns the current values, for consistent reads on both sides of an `await`. */
  snapshot(): Snapshot {
    return new Snapshot(this.#copy);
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
    return this.#copy;
  }

  async #read(limits: Limits): Promise<Position> {
    const { revision, epoch, entries } = await readRange(this.#core.rpc, this.#range, limits);
    this.#subscription.confirm();
    this.#publish(revision, Entries.from(entries));
    return this.#position = { startRevision: revision + 1n, epoch };
  }

  async #follow(): Promise<void> {
    const position = this.#position ?? await this.#read(this.#core.limits(this.#scope.signal));
    try {
      const source = keyChanges(this.#range, position, (changes) => { this.#apply(changes); });
      await this.#subscription.run(source, this.#scope.signal);
    } catch (error) {
      if (!hasCode(error, "compacted", "history_changed", "future_revision")) throw error;
      this.#position = undefined;
      await this.#read(this.#core.limits(this.#scope.signal));
    }
  }

  #apply(changes: Change[]): void {
    const last = changes.at(-1);
    if (last) this.#publish(last.entry.modRevision, this.#copy.entries.with(changes));
  }

  #publish(revision: bigint, entries: Entries): void {
    if (this.#scope.signal.aborted) return;
    this.#copy = { ...this.#copy, revision, entries };
    if (this.#onChange && !this.#isNotifying) void this.#notify(this.#onChange);
  }

  async #notify(onChange: (snapshot: Snapshot) => unknown): Promise<void> {
    this.#isNotifying = true;
    await nextTurn(); // follow() returns first, so that the callback can use its result.
    for (let delivered; delivered !== this.#copy && !this.#scope.signal.aborted;) {
      delivered = this.#copy;
      try {
        await onChange(new Snapshot(delivered));
      } catch (error) {
        this.#core.config.warn(`the onChange callback failed: ${messageOf(error)}`);
      }
    }
    this.#isNotifying = false;
  }
}
