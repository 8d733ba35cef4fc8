// The list of all locks and elections.

import { useMemo } from "preact/hooks";
import { type Collected, can, scopes } from "../api";
import {
  Badge,
  Card,
  Command,
  Empty,
  Loaded,
  Notice,
  Page,
  SearchBox,
  Segmented,
  Stat,
  Table,
  formatCount,
  formatName,
  href,
  navigate,
  plural,
  useRoute,
} from "../ui";
import { ConsulLocks, type HeldKey, matchesHeldKey, useHeldKeys } from "./consul";
import { Deadlocks } from "./deadlocks";
import { Elapsed, LockLink, Owner, TruncationNotice } from "./parts";
import { type Lock, POLL_MS, type Report, isPolled, useReport } from "./report";
import {
  type Summary,
  deadlockedLocks,
  isElection,
  modeName,
  modeOf,
  problemsFirst,
  summarize,
} from "./summary";

const FILTERS = [
  { value: "", label: "All", accepts: () => true },
  {
    value: "waiting",
    label: "With waiters",
    accepts: (lock: Lock) => lock.queue.length > 0 && !isElection(lock),
  },
  { value: "elections", label: "Elections", accepts: isElection },
];

export function LockList() {
  const live = useReport("");
  const held = useHeldKeys();
  return (
    <Page title="Locks and elections" subtitle="Who holds each lock, who is waiting, and for how long">
      {held.error && !live.error && <Loaded live={held}>{() => null}</Loaded>}
      <Loaded live={live}>
        {(report) => !held.loading && <Contents report={report} held={held.data} />}
      </Loaded>
    </Page>
  );
}

function matches(lock: Lock, text: string): boolean {
  const contains = (field: string) => field.toLowerCase().includes(text);
  const isClaim = (claim: { owner: string; value: string }) => contains(claim.owner) || contains(claim.value);
  return contains(lock.lock) || lock.holders.some(isClaim) || lock.queue.some(isClaim);
}

function Contents({ report, held }: { report: Report; held: Collected<HeldKey> | undefined }) {
  const { query } = useRoute();
  const text = query.get("q") ?? "";
  const show = query.get("show") ?? "";
  const setFilter = (q: string, shown: string) => {
    navigate(href("locks", undefined, { q: q || undefined, show: shown || undefined }), { replace: true });
  };
  const all = useMemo(() => {
    const deadlocked = deadlockedLocks(report.cycles);
    return report.locks.map((lock) => summarize(lock, deadlocked)).sort(problemsFirst);
  }, [report]);
  const filter = FILTERS.find(({ value }) => value === show);
  const rows = all.filter(({ lock }) => (filter?.accepts(lock) ?? true) && matches(lock, text.toLowerCase()));
  const heldKeys = held?.items ?? [];
  const heldRows = show === "" ? heldKeys.filter((key) => matchesHeldKey(key, text.toLowerCase())) : [];
  const isEmpty = all.length + heldKeys.length === 0;
  const isUnlisted = text !== "" && can("read", "locks", text) && !all.some(({ lock }) => lock.lock === text);
  return (
    <div class="stack">
      {!isEmpty && <Totals all={all} report={report} heldKeys={heldKeys.length} />}
      <Deadlocks report={report} />
      <TruncationNotice report={report} />
      <div class="toolbar">
        <SearchBox label="Filter by lock or owner" value={text} onInput={(q) => setFilter(q, show)} />
        <Segmented label="Show" value={show} options={FILTERS} onChange={(value) => setFilter(text, value)} />
      </div>
      {rows.length > 0 && (
        <Card flush>
          <LockTable rows={rows} report={report} />
        </Card>
      )}
      {heldRows.length > 0 && <ConsulLocks rows={heldRows} truncated={held?.next !== ""} />}
      <Notice tone="info">
        The locks and elections of etcd's clients are not listed here, because they are ordinary keys with a
        lease. <a href={href("leases")}>Find them in the list of leases.</a>
      </Notice>
      {rows.length + heldRows.length === 0 && (
        <Card flush>
          {isEmpty && text === "" ? (
            <GettingStarted />
          ) : (
            <Empty icon="search" title="No matching locks">
              <p>The list contains only locks that are in use.</p>
              {isUnlisted && (
                <p>
                  Show the past holders of <LockLink name={text} />
                </p>
              )}
            </Empty>
          )}
        </Card>
      )}
      {isPolled(report) && (
        <p class="muted small">A list of this size is refreshed every {POLL_MS / 1000} s.</p>
      )}
      <Command args={["locks", "--watch"]} />
      {heldKeys.length > 0 && <Command args={["locks", "--consul"]} />}
    </div>
  );
}

