// Ref: docs/internals/client-protocol.md, "Logging".
import { Listener } from "./listener.js";
import type { Config } from "./options.js";
import { now } from "./time.js";
import type { Signal } from "./waiting.js";

/** An election or a move to another member is shorter, and is not logged. */
const MIN_OUTAGE_MS = 2000;
/** A load balancer can send several streams to a hung member before it notices. */
const MIN_SILENT_STREAMS = 4;

/** Logs each outage and each buffering proxy once, and notifies the application of outages. */
export class OutageLog {
  readonly #warn: (message: string) => void;
  readonly #listener: Listener<boolean> | undefined;
  #failingSince: number | undefined;
  #isLogged = false;
  #silentStreams = 0;

  constructor({ warn, onAvailability }: Config, closing: Signal) {
    this.#warn = warn;
    this.#listener = onAvailability && new Listener("onAvailability", warn, closing, onAvailability);
  }

  get isFailing(): boolean {
    return this.#failingSince !== undefined;
  }

  failed(problem: string): void {
    this.#failingSince ??= now();
    if (this.#isLogged || now() - this.#failingSince < MIN_OUTAGE_MS) return;
    this.#isLogged = true;
    this.#warn(`the cluster is unavailable: ${problem}`);
    this.#listener?.enqueue(false);
  }

  /** Records a stream that delivered no event, although a call to the same address succeeds. */
  streamWasSilent(address: string): void {
    if (++this.#silentStreams !== MIN_SILENT_STREAMS) return;
    this.#warn(`streams from ${address} stay silent while calls work, so a proxy probably buffers responses: `
      + "disable response buffering for /v1/streams/ in the proxy");
  }

  streamDelivered(): void {
    this.#silentStreams = 0;
  }

  reachedLeader(): void {
    if (this.#failingSince === undefined) return;
    const seconds = (now() - this.#failingSince) / 1000;
    if (this.#isLogged) {
      this.#warn(`the cluster is available again after ${seconds.toFixed(1)} s`);
      this.#listener?.enqueue(true);
    }
    this.#failingSince = undefined;
    this.#isLogged = false;
  }
}
