// Clocks and timers. No timer of the SDK keeps the process alive, except through keepAlive().
import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { runInThisContext } from "node:vm";

// Leases expire in real time, so the SDK must ignore a test's fake timers. Jest replaces the globals of its
// sandbox, possibly before this module loads. Other libraries also replace the exports of node:timers.
const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = timers;
const RealDate = runInThisContext("Date") as DateConstructor;

/** Node runs a timer with a longer delay after 1 ms. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** The monotonic time in milliseconds. Deadlines use this clock. */
export function now(): number {
  return performance.now();
}

export function unixMs(): number {
  return RealDate.now();
}

/** A point in time. Node's monotonic clock stops during a suspend, so the wall clock is read too. */
export class Instant {
  readonly monotonic: number;
  readonly #wall: number;

  constructor(agoMs = 0) {
    this.monotonic = now() - agoMs;
    this.#wall = unixMs() - agoMs;
  }

  elapsedMs(): number {
    return Math.max(now() - this.monotonic, unixMs() - this.#wall);
  }
}

/** Runs `action` after a delay of any length, and returns a function that cancels the timer. */
export function after(delayMs: number, action: () => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  const start = (leftMs: number): void => {
    const next = leftMs > MAX_TIMER_MS ? () => { start(leftMs - MAX_TIMER_MS); } : action;
    timer = setTimeout(next, Math.min(Math.max(Math.ceil(leftMs), 0), MAX_TIMER_MS)).unref();
  };
  if (delayMs !== Infinity) start(delayMs);
  return () => { clearTimeout(timer); };
}

/**
 * Like after(), but processes pending input first. After a blocked event loop, Node runs timers
 * before it reads the response that has arrived in time.
 */
export function afterInput(delayMs: number, action: () => void): () => void {
  let immediate: NodeJS.Immediate | undefined;
  const cancel = after(delayMs, () => { immediate = setImmediate(action); });
  return () => {
    cancel();
    clearImmediate(immediate);
  };
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Keeps the process alive until the promise settles. */
export async function keepAlive<T>(promise: Promise<T>): Promise<T> {
  const timer = setInterval(() => undefined, MAX_TIMER_MS);
  try {
    return await promise;
  } finally {
    clearInterval(timer);
  }
}

/** A timer that can be moved. */
export class Alarm {
  readonly #action: () => void;
  #dueAt = Infinity;
  #cancel: (() => void) | undefined;

  constructor(action: () => void) {
    this.#action = action;
  }

  set(delayMs: number): void {
    this.#cancel?.();
    this.#dueAt = now() + delayMs;
    this.#cancel = after(delayMs, () => {
      this.#dueAt = Infinity;
      this.#action();
    });
  }

  /** Like set(), but never postpones the action. */
  advance(delayMs: number): void {
    if (now() + delayMs < this.#dueAt) this.set(delayMs);
  }

  cancel(): void {
    this.set(Infinity);
  }
}

/** A random factor from 0.5 to 1. */
export function jitter(): number {
  return 0.5 + Math.random() / 2;
}

/** The pause after a number of consecutive failures, which grows exponentially. */
export function backoffMs(failures: number, firstMs = 20, maxMs = 500, factor = jitter()): number {
  return Math.min(firstMs * 2 ** (failures - 1), maxMs) * factor;
}

/** The backoff of streams and of other work that has no deadline. */
export function backgroundPauseMs(failures: number, factor = jitter()): number {
  return backoffMs(failures, 100, 5000, factor);
}

/** The rest of a background pause after an outage. It is random, so that clients do not return together. */
export function recoveryPauseMs(): number {
  return 1000 * Math.random();
}
