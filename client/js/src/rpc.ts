// Turns attempts into calls. Ref: docs/internals/client-protocol.md, "The retry loop".
import { Auth } from "./auth.js";
import { messageOf, RejectedError, UnknownOutcomeError } from "./errors.js";
import { Failure } from "./failure.js";
import type { Lifetime } from "./lifetime.js";
import { type Member, Members } from "./members.js";
import type { Config } from "./options.js";
import { backoffMs, now } from "./time.js";
import { Transport } from "./transport.js";
import { ignore, type Limits, onAbort, pause, Semaphore, settles } from "./waiting.js";
import type { Method, Responses, StreamEvent } from "./wire.js";

/** Further calls wait for a connection, so that a burst does not exhaust the descriptors. */
const MAX_CONCURRENT_CALLS = 64;
const MIN_ATTEMPT_MS = 50;
const MAX_ATTEMPT_MS = 600_000;
const MAX_LOGINS = 2;

export interface Call extends Limits {
  /** Set if the call can end in UnknownOutcomeError. Only a "repeatable" write is sent twice. */
  readonly write?: "repeatable" | "single";
  /** Returns the session fields of the next attempt. */
  readonly session?: () => object;
  /** Renewals and logins use their own connections, and never wait for other calls. */
  readonly isUrgent?: boolean;
  /** If true, the signal prevents further attempts, but does not interrupt the current attempt. */
  readonly finishesAttempt?: boolean;
  /** The retry loop sets this field once an attempt of a write may have taken effect. */
  isAmbiguous?: boolean;
}

/** Describes a write that can be repeated without a session. */
export function idempotent(limits: Limits): Call {
  return { ...limits, write: "repeatable" };
}

export class Rpc {
  readonly members: Members;
  /** Runs after every successful attempt. */
  onContact = ignore;

  readonly #stopped: AbortSignal;
  readonly #auth: Auth;
  readonly #ordinary: Transport;
  readonly #urgent: Transport;
  readonly #slots = new Semaphore(MAX_CONCURRENT_CALLS);
  #lastProblem: string | undefined;

