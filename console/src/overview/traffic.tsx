// The cluster's totals and traffic, from the serving member's Prometheus metrics.
import { can, useLive, useSession, type Live } from "../api";
import { Card, Stat, formatCount, formatZone, href, plural } from "../ui";
import { Chart, type Series } from "./chart";
import type { Incidents } from "./incidents";
import {
  HISTORY_MS, SCRAPE_INTERVAL_MS, parseScrape, pointBetween, type Point, type Scrape,
} from "./metrics";

interface Metrics {
  latest: Scrape;
  points: Point[];
}

const SCRAPE_TIMEOUT_MS = 5000;

/** Outlives the view, so that a visit to another view does not empty the charts. */
let metrics: Metrics | undefined;

async function scrape(): Promise<Metrics> {
  const response = await fetch("../metrics", { signal: AbortSignal.timeout(SCRAPE_TIMEOUT_MS) });
  if (!response.ok) throw new Error(`/metrics returned status ${response.status}`);
  const latest = parseScrape(await response.text(), Date.now());
  // An early reload, for example after a reconnection, would yield a rate from very few requests.
  if (metrics && Math.abs(latest.atMs - metrics.latest.atMs) < SCRAPE_INTERVAL_MS / 2) return metrics;
  const points = metrics ? [...metrics.points, pointBetween(metrics.latest, latest)] : [];
  metrics = { latest, points: points.filter((point) => point.atMs > latest.atMs - HISTORY_MS) };
  return metrics;
}

export function useMetrics(): Live<Metrics> {
  return useLive(scrape, [], { everyMs: SCRAPE_INTERVAL_MS });
}

export function Totals({ live, incidents }: { live: Live<Metrics>; incidents: Incidents | undefined }) {
  const total = (name: string) => live.data?.latest.totals.get(`holdfast_${name}`) ?? 0;
  const count = (name: string, extra = 0) => (live.data ? formatCount(total(name) + extra) : "–");
  // The metrics omit a service that lost all its instances, but the Services view counts that service.
  const lost = incidents?.services.filter(({ down, listed }) => down && !listed).length ?? 0;
  const failing = total("services_failing_open") + total("services_unavailable") + lost;
  const warning = `${formatCount(failing)} without a healthy instance`;
  const problem = can("read", "services") ? <a href={href("services")}>{warning}</a> : warning;
  const counted = (name: string, noun: string) => live.data && plural(total(name), noun);
  return (
    <div class="stats">
      <Stat
        label="Services"
        value={count("services", lost)}
        hint={failing > 0 ? problem : counted("service_instances", "instance")}
      />
      <Stat label="Native locks held" value={count("locks_held")} hint={counted("lock_waiters", "waiter")} />
      <Stat label="Keys" value={count("keys")} hint={live.data && `Revision ${total("revision")}`} />
      <Stat label="Leases" value={count("leases")} />
    </div>
  );
}

const REQUESTS: Series[] = [
  { label: "All", field: "requests" },
  { label: "Errors", field: "errors" },
];
const LATENCY: Series[] = [
  { label: "Median", field: "medianMs" },
  { label: "99th percentile", field: "p99Ms" },
];
const COMMITS: Series[] = [{ label: "Log entries", field: "commits" }];

const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const formatRate = (perSecond: number) => `${compact.format(Math.round(perSecond * 100) / 100)}/s`;
const formatLatency = (ms: number) =>
  ms < 1000 ? `${compact.format(Math.round(ms * 100) / 100)} ms` : `${compact.format(ms / 1000)} s`;

export function Traffic({ live }: { live: Live<Metrics> }) {
  const { member } = useSession();
  const points = live.data?.points ?? [];
  const note = live.error
    ? "Paused: /metrics cannot be read"
    : `Excludes health checks and monitoring. Times are in ${formatZone(Date.now())}.`;
  return (
    <Card title="Traffic" actions={<span class="muted small">{note}</span>}>
      <div class="overview-charts">
        <Chart title={`Requests to ${member}`} series={REQUESTS} format={formatRate} points={points} />
        <Chart title={`Latency on ${member}`} series={LATENCY} format={formatLatency} points={points} />
        <Chart title="Commits in the cluster" series={COMMITS} format={formatRate} points={points} />
      </div>
    </Card>
  );
}
