// Ref: docs/internals/client-protocol.md, "Logging".
import { now } from "./time.js";

/** An election or a move to another member is shorter, and is not logged. */
const MIN_OUTAGE_MS = 2000;

/** Logs the start and the end of each outage once. */
export class OutageLog {
  readonly #warn: (message: string) => void;
  #failingSince: number | undefined;
  #isLogged = false;

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  get isFailing(): boolean {
    return this.#failingSince !== undefined;
  }

  failed(problem: string): void {
    this.#failingSince ??= now();
    if (this.#isLogged || now() - this.#failingSince < MIN_OUTAGE_MS) return;
    this.#isLogged = true;
    this.#warn(`the cluster is unavailable: ${problem}`);
  }

  reachedLeader(): void {
    if (this.#failingSince === undefined) return;
    const seconds = (now() - this.#failingSince) / 1000;
    if (this.#isLogged) this.#warn(`the cluster is available again after ${seconds.toFixed(1)} s`);
    this.#failingSince = undefined;
    this.#isLogged = false;
  }
}