  constructor(config: Config, { stopped }: Lifetime) {
    this.members = new Members(config.addresses);
    this.#stopped = stopped;
    this.#ordinary = new Transport(config.tls);
    this.#urgent = new Transport(config.tls);
    this.#auth = new Auth(config.credentials, (request) => this.call("auth/logIn", request,
      { signal: stopped, deadline: now() + config.timeoutMs, isUrgent: true }));
    onAbort(stopped, () => {
      this.#ordinary.close();
      this.#urgent.close();
    });
  }

  call<M extends Method>(method: M, request: object, call: Call): Promise<Responses[M]> {
    const run = (): Promise<object> => this.retry(call, () => this.#post(method, request, call));
    return (call.isUrgent ? run() : this.#slots.run(call, this.queueTimedOut, run)) as Promise<Responses[M]>;
  }

  /** Repeats an attempt that throws Failure, and throws only the SDK's errors or the signal's reason. */
  async retry<T>(call: Call, attempt: () => Promise<T>): Promise<T> {
    for (let failures = 0, logins = 0; ;) {
      const minimumMs = call.isAmbiguous || failures === 0 ? 0 : MIN_ATTEMPT_MS;
      if (call.signal.aborted || call.deadline - now() <= minimumMs) {
        const cause: unknown = call.signal.aborted ? call.signal.reason : this.timedOut();
        throw call.isAmbiguous ? unknownOutcome(cause) : cause;
      }
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof Failure)) throw call.isAmbiguous ? unknownOutcome(error) : error;
        if (error.hasNewCredentials && ++logins <= MAX_LOGINS) continue;
        throwUnlessRepeatable(call, error);
      }
      await pause(Math.min(backoffMs(++failures), call.deadline - now()), call.signal);
    }
  }

  /** Makes one attempt at a stream. An `ended` event becomes a Failure. */
  async *stream(method: string, request: object, heartbeatMs: number, limits: Limits):
      AsyncGenerator<StreamEvent, void> {
    const token = await this.#auth.token(limits);
    const member = this.members.current;
    const attempt = { ...limits, member, method, token, body: { ...request, heartbeatMs } };
    try {
      let isFinished = false;
      for await (const event of this.#ordinary.stream(attempt, 3 * heartbeatMs)) {
        if (event.name === "ended") throw Failure.fromError(event.data.error);
        if (event.name === "watching" || event.name === "granted") this.#succeeded(member);
        isFinished ||= event.name === "granted";
        yield event;
        if (event.name === "leaderLost" && this.members.hasSeveral) {
          throw new Failure("ambiguous", `${member.name} has no leader`);
        }
      }
      if (!isFinished) throw new Failure("ambiguous", `${member.name} closed the stream`);
    } catch (error) {
      if (!limits.signal.aborted) this.#failed(member, token, error);
      throw error;
    }
  }

  /** Returns the promise's result, or rejects like a call that has reached one of the limits. */
  async within<T>(promise: Promise<T>, limits: Limits): Promise<T> {
    if (await settles(promise, limits)) return promise;
    limits.signal.throwIfAborted();
    throw this.timedOut();
  }

  readonly timedOut = (): RejectedError => new RejectedError("unavailable",
    `the cluster did not complete the call in time${this.#lastProblem ? `: ${this.#lastProblem}` : ""}`);

  /** An outage also fills the queue, and is then the more useful cause to report. */
  readonly queueTimedOut = (): RejectedError => this.#lastProblem ? this.timedOut() : new RejectedError(
    "unavailable", "the call timed out in the client's queue, because the client sends at most "
      + `${String(MAX_CONCURRENT_CALLS)} calls at a time: start fewer calls at once, or raise timeoutMs`);

  async #post(method: Method, request: object, call: Call): Promise<object> {
    const token = method === "auth/logIn" ? undefined : await this.#auth.token(call);
    const member = this.members.current;
    const leftMs = call.deadline - now();
    // Half of the time is kept for another member, in case this member hangs. A renewal is short already.
    const isShared = this.members.hasSeveral && call.write !== "single" && method !== "leases/keepAlive";
    const limitMs = Math.min(leftMs, isShared ? Math.max(leftMs / 2, 500) : leftMs, MAX_ATTEMPT_MS);
    const timeoutMs = Math.max(Math.floor(limitMs - Math.min(limitMs / 8, 200)), 1);
    const body = { ...request, call: { timeoutMs, ...call.session?.() } };
    const signal = call.finishesAttempt ? this.#stopped : call.signal;
    try {
      const response = await (call.isUrgent ? this.#urgent : this.#ordinary)
        .post({ member, method, body, token, signal, deadline: now() + limitMs });
      this.#succeeded(member);
      return response;
    } catch (error) {
      if (!signal.aborted) this.#failed(member, token, error);
      throw error;
    }
  }

  #succeeded(member: Member): void {
    this.#lastProblem = undefined;
    this.members.succeeded(member);
    this.onContact();
  }

  #failed(member: Member, token: string | undefined, error: unknown): void {
    if (!(error instanceof Failure)) return;
    if (error.kind !== "rejected") this.#lastProblem = error.message;
    if (error.suggestsAnotherMember) this.members.failed(member);
    error.hasNewCredentials = this.#auth.recover(error, token);
  }
}

function throwUnlessRepeatable(call: Call, failure: Failure): void {
  if (failure.kind === "ambiguous" && call.write) {
    call.isAmbiguous = true;
    if (call.write === "single" || failure.exceedsProxyLimit) throw unknownOutcome(failure.message);
  }
  if (failure.kind !== "rejected" || (call.isAmbiguous && failure.concernsCapacity)) return;
  const rejection = failure.toRejection();
  throw call.isAmbiguous && failure.hidesEarlierOutcome ? unknownOutcome(rejection) : rejection;
}

function unknownOutcome(cause: unknown): UnknownOutcomeError {
  return new UnknownOutcomeError(`the write may have taken effect: ${messageOf(cause)}`, { cause });
}
