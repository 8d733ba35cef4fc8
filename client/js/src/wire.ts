// The JSON of the /v1/ API, limited to the fields that the SDK reads.
import type { Failure } from "./failure.js";
import type { Data } from "./types.js";

/** A number below 2^53, and a decimal string otherwise. BigInt() accepts both. */
export type Int64 = number | string;
export type Bytes = string | { base64: string };

export interface ErrorBody { code: string; message: string; reason?: string }

export interface KeyValue {
  key: Bytes;
  value: Bytes;
  createRevision: Int64;
  modRevision: Int64;
  version: Int64;
}

export interface Change { entry: KeyValue; deleted: boolean }

export interface Transacted {
  revision: Int64;
  succeeded: boolean;
  steps: { deleted?: Int64; range?: { entries: KeyValue[]; more: boolean }; transaction?: Transacted }[];
}

export type Holders = {
  token: Int64; owner: string; value: string; valueRevision?: Int64; askedToResign: boolean;
}[];
export interface LockState { holders: Holders }
export interface Grant { token: Int64; revision: Int64; outerLease?: Int64; runStarted?: boolean }

/** A claim without a token and without an error is waiting. */
export interface Claim { lock: string; lease: Int64; attempt: Int64; token: Int64; error?: ErrorBody }

/** What a renewal states about the claim of a lease. It is empty for a lease without a claim. */
export interface Belief { attempt?: bigint; token?: bigint; downgrading?: true; finished?: true }
export interface Verdict { status: "none" | "absent" | "waiting" | "held" | "lost"; token: Int64 }

export interface Instance {
  id: string;
  address: string;
  port: number;
  weight: number;
  health: "passing" | "warning" | "critical";
  tags: string[];
  metadata: { key: string; value: string }[];
  ports: { name: string; port: number }[];
  zone: string;
  version: string;
  strictHealth: boolean;
  lease?: Int64;
}

export interface InstanceChange { instance: Instance; removed: boolean; unroutable?: boolean }
interface ServiceChanges { changes: InstanceChange[]; revision: Int64; complete: boolean; lost: string[] }

/** The response of each method. */
export interface Responses {
  "auth/logIn": { token: string; refreshAfterMs?: string };
  "cluster/compareHistory": { lost: boolean; restored: boolean };
  "config/delete": { deleted: Int64 };
  "config/get": { revision: Int64; epoch: Int64; entries: KeyValue[]; next?: { get: object } };
  "config/put": { revision: Int64 };
  "config/reportValidation": object;
  "config/transact": Transacted;
  "leases/grant": { lease: Int64; ttlMs: Int64; featureLevel?: number };
  "leases/keepAlive": { ttlMs: Int64[]; instances?: number[]; sequences?: Int64[]; claims?: Verdict[] };
  "leases/revoke": object;
  "leases/show": { ttlMs: Int64; remainingMs: Int64; attached: string[]; more: boolean; unlocked: boolean };
  "locks/acquire": Grant;
  "locks/cancel": object;
  "locks/downgrade": { token: Int64 };
  "locks/enqueue": Grant;
  "locks/proclaim": { revision: Int64 };
  "locks/release": object;
  "locks/show": { locks: LockState[] };
  "locks/startRun": object;
  "registry/deregister": object;
  "registry/mark": object;
  "registry/register": { revision: Int64 };
  "registry/resolve": { instances: Instance[]; revision: Int64; next?: object };
}

export type Method = keyof Responses;

/** An event of streams/watch. Readers ignore the names that are missing here. */
export type StreamEvent = NamedEvent & {
  data: { id?: string; heartbeatMs?: number };
  /** The client adds this field to an `ended` event. */
  failure?: Failure;
};

interface Watching { startRevision: Int64; seen?: { clusterId: Int64; epoch: Int64 }; watchId?: string }

type NamedEvent =
  | { name: "started"; data: { clusterId: Int64 } }
  | { name: "watching"; data: Watching }
  | { name: "keys"; data: { changes: Change[]; nextRevision: Int64; epoch: Int64; more: boolean } }
  | { name: "service"; data: ServiceChanges }
  | { name: "locks"; data: { locks: LockState[] } }
  | { name: "claims"; data: { claims: Claim[]; revision: Int64; snapshot: boolean; more: boolean } }
  | { name: "cluster"; data: { endpoints: string[] } }
  | { name: "ended"; data: { error: ErrorBody } }
  | { name: "heartbeat" | "leaderLost" | "leaderFound"; data: object };

/** Omits undefined fields, and sends a bigint as a decimal string. */
export function serialize(request: object): string {
  return JSON.stringify(request, (_key, value: unknown) => typeof value === "bigint" ? String(value) : value);
}

export function encode(data: Data): Bytes {
  if (typeof data === "string") return data;
  return { base64: Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("base64") };
}

export function decode(bytes: Bytes): Buffer {
  return typeof bytes === "string" ? Buffer.from(bytes) : Buffer.from(bytes.base64, "base64");
}

export function range(key: Data, isPrefix = false): object {
  return isPrefix ? { prefix: encode(key) } : { key: encode(key) };
}

/** The API accepts only whole milliseconds. */
export function wholeMs(durationMs: number | undefined): number | undefined {
  return durationMs === undefined ? undefined : Math.ceil(durationMs);
}
