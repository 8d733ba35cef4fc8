// Turns attempts into calls. Ref: docs/internals/client-protocol.md, "The retry loop".
import { Auth } from "./auth.js";
import { messageOf, RejectedError, UnknownOutcomeError } from "./errors.js";
import { Failure } from "./failure.js";
import type { Lifetime } from "./lifetime.js";
import { Members, type Route } from "./members.js";
import type { Config } from "./options.js";
import { OutageLog } from "./outage.js";
import { type OpenStream, Search } from "./search.js";
import { Alarm, backgroundPauseMs, backoffMs, now, recoveryPauseMs } from "./time.js";
import { type Attempt, Transport } from "./transport.js";
import {
  ignore, type Limits, onAbort, pause, Scope, Semaphore, settles, type Signal, Waiters,
} from "./waiting.js";
import type { Method, Responses, StreamEvent } from "./wire.js";

/** Further calls wait for a connection, so that a burst does not exhaust the descriptors. */
const MAX_CONCURRENT_CALLS = 64;
/** These calls free resources, so they go first and can use further connections. */
const PRIORITY_METHODS: readonly Method[] = ["locks/release", "locks/cancel", "leases/revoke"];
const RESERVED_CALLS = 8;
const MIN_ATTEMPT_MS = 50;
const MAX_ATTEMPT_MS = 600_000;
const MAX_LOGINS = 2;
/** Limits a call of cluster/endpoints and the lookup of the returned names. */
const LIST_TIMEOUT_MS = 1000;
const DIAGNOSIS_TIMEOUT_MS = 1500;
/** A stream without a leader counts as a failure at this interval, because heartbeats can be 5 s apart. */
const LEADERLESS_INTERVAL_MS = 500;
/** A stream that has had a leader for this time resets the pauses of its watches and of the search. */
export const STABLE_AFTER_MS = 1000;
/** A member without a leader reports `leaderLost` within this time after the start of a stream. */
export const LEADER_REPORT_MS = 2000;

export interface Call extends Limits {
  /** Set if the call can end in UnknownOutcomeError. Only a "repeatable" write is sent twice. */
  readonly write?: "repeatable" | "single";
  /** Returns the session fields of the next attempt. */
  readonly session?: () => object;
  /** If true, the signal prevents further attempts, but does not interrupt the current attempt. */
  readonly finishesAttempt?: boolean;
  /** If true, the call fails instead of pausing between attempts, because its caller has its own backoff. */
  readonly neverPauses?: boolean;
  /**
   * The call can wait for a connection until this time. The wait postpones `deadline` for as long as
   * other calls receive responses.
   */
  readonly queueUntil?: number;
  readonly maxAttemptMs?: number;
  /** Lets the call use the idle connection for renewals. No held lock may depend on that connection. */
  readonly mayBorrow?: boolean;
  /** If true, a failure starts neither an outage nor a login, which the application could notice. */
  readonly isQuiet?: boolean;
  /** Runs after each attempt that may have taken effect. */
  readonly onAmbiguous?: () => void;
  /** The retry loop sets this field once an attempt of a write may have taken effect. */
  isAmbiguous?: boolean;
}

/** The body of a call, or a function that returns the body of each attempt. */
type Body = object | (() => object);

/** Describes a write that can be repeated without a session. */
export function idempotent(limits: Limits): Call {
  return { ...limits, write: "repeatable" };
}

export class Rpc {
  readonly members: Members;
  readonly transport: Transport;
  readonly search: Search;
  /** Runs after every successful attempt. */
  onContact = ignore;
  /** Runs after the first success that follows a failure. */
  onRecovery = ignore;
  /** True from the time a start has given up waiting for the cluster until the outage ends. */
  hasAwaitedOutage = false;

  readonly #stopped: Signal;
  readonly #auth: Auth;
  readonly #outage: OutageLog;
  readonly #slots = new Semaphore(MAX_CONCURRENT_CALLS, RESERVED_CALLS);
  readonly #recovered = new Waiters();
  #lastResponseAt = 0;
  #lastProblem: string | undefined;

  constructor(config: Config, lifetime: Lifetime) {
    const { closing, stopped } = lifetime;
    this.members = new Members(config.addresses, config.discover);
    this.#stopped = stopped;
    this.transport = new Transport(config.tls, config.clientName, () => lifetime.heldLocks > 0);
    this.search = new Search(this.members, this.transport, () => this.accessToken, stopped);
    this.#outage = new OutageLog(config, closing);
    // A login skips the queue, because the queued calls wait for it.
    this.#auth = new Auth(config, (request) =>
      this.#run("auth/logIn", request, { signal: stopped, deadline: now() + config.timeoutMs }));
    onAbort(stopped, () => { this.members.close(); });
  }

