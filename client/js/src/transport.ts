// Sends single attempts over HTTP/1.1. node:http follows no redirects, and private agents use no proxy.
import { lookup } from "node:dns";
import * as http from "node:http";
import * as https from "node:https";
import type { LookupFunction } from "node:net";

import { Exchange } from "./exchange.js";
import { Failure } from "./failure.js";
import type { Member } from "./members.js";
import { EventParser } from "./sse.js";
import { now } from "./time.js";
import type { Tls } from "./tls.js";
import { isObject } from "./validate.js";
import type { Limits } from "./waiting.js";
import { serialize, type StreamEvent } from "./wire.js";

/** The client closes idle connections first, so that no request races with a close by the other side. */
const IDLE_TIMEOUT_MS = 15_000;
/** The errors of a TLS handshake with a server that has no TLS. An untrusted certificate has other codes. */
const NO_TLS_CODE = /^(ERR_SSL_.*|EPROTO|ECONNRESET)$/;

export interface Attempt extends Limits {
  readonly member: Member;
  readonly method: string;
  readonly body: object;
  readonly token: string | undefined;
}

/** A pool of connections. Its methods throw Failure. */
export class Transport {
  readonly #tls: Tls | undefined;
  readonly #plain = new http.Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS });
  // A resumed TLS session would keep the identity of a certificate that has been replaced.
  readonly #secure = new https.Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS, maxCachedSessions: 0 });

  constructor(tls: Tls | undefined) {
    this.#tls = tls;
  }

  async post(attempt: Attempt): Promise<object> {
    const exchange = this.#open(attempt);
    try {
      exchange.limit(attempt.deadline - now());
      const status = await exchange.status();
      const body = await exchange.readJson();
      if (status === 200 && isObject(body)) return body;
      throw Failure.fromResponse(attempt.member.name, status, body);
    } catch (error) {
      throw this.#classify(error, exchange, attempt);
    } finally {
      exchange.close();
    }
  }

  /** Reads only while the consumer waits, so a slow consumer costs no memory and causes no timeout. */
  async *stream(attempt: Attempt, silenceMs: number): AsyncGenerator<StreamEvent, void> {
    const exchange = this.#open(attempt);
    const expectInput = (): void => { exchange.limit(Math.min(silenceMs, attempt.deadline - now())); };
    try {
      expectInput();
      const status = await exchange.status();
      if (status !== 200) throw Failure.fromResponse(attempt.member.name, status, await exchange.readJson());
      const parser = new EventParser();
      for (let chunk; (chunk = await exchange.read()) !== undefined;) {
        exchange.limit(Infinity);
        yield* parser.push(chunk);
        expectInput();
      }
    } catch (error) {
      throw this.#classify(error, exchange, attempt);
    } finally {
      exchange.close();
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  #open({ member, method, body, token, signal }: Attempt): Exchange {
    const text = serialize(body);
    const options = {
      ...member.address,
      method: "POST",
      path: `/v1/${method}`,
      lookup: lookupFor(member),
      headers: {
        "content-type": "application/json",
        "content-length": Buffer.byteLength(text),
        ...token === undefined ? {} : { authorization: `Bearer ${token}` },
      },
    };
    if (!this.#tls || member.isPlaintext) {
      return new Exchange(http.request({ ...options, agent: this.#plain }), member, text, signal);
    }
    const tls = { secureContext: this.#tls.context(), rejectUnauthorized: !this.#tls.acceptsAny };
    return new Exchange(https.request({ ...options, ...tls, agent: this.#secure }), member, text, signal);
  }

  #classify(error: unknown, exchange: Exchange, { member, signal }: Attempt): Failure {
    const failure = error instanceof Failure ? error : exchange.failure(error);
    if (signal.aborted || !failure.suggestsAnotherMember) return failure;
    const lacksTls = failure.kind === "temporary" && NO_TLS_CODE.test(exchange.errorCode ?? "");
    if (this.#tls?.isOptional) member.isPlaintext = lacksTls;
    else if (this.#tls && lacksTls) failure.message += " (remove the TLS options if the member has no TLS)";
    if (!lacksTls) member.ipIndex++;
    this.#closeIdleConnections();
    return failure;
  }

  /** The same fault has probably broken the idle connections, and each would cost an attempt. */
  #closeIdleConnections(): void {
    for (const agent of [this.#plain, this.#secure]) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}

/** Node 18 connects only to the first address of a name, which for localhost is often the unused ::1. */
function lookupFor(member: Member): LookupFunction {
  return (host, options, done) => {
    lookup(host, { ...options, all: true }, (error, addresses) => {
      const chosen = error ? undefined : addresses[member.ipIndex % addresses.length];
      if (!chosen) done(error, "");
      else if (options.all) done(null, [chosen]);
      else done(null, chosen.address, chosen.family);
    });
  };
}
