import { ClientClosedError } from "./errors.js";
import { keepAlive, now } from "./time.js";
import { Scope, settles, type Signal } from "./waiting.js";

/** How long a cleanup may delay the exit of a program that does not close its client. */
const EXIT_DELAY_MS = 1000;

/**
 * The shutdown of a client, which has two stages:
 *
 *     open --close()--> closing --tasks finished, and no lock held--> stopped
 *
 * Calls and watches end in the first stage. Renewals, releases and cleanups continue until the second.
 */
export class Lifetime {
  readonly #closing = new Scope();
  readonly #stopped = new Scope();
  readonly #tasks = new Set<Promise<unknown>>();
  readonly #timeoutMs: number;
  #heldLocks = 0;

  readonly closing: Signal = this.#closing.signal;
  readonly stopped: Signal = this.#stopped.signal;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get heldLocks(): number {
    return this.#heldLocks;
  }

  /** Makes close() wait for the task. A rejection of the task counts as handled. */
  track<T>(task: Promise<T>): Promise<T> {
    const forget = (): boolean => this.#tasks.delete(task);
    this.#tasks.add(task);
    task.then(forget, forget);
    return task;
  }

  /** Runs a task in the background. Its failure is ignored, because the expiry of a lease cleans up too. */
  cleanUp(task: Promise<unknown>): void {
    void keepAlive(settles(this.track(task), { deadline: now() + EXIT_DELAY_MS }));
  }

  lockAcquired(): void {
    this.#heldLocks++;
  }

  async lockReleased(): Promise<void> {
    this.#heldLocks--;
    if (this.closing.aborted) await this.close();
  }

  async close(): Promise<void> {
    this.#closing.abort(new ClientClosedError("the client is closed"));
    const deadline = now() + this.#timeoutMs;
    while (this.#tasks.size > 0 && await keepAlive(settles(Promise.allSettled(this.#tasks), { deadline })));
    if (this.#heldLocks === 0) this.#stopped.abort(this.closing.reason);
  }
}
