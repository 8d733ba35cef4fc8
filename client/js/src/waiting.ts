// Waits that a signal can end, without leaving listeners on the signal.
import { after, now } from "./time.js";

/** A signal of the application, or of a Scope. */
export type Signal = AbortSignal | Pick<Scope, "aborted" | "reason" | "throwIfAborted" | "subscribe">;

/** What ends a wait: the signal, or the monotonic time `deadline`. */
export interface Limits {
  readonly signal: Signal;
  readonly deadline: number;
}

export const ignore = (): void => undefined;

const DEFAULT_REASON = Object.assign(new Error("This operation was aborted"), { name: "AbortError" });
const actionsBySignal = new WeakMap<AbortSignal, Set<() => void>>();

function runActions(this: AbortSignal): void {
  for (const action of actionsBySignal.get(this) ?? []) action();
}

/**
 * Runs `action` when the signal aborts, or immediately if it has aborted. Returns a function that undoes
 * the registration. All actions of a signal share one listener, because Node warns about more than ten.
 */
export function onAbort(signal: Signal | undefined, action: () => void): () => void {
  if (signal?.aborted) action();
  if (!signal || signal.aborted) return ignore;
  if (!("addEventListener" in signal)) return signal.subscribe(action);
  const actions = actionsBySignal.get(signal) ?? new Set();
  if (actions.size === 0) {
    actionsBySignal.set(signal, actions);
    signal.addEventListener("abort", runActions, { once: true });
  }
  actions.add(action);
  return () => {
    if (actions.delete(action) && actions.size === 0) signal.removeEventListener("abort", runActions);
  };
}

/** Returns a signal for the application. `explain` supplies the reason if the abort has none. */
export function toAbortSignal(signal: Signal, explain: () => unknown = ignore): AbortSignal {
  const controller = new AbortController();
  onAbort(signal, () => { controller.abort(signal.reason === DEFAULT_REASON ? explain() : signal.reason); });
  return controller.signal;
}

/**
 * Like an AbortController that also aborts with any of its parents. Every call needs a scope, and a real
 * AbortController takes too much CPU time for that.
 */
export class Scope {
  readonly signal: Signal = this;
  aborted = false;
  reason: unknown;

  readonly #actions = new Set<() => void>();
  readonly #links: (() => void)[] = [];

  constructor(...parents: (Signal | undefined)[]) {
    for (const parent of parents) {
      if (!this.aborted) this.#links.push(onAbort(parent, () => { this.abort(parent?.reason); }));
    }
  }

  abort(reason: unknown = DEFAULT_REASON): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    this.detach();
    for (const action of this.#actions) action();
    this.#actions.clear();
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }

  /** Implements onAbort() for a scope that has not aborted. */
  subscribe(action: () => void): () => void {
    this.#actions.add(action);
    return () => { this.#actions.delete(action); };
  }

  /** Removes the scope from its parents, which may live much longer. */
  detach(): void {
    for (const unlink of this.#links.splice(0)) unlink();
  }
}

/** Waits until the promise settles or a limit is reached. Returns true in the first case. Never rejects. */
export async function settles(promise: Promise<unknown>, limits: Partial<Limits>): Promise<boolean> {
  const cleanups: (() => void)[] = [];
  try {
    return await new Promise((resolve) => {
      const succeed = (): void => { resolve(true); };
      const giveUp = (): void => { resolve(false); };
      promise.then(succeed, succeed);
      cleanups.push(onAbort(limits.signal, giveUp), after((limits.deadline ?? Infinity) - now(), giveUp));
    });
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}

/** Returns true if the promise is fulfilled, and false if it is rejected. */
export function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(() => true, () => false);
}

/** Runs a function that may throw or reject. Never rejects. */
export async function outcomeOf<T>(task: () => T | Promise<T>): Promise<PromiseSettledResult<T>> {
  try {
    return { status: "fulfilled", value: await task() };
  } catch (reason) {
    return { status: "rejected", reason };
  }
}

/** Resolves after the delay, or earlier if the signal aborts. */
export async function pause(delayMs: number, signal?: Signal): Promise<void> {
  await settles(new Promise(ignore), { signal, deadline: now() + delayMs });
}

/** A queue of waiting tasks, like a condition variable. */
export class Waiters {
  readonly #queue = new Set<() => void>();

  /** Returns true if the task was woken, and false if a limit was reached first. */
  async wait(limits: Partial<Limits>): Promise<boolean> {
    let wake = ignore;
    await settles(new Promise<void>((resolve) => this.#queue.add(wake = resolve)), limits);
    return !this.#queue.delete(wake);
  }

  /** Wakes the task that has waited longest. Returns false if no task is waiting. */
  wakeOne(): boolean {
    const [wake] = this.#queue;
    wake?.();
    return wake !== undefined && this.#queue.delete(wake);
  }

  wakeAll(): void {
    while (this.wakeOne());
  }
}

/**
 * Admits a limited number of tasks at a time, in order of arrival. Tasks with priority go first, and can
 * also use the reserved permits.
 */
export class Semaphore {
  readonly #ordinary = new Waiters();
  readonly #priority = new Waiters();
  readonly #reserved: number;
  #free: number;

  constructor(permits: number, reserved = 0) {
    this.#free = permits + reserved;
    this.#reserved = reserved;
  }

  /** Rejects with the signal's reason, or with `timedOut()`, if a limit is reached before the task starts. */
  async run<T>(limits: Limits, timedOut: () => Error, task: () => Promise<T>, hasPriority = false):
      Promise<T> {
    if (this.#free > (hasPriority ? 0 : this.#reserved)) {
      this.#free--;
    } else if (!await (hasPriority ? this.#priority : this.#ordinary).wait(limits)) {
      limits.signal.throwIfAborted();
      throw timedOut();
    }
    try {
      return await task();
    } finally {
      const isPassed = this.#priority.wakeOne() || (this.#free >= this.#reserved && this.#ordinary.wakeOne());
      if (!isPassed) this.#free++;
    }
  }
}