function Totals({ all, report, heldKeys }: { all: Summary[]; report: Report; heldKeys: number }) {
  const elections = all.filter(({ lock }) => isElection(lock)).length;
  const contended = all.filter(({ lock }) => lock.queue.length > 0 && !isElection(lock));
  const waiters = contended.reduce((sum, { lock }) => sum + lock.queue.length, 0);
  const longest = contended.reduce<Summary | undefined>(
    (best, next) => (best && best.longestWaitMs >= next.longestWaitMs ? best : next),
    undefined,
  );
  const deadlocks = report.cycles.length;
  const included = [
    elections > 0 && plural(elections, "election"),
    heldKeys > 0 && plural(heldKeys, "Consul lock"),
  ];
  return (
    <div class="stats">
      <Stat
        label="In use"
        value={formatCount(all.length + heldKeys)}
        hint={included.some(Boolean) && `including ${included.filter(Boolean).join(" and ")}`}
      />
      <Stat
        label="Waiters"
        value={formatCount(waiters)}
        hint={waiters > 0 ? `for ${plural(contended.length, "lock")}` : undefined}
      />
      <Stat
        label="Longest wait"
        value={longest ? <Elapsed ms={longest.longestWaitMs} report={report} /> : "None"}
        hint={longest && <span class="locks-one-line">for {formatName(longest.lock.lock)}</span>}
      />
      <Stat label="Deadlocks" value={formatCount(deadlocks)} tone={deadlocks > 0 ? "bad" : "ok"} />
    </div>
  );
}

function LockTable({ rows, report }: { rows: Summary[]; report: Report }) {
  const none = <span class="muted">–</span>;
  return (
    <Table
      label="Locks"
      rows={rows}
      rowKey={({ lock }) => lock.lock}
      rowTone={({ status }) => (status.tone === "bad" || status.tone === "warn" ? status.tone : undefined)}
      columns={[
        { header: "Lock", cell: ({ lock }) => <LockLink name={lock.lock} /> },
        { header: "State", cell: ({ status }) => <Badge tone={status.tone}>{status.label}</Badge> },
        { header: "Type", secondary: true, cell: ({ lock }) => modeName(modeOf(lock)) || none },
        {
          header: "Holder",
          secondary: true,
          cell: ({ lock }) => (lock.holders.length ? <Holders lock={lock} /> : none),
        },
        {
          header: "Held for",
          numeric: true,
          secondary: true,
          cell: ({ lock }) =>
            lock.holders[0] ? <Elapsed ms={lock.holders[0].heldMs} report={report} /> : none,
        },
        {
          header: "Queue",
          numeric: true,
          cell: ({ lock }) =>
            lock.queue.length === 0
              ? none
              : formatCount(lock.queue.length) + (isElection(lock) ? " standby" : ""),
        },
        {
          header: "Longest wait",
          numeric: true,
          secondary: true,
          cell: ({ longestWaitMs }) =>
            longestWaitMs > 0 ? <Elapsed ms={longestWaitMs} report={report} /> : none,
        },
      ]}
    />
  );
}

function Holders({ lock }: { lock: Lock }) {
  const [first] = lock.holders;
  if (!first) return null;
  const details = [
    lock.holders.length > 1 && `and ${formatCount(lock.holders.length - 1)} more`,
    lock.permits > 0 && `(${formatCount(lock.holders.length)} of ${plural(lock.permits, "permit")})`,
  ];
  return (
    <>
      <Owner owner={first.owner} /> <span class="muted">{details.filter(Boolean).join(" ")}</span>
      {first.value !== "" && <div class="locks-one-line mono muted small">{formatName(first.value)}</div>}
    </>
  );
}

function GettingStarted() {
  // The examples use names that a restricted user may acquire.
  const [scope] = scopes("write", "locks");
  const prefix = scope && "prefix" in scope && typeof scope.prefix === "string" ? scope.prefix : "";
  return (
    <Empty icon="locks" title="No locks are in use through Holdfast's or Consul's API">
      <p>
        A distributed lock lets one process at a time do a job. Run this command in two terminals to see a
        queue:
      </p>
      <Command args={["lock", `${prefix}deploy`, "--", "sleep", "60"]} />
      <p>A leader election keeps one copy of a program active while the others stand by:</p>
      <Command args={["elect", `${prefix}scheduler`, "node-1", "--", "sleep", "60"]} />
      <p>To see the past holders of a free lock, enter its name in the filter.</p>
    </Empty>
  );
}
