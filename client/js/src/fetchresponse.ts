// Converts a response of node:http to the Response that fetch() would return.
import type { IncomingMessage } from "node:http";
import { pipeline, Readable } from "node:stream";
import * as zlib from "node:zlib";

import type { OpenCall } from "./opencalls.js";
import type { Outcome } from "./picker.js";
import { now } from "./time.js";
import { ignore, onAbort } from "./waiting.js";

const STATUSES_WITHOUT_BODY = [204, 205, 304];
/** A body of up to this size frees its connection even if the application never reads the body. */
const BUFFER_BYTES = 64 * 1024;
const MAX_ENCODINGS = 5;
/** The shortest wait for the body that can count as a failure. */
const MIN_STALL_MS = 100;

// Like fetch(), the decoders accept a body that is empty or lacks its trailer.
const ZLIB_OPTIONS = { finishFlush: zlib.constants.Z_SYNC_FLUSH };
const BROTLI_OPTIONS = { finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH };
const gunzip = (source: Readable): Readable => pipeline(source, zlib.createUnzip(ZLIB_OPTIONS), ignore);
const DECODERS = new Map<string, (source: Readable) => Readable>([
  ["gzip", gunzip],
  ["x-gzip", gunzip],
  ["deflate", (source) => Readable.from(inflate(source), { objectMode: false })],
  ["br", (source) => pipeline(source, zlib.createBrotliDecompress(BROTLI_OPTIONS), ignore)],
]);

const droppedBodies = new FinalizationRegistry<ReadableStreamDefaultReader<Uint8Array>>((reader) => {
  reader.cancel().catch(ignore);
});

type Chunk = Uint8Array<ArrayBuffer>;

/** One attempt, which has at most one outcome. */
export interface Call extends OpenCall {
  readonly record: (outcome: Outcome) => void;
}

/** Distinguishes a hung instance from a working stream when the caller ends the body early. */
class StallDetector {
  readonly #startedAt: number;
  readonly #isEventStream: boolean;
  /** Undefined unless a read of the application is pending. */
  readStartedAt: number | undefined;

  constructor(startedAt: number, headers: Headers) {
    this.#startedAt = startedAt;
    this.#isEventStream = /^text\/event-stream\s*(;|$)/i.test(headers.get("content-type") ?? "");
  }

