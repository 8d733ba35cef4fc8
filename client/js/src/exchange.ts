import type { ClientRequest, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import type { Member } from "./endpoint.js";
import { messageOf } from "./errors.js";
import { Failure } from "./failure.js";
import { afterInput, nextTurn, now } from "./time.js";
import { ignore, onAbort, type Signal } from "./waiting.js";

const TIMED_OUT = "no response in time";
const MAX_RETRY_AFTER_MS = 60_000;

/**
 * One HTTP request and its response. The request is written only to an established connection, so that
 * a failure before that moment is certain to have had no effect. The caller must call close().
 */
export class Exchange {
  /** The requests of one turn of the event loop leave together, so that the member commits them together. */
  joinsBatch = true;
  /** Runs when the request has a connection. */
  onSent = ignore;
  /** Runs when connecting has ended. `isFinished` is false after a timeout or a cancellation. */
  onConnectEnd: (elapsedMs: number, isFinished: boolean) => void = ignore;

  readonly #request: ClientRequest;
  readonly #member: Member;
  readonly #head = Promise.withResolvers<IncomingMessage>();
  readonly #unlinkSignal: () => void;
  #cancelTimer = ignore;
  #cancelConnectTimer = ignore;
  #response: IncomingMessage | undefined;
  #chunks: AsyncIterator<string, undefined> | undefined;
  #error: NodeJS.ErrnoException | undefined;
  #connectingSince: number | undefined;
  #isSent = false;

  constructor(request: ClientRequest, member: Member, body: string, signal: Signal, connectMs: number) {
    this.#request = request;
    this.#member = member;
    request.on("response", (response) => {
      // setEncoding() holds back a character that is split between chunks.
      this.#head.resolve(this.#response = response.setEncoding("utf8").on("error", ignore));
    });
    request.on("error", (error) => {
      this.#endConnect(true);
      this.#fail(error);
    });
    request.on("socket", (socket) => { this.#sendWhenConnected(socket, body, connectMs); });
    this.#unlinkSignal = onAbort(signal, () => { this.#fail(new Error("the request was cancelled")); });
  }

  /** The code of the system or TLS error that ended the exchange. */
  get errorCode(): string | undefined {
    return this.#error?.code;
  }

  /** True if the request was sent, and the limit has ended the exchange. */
  get isTimedOut(): boolean {
    return this.#isSent && this.#error?.message === TIMED_OUT;
  }

  /** Fails the exchange after the given time, unless another call replaces the limit. */
  limit(timeMs: number): void {
    this.#cancelTimer();
    this.#cancelTimer = afterInput(timeMs, () => { this.#fail(new Error(TIMED_OUT)); });
  }

  async status(): Promise<number> {
    return (await this.#head.promise).statusCode ?? 0;
  }

  /** Returns the next part of the body, or undefined at its end. Unread input stays in the socket. */
  async read(): Promise<string | undefined> {
    this.#chunks ??= (await this.#head.promise)[Symbol.asyncIterator]();
    return (await this.#chunks.next()).value;
  }

  /** Returns the whole body, or undefined if the body is not JSON. */
  async readJson(): Promise<unknown> {
    const response = await this.#head.promise;
    let text = "";
    // Events take less CPU time than the iterator of read().
    response.on("data", (chunk: string) => { text += chunk; });
    if (!response.destroyed) await new Promise((resolve) => response.on("close", resolve));
    if (!response.readableEnded) throw new Error("the response is incomplete");
    try {
      return JSON.parse(text) as unknown;
    } catch {
      return undefined;
    }
  }

  /** Classifies a response that is not a success. */
  rejection(status: number, body: unknown): Failure {
    const failure = Failure.fromResponse(this.#member.name, status, body);
    if (failure.code === "overloaded") {
      const seconds = Number(this.#response?.headers["retry-after"]);
      if (seconds > 0) failure.retryAfterMs = Math.min(1000 * seconds, MAX_RETRY_AFTER_MS);
      failure.shedsConnection = this.#response?.headers.connection?.toLowerCase() === "close";
    }
    return failure;
  }

  /** Classifies an error that one of the methods above has thrown. */
  failure(error: unknown): Failure {
    // OpenSSL surrounds its reason with addresses and source locations.
    const detail = messageOf(this.#error ?? error).replace(/^.*:SSL routines:[^:]*:([^:]*):.*$/s, "$1");
    const failure = new Failure(this.#isSent ? "ambiguous" : "temporary", `${this.#member.name}: ${detail}`);
    if (!this.#isSent) failure.symptom = "unsent";
    return failure;
  }

  /** A connection with an unread response is destroyed instead of reused. */
  close(): void {
    this.#unlinkSignal();
    this.#cancelTimer();
    this.#cancelConnectTimer();
    if (!this.#response?.readableEnded) this.#request.destroy();
  }

  #sendWhenConnected(socket: Socket, body: string, connectMs: number): void {
    socket.unref();
    const send = (): void => {
      if (this.#error) return;
      this.#endConnect(true);
      this.#isSent = true;
      this.#request.end(body);
      this.onSent();
    };
    if (this.#request.reusedSocket) {
      if (this.joinsBatch) void nextTurn().then(send);
      else send();
      return;
    }
    if (this.#error) return;
    this.#connectingSince = now();
    this.#cancelConnectTimer = afterInput(connectMs, () => {
      this.#fail(new Error(`no connection within ${String(Math.round(connectMs))} ms`));
    });
    socket.once("connect", () => { this.#cancelConnectTimer(); });
    socket.once(socket instanceof TLSSocket ? "secureConnect" : "connect", send);
  }

  #endConnect(isFinished: boolean): void {
    if (this.#connectingSince !== undefined) this.onConnectEnd(now() - this.#connectingSince, isFinished);
    this.#connectingSince = undefined;
  }

  #fail(error: Error): void {
    this.#endConnect(false);
    this.#error ??= error;
    this.#head.reject(error);
    // After a complete response, the connection may already serve another request.
    if (!this.#response?.complete) this.#request.destroy();
  }
}
