// One attempt of a call by name. Ref: docs/internals/client-protocol.md, "Excluding an instance".
import * as http from "node:http";
import * as https from "node:https";
import { isIP } from "node:net";
import { checkServerIdentity } from "node:tls";

import { type Call, toResponse } from "./fetchresponse.js";
import type { Outcome, Target } from "./picker.js";
import { after, now } from "./time.js";
import { ignore, onAbort } from "./waiting.js";

/** Leaves time to try another instance if the instance's host is down. */
const CONNECT_TIMEOUT_MS = 2000;
/** These limits are those of Node's fetch(). */
const HANDSHAKE_TIMEOUT_MS = 10_000;
const SILENCE_TIMEOUT_MS = 300_000;
const UNSUPPORTED_HEADERS = ["expect", "keep-alive", "transfer-encoding", "upgrade"];
/** No instance causes these errors. */
const LOCAL_ERRORS = ["EMFILE", "ENFILE"];
const CLOSED_ERRORS = ["ECONNRESET", "EPIPE"];

/** The application's request, or the request that follows a redirect. */
export interface Outgoing {
  /** The original request. Its signal follows the caller's signal only while the request is referenced. */
  readonly request: Request;
  readonly url: URL;
  readonly method: string;
  readonly headers: Headers;
  readonly body: Buffer | ReadableStream<Uint8Array> | null;
}

export interface Destination {
  /** NAME.service.holdfast */
  readonly name: string;
  readonly requireServiceName: boolean;
  readonly httpAgent: http.Agent;
  readonly httpsAgent: https.Agent;
}

type Stage = "connecting" | "handshake" | "sent";

/** The instance has failed before it sent a response header. */
export class AttemptFailure extends Error {
  constructor(readonly stage: Stage, cause: Error) {
    super(cause.message, { cause });
  }
}

/** Resolves when the response header has arrived. The response then closes the call, possibly later. */
export async function send(outgoing: Outgoing, destination: Destination, instance: Target,
  call: Call): Promise<Response> {
  const startedAt = now();
  // The connection references this promise. A Response in the promise could not be garbage collected.
  const message = await receiveHeader(outgoing, destination, instance, call.record);
  try {
    return toResponse(message, outgoing, call, startedAt);
  } catch (error) {
    call.record("failure");
    message.destroy();
    throw error;
  }
}

function receiveHeader(outgoing: Outgoing, destination: Destination, instance: Target,
  record: (outcome: Outcome) => void): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    const { body } = outgoing;
    const request = open(outgoing, destination, instance);
    let stage: Stage = "connecting";
    let isSettled = false;
    const fail = (error: unknown, outcome?: Outcome): void => {
      if (!isSettled && outcome) record(outcome);
      isSettled = true;
      stopWaiting();
      // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- any reason of a signal
      reject(error);
      request.destroy();
    };
    const failInStage = (error: NodeJS.ErrnoException): void => {
      if (isSettled) return; // After the response header, the body reports the error.
      if (LOCAL_ERRORS.includes(error.code ?? "")) {
        fail(error);
      } else if (request.reusedSocket && CLOSED_ERRORS.includes(error.code ?? "")) {
        // A healthy server may close its idle connections, so the next attempt needs a new connection.
        closeIdleConnections(destination);
        fail(new AttemptFailure(stage, error));
      } else {
        fail(new AttemptFailure(stage, error), stage === "connecting" ? "unreachable" : "failure");
      }
    };
    let cancelTimer = after(CONNECT_TIMEOUT_MS, () => failInStage(new Error("connecting timed out")));
    const unlink = onAbort(outgoing.request.signal, () => fail(outgoing.request.signal.reason, "failure"));
    const stopWaiting = (): void => {
      cancelTimer();
      unlink();
    };
    const startHandshake = (): void => {
      stage = "handshake";
      cancelTimer();
      cancelTimer = after(HANDSHAKE_TIMEOUT_MS, () => failInStage(new Error("the TLS handshake timed out")));
    };
    const connected = (): void => {
      stage = "sent";
      cancelTimer();
      // A stream is not read earlier, so that it can still be sent to another instance.
      if (body && !Buffer.isBuffer(body)) upload(body, request).catch(fail);
    };
    request.on("error", failInStage).on("close", () => failInStage(new Error("the connection was closed")));
    request.on("timeout", () => failInStage(new Error("the response timed out")));
    request.on("socket", (socket) => {
      if (request.reusedSocket) connected();
      else if (outgoing.url.protocol === "http:") socket.once("connect", connected);
      else socket.once("connect", startHandshake).once("secureConnect", connected);
    });
    request.on("response", (message) => {
      isSettled = true;
      stopWaiting();
      resolve(message);
    });
    if (!body || Buffer.isBuffer(body)) request.end(body ?? undefined);
  });
}

function closeIdleConnections({ httpAgent, httpsAgent }: Destination): void {
  const sockets = [httpAgent, httpsAgent].flatMap((agent) => Object.values(agent.freeSockets).flat());
  for (const socket of sockets) socket?.destroy();
}

function open(outgoing: Outgoing, destination: Destination, { address, port }: Target): http.ClientRequest {
  const { url, method } = outgoing;
  const { name, requireServiceName } = destination;
  const host = address.replace(/^\[(.*)\]$/, "$1");
  const path = url.pathname + url.search;
  const options = { host, port, method, path, headers: headersOf(outgoing), timeout: SILENCE_TIMEOUT_MS };
  if (url.protocol === "http:") return http.request({ ...options, agent: destination.httpAgent });
  return https.request({
    ...options,
    agent: destination.httpsAgent,
    servername: requireServiceName || isIP(host) ? name : host.replace(/\.$/, ""),
    checkServerIdentity(_, certificate) {
      const mismatch = checkServerIdentity(name, certificate);
      return requireServiceName || checkServerIdentity(host, certificate) ? mismatch : undefined;
    },
  });
}

function headersOf({ url, headers, body }: Outgoing): http.OutgoingHttpHeaders {
  const unsupported = UNSUPPORTED_HEADERS.find((name) => headers.has(name));
  if (unsupported) throw new Error(`fetch does not support the header ${unsupported}`);
  const isStream = body && !Buffer.isBuffer(body);
  const length = headers.get("content-length");
  if (!isStream && length !== null && Number(length) !== (body?.length ?? 0)) {
    throw new Error("the header content-length does not match the request's body");
  }
  const encodings = url.protocol === "https:" ? "br, gzip, deflate" : "gzip, deflate";
  return {
    host: url.host,
    accept: "*/*",
    "accept-encoding": headers.has("range") ? "identity" : encodings,
    "user-agent": "node",
    ...Object.fromEntries([...headers].filter(([name]) => name !== "host")),
    ...Buffer.isBuffer(body) && { "content-length": body.length },
    ...isStream && length === null && { "transfer-encoding": "chunked" },
  };
}

/** Rejects only for a fault of the stream. The request reports the errors of the connection. */
async function upload(body: ReadableStream<Uint8Array>, request: http.ClientRequest): Promise<void> {
  const reader = body.getReader();
  request.once("close", () => { reader.cancel().catch(ignore); });
  Object.assign(request, { strictContentLength: true }).flushHeaders();
  for (let chunk; !(chunk = await reader.read()).done;) {
    const { value } = chunk;
    await new Promise((resolve) => request.write(value, resolve));
  }
  if (!request.destroyed) request.end();
}