  /** True from a failure of a member until the next response that needed a leader. */
  get isFailing(): boolean {
    return this.#outage.isFailing;
  }

  get accessToken(): string | undefined {
    return this.#auth.current;
  }

  call<M extends Method>(method: M, request: Body, call: Call): Promise<Responses[M]> {
    const run = (admitted = call): Promise<Responses[M]> => this.#run(method, request, admitted);
    const { signal, deadline, queueUntil } = call;
    if (queueUntil === undefined) {
      return this.#slots.run(call, this.queueTimedOut, run, PRIORITY_METHODS.includes(method));
    }
    const queuedAt = now();
    return this.#slots.run({ signal, deadline: queueUntil }, this.queueTimedOut, () => {
      const progressMs = Math.max(this.#lastResponseAt - queuedAt, 0);
      return run({ ...call, deadline: Math.min(deadline + progressMs, queueUntil) });
    });
  }

  /**
   * Sends a renewal on the connection for renewals, without waiting for other calls. `timeoutMs` limits the
   * member's work, and `limitMs` applies once to connecting and once to the response. The signal marks the
   * attempt as late: the client leaves the member, but keeps the connection if the member responds first.
   */
  renew(request: () => object, timeoutMs: number, limitMs: number, signal: Signal, isQuiet: boolean):
      Promise<Responses["leases/keepAlive"]> {
    const method = "leases/keepAlive";
    const limits = { signal, deadline: now() + limitMs };
    let needsLogin = false;
    return this.retry({ ...limits, neverPauses: true }, async () => {
      const token = await (needsLogin ? this.#auth.token(limits) : this.#auth.renewalToken(limits));
      let current;
      while (!(current = this.members.route())) await this.#resolve(limits);
      const route = this.members.renewalRoute(current);
      const body = { ...request(), call: { timeoutMs: memberTimeoutMs(timeoutMs) } };
      const attempt = { ...route, ...limits, method, body, token, responseMs: limitMs };
      const unlink = onAbort(signal, () => {
        this.members.leave(route, "late");
        if (!isQuiet) this.#outage.failed(this.#lastProblem = `${route.member.name}: no response in time`);
      });
      try {
        return await this.#send({ ...attempt, signal: this.#stopped }, route);
      } catch (error) {
        // A late attempt has already been counted as a failure, but a rejection can still require a login.
        if (signal.aborted) this.#lateRenewalFailed(route, error);
        const isNews = !signal.aborted || (error instanceof Failure && error.kind === "rejected");
        if (isNews && !this.#stopped.aborted) this.#failed(route, token, error, isQuiet);
        needsLogin = error instanceof Failure && error.hasNewCredentials;
        throw error;
      } finally {
        unlink();
      }
    }) as Promise<Responses[typeof method]>;
  }

  /** Pauses background work after consecutive failures. The end of an outage shortens the pause. */
  async backOff(failures: number, signal: Signal): Promise<void> {
    const deadline = now() + backgroundPauseMs(failures);
    if (await this.#recovered.wait({ signal, deadline })) {
      await pause(Math.min(recoveryPauseMs(), deadline - now()), signal);
    }
  }

  /** Repeats an attempt that throws Failure, and throws only the SDK's errors or the signal's reason. */
  async retry<T>(call: Call, attempt: () => Promise<T>): Promise<T> {
    let problem: string | undefined; // The success of another call clears #lastProblem.
    for (let failures = 0, pauses = 0, logins = 0; ;) {
      const minimumMs = call.isAmbiguous || failures === 0 ? 0 : MIN_ATTEMPT_MS;
      if (call.signal.aborted || call.deadline - now() <= minimumMs) {
        const cause: unknown = call.signal.aborted ? call.signal.reason
          : timeoutAfter(this.#lastProblem ?? problem);
        throw call.isAmbiguous ? unknownOutcome(cause) : cause;
      }
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof Failure)) throw call.isAmbiguous ? unknownOutcome(error) : error;
        if (error.hasNewCredentials && ++logins <= MAX_LOGINS) continue;
        if (error.kind === "ambiguous") call.onAmbiguous?.();
        throwUnlessRepeatable(call, error);
        problem = error.message;
        failures++;
        if (error.skipsPause) continue;
      }
      if (call.neverPauses) throw call.isAmbiguous ? unknownOutcome(this.timedOut()) : this.timedOut();
      const repeatAt = Math.min(now() + backoffMs(++pauses), call.deadline);
      if (!await this.search.awaitMove(call)) await pause(repeatAt - now(), call.signal);
    }
  }

  /** Makes one attempt at streams/watch. An `ended` event is thrown as a Failure, unless it names a watch. */
  async *stream(watches: object[], heartbeatMs: number, limits: Limits, detour: number):
      AsyncGenerator<StreamEvent, void> {
    const token = await this.#auth.token(limits);
    let route = this.members.route();
    if (route && detour > 0 && this.members.needsList) await this.#requestList(route, limits);
    while (!(route = this.members.streamRoute(detour))) await this.#resolve(limits);
    const stream: OpenStream = { route, scope: new Scope(limits.signal), lacksLeader: false };
    const { signal } = stream.scope;
    const body = { watches, heartbeatMs };
    const attempt = { ...limits, ...route, signal, method: "streams/watch", token, body };
    const openedAt = now();
    const leaderless = new Alarm(() => { reportLeaderless(); });
    const reportLeaderless = (): void => {
      this.#outage.failed(this.#lastProblem = `${route.member.name} has no leader`);
      this.search.suspect(route);
      leaderless.set(LEADERLESS_INTERVAL_MS);
    };
    let isStable = false;
    this.search.streams.add(stream);
    try {
      for await (const event of this.transport.stream(attempt, heartbeatMs)) {
        this.#outage.streamDelivered();
        const { name } = event;
        if (name === "ended") {
          const failure = Failure.fromError(event.data.error);
          if (!event.data.id) throw failure;
          this.#failed(route, token, failure);
          yield { ...event, failure };
          continue;
        }
        if (name === "watching") this.onContact();
        const provesLeader = name === "leaderFound";
        stream.lacksLeader = name === "leaderLost" || (stream.lacksLeader && !provesLeader);
        if (name === "leaderLost") reportLeaderless();
        if (provesLeader) leaderless.cancel();
        const leaderMs = stream.lacksLeader ? 0 : now() - openedAt;
        // Later heartbeats do not reset the search, or a member whose calls fail would cause constant probes.
        if (provesLeader || (!isStable && leaderMs >= STABLE_AFTER_MS)) {
          isStable = true;
          this.search.succeeded();
        }
        if (provesLeader || leaderMs > LEADER_REPORT_MS) this.#succeeded(route);
        yield event;
      }
      throw new Failure("ambiguous", `${route.member.name} closed the stream`);
    } catch (error) {
      if (error instanceof Failure && error.retryAfterMs > 0) {
        this.members.avoidForStreams(route, error.retryAfterMs);
        if (this.members.needsList && this.members.streamDelayMs > 0) await this.#requestList(route, limits);
      }
      if (error instanceof Failure && error.symptom === "silent") {
        this.#lastProblem = error.message;
        if (this.members.leave(route, "silent")) void this.#diagnoseSilence(route);
      } else if (!signal.aborted) {
        this.#failed(route, token, error);
      }
      throw error;
    } finally {
      leaderless.cancel();
      stream.scope.detach();
      this.search.streams.delete(stream);
    }
  }

  /** Returns the promise's result, or rejects like a call that has reached one of the limits. */
  async within<T>(promise: Promise<T>, limits: Limits): Promise<T> {
    if (await settles(promise, limits)) return promise;
    limits.signal.throwIfAborted();
    throw this.timedOut();
  }

  readonly timedOut = (): RejectedError => timeoutAfter(this.#lastProblem);

  /** An outage also fills the queue, and is then the more useful cause to report. */
  readonly queueTimedOut = (): RejectedError => this.#lastProblem ? this.timedOut() : new RejectedError(
    "unavailable", "the call timed out in the client's queue, because the client sends at most "
      + `${String(MAX_CONCURRENT_CALLS)} calls at a time: start fewer calls at once, or raise timeoutMs`);

  #run<M extends Method>(method: M, request: Body, call: Call): Promise<Responses[M]> {
    return this.retry(call, () => this.#post(method, request, call)) as Promise<Responses[M]>;
  }

  async #post(method: Method, request: Body, call: Call): Promise<object> {
    const token = method === "auth/logIn" ? undefined : await this.#auth.token(call);
    let route;
    while (!(route = this.members.route())) await this.#resolve(call);
    const leftMs = call.deadline - now();
    // Half of the time is kept for another member, in case this member hangs.
    const shareMs = call.write === "single" ? leftMs : Math.max(leftMs / 2, 500);
    const usualMs = Math.min(shareMs, call.maxAttemptMs ?? Infinity);
    const limitMs = Math.min(leftMs, usualMs + this.transport.roundTripMs, MAX_ATTEMPT_MS);
    const fields = typeof request === "function" ? (request as () => object)() : request;
    const body = { ...fields, call: { timeoutMs: memberTimeoutMs(limitMs), ...call.session?.() } };
    const signal = call.finishesAttempt ? this.#stopped : call.signal;
    const pool = call.mayBorrow ? this.members.warmPool(route) : route.pool;
    const attempt = { member: route.member, pool, method, body, token, signal, deadline: now() + limitMs };
    try {
      return await this.#send(attempt, route);
    } catch (error) {
      if (!signal.aborted) this.#failed(route, token, error, call.isQuiet);
      throw error;
    }
  }

  async #send(attempt: Attempt, route: Route): Promise<object> {
    const response = await this.transport.post(attempt);
    this.#lastResponseAt = now();
    this.search.succeeded();
    this.#succeeded(route);
    return response;
  }

  /** Distinguishes a buffering proxy from an outage, after a stream has stayed silent. */
  async #diagnoseSilence(route: Route): Promise<void> {
    const deadline = now() + DIAGNOSIS_TIMEOUT_MS + 3 * this.transport.linkDelayMs;
    const request = { method: "cluster/self", body: {}, token: undefined };
    try {
      await this.transport.post({ ...route, ...request, signal: this.#stopped, deadline });
      this.#outage.streamWasSilent(route.member.name);
    } catch (error) {
      if (!this.#stopped.aborted) this.#outage.failed(messageOf(error));
    }
  }

  /** Discovery needs a stream, so a client that knows only overloaded members gets its list with a call. */
  async #requestList(route: Route, { signal, deadline }: Limits): Promise<void> {
    const limits = { signal, deadline: Math.min(deadline, now() + LIST_TIMEOUT_MS) };
    const request = { method: "cluster/endpoints", body: { known: [] }, token: undefined };
    try {
      const response = await this.transport.post({ ...route, ...limits, ...request });
      this.members.discovered((response as { endpoints: string[] }).endpoints);
    } catch {
      return; // The client stays on the member, because the renewals may not get another connection.
    }
    await this.members.awaitCapacity(limits);
  }

  async #resolve(limits: Limits): Promise<void> {
    try {
      await this.members.resolve(limits);
    } catch (error) {
      if (!limits.signal.aborted) this.#outage.failed(this.#lastProblem = messageOf(error));
      throw error;
    }
  }

  /** Records that the route leads to a member with a leader. The SDK sends no serializable reads. */
  #succeeded(route: Route): void {
    this.#lastProblem = undefined;
    this.hasAwaitedOutage = false;
    this.members.succeeded(route);
    if (this.isFailing) {
      this.#outage.reachedLeader();
      this.#recovered.wakeAll();
      this.onRecovery();
    }
    this.onContact();
  }

  #lateRenewalFailed(route: Route, error: unknown): void {
    if (!(error instanceof Failure) || !error.keepsConnection) this.members.leave(route, "other");
    else if (this.members.keepLate(route) && error.symptom === "leaderless") this.search.suspect(route);
  }

  #failed(route: Route, token: string | undefined, error: unknown, isQuiet = false): void {
    if (!(error instanceof Failure)) return;
    if (error.shedsConnection) this.members.avoid(route);
    if (error.kind !== "rejected") this.#lastProblem = error.message;
    if (error.suggestsAnotherMember) {
      if (error.symptom === "leaderless") this.search.suspect(route);
      else this.members.leave(route, error.symptom);
      error.skipsPause = error.symptom === "unsent" && this.members.hasUntried;
      if (!isQuiet) this.#outage.failed(error.message);
    } else if (error.isFromStateMachine && error.code !== "compacted") {
      // A member can end a watch with `compacted` without a leader.
      this.search.succeeded();
      this.#succeeded(route);
    }
    error.hasNewCredentials = !isQuiet && this.#auth.recover(error, token);
  }
}

/** The member's limit is slightly shorter than the client's, so that the member's error arrives first. */
function memberTimeoutMs(limitMs: number): number {
  return Math.max(Math.floor(limitMs - Math.min(limitMs / 8, 200)), 1);
}

function throwUnlessRepeatable(call: Call, failure: Failure): void {
  if (failure.kind === "ambiguous" && call.write) {
    call.isAmbiguous = true;
    if (call.write === "single" || failure.exceedsProxyLimit) throw unknownOutcome(failure.message);
  }
  if (failure.kind !== "rejected" || (call.isAmbiguous && failure.concernsCapacity)) return;
  const rejection = failure.toRejection();
  // The stored outcomes end with the session.
  const isOutcome = failure.isFromStateMachine && failure.reason !== "session_expired";
  throw call.isAmbiguous && !isOutcome ? unknownOutcome(rejection) : rejection;
}

function unknownOutcome(cause: unknown): UnknownOutcomeError {
  return new UnknownOutcomeError(`the write may have taken effect: ${messageOf(cause)}`, { cause });
}

function timeoutAfter(problem: string | undefined): RejectedError {
  return new RejectedError("unavailable",
    `the cluster did not complete the call in time${problem ? `: ${problem}` : ""}`);
}
