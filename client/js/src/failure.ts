import { RejectedError } from "./errors.js";
import { isObject } from "./validate.js";
import type { ErrorBody } from "./wire.js";

const BUSY = ["overloaded", "not_committed", "session_window_full"];
const LEADERLESS = ["unavailable", "not_leader", "unknown"];
const TEMPORARY = [...BUSY, "unavailable", "not_leader", "stopping"];
const SERVER_FAULTS = ["corrupt", "storage", "state_differs", "wrong_cluster"];
export const CREDENTIALS = ["not_logged_in", "invalid_token", "wrong_password"];
const STATE_MACHINE = [
  "key_not_found", "revision_mismatch", "lease_not_found", "lease_exists", "lock_held", "lock_not_found",
  "not_holder", "wait_timed_out", "cancelled", "service_not_found", "instance_not_found", "compacted",
  "future_revision",
];
const PROXY_LIMIT = "the request exceeds a proxy's size limit, such as nginx's client_max_body_size";

/** The reason while a restored cluster grants no locks. */
export const LOCKS_PAUSED = "locks_paused";

export type Symptom =
  | "unsent" // The connection failed before the request was sent.
  | "silent" // A stream has delivered no event before its timeout.
  | "leaderless" // The member has responded, but has not reached a leader.
  | "other";

/** The failure of one attempt. Ref: docs/internals/client-protocol.md, "The outcome of an attempt". */
export class Failure extends Error {
  /** Set if the credentials have changed since the attempt, or a new login can change them. */
  hasNewCredentials = false;
  /** Set if a proxy has returned status 413, which a repeated request would receive again. */
  exceedsProxyLimit = false;
  symptom: Symptom = "other";
  /** Set if the request was not sent, and another address has not failed yet. */
  skipsPause = false;
  /** The time for which an overloaded member has asked not to receive new streams. */
  retryAfterMs = 0;
  /** Set if an overloaded member has no capacity for the connection. */
  shedsConnection = false;

  constructor(
    readonly kind: "temporary" | "ambiguous" | "rejected",
    message: string,
    readonly code = "unavailable",
    readonly reason?: string,
  ) {
    super(message);
  }

  /** Classifies a member's error. An `ended` event has no HTTP status. */
  static fromError({ code, message, reason }: ErrorBody, status = 0): Failure {
    if (reason === "") reason = undefined;
    const isKnown = code === "disk_full" || code === "invalid_argument" || SERVER_FAULTS.includes(code);
    const kind = code === "unknown" || (status >= 500 && !isKnown) ? "ambiguous" : "rejected";
    const failure = new Failure(TEMPORARY.includes(code) ? "temporary" : kind, message, code, reason);
    if (LEADERLESS.includes(code)) failure.symptom = "leaderless";
    return failure;
  }

  /** Classifies a response that is not a success. Without an error body, a proxy may have sent it. */
  static fromResponse(source: string, status: number, body: unknown): Failure {
    const error = isObject(body) ? body["error"] : undefined;
    if (isObject(error) && typeof error["code"] === "string" && typeof error["message"] === "string") {
      return Failure.fromError(error as unknown as ErrorBody, status);
    }
    const fallback = status === 413 ? PROXY_LIMIT : "the body is not a Holdfast response";
    const detail = typeof error === "string" ? error.slice(0, 200) : fallback;
    const failure = new Failure("ambiguous", `${source} returned HTTP status ${String(status)}: ${detail}`);
    failure.exceedsProxyLimit = status === 413;
    return failure;
  }

  get suggestsAnotherMember(): boolean {
    return this.kind !== "rejected" && !BUSY.includes(this.code) && this.reason !== LOCKS_PAUSED;
  }

  /** True if the member has responded, and will accept further requests on the same connection. */
  get keepsConnection(): boolean {
    return (this.symptom === "leaderless" || !this.suggestsAnotherMember) && !this.shedsConnection;
  }

  get concernsCredentials(): boolean {
    return CREDENTIALS.includes(this.code);
  }

  /** True if the request is malformed or too large. */
  get concernsRequest(): boolean {
    return this.exceedsProxyLimit || this.code === "invalid_argument" || this.code === "limit_exceeded";
  }

  /** True for a rejection by one member's limits. Another member may have accepted an earlier attempt. */
  get concernsCapacity(): boolean {
    return this.code === "disk_full" || this.code === "limit_exceeded";
  }

  /** Any other rejection can precede the check for a repeated write, and hides an earlier outcome. */
  get isFromStateMachine(): boolean {
    return STATE_MACHINE.includes(this.code);
  }

  toRejection(): RejectedError {
    return new RejectedError(this.code, this.message, this.reason);
  }
}
