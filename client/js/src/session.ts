// Ref: docs/internals/client-protocol.md, "Sessions and exactly-once writes".
import { hasCode, RejectedError } from "./errors.js";
import type { Lease } from "./lease.js";
import type { Leases } from "./leases.js";
import type { Lifetime } from "./lifetime.js";
import type { Rpc } from "./rpc.js";
import { now } from "./time.js";
import { type Limits, onAbort, type Signal, Waiters } from "./waiting.js";
import type { Method, Responses } from "./wire.js";

/** The cluster stores this many outcomes per session. */
const WINDOW = 1024;

class Session {
  /** The open sequence numbers, in ascending order. */
  readonly #open = new Set<number>();
  readonly waiters = new Waiters();
  #next = 1;

  constructor(readonly lease: Lease) {}

  get lowestOpen(): number {
    const [lowest = this.#next] = this.#open;
    return lowest;
  }

  get isFull(): boolean {
    return this.#next - this.lowestOpen >= WINDOW;
  }

  begin(): number {
    this.#open.add(this.#next);
    return this.#next++;
  }

  finish(sequence: number): void {
    const before = this.lowestOpen;
    this.#open.delete(sequence);
    if (this.#open.size === 0) this.waiters.wakeAll();
    else for (let freed = this.lowestOpen - before; freed > 0; freed--) this.waiters.wakeOne();
  }
}

/** Sends writes under a session, so that a repeated write takes effect once. */
export class Writer {
  readonly #rpc: Rpc;
  readonly #leases: Leases;
  readonly #closing: Signal;
  readonly #ttlMs: number;
  #session: Session | undefined;
  #opening: Promise<void> | undefined;

  constructor(rpc: Rpc, leases: Leases, { closing }: Lifetime, ttlMs: number) {
    this.#rpc = rpc;
    this.#leases = leases;
    this.#closing = closing;
    this.#ttlMs = ttlMs;
  }

  async write<M extends Method>(method: M, request: object, limits: Limits): Promise<Responses[M]> {
    for (;;) {
      limits.signal.throwIfAborted();
      if (now() >= limits.deadline) throw this.#rpc.timedOut();
      const session = this.#session;
      if (!session) {
        try {
          await this.#rpc.within(this.#opening ??= this.#open(limits.deadline), limits);
        } catch (error) {
          // A full cluster grants no leases, but accepts the deletes that free its space.
          if (hasCode(error, "disk_full")) {
            return this.#rpc.call(method, request, { ...limits, write: "single" });
          }
          if (!hasCode(error, "unavailable")) throw error;
        }
      } else if (session.isFull) {
        if (!await session.waiters.wait(limits) && !limits.signal.aborted) throw this.#rpc.queueTimedOut();
      } else {
        try {
          return await this.#send(session, method, request, limits);
        } catch (error) {
          // After an ambiguous attempt, the expiry arrives as UnknownOutcomeError and is not retried.
          if (!(error instanceof RejectedError && error.reason === "session_expired")) throw error;
          session.lease.end();
        }
      }
    }
  }

  async #send<M extends Method>(session: Session, method: M, request: object, limits: Limits):
      Promise<Responses[M]> {
    const sequence = session.begin();
    const fields = (): object =>
      ({ session: session.lease.id, sequence, acknowledgedBelow: session.lowestOpen });
    try {
      return await this.#rpc.call(method, request, { ...limits, write: "repeatable", session: fields });
    } finally {
      session.finish(sequence);
    }
  }

  /** Concurrent writes share the grant, so the signal of one write must not cancel it. */
  async #open(deadline: number): Promise<void> {
    try {
      const lease = await this.#leases.grant(this.#ttlMs, { signal: this.#closing, deadline });
      this.#session = new Session(lease);
      const unlink = onAbort(this.#closing, () => { this.#leases.revoke(lease); });
      onAbort(lease.ended, () => {
        unlink();
        this.#session = undefined;
      });
    } finally {
      this.#opening = undefined;
    }
  }
}