  outcomeOf(cause: "deadline" | "cancellation"): Outcome | undefined {
    // Without a pending read, a cancellation only closes the body.
    if (this.readStartedAt === undefined) return cause === "cancellation" ? "success" : undefined;
    if (cause === "cancellation" && this.#isEventStream) return undefined; // An event stream is often quiet.
    const time = now();
    const waitedMs = time - this.readStartedAt;
    return waitedMs >= MIN_STALL_MS && waitedMs > (time - this.#startedAt) / 2 ? "failure" : undefined;
  }
}

/** Closes the call and records its outcome when the body ends. A server error is recorded immediately. */
export function toResponse(message: IncomingMessage,
  { request, url, method }: { request: Request; url: URL; method: string }, call: Call,
  startedAt: number): Response {
  const { statusCode: status = 0, statusMessage: statusText = "" } = message;
  if (status < 200) throw new Error(`the response has the unexpected status ${status}`);
  const headers = new Headers();
  for (const [name, values = []] of Object.entries(message.headersDistinct)) {
    for (const value of values) headers.append(name, value);
  }
  const finish = (outcome: Outcome | undefined): void => {
    call.close();
    if (outcome && status < 500) call.record(outcome);
  };
  let body = null;
  if (method === "HEAD" || STATUSES_WITHOUT_BODY.includes(status)) {
    message.on("error", ignore).resume();
    finish("success");
  } else {
    call.respond();
    const stalls = new StallDetector(startedAt, headers);
    body = collectable(toStream(message, decode(message), request, stalls, finish), stalls);
  }
  if (status >= 500) call.record("failure");
  // The constructor rejects some status lines that fetch() accepts.
  return withProperties(new Response(body, { status: Math.min(status, 599), headers }),
    { status, statusText, type: "basic", url: url.href.replace(/#.*/, "") });
}

/** Sets read-only properties, also on each clone. */
export function withProperties(response: Response, properties: Partial<Response>): Response {
  const cloneOriginal = response.clone.bind(response);
  const clone = (): Response => withProperties(cloneOriginal(), properties);
  for (const [name, value] of Object.entries({ ...properties, clone })) {
    Object.defineProperty(response, name, { value, configurable: true });
  }
  return response;
}

/** A body with an unknown encoding stays encoded. */
function decode(message: IncomingMessage): Readable {
  const encodings = message.headers["content-encoding"]?.toLowerCase().split(",").reverse() ?? [];
  if (encodings.length > MAX_ENCODINGS) throw new Error("the response has too many content encodings");
  const decoders = encodings.flatMap((encoding) => DECODERS.get(encoding.trim()) ?? []);
  if (decoders.length < encodings.length) return message;
  return decoders.reduce<Readable>((source, decoder) => decoder(source), message);
}

/** Some servers omit the zlib header, whose first byte contains the compression method 8. */
async function* inflate(source: Readable): AsyncGenerator<Buffer> {
  const chunks = source[Symbol.asyncIterator]() as AsyncIterableIterator<Buffer, undefined>;
  const { value: first } = await chunks.next();
  if (!first) return;
  const hasHeader = (first.readUInt8() & 0x0f) === 8;
  const decoder = hasHeader ? zlib.createInflate(ZLIB_OPTIONS) : zlib.createInflateRaw(ZLIB_OPTIONS);
  decoder.write(first);
  yield* pipeline(chunks, decoder, ignore);
}

/**
 * Returns a stream that the connection references only during a read. If the application drops that stream,
 * the garbage collector cancels `body`, which closes the connection.
 */
function collectable(body: ReadableStream<Chunk>, stalls: StallDetector): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  const stream = new ReadableStream({
    type: "bytes",
    async pull(controller) {
      stalls.readStartedAt = now(); // This stream has no buffer, so only a read of the application pulls.
      const { done, value } = await reader.read();
      stalls.readStartedAt = undefined;
      if (done) {
        controller.close();
        controller.byobRequest?.respond(0);
      } else {
        controller.enqueue(value);
      }
    },
    cancel: () => reader.cancel(),
  });
  droppedBodies.register(stream, reader);
  return stream;
}

function toStream(message: IncomingMessage, source: Readable, request: Request, stalls: StallDetector,
  record: (outcome: Outcome | undefined) => void): ReadableStream<Chunk> {
  let isOpen = true;
  let unlink = ignore;
  const finish = (outcome: Outcome | undefined, report = ignore): void => {
    if (!isOpen) return;
    isOpen = false;
    unlink();
    record(outcome);
    report();
    source.destroy();
    message.destroy(); // The connection of a complete message stays in the pool.
  };
  return new ReadableStream<Chunk>({
    start(controller) {
      const fail = (outcome: Outcome | undefined, error: unknown): void =>
        finish(outcome, () => controller.error(error));
      const broken = (outcome: Outcome, cause: Error): void =>
        fail(outcome, new TypeError("terminated", { cause }));
      // A timeout is not the instance's fault while the application leaves the body unread.
      const timedOut = (): Outcome => source.isPaused() ? "success" : "failure";
      source.on("data", (chunk: Buffer) => {
        if (!isOpen) return;
        controller.enqueue(new Uint8Array(chunk)); // A byte stream takes ownership, so it needs a copy.
        if ((controller.desiredSize ?? 0) <= 0) source.pause();
      });
      source.on("end", () => finish("success", () => controller.close()));
      source.on("error", (error) => broken("failure", error));
      message.on("timeout", () => broken(timedOut(), new Error("the response timed out")));
      unlink = onAbort(request.signal, () => {
        const reason = request.signal.reason as Error | null;
        fail(stalls.outcomeOf(reason?.name === "TimeoutError" ? "deadline" : "cancellation"), reason);
      });
    },
    pull() { source.resume(); },
    cancel() { finish(stalls.outcomeOf("cancellation")); },
  }, { highWaterMark: BUFFER_BYTES, size: (chunk) => chunk.length });
}
