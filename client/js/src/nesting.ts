// Ref: docs/internals/client-protocol.md, "Nested requests".
import { AsyncLocalStorage } from "node:async_hooks";

import type { Core } from "./core.js";
import type { Hold } from "./hold.js";
import { locksOf, type Terms } from "./request.js";

const MAX_OWN_HOLDS = 16;

/** One callback under a lock. Its timers and sockets can outlive the callback, which then clears `hold`. */
interface Frame { hold: Hold | undefined }

/** The outermost frame is first. A list never changes, because concurrent tasks share it. */
type Frames = AsyncLocalStorage<readonly Frame[]>;

// All copies of the SDK share the frames, so that a listener leaves the holds of every client. The copies
// can have different versions, so change the key if the meaning of Frames, Frame or `hold.core` changes.
const FRAMES = Symbol.for("holdfast.frames");
const frames = (globalThis as { [FRAMES]?: Frames })[FRAMES] ??= new AsyncLocalStorage();

/** Nests the requests of the callback, and of the tasks that it starts, in the hold. */
export async function runInside<T>(hold: Hold, callback: () => Promise<T>): Promise<T> {
  const frame: Frame = { hold };
  const outer = frames.getStore()?.filter((one) => one.hold) ?? [];
  try {
    return await frames.run([...outer, frame], callback);
  } finally {
    frame.hold = undefined;
  }
}

/** A listener must not inherit the holds of the task that happened to open the client's shared stream. */
export function runOutsideHolds<T>(callback: () => T): T {
  return frames.getStore() ? frames.run([], callback) : callback();
}

/** The holds that enclose one acquisition. Until close(), their leases are not reused for other locks. */
export class Nesting {
  /** The client's own holds, with the newest last. */
  readonly holds: readonly Hold[];

  readonly #core: Core;
  readonly #terms: Terms;
  #inherited: readonly bigint[];
  #hasWarned = false;

  /** `outer` is a hold that the caller has passed. The async context supplies the other holds. */
  constructor(core: Core, terms: Terms, outer: Hold | undefined) {
    const known = [...frames.getStore() ?? [], { hold: outer }]
      .flatMap(({ hold }) => hold?.core === core ? [...hold.enclosing, hold] : []);
    // The lease of a nested reader is among the inherited leases.
    const held = [...new Set(known)].filter((hold) => hold.isSafe() && !hold.isNestedReader);
    this.holds = held.slice(-MAX_OWN_HOLDS);
    this.#core = core;
    this.#terms = terms;
    this.#inherited = core.config.outerLeases;
    for (const { lease } of this.holds) lease.pins++;
  }

  /** In `inside`, an own hold of a requested lock would make the request a nested reader. */
  get fields(): { inside: bigint[] | undefined; around: bigint[] | undefined } {
    const inside = [...this.#inherited];
    const around: bigint[] = [];
    for (const hold of this.holds) (this.#commonLock(hold) ? around : inside).push(hold.lease.id);
    return { inside: inside.length > 0 ? inside : undefined, around: around.length > 0 ? around : undefined };
  }

  /** Omits an inherited lease whose hold has ended from further requests. */
  forget(lease: bigint): void {
    this.#inherited = this.#inherited.filter((id) => id !== lease);
  }

  /** Logs a warning if the request waits for a lock that its caller or an enclosing command holds. */
  queued(): void {
    // A dispatcher can hand its permits to other tasks.
    const holds = this.#terms.permits === undefined ? this.holds : [];
    const own = holds.map((hold) => hold.isSafe() ? this.#commonLock(hold) : undefined).find(Boolean);
    const lock = own ?? locksOf(this.#terms).find((name) => name === this.#core.config.outerLock);
    if (!lock || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#core.config.warn(`a request for lock ${lock} waits for its own holder, which can deadlock: `
      + (own ? "release the lock first"
        : "an enclosing holdfast command holds the lock, so remove one of the two requests"));
  }

  close(): void {
    for (const { lease } of this.holds) lease.pins--;
  }

  #commonLock({ terms }: Hold): string | undefined {
    return locksOf(this.#terms).find((lock) => locksOf(terms).includes(lock));
  }
}
