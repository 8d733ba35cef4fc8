// Turns successive responses of /metrics into rates and latency percentiles.

export interface Scrape {
  atMs: number;
  /** Identifies the process. Counters of different processes cannot be compared. */
  source: string;
  /** The sum of each metric over all its labels. */
  totals: Map<string, number>;
  requests: number;
  errors: number;
  /** The number of requests that took at most the key's number of seconds. */
  latencyBuckets: Map<number, number>;
}

/** The traffic between two scrapes. Rates are per second, and null means that there is no measurement. */
export interface Point {
  atMs: number;
  requests: number | null;
  errors: number | null;
  commits: number | null;
  medianMs: number | null;
  p99Ms: number | null;
}

export const SCRAPE_INTERVAL_MS = 2000;
export const HISTORY_MS = 5 * 60_000;

/** These would make an idle cluster look busy, and some of them wait by design. */
const MONITORING_METHODS = new Set([
  "await_endpoints",
  "check_health",
  "list_members",
  "own_status",
  "read_metrics",
  "show_status",
  "show_usage",
]);

function add<Key>(sums: Map<Key, number>, key: Key, value: number): void {
  sums.set(key, (sums.get(key) ?? 0) + value);
}

export function parseScrape(text: string, atMs: number): Scrape {
  const scrape: Scrape = {
    atMs,
    source: "",
    totals: new Map(),
    requests: 0,
    errors: 0,
    latencyBuckets: new Map(),
  };
  for (const [line, name = "", labels = "", number] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
    const value = Number(number);
    const label = (key: string) => new RegExp(`\\b${key}="([^"]*)"`).exec(labels)?.[1] ?? "";
    add(scrape.totals, name, value);
    if (name === "etcd_server_id" || name === "process_start_time_seconds") scrape.source += line;
    if (!name.startsWith("holdfast_call") || MONITORING_METHODS.has(label("method"))) continue;
    if (name === "holdfast_calls_total") {
      scrape.requests += value;
      if (label("outcome") !== "ok") scrape.errors += value;
    } else if (name === "holdfast_call_duration_seconds_bucket") {
      add(scrape.latencyBuckets, label("le") === "+Inf" ? Infinity : Number(label("le")), value);
    }
  }
  return scrape;
}

/** Interpolates within a bucket, like Prometheus's histogram_quantile. */
function percentileMs(before: Scrape, after: Scrape, fraction: number): number | null {
  const countUpTo = (bound: number) =>
    (after.latencyBuckets.get(bound) ?? 0) - (before.latencyBuckets.get(bound) ?? 0);
  const rank = fraction * countUpTo(Infinity);
  if (rank <= 0) return null;
  let lower = 0;
  for (const upper of [...after.latencyBuckets.keys()].filter(Number.isFinite).sort((a, b) => a - b)) {
    if (countUpTo(upper) >= rank) {
      const share = (rank - countUpTo(lower)) / (countUpTo(upper) - countUpTo(lower));
      return 1000 * (lower + share * (upper - lower));
    }
    lower = upper;
  }
  return 1000 * lower;
}

/** After a restart or a long pause, such as in a hidden tab, the result is a gap in the charts. */
export function pointBetween(before: Scrape, after: Scrape): Point {
  const elapsedMs = after.atMs - before.atMs;
  if (before.source !== after.source || elapsedMs <= 0 || elapsedMs > 5 * SCRAPE_INTERVAL_MS) {
    return { atMs: after.atMs, requests: null, errors: null, commits: null, medianMs: null, p99Ms: null };
  }
  const rate = (count: (scrape: Scrape) => number) => (1000 * (count(after) - count(before))) / elapsedMs;
  return {
    atMs: after.atMs,
    requests: rate((scrape) => scrape.requests),
    errors: rate((scrape) => scrape.errors),
    commits: rate((scrape) => scrape.totals.get("etcd_server_proposals_committed_total") ?? 0),
    medianMs: percentileMs(before, after, 0.5),
    p99Ms: percentileMs(before, after, 0.99),
  };
}
