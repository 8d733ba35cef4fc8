// Ref: docs/internals/client-protocol.md, "Cache files".
import { resolve } from "node:path";

import { type Contents, deleteCacheFile, readCacheFile, writeCacheFile } from "./cachefile.js";
import type { Core } from "./core.js";
import { hasCode, messageOf, RejectedError } from "./errors.js";
import { CREDENTIALS } from "./failure.js";
import { Instant, now, unixMs } from "./time.js";
import { onAbort, pause, Scope, type Signal, Waiters } from "./waiting.js";

const WRITE_INTERVAL_MS = 1000;
const REFRESH_INTERVAL_MS = 30_000;

/** Decides when the cache file of settings or of a resolver is written and deleted. `T` is its data. */
export class Cache<T> {
  readonly #core: Core;
  readonly #path: string;
  readonly #query: object;
  readonly #scope: Scope;
  readonly #changed = new Waiters();
  /** Returns the current data with its age. It is undefined until the cluster has confirmed some data. */
  #source: (() => { data: T; ageMs: number }) | undefined;
  #isDirty = false;
  #isDenied = false;
  #hasRead = false;
  #isFailing = false;

  /**
   * When the signal aborts, the cache writes its pending changes and stops. A `layout` is written into the
   * query, so that older releases ignore data that they cannot parse. Files without the layout are read too.
   */
  constructor(core: Core, path: string, query: object, signal: Signal, layout?: number) {
    this.#core = core;
    this.#path = resolve(path);
    this.#query = { language: "typescript", ...query, layout };
    this.#scope = new Scope(signal);
    onAbort(this.#scope.signal, () => void this.#write());
  }

  get isDenied(): boolean {
    return this.#isDenied;
  }

  /** Returns the file's data, or undefined if the file is unusable. */
  peek(): Promise<T | undefined> {
    return this.#read().then(({ data }) => data as T, () => undefined);
  }

  /** Passes the file's data to `use`. If either step fails, rejects with `cause` and the reason. */
  async load(cause: RejectedError, use: (data: T, currentAt: Instant) => unknown): Promise<void> {
    try {
      const { data, currentAtMs } = await this.#read();
      if (this.#isDenied) throw new Error("the cluster has denied access to its data");
      const ageMs = Math.max(unixMs() - currentAtMs, 0);
      await use(data as T, new Instant(ageMs));
      this.#core.config.warn(
        `starting from the cache file ${this.#path}, which was current ${Math.round(ageMs / 1000)} s ago`);
    } catch (error) {
      throw new RejectedError(cause.code,
        `${cause.message}; cannot use the cache file ${this.#path}: ${messageOf(error)}`);
    }
  }

  /** Schedules a write. `source` runs only for each write, so frequent changes stay cheap. */
  store(source: () => { data: T; ageMs: number }): void {
    const isFirst = !this.#source;
    this.#source = source;
    this.#isDirty = true;
    if (isFirst) void this.#maintain();
    else this.#changed.wakeAll();
  }

  /** Writes the file again if a denial has deleted it. */
  readSucceeded(): void {
    this.#hasRead = true;
    if (!this.#isDenied) return;
    this.#isDenied = false;
    if (this.#source) this.store(this.#source);
  }

  /**
   * Deletes the file if the error of a read or a watch is a denial. Rejected credentials delete the file
   * only before the first read, because they may be being rotated. Never rejects.
   */
  async deleteIfDenied(error: unknown): Promise<void> {
    if (this.#isDenied || !hasCode(error, "permission_denied", ...this.#hasRead ? [] : CREDENTIALS)) return;
    this.#isDenied = true;
    try {
      await this.#core.accessFile(() => deleteCacheFile(this.#path));
    } catch (failure) {
      this.#core.config.warn(`cannot delete the cache file ${this.#path}: ${messageOf(failure)}`);
    }
  }

  #read(): Promise<Contents> {
    const queries = [this.#query, { ...this.#query, layout: undefined }];
    return this.#core.accessFile(() => readCacheFile(this.#path, queries));
  }

  async #maintain(): Promise<void> {
    const { signal } = this.#scope;
    while (!signal.aborted) {
      const deadline = now() + REFRESH_INTERVAL_MS;
      await this.#write({ refreshesTime: true });
      await pause(WRITE_INTERVAL_MS, signal);
      if (!this.#isDirty) await this.#changed.wait({ signal, deadline });
    }
  }

  #write({ refreshesTime = false } = {}): Promise<void> {
    return this.#core.accessFile(async () => {
      if (!this.#source || this.#isDenied || !(this.#isDirty || refreshesTime)) return;
      try {
        const { data, ageMs } = this.#source();
        // Old data must not keep replacing the file, which another process may be keeping current.
        if (!this.#isDirty && ageMs > REFRESH_INTERVAL_MS) return;
        this.#isDirty = false;
        const currentAtMs = Math.floor(unixMs() - ageMs);
        await writeCacheFile(this.#path, { query: this.#query, currentAtMs, data });
        this.#isFailing = false;
      } catch (error) {
        const { warn } = this.#core.config;
        if (!this.#isFailing) warn(`cannot write the cache file ${this.#path}: ${messageOf(error)}`);
        this.#isDirty = this.#isFailing = true;
      }
    });
  }
}
