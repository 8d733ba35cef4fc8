// The one streams/watch stream of this tab. A stream's watches are fixed, so the stream is reopened whenever
// a view adds or removes a watch, and each watch resumes at its position.
import { watchEvents } from "./client";
import { connection, heartbeatMs, monitorSilence, noteContact, reconnections, setState } from "./connection";
import { mustTakeTurns, visible } from "./tabs";
import { noteRejection, token } from "./token";
import type { Int64, Schemas, StreamEvent, Watch, WatchEvent } from "./types";

const reconnectMs = 500;
const retryWatchMs = 1000;
const longestShortagePauseMs = 30_000;
const abandonAfterMs = 5000;
const turn = { heartbeatMs: 100, longestMs: 1000, pauseMs: 600 };

/** After these errors, a watch stays closed until the login changes. */
const permanentCodes = new Set([
  "permission_denied",
  "not_logged_in",
  "invalid_token",
  "limit_exceeded",
  "invalid_argument",
]);

interface Subscription {
  watch: Watch;
  listener: (event: WatchEvent) => void;
  /** The watch that continues after the last event. */
  resumed?: Watch;
  state: "opening" | "open" | "retrying" | "closed";
}

const subscriptions = new Map<string, Subscription>();
let lastId = 0;
let controller: AbortController | undefined;
let reopenTimer: ReturnType<typeof setTimeout> | undefined;
let clusterId: Int64 = 0;
let hasFailed = false;
/** Set while the member has no capacity for a watch. Retries get rarer, because each reopens all watches. */
let shortage: { since: number; retryAt: number } | undefined;

/** Adds a watch to the stream. Returns the function that removes it. */
export function subscribe(watch: Watch, listener: (event: WatchEvent) => void): () => void {
  const id = String(++lastId);
  subscriptions.set(id, { watch, listener, state: "opening" });
  reopen(0);
  return () => {
    subscriptions.delete(id);
    reopen(0);
  };
}

export function startStream(): void {
  // Replaying the changes of a long absence would cost more than loading the view again.
  const startAfresh = () => {
    for (const subscription of subscriptions.values()) {
      subscription.resumed = undefined;
      subscription.state = "opening";
    }
    reopen(0);
  };
  visible.subscribe(startAfresh);
  token.subscribe(startAfresh);
  setInterval(() => {
    const retrying = [...subscriptions.values()].some(({ state }) => state === "retrying");
    const isDue = shortage ? performance.now() >= shortage.retryAt : connection.value.state === "live";
    if (isDue && (retrying || shortage)) reopen(0);
  }, retryWatchMs);
  monitorSilence();
  reopen(0);
}

function reopen(afterMs: number): void {
  controller?.abort();
  clearTimeout(reopenTimer);
  if (visible.value) reopenTimer = setTimeout(() => void run(), afterMs);
}

function reconnect(afterMs: number): void {
  hasFailed = true;
  reopen(afterMs);
}

async function run(): Promise<void> {
  const { signal } = (controller = new AbortController());
  const active = [...subscriptions].filter(([, { state }]) => state !== "closed");
  for (const [, subscription] of active) subscription.state = "opening";
  const watches = active.map(([id, { watch, resumed }]) => ({ id, ...(resumed ?? watch) }));
  const request = {
    watches: [{ id: "members", cluster: {} }, ...watches],
    heartbeatMs: mustTakeTurns() ? turn.heartbeatMs : heartbeatMs,
  };
  const abandonIfSilent = () => {
    clearTimeout(reopenTimer);
    reopenTimer = setTimeout(() => reconnect(0), abandonAfterMs);
  };
  const onBytes = () => {
    noteContact();
    if (!signal.aborted) abandonIfSilent();
  };
  const openedAt = performance.now();
  let knowsMembers = false;
  const shortSince = shortage?.since ?? openedAt;
  shortage = undefined;
  abandonIfSilent();
  try {
    for await (const event of watchEvents(request, signal, onBytes)) {
      if (event.event === "ended" && event.data.error.code === "overloaded") {
        const pauseMs = Math.min(openedAt - shortSince, longestShortagePauseMs);
        shortage = { since: shortSince, retryAt: openedAt + pauseMs };
      }
      if (event.event === "cluster" && event.data.id === "members") {
        receiveMembers(event.data, knowsMembers);
        knowsMembers = true;
      } else {
        receive(event);
      }
      // A member that has hung may have lost its leader. A new stream starts with the current state.
      if (knowsMembers && connection.value.state === "unreachable") reopen(0);
      else if (knowsMembers && mustTakeTurns() && endsTurn(event, openedAt)) reopen(turn.pauseMs);
    }
  } catch {
    // monitorSilence reports the failure if the next attempts fail too.
  }
  if (!signal.aborted) reconnect(reconnectMs);
}

/** A turn ends when the stream is idle, or between two batches if the stream is never idle. */
function endsTurn({ event, data }: StreamEvent, openedAt: number): boolean {
  const opening = [...subscriptions.values()].some(({ state }) => state === "opening");
  if (opening && connection.value.state === "live") return false;
  if (event === "heartbeat") return true;
  const partial = (event === "keys" && data.more) || (event === "service" && !data.complete);
  return !partial && event !== "watching" && performance.now() - openedAt > turn.longestMs;
}

function receiveMembers({ members, leader }: Schemas["Streams.WatchEvents.cluster"], known: boolean): void {
  connection.update({ members, leader });
  // An open stream waits for leaderLost instead, so that an ordinary election raises no alarm.
  if (leader) setState("live");
  else if (!known) setState("noLeader");
  if (hasFailed) reconnections.set(reconnections.value + 1);
  hasFailed = false;
}

function receive(event: StreamEvent): void {
  switch (event.event) {
    case "started":
      clusterId = event.data.clusterId;
      return;
    case "leaderLost":
      return setState("noLeader");
    case "leaderFound":
      return setState("live");
    case "claims":
    case "heartbeat":
      return;
    default: {
      const subscription = subscriptions.get(event.data.id);
      if (subscription) deliver(subscription, event);
    }
  }
}

function deliver(subscription: Subscription, event: WatchEvent): void {
  const continues = event.event === "watching" && subscription.resumed !== undefined;
  if (event.event === "ended") {
    subscription.state = permanentCodes.has(event.data.error.code) ? "closed" : "retrying";
    subscription.resumed = undefined;
    noteRejection(event.data.error, token.value);
  } else {
    subscription.state = "open";
    subscription.resumed = resumeAfter(subscription.watch, event) ?? subscription.resumed;
  }
  if (!continues) subscription.listener(event);
}

/** Watches of services and of the cluster have no position. They always start with the complete state. */
function resumeAfter(watch: Watch, { event, data }: WatchEvent): Watch | undefined {
  if ("locks" in watch && event === "locks") {
    return { locks: { ...watch.locks, after: data.changedRevision } };
  }
  if (!("keys" in watch)) return undefined;
  if (event === "watching") {
    return { keys: { ...watch.keys, startRevision: data.startRevision, seen: data.seen } };
  }
  if (event !== "keys" || data.more) return undefined;
  const seen = { clusterId, revision: String(BigInt(data.nextRevision) - 1n), epoch: data.epoch };
  return { keys: { ...watch.keys, startRevision: data.nextRevision, seen } };
}
