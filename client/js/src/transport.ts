// Sends single attempts over HTTP/1.1. node:http follows no redirects, and private agents use no proxy.
import { ClientRequest, OutgoingMessage } from "node:http";

import { Exchange } from "./exchange.js";
import { Failure } from "./failure.js";
import type { Route } from "./members.js";
import { EventParser } from "./sse.js";
import { now } from "./time.js";
import type { Tls } from "./tls.js";
import { isObject } from "./validate.js";
import type { Limits } from "./waiting.js";
import { serialize, type StreamEvent } from "./wire.js";

/** The errors of a TLS handshake with a server that has no TLS. An untrusted certificate has other codes. */
const NO_TLS_CODE = /^(ERR_SSL_.*|EPROTO|ECONNRESET)$/;
/** The connection for a renewal may take as long as its attempt, so that a slow link keeps its locks. */
const CONNECT_TIMEOUT_MS = { calls: 1000, renewals: Infinity };
const MAX_CONNECT_TIME_MS = 4000;
/** Lets a member with thousands of streams send fewer heartbeats than the request asks for. */
const WATCH_HEADERS = { "Holdfast-Max-Heartbeat-Ms": "5000" };
/** A busy member gives the handshakes of lock holders their own turn. It never selects the second name. */
const HOLDER_OPTIONS = { ALPNProtocols: ["http/1.1", "holdfast-holder"] };

/**
 * Node's own class. Mocking libraries such as msw and nock replace http.request(), and wrap or extend
 * http.ClientRequest. Their sockets connect only after the request is written, which Exchange cannot accept.
 */
const NativeRequest = ((): typeof ClientRequest => {
  for (let prototype: unknown = ClientRequest.prototype; isObject(prototype);) {
    const parent: unknown = Object.getPrototypeOf(prototype);
    if (parent === OutgoingMessage.prototype) return prototype.constructor as typeof ClientRequest;
    prototype = parent;
  }
  return ClientRequest;
})();

export interface Attempt extends Limits, Route {
  readonly method: string;
  readonly body: object;
  readonly token: string | undefined;
  /** If set, the deadline limits only the time to connect, and the response has this time. */
  readonly responseMs?: number;
  /** A probe does not measure the link, because a hung member would extend the limits of other attempts. */
  readonly isProbe?: boolean;
}

/** The methods of this class throw Failure. */
export class Transport {
  /** The duration of the last acknowledged renewal. The limits of all attempts grow by this time. */
  roundTripMs = 0;

  readonly #tls: Tls | undefined;
  readonly #clientName: string;
  readonly #holdsLock: () => boolean;
  /** The duration of the last new connection for a call or a stream. */
  #connectTimeMs = 0;

  constructor(tls: Tls | undefined, clientName: string, holdsLock: () => boolean) {
    // A lone surrogate cannot be percent-encoded.
    this.#clientName = encodeURIComponent(clientName.slice(0, 256).toWellFormed());
    this.#tls = tls;
    this.#holdsLock = holdsLock;
  }

  /** Extends the limits of connections and streams, which must also work before the first renewal. */
  get linkDelayMs(): number {
    return Math.max(this.roundTripMs, Math.min(this.#connectTimeMs, MAX_CONNECT_TIME_MS));
  }

  async post(attempt: Attempt): Promise<object> {
    const exchange = this.#open(attempt);
    const { responseMs } = attempt;
    if (responseMs) exchange.onSent = () => { exchange.limit(responseMs); };
    try {
      exchange.limit(attempt.deadline - now());
      const status = await exchange.status();
      const body = await exchange.readJson();
      if (status === 200 && isObject(body)) return body;
      throw exchange.rejection(status, body);
    } catch (error) {
      throw this.#classify(error, exchange, attempt);
    } finally {
      exchange.close();
    }
  }

  /** Fails after three heartbeat intervals of silence. The member can announce a longer interval. */
  async *stream(attempt: Attempt, heartbeatMs: number): AsyncGenerator<StreamEvent, void> {
    const exchange = this.#open(attempt);
    let hasEvents = false;
    const expectInput = (roundTrips = hasEvents ? 0 : 1): void => {
      exchange.limit(Math.min(3 * heartbeatMs + roundTrips * this.linkDelayMs, attempt.deadline - now()));
    };
    exchange.onSent = expectInput;
    try {
      expectInput(2); // TCP and TLS each need a round trip.
      const status = await exchange.status();
      if (status !== 200) throw exchange.rejection(status, await exchange.readJson());
      const parser = new EventParser();
      for (let chunk; (chunk = await exchange.read()) !== undefined;) {
        for (const event of parser.push(chunk)) {
          if (event.data.heartbeatMs) heartbeatMs = event.data.heartbeatMs;
          hasEvents = true;
          yield event;
        }
        expectInput();
      }
    } catch (error) {
      const failure = this.#classify(error, exchange, attempt);
      if (exchange.isTimedOut && !hasEvents) failure.symptom = "silent";
      throw failure;
    } finally {
      exchange.close();
    }
  }

  #open({ member, pool, method, body, token, signal, isProbe }: Attempt): Exchange {
    const text = serialize(body);
    const tls = member.isPlaintext ? undefined : this.#tls;
    const options = {
      ...tls && { protocol: "https:", secureContext: tls.context(), rejectUnauthorized: !tls.acceptsAny },
      ...tls && this.#holdsLock() && HOLDER_OPTIONS,
      agent: pool.agent(tls !== undefined),
      host: member.ip,
      port: member.endpoint.address.port,
      method: "POST",
      path: `/v1/${method}`,
      headers: {
        // Node also takes the name for SNI and for the verification of the certificate from this header.
        host: member.endpoint.name.replace(tls ? /:443$/ : /:80$/, ""),
        "content-type": "application/json",
        "content-length": Buffer.byteLength(text),
        ...method === "streams/watch" && { ...WATCH_HEADERS, "Holdfast-Client-Name": this.#clientName },
        ...token === undefined ? {} : { authorization: `Bearer ${token}` },
      },
    };
    const connectMs = CONNECT_TIMEOUT_MS[pool.purpose] + this.linkDelayMs;
    const exchange = new Exchange(new NativeRequest(options), member, text, signal, connectMs);
    // The application could block the event loop before the batch leaves.
    exchange.joinsBatch = pool.purpose !== "renewals";
    exchange.onConnectEnd = (elapsedMs, isFinished) => {
      if (pool.purpose === "renewals" || isProbe) return;
      // The time of an unfinished attempt is only a lower bound.
      this.#connectTimeMs = Math.max(elapsedMs, isFinished ? 0 : this.#connectTimeMs);
    };
    return exchange;
  }

  #classify(error: unknown, exchange: Exchange, { member, signal }: Attempt): Failure {
    const failure = error instanceof Failure ? error : exchange.failure(error);
    if (signal.aborted || !failure.suggestsAnotherMember) return failure;
    const lacksTls = failure.kind === "temporary" && NO_TLS_CODE.test(exchange.errorCode ?? "");
    if (this.#tls?.isOptional) member.isPlaintext = lacksTls;
    else if (this.#tls && lacksTls) failure.message += " (remove the TLS options if the member has no TLS)";
    return failure;
  }
}
