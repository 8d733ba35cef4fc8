// A browser opens six HTTP/1.1 connections per host for all tabs together. Six open streams would block
// every request, so the visible tabs count each other and only the oldest ones keep their streams open.
// BroadcastChannel is used because Web Locks are unavailable on plain HTTP.
import { Store } from "./store";

const permanentStreams = 4;
const announceEveryMs = 1000;
const forgetAfterMs = 5000;

interface Announcement {
  id: number;
  visible: boolean;
}

export const visible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => visible.set(!document.hidden));

const ownId = Date.now() + Math.random();
const lastSeen = new Map<number, number>();
const channel = new BroadcastChannel("holdfast.tabs");

function announce(isVisible = visible.value): void {
  channel.postMessage({ id: ownId, visible: isVisible } satisfies Announcement);
}

channel.onmessage = ({ data }: MessageEvent<Announcement>) => {
  if (!data.visible) {
    lastSeen.delete(data.id);
    return;
  }
  if (!lastSeen.has(data.id)) announce();
  lastSeen.set(data.id, performance.now());
};
visible.subscribe(announce);
addEventListener("pagehide", () => announce(false));
setInterval(() => visible.value && announce(), announceEveryMs);
announce();

const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
const multiplexed = /^h[23]/.test(navigation?.nextHopProtocol ?? "");

/** Whether this tab must release its connection between updates. */
export function mustTakeTurns(): boolean {
  const recently = performance.now() - forgetAfterMs;
  const older = [...lastSeen].filter(([id, seenAt]) => id < ownId && seenAt > recently);
  return !multiplexed && older.length >= permanentStreams;
}
