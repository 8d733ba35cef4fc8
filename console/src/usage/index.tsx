// The Usage view: which keys, services, locks and users take the most memory.
import { useEffect, useState } from "preact/hooks";
import { read, useLive, type Bytes, type Response, type Schemas } from "../api";
import {
  Button, Card, Command, Empty, Loaded, Meter, Page, SearchBox, Stat,
  formatLine, formatName, formatSize, href, navigate, plural, useRoute,
} from "../ui";
import { KINDS, Ranking } from "./ranking";
import "./usage.css";

/** The member scans its whole state for each report, so the report is not loaded on every change. */
const REFRESH_INTERVAL_MS = 15_000;
const SCAN_TIMEOUT_MS = 30_000;
const DEFAULT_LIMIT = 10;
const LONG_LIMIT = 50;

interface Report {
  usage: Response<"cluster/usage">;
  memory: Schemas["Cluster.Memory"] | undefined;
}

async function readReport(prefix: Bytes, limit: number, signal: AbortSignal): Promise<Report> {
  const [usage, { member }] = await Promise.all([
    read("cluster/usage", { prefix, limit, call: { timeoutMs: SCAN_TIMEOUT_MS } }, signal),
    read("cluster/self", {}, signal),
  ]);
  return { usage, memory: member.memory };
}

function PrefixForm({ prefix }: { prefix: Bytes }) {
  const applied = formatLine(prefix);
  const [text, setText] = useState(applied);
  useEffect(() => setText(applied), [applied]);
  const submit = (event: Event) => {
    event.preventDefault();
    if (text !== applied) navigate(href("usage", text || undefined));
  };
  return (
    <form class="row" onSubmit={submit}>
      <SearchBox label="Name prefix" value={text} onInput={setText} />
      <Button type="submit">Filter</Button>
    </form>
  );
}

function Quota({ memory }: { memory: Schemas["Cluster.Memory"] }) {
  const [state, quota] = [Number(memory.state), Number(memory.quota)];
  if (quota === 0) return <Stat label="Total" value={formatSize(state)} hint="No memory quota" />;
  const tone = state >= quota ? "bad" : state >= 0.8 * quota ? "warn" : undefined;
  const hint = (
    <>
      {Math.floor((100 * state) / quota)}% of the {formatSize(quota)} quota
      <Meter label="Memory quota used" value={state} max={quota} tone={tone ?? "info"} />
    </>
  );
  return <Stat label="Total" value={formatSize(state)} tone={tone} hint={hint} />;
}

function NothingStored({ prefix }: { prefix: Bytes }) {
  if (prefix !== "") {
    return (
      <Empty icon="search" title="No name starts with this prefix">
        <a href={href("usage")}>Show all usage</a>
      </Empty>
    );
  }
  return (
    <Empty icon="usage" title="Nothing is stored yet">
      <p>This page ranks key prefixes, services, locks and users by memory. To see it work, write a key:</p>
      <Command args={["put", "app/color", "blue"]} />
    </Empty>
  );
}

function Rankings({ report: { usage, memory }, prefix }: { report: Report; prefix: Bytes }) {
  // Leases have no names, so a prefix does not filter them.
  const kinds = KINDS.filter(({ field }) => prefix === "" || field !== "leases").flatMap((kind) => {
    const list = usage[kind.field]; // The schema declares `runs` as optional.
    return list ? [{ ...kind, list }] : [];
  });
  const used = kinds.filter(({ list }) => list.largest.length > 0);
  return (
    <>
      <div class="stats">
        {memory && <Quota memory={memory} />}
        {kinds.map(({ field, label, item, list }) => (
          <Stat key={field} label={label} value={formatSize(list.bytes)} hint={plural(list.count, item)} />
        ))}
      </div>
      {used.length === 0 ? (
        <Card>
          <NothingStored prefix={prefix} />
        </Card>
      ) : (
        <div class="usage-rankings">
          {used.map((kind) => (
            <Ranking key={kind.field} kind={kind} list={kind.list} />
          ))}
        </div>
      )}
    </>
  );
}

export function UsageView() {
  const { name: prefix, query } = useRoute();
  const limit = query.has("more") ? LONG_LIMIT : DEFAULT_LIMIT;
  const live = useLive((signal) => readReport(prefix, limit, signal), [JSON.stringify(prefix), limit], {
    everyMs: REFRESH_INTERVAL_MS,
  });
  const hasMore = KINDS.some(({ field }) => live.data?.usage[field]?.largest.length === DEFAULT_LIMIT);
  const command = [
    "usage",
    ...(limit === DEFAULT_LIMIT ? [] : ["--limit", String(limit)]),
    ...(formatName(prefix).startsWith("-") ? ["--"] : []),
    ...(prefix === "" ? [] : [prefix]),
  ];
  return (
    <Page
      title={prefix === "" ? "Usage" : `Usage of ${formatName(prefix)}*`}
      subtitle={`Estimated memory on each member, updated every ${REFRESH_INTERVAL_MS / 1000} s`}
      crumbs={prefix === "" ? undefined : [{ label: "Usage", href: href("usage") }]}
      actions={
        <>
          <PrefixForm prefix={prefix} />
          <Button icon="refresh" onClick={live.reload}>
            Refresh
          </Button>
        </>
      }
    >
      <Loaded live={live}>{(report) => <Rankings report={report} prefix={prefix} />}</Loaded>
      <div class="spread">
        <p class="muted small">
          A name that ends with * is a prefix and includes the longer prefixes below it. Deleted keys use
          memory until their history is compacted.{" "}
          {limit === DEFAULT_LIMIT && hasMore && (
            <a href={href("usage", prefix, { more: "1" })}>Show the {LONG_LIMIT} largest</a>
          )}
        </p>
        <Command args={command} />
      </div>
    </Page>
  );
}
