// Reads are linearizable while the member has a leader. Without a leader, they return the member's own data.
import { call, RequestError } from "./client";
import { connection } from "./connection";
import type { Method, Outcome, Request, Response } from "./types";

const serializableMethods = new Set<Method>([
  "auth/show",
  "cluster/quotas",
  "config/browse",
  "config/changes",
  "config/get",
  "config/rules",
  "config/search",
  "events/list",
  "events/losses",
  "leases/list",
  "leases/show",
  "locks/heldKeys",
  "locks/inspect",
  "registry/resolve",
  "registry/services",
]);

const hasNoLeader = () => connection.value.state === "noLeader";

function toSerializable<M extends Method>(method: M, request: Request<M>): Request<M> {
  if (method !== "config/get") return { ...request, serializable: true };
  return { ...request, get: { ...(request as Request<"config/get">).get, serializable: true } };
}

/** A read that waits for a quorum is abandoned as soon as the member reports that it has no leader. */
async function callWithFallback<M extends Method>(
  method: M,
  request: Request<M>,
  signal?: AbortSignal,
): Promise<Outcome<Response<M>>> {
  if (!hasNoLeader()) {
    const controller = new AbortController();
    const abort = () => controller.abort();
    const unsubscribe = connection.subscribe(() => hasNoLeader() && abort());
    signal?.addEventListener("abort", abort);
    if (signal?.aborted) abort();
    const outcome = await call(method, request, controller.signal);
    signal?.removeEventListener("abort", abort);
    unsubscribe();
    if (outcome.status === "ok" || !hasNoLeader()) return outcome;
  }
  return call(method, toSerializable(method, request), signal);
}

/** Sends a request that changes nothing. Throws RequestError unless it succeeds. */
export async function read<M extends Method>(
  method: M,
  request: Request<M>,
  signal?: AbortSignal,
): Promise<Response<M>> {
  const outcome = await (serializableMethods.has(method) ? callWithFallback : call)(method, request, signal);
  if (outcome.status !== "ok") throw new RequestError(outcome.error);
  return outcome.value;
}
