// Ref: docs/internals/client-protocol.md, "Reporting a rejection".
import type { Core } from "./core.js";
import { hasCode } from "./errors.js";
import { pause, type Signal } from "./waiting.js";

const PAUSE_MS = 250;
const PAUSE_AFTER_FAILURE_MS = 2000;

/** `watchId` is undefined until a member has opened the watch. */
interface Report {
  readonly watchId?: string | undefined;
  readonly revision: bigint;
  readonly rejected: boolean;
}

/** @internal Reports rejected settings, one request at a time. */
export class RejectionReporter {
  readonly #core: Core;
  readonly #signal: Signal;
  #wanted: Report = { revision: 0n, rejected: false };
  #reported: Report | undefined;
  /** The watch that may be listed as rejecting. */
  #listedIn: string | undefined;
  #isSending = false;

  constructor(core: Core, signal: Signal) {
    this.#core = core;
    this.#signal = signal;
  }

  watching(watchId: string | undefined): void {
    if (watchId !== this.#wanted.watchId) this.#update({ watchId });
  }

  validated(revision: bigint, rejected: boolean): void {
    this.#update({ revision, rejected });
  }

  #update(change: Partial<Report>): void {
    this.#wanted = { ...this.#wanted, ...change };
    if (!this.#isSending && this.#isDue()) void this.#send();
  }

  #isDue(): boolean {
    const { watchId, rejected } = this.#wanted;
    if (watchId === undefined || this.#wanted === this.#reported) return false;
    return rejected || watchId === this.#listedIn;
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    while (this.#isDue() && !this.#signal.aborted) {
      const report = this.#wanted;
      const limits = this.#core.limits(this.#signal);
      const isFinal = await this.#core.rpc.call("config/reportValidation", report, limits)
        .then(() => true, (error: unknown) => hasCode(error, "invalid_argument"));
      this.#reported = isFinal ? report : undefined;
      this.#listedIn = report.rejected || !isFinal ? report.watchId : undefined;
      await pause(isFinal ? PAUSE_MS : PAUSE_AFTER_FAILURE_MS, this.#signal);
    }
    this.#isSending = false;
  }
}
