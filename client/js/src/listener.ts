// Ref: docs/internals/client-protocol.md, "Listeners".
import { messageOf } from "./errors.js";
import { runOutsideHolds } from "./nesting.js";
import { nextTurn } from "./time.js";
import type { Signal } from "./waiting.js";

/** Calls a function of the application, one call at a time and never from the reader of a stream. */
export class Listener<T> {
  readonly #name: string;
  readonly #callback: (value: T) => unknown;
  readonly #warn: (message: string) => void;
  readonly #signal: Signal;
  #pending: T[] = [];
  #isRunning = false;

  /** No call starts after the signal has aborted. */
  constructor(name: string, warn: (message: string) => void, signal: Signal,
    callback: (value: T) => unknown) {
    this.#name = name;
    this.#callback = callback;
    this.#warn = warn;
    this.#signal = signal;
  }

  /** Delivers the value after the pending values. */
  enqueue(value: T): void {
    this.#pending.push(value);
    if (!this.#isRunning) void runOutsideHolds(() => this.#run());
  }

  /** Delivers the value instead of the pending values. */
  update(value: T): void {
    this.#pending = [];
    this.enqueue(value);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await nextTurn(); // The call that added the callback returns first, so the callback can use its result.
    while (this.#pending.length > 0 && !this.#signal.aborted) {
      try {
        await this.#callback.call(undefined, this.#pending.shift() as T);
      } catch (error) {
        this.#warn(`the ${this.#name} callback failed: ${messageOf(error)}`);
      }
    }
    this.#isRunning = false;
  }
}
