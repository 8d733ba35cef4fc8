// Ref: docs/internals/client-protocol.md, "Renewing leases" and "Late renewals".
import { isOutage, RejectedError } from "./errors.js";
import type { Lease } from "./lease.js";
import type { Rpc } from "./rpc.js";
import { afterInput, backoffMs, Instant, now } from "./time.js";
import { ignore, Scope, type Signal } from "./waiting.js";
import type { Belief, Responses } from "./wire.js";

const MAX_LEASES = 10_000;
const MAX_LATE_MS = 5000;
const MAX_ATTEMPT_MS = 30_000;
/** A shorter limit would fail healthy renewals on a busy machine. */
const MIN_ATTEMPT_MS = 200;

/** The attempts from the time at which a renewal is due until the first success. */
interface Round {
  attempts: number;
  /** Aborts when the round's next attempt starts. */
  latest: Scope;
}

/**
 * Renews leases of one TTL with one request, so that a slow renewal cannot delay a shorter TTL.
 * One timer starts every attempt: when a renewal is due, and a pause after an attempt has failed or is late.
 */
export class Renewer {
  readonly leases = new Set<Lease>();

  readonly #rpc: Rpc;
  readonly #ttlMs: number;
  readonly #stopped: Signal;
  readonly #warn: (message: string) => void;
  #round: Round | undefined;
  #nextAt = Infinity;
  #cancelTimer = ignore;
  #loggedProblem: string | undefined;

  constructor(rpc: Rpc, ttlMs: number, stopped: Signal, warn: (message: string) => void) {
    this.#rpc = rpc;
    this.#ttlMs = ttlMs;
    this.#stopped = stopped;
    this.#warn = warn;
  }

  get isFull(): boolean {
    return this.leases.size === MAX_LEASES;
  }

  add(lease: Lease): void {
    this.leases.add(lease);
    if (!this.#round && dueAt(lease) < this.#nextAt) this.#schedule(dueAt(lease));
  }

  remove(lease: Lease): void {
    this.leases.delete(lease);
    if (this.leases.size === 0) this.#schedule(Infinity);
  }

  #schedule(time: number): void {
    this.#cancelTimer();
    this.#nextAt = this.leases.size === 0 ? Infinity : time;
    // After a blocked event loop, an attempt is not late if its response has already arrived.
    this.#cancelTimer = afterInput(this.#nextAt - now(), () => void this.#attempt());
  }

  async #attempt(): Promise<void> {
    for (const lease of this.leases) if (lease.isSpare) lease.safeMs(); // Ends a spare that is not safe.
    if (this.#stopped.aborted || this.leases.size === 0) return;
    const scope = new Scope();
    this.#round?.latest.abort();
    const round = this.#round ??= { attempts: 0, latest: scope };
    round.latest = scope;
    const pauseMs = this.#pauseMs(++round.attempts);
    const lateMs = this.#lateMs();
    this.#schedule(now() + lateMs + pauseMs);

    const leases = [...this.leases];
    const isQuiet = leases.every(({ isSpare }) => isSpare);
    let sent = new Instant();
    let beliefs: Belief[] = [];
    const request = (): object => {
      sent = new Instant();
      beliefs = leases.map(({ belief }) => belief);
      const hasClaims = beliefs.some(({ attempt }) => attempt !== undefined);
      return { leases: leases.map(({ id }) => id), claims: hasClaims ? beliefs : undefined };
    };
    const limitMs = Math.max(Math.min(this.#ttlMs * 2 / 3, MAX_ATTEMPT_MS), MIN_ATTEMPT_MS);
    const timeoutMs = Math.max(lateMs, MIN_ATTEMPT_MS);
    let response;
    try {
      response = await this.#rpc.renew(request, timeoutMs, limitMs, scope.signal, isQuiet);
    } catch (error) {
      if (!isQuiet && error instanceof RejectedError && !isOutage(error)) this.#log(error.message);
      await this.#repeat(scope, pauseMs);
      return;
    }
    if (round === this.#round) {
      this.#round = this.#loggedProblem = undefined;
      if (this.leases.size > 0) this.#rpc.transport.roundTripMs = now() - sent.monotonic;
    }
    const mustRepeat = deliver(response, leases, beliefs, sent);
    if (this.#round) return;
    const nextAt = [...this.leases].reduce((time, lease) => Math.min(time, dueAt(lease)), Infinity);
    this.#schedule(mustRepeat ? now() : nextAt);
  }

  /** Schedules the successor of a failed attempt, unless another attempt has started or succeeded since. */
  async #repeat(failed: Scope, pauseMs: number): Promise<void> {
    const isLatest = (): boolean => failed === this.#round?.latest;
    if (!isLatest()) return;
    const repeatAt = now() + pauseMs;
    this.#schedule(Infinity);
    const limits = { signal: this.#stopped, deadline: now() + this.#ttlMs / 3 };
    const hasMoved = await this.#rpc.search.awaitMove(limits);
    if (isLatest()) this.#schedule(hasMoved ? now() : repeatAt);
  }

  /** Adapts to a slow link, which would otherwise cost a new connection for every renewal. */
  #lateMs(): number {
    const usualMs = Math.min(this.#ttlMs / 6, MAX_LATE_MS);
    return Math.max(usualMs, Math.min(1.25 * this.#rpc.transport.roundTripMs, this.#ttlMs / 3));
  }

  /** The pause grows only if no held lock depends on the next attempt. */
  #pauseMs(attempts: number): number {
    const guardsLock = [...this.leases].some(({ claim }) => claim?.state === "held");
    const firstMs = Math.min(Math.max(this.#ttlMs / 20, 5), 250);
    return backoffMs(guardsLock ? 1 : attempts, firstMs, this.#ttlMs / 6);
  }

  #log(problem: string): void {
    if (problem !== this.#loggedProblem) this.#warn(`a lease renewal was rejected: ${problem}`);
    this.#loggedProblem = problem;
  }
}

/** Returns true if a lease was not extended because the renewal had an outdated belief about its claim. */
function deliver(response: Responses["leases/keepAlive"], leases: Lease[], beliefs: Belief[], sent: Instant):
    boolean {
  let mustRepeat = false;
  for (const [index, lease] of leases.entries()) {
    const isExtended = Number(response.ttlMs[index]) > 0;
    const sequence = response.sequences?.[index];
    lease.renewed({
      sent, isExtended,
      belief: beliefs[index] ?? {},
      verdict: response.claims?.[index],
      instances: response.instances?.[index],
      sequence: sequence === undefined ? undefined : Number(sequence),
    });
    mustRepeat ||= !isExtended && !lease.ended.aborted;
  }
  return mustRepeat;
}

function dueAt(lease: Lease): number {
  return lease.confirmed.monotonic + lease.ttlMs / 3;
}
