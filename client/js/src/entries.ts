import type { Entry } from "./keys.js";
import type { Change } from "./watch.js";

/**
 * @internal An immutable map of entries. Successive versions share a large base, and copy only the recent
 * changes. A change to a map of n keys therefore costs O(sqrt(n)) on average.
 */
export class Entries {
  readonly #base: ReadonlyMap<string, Entry>;
  /** Overrides the base. The value undefined marks a deleted key. */
  readonly #recent: ReadonlyMap<string, Entry | undefined>;

  private constructor(base: ReadonlyMap<string, Entry>, recent: ReadonlyMap<string, Entry | undefined>,
    readonly size: number) {
    this.#base = base;
    this.#recent = recent;
  }

  static from(entries: Iterable<Entry>): Entries {
    const base = new Map<string, Entry>();
    for (const entry of entries) base.set(entry.key, entry);
    return new Entries(base, new Map(), base.size);
  }

  get(key: string): Entry | undefined {
    return this.#recent.has(key) ? this.#recent.get(key) : this.#base.get(key);
  }

  *values(): IterableIterator<Entry> {
    for (const [key, old] of this.#base) {
      const entry = this.#recent.has(key) ? this.#recent.get(key) : old;
      if (entry) yield entry;
    }
    for (const [key, entry] of this.#recent) if (entry && !this.#base.has(key)) yield entry;
  }

  *keys(): IterableIterator<string> {
    for (const { key } of this.values()) yield key;
  }

  with(changes: readonly Change[]): Entries {
    const recent = new Map(this.#recent);
    let size = this.size;
    for (const { entry, deleted } of changes) {
      const existed = recent.has(entry.key) ? recent.get(entry.key) !== undefined : this.#base.has(entry.key);
      size += Number(!deleted) - Number(existed);
      recent.set(entry.key, deleted ? undefined : entry);
    }
    const next = new Entries(this.#base, recent, size);
    return recent.size ** 2 > size ? Entries.from(next.values()) : next;
  }
}
