import { useEffect, useState } from "preact/hooks";
import { type Int64, useConnection } from "../api";
import { isStale } from "../api/connection";
import { formatDuration, formatTime } from "./format";

/** Renders the component at every multiple of `everyMs`, so that all clocks on the page tick together. */
export function useClock(everyMs = 1000): number {
  const [ticks, setTicks] = useState(0);
  useEffect(() => {
    const timer = setTimeout(() => setTicks(ticks + 1), everyMs - (Date.now() % everyMs));
    return () => clearTimeout(timer);
  }, [ticks, everyMs]);
  return Date.now();
}

/** Stops while the data is stale, because a running "held for" would claim that the lock is still held. */
export function useNow(everyMs = 1000): number {
  const now = useClock(everyMs);
  const connection = useConnection();
  return (isStale(connection) && connection.currentAt) || now;
}

export function Age({ sinceMs, suffix = "" }: { sinceMs: Int64; suffix?: "" | " ago" }) {
  // The time since a past event keeps growing even while the data is stale.
  const now = useNow();
  const ageMs = (suffix ? Date.now() : now) - Number(sinceMs);
  return (
    <span class="age" title={formatTime(sinceMs)}>
      {ageMs < 1000 ? "<1 s" : formatDuration(ageMs)}
      {suffix}
    </span>
  );
}
