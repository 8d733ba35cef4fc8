// The page of one lock or election: its holders, its queue and its past holders.

import { useMemo, useState } from "preact/hooks";
import type { Int64 } from "../api";
import { Timeline } from "../events";
import {
  Card,
  Command,
  Loaded,
  Notice,
  Page,
  Stat,
  commandLine,
  formatCount,
  formatDuration,
  formatName,
  href,
  plural,
  useNow,
} from "../ui";
import { HolderCard, QueueCard } from "./claims";
import { Deadlocks } from "./deadlocks";
import { type Action, ResignDialog, UnlockDialog } from "./dialogs";
import { History } from "./history";
import { Elapsed, Owner, TruncationNotice } from "./parts";
import { type Lock, type Report, useReport } from "./report";
import { deadlockedLocks, isElection, modeName, modeOf, summarize } from "./summary";

export function LockPage({ name }: { name: string }) {
  const live = useReport(name);
  const [action, setAction] = useState<Action>();
  const lock = useMemo<Lock>(
    () =>
      live.data?.locks[0] ?? {
        lock: name,
        holders: [],
        queue: [],
        permits: 0,
        delayMs: 0,
        atLeastMs: 0,
        atLeastOwner: "",
      },
    [live.data, name],
  );
  const ActionDialog = action?.kind === "resign" ? ResignDialog : UnlockDialog;
  return (
    <Page title={formatName(name)} crumbs={[{ label: "Locks and elections", href: href("locks") }]}>
      <Loaded live={live}>
        {(report) => (
          <div class="stack">
            <Totals lock={lock} report={report} />
            <Deadlocks report={report} />
            <FormerHolderNotices lock={lock} report={report} />
            <TruncationNotice report={report} />
            <HolderCard lock={lock} report={report} onAction={setAction} />
            {lock.queue.length > 0 && <QueueCard lock={lock} report={report} />}
            <History lock={lock} report={report} />
            <Timeline filter={{ lock: name }} subject="Owner" own={name} />
            <Card title="On the command line">
              <div class="stack">
                <Command args={commandLine("locks", [name], ["--watch"])} />
                <Command args={commandLine("locks", [name], ["--past"])} />
                {isElection(lock) && <Command args={commandLine("observe", [name])} />}
              </div>
            </Card>
          </div>
        )}
      </Loaded>
      {action && <ActionDialog lock={lock} holder={action.holder} onClose={() => setAction(undefined)} />}
    </Page>
  );
}

function median(values: number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

function Totals({ lock, report }: { lock: Lock; report: Report }) {
  const { status } = summarize(lock, deadlockedLocks(report.cycles));
  const [holder] = lock.holders;
  const [waiter] = lock.queue;
  const election = isElection(lock);
  const { past } = report;
  return (
    <div class="stats">
      <Stat label="State" value={status.label} tone={status.tone} hint={modeName(modeOf(lock))} />
      <Stat
        label={election ? "Leading for" : "Held for"}
        value={holder ? <Elapsed ms={holder.heldMs} report={report} /> : "–"}
        hint={lock.holders.length > 1 ? `oldest of ${plural(lock.holders.length, "holder")}` : undefined}
      />
      <Stat
        label={election ? "Standby candidates" : "Waiters"}
        value={formatCount(lock.queue.length)}
        hint={
          waiter && (
            <>
              longest wait <Elapsed ms={waiter.waitingMs} report={report} />
            </>
          )
        }
      />
      <Stat
        label="Median hold"
        value={past.length > 0 ? formatDuration(median(past.map(({ heldMs }) => Number(heldMs)))) : "–"}
        hint={past.length > 0 ? `of ${plural(past.length, "past holder")}` : undefined}
      />
    </div>
  );
}

function Remaining({ ms, report }: { ms: Int64; report: Report }) {
  const elapsedMs = Math.max(0, useNow() - report.readAt);
  return <strong>{formatDuration(Math.max(0, Number(ms) - elapsedMs))}</strong>;
}

function FormerHolderNotices({ lock, report }: { lock: Lock; report: Report }) {
  return (
    <>
      {Number(lock.delayMs) > 0 && (
        <Notice tone="warn" title="Lock delay">
          A holder lost its lease. Its place stays empty for another{" "}
          <Remaining ms={lock.delayMs} report={report} />, so that its requests in flight can arrive or time
          out.
        </Notice>
      )}
      {Number(lock.atLeastMs) > 0 && (
        <Notice tone="info" title="Minimum hold time">
          The former holder <Owner owner={lock.atLeastOwner} /> set a minimum hold time. Its place stays empty
          for another <Remaining ms={lock.atLeastMs} report={report} />.
        </Notice>
      )}
    </>
  );
}
