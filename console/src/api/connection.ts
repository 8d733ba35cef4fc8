import { Store, useStore } from "./store";
import { visible } from "./tabs";
import type { Schemas } from "./types";

export const heartbeatMs = 500;
const silenceLimitMs = 2000;

export interface Connection {
  state: "connecting" | "live" | "noLeader" | "unreachable";
  /** While the data is stale, the Unix time at which it was last known to be current. 0 means never. */
  currentAt: number;
  members: Schemas["Cluster.Member"][];
  leader: string;
}

export const connection = new Store<Connection>({
  state: "connecting",
  currentAt: 0,
  members: [],
  leader: "",
});

/** Counts the streams that have replaced a failed stream. A load balancer may have chosen another member. */
export const reconnections = new Store(0);

export function useConnection(): Connection {
  return useStore(connection);
}

export function isStale({ state }: Connection): boolean {
  return state === "noLeader" || state === "unreachable";
}

/** Whether the page's data may be out of date. Writes are disabled while it is. */
export function useStale(): boolean {
  return isStale(useConnection());
}

let silentSince = performance.now();
let currentAt = 0;

export function noteContact(): void {
  silentSince = performance.now();
  if (connection.value.state === "live" && connection.value.leader) currentAt = Date.now();
}

export function setState(state: Connection["state"]): void {
  if (state === "live") currentAt = Date.now();
  if (state !== connection.value.state) connection.update({ state, currentAt });
}

/** Reports silence as an unreachable member, whether the connection was closed or hangs. */
export function monitorSilence(): void {
  let checkedAt = performance.now();
  visible.subscribe(() => {
    silentSince = performance.now();
    if (connection.value.state === "live") setState("connecting");
  });
  setInterval(() => {
    const now = performance.now();
    // After the page itself was blocked, heartbeats may be waiting to be read.
    const wasBlocked = now - checkedAt > heartbeatMs;
    checkedAt = now;
    if (visible.value && !wasBlocked && now - silentSince > silenceLimitMs) setState("unreachable");
  }, 100);
}
