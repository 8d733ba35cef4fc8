// The cluster's totals and traffic, from the serving member's metrics.
import { can, useLive, useSession } from "../api";
import { Card, Stat, formatCount, formatZone, href, plural } from "../ui";
import { Chart, type Series } from "./chart";
import type { Incidents } from "./incidents";
import { readTotals, readTraffic } from "./metrics";

const TOTALS_INTERVAL_MS = 2000;
/** The member adds a point at this interval. */
const TRAFFIC_INTERVAL_MS = 5000;

export function Totals({ incidents }: { incidents: Incidents | undefined }) {
  const live = useLive(readTotals, [], { everyMs: TOTALS_INTERVAL_MS });
  const total = (name: string) => live.data?.get(`holdfast_${name}`) ?? 0;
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

export function Traffic() {
  const live = useLive(readTraffic, [], { everyMs: TRAFFIC_INTERVAL_MS });
  const { member } = useSession();
  const points = live.data ?? [];
  const note = live.error
    ? "Paused: /metrics/traffic cannot be read"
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
