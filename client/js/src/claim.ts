// Ref: docs/internals/client-protocol.md, "Acquiring a lock".
import type { ClaimId } from "./claims.js";
import type { Core } from "./core.js";
import { RejectedError } from "./errors.js";
import { Failure, UNKNOWN_METHOD } from "./failure.js";
import type { Lease } from "./leases.js";
import type { Call } from "./rpc.js";
import { now } from "./time.js";
import type { Limits } from "./waiting.js";
import { wholeMs } from "./wire.js";

export type Request = { lock: string; queue: boolean; once: string | undefined } & Record<string, unknown>;

const HEARTBEAT_MS = 1000;
/** A wait can be unlimited, so each attempt needs a limit of its own in case the member hangs. */
const ATTEMPT_MS = 5000;

/** One lock request under one lease. */
export class Claim {
  readonly id: ClaimId;
  /** Set if the cluster may have granted the request without the client's knowledge. */
  isAmbiguous = false;

  readonly #core: Core;
  readonly #request: Request;
  readonly #lease: Lease;
  readonly #waitUntil: number;
  readonly #call: Call;

  constructor(core: Core, request: Request, lease: Lease, waitUntil: number, limits: Limits) {
    this.id = core.claims.nextId(request.lock, lease);
    this.#core = core;
    this.#request = request;
    this.#lease = lease;
    this.#waitUntil = waitUntil;
    this.#call = { ...limits, maxAttemptMs: ATTEMPT_MS, onAmbiguous: () => { this.isAmbiguous = true; } };
  }

  /** Returns the token, or undefined if the lease has ended during the wait. */
  async send(): Promise<bigint | undefined> {
    const { rpc, claims } = this.#core;
    if (!this.#request.queue) return BigInt((await rpc.call("locks/acquire", this.#body, this.#call)).token);
    while (!this.#lease.ended.aborted) {
      const token = await (claims.usesFallback ? rpc.retry(this.#call, this.#stream) : this.#enqueue());
      if (token !== undefined) return token;
    }
    return undefined;
  }

  readonly #body = (): object => {
    const waitMs = this.#waitUntil === Infinity ? undefined : wholeMs(Math.max(this.#waitUntil - now(), 1));
    return { acquire: { ...this.#request, ...this.id, waitMs } };
  };

  /** Returns undefined if the request must be repeated. */
  async #enqueue(): Promise<bigint | undefined> {
    const { rpc, claims } = this.#core;
    const waiter = claims.add(this.id);
    try {
      const { token, revision } = await rpc.call("locks/enqueue", this.#body, this.#call);
      if (BigInt(token) !== 0n) return BigInt(token);
      claims.watchAs(rpc.accessToken);
      const outcome = await claims.outcome(waiter, BigInt(revision), this.#lease, this.#call);
      if (outcome && BigInt(outcome.token) !== 0n) return BigInt(outcome.token);
      const failure = outcome?.error && Failure.fromError(outcome.error);
      if (failure?.kind === "rejected") throw failure.toRejection();
      this.isAmbiguous = true;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      claims.fallBack();
    } finally {
      claims.remove(this.id);
    }
    return undefined;
  }

  /** Waits on a connection of its own. The stream is read to its end, so that the connection is reused. */
  readonly #stream = async (): Promise<bigint | undefined> => {
    const { rpc } = this.#core;
    let token;
    for await (const event of rpc.stream("streams/acquire", this.#body(), HEARTBEAT_MS, this.#call)) {
      if (event.name === "granted") token = BigInt(event.data.token);
    }
    return token;
  };
}

function isUnsupported(error: unknown): boolean {
  return error instanceof RejectedError && (error.code === "not_enabled" || error.reason === UNKNOWN_METHOD);
}
