// The past holders of a lock, as a timeline and as a table.

import {
  Age, Badge, Card, Table, type Tone, formatDuration, formatLine, formatName, formatTime, formatZone, useNow,
} from "../ui";
import { Owner, Unlocked, ownerName } from "./parts";
import type { Lock, PastHolder, Report } from "./report";
import { modeName } from "./summary";

const OUTCOMES: Record<PastHolder["ending"] | "failed" | "lostContact", { label: string; tone: Tone }> = {
  released: { label: "Released", tone: "ok" },
  lost: { label: "Lease ended", tone: "warn" },
  freed: { label: "Freed", tone: "bad" },
  failed: { label: "Failed", tone: "bad" },
  lostContact: { label: "Lost contact", tone: "bad" },
};
const MAX_CURRENT_HOLDERS = 10;
const TICKS = [0, 0.25, 0.5, 0.75, 1];

/** One wait and the hold that followed it, in Unix milliseconds. */
interface Span {
  token: string;
  owner: string;
  queuedAt: number;
  grantedAt: number;
  endedAt: number;
  state: "released" | "interrupted" | "current";
}

interface Props {
  lock: Lock;
  report: Report;
}

function outcomeOf({ ending, reason }: PastHolder) {
  return OUTCOMES[reason && reason.kind !== "finished" ? reason.kind : ending];
}

export function History({ lock, report }: Props) {
  if (report.past.length === 0) {
    return (
      <Card title="Past holders">
        <p class="muted">No past holder is recorded. The cluster keeps the last 20 holders of each lock.</p>
      </Card>
    );
  }
  const owner = (past: PastHolder) => (
    <>
      <Owner owner={past.owner} />
      {past.once !== "" && (
        <div class="muted small wrap">
          Run <bdi>{formatName(past.once)}</bdi>
        </div>
      )}
      {past.unlockedBy !== "" && <Unlocked holder={past} />}
      {past.reason?.text && (
        <div class="small wrap">
          <bdi>{formatLine(past.reason.text)}</bdi>
        </div>
      )}
    </>
  );
  return (
    <Card title="Past holders" flush>
      <Timeline lock={lock} report={report} />
      <Table
        label="Past holders"
        rows={report.past}
        rowKey={(past) => String(past.token)}
        columns={[
          { header: "Token", secondary: true, cell: (past) => <span class="mono">{past.token}</span> },
          { header: "Owner", cell: owner },
          { header: "Mode", secondary: true, cell: (past) => modeName(past.mode) },
          { header: "Waited", numeric: true, cell: (past) => formatDuration(Number(past.waitedMs)) },
          { header: "Held", numeric: true, cell: (past) => formatDuration(Number(past.heldMs)) },
          {
            header: "Ended",
            numeric: true,
            secondary: true,
            cell: (past) => <Age sinceMs={past.endedMs} suffix=" ago" />,
          },
          {
            header: "Outcome",
            cell: (past) => <Badge tone={outcomeOf(past).tone}>{outcomeOf(past).label}</Badge>,
          },
        ]}
      />
    </Card>
  );
}

function spansOf({ lock, report }: Props, now: number): Span[] {
  const past = report.past.map((holder): Span => {
    const endedAt = Number(holder.endedMs);
    const grantedAt = endedAt - Number(holder.heldMs);
    const queuedAt = grantedAt - Number(holder.waitedMs);
    const state = outcomeOf(holder) === OUTCOMES.released ? "released" : "interrupted";
    return { token: String(holder.token), owner: holder.owner, queuedAt, grantedAt, endedAt, state };
  });
  const current = lock.holders.slice(0, MAX_CURRENT_HOLDERS).map(({ token, owner, heldMs }): Span => {
    // This estimate uses the browser's clock, and must not precede the grant of a lower token.
    const earlier = past.filter((span) => BigInt(span.token) < BigInt(token)).map((span) => span.grantedAt);
    const grantedAt = Math.max(report.readAt - Number(heldMs), ...earlier);
    const endedAt = Math.max(now, grantedAt);
    return { token: String(token), owner, queuedAt: grantedAt, grantedAt, endedAt, state: "current" };
  });
  return [...past.reverse(), ...current];
}

function Timeline({ lock, report }: Props) {
  const spans = spansOf({ lock, report }, Math.max(useNow(), report.readAt));
  const start = Math.min(...spans.map((span) => span.queuedAt));
  const length = Math.max(1, ...spans.map((span) => span.endedAt - start));
  const percent = (ms: number) => `${((100 * ms) / length).toFixed(2)}%`;
  const place = (from: number, to: number) => ({ left: percent(from - start), width: percent(to - from) });
  const bars = ({ token, queuedAt, grantedAt, endedAt, state }: Span) => [
    grantedAt > queuedAt && (
      <span
        key={`waited ${token}`}
        class="locks-waited"
        style={place(queuedAt, grantedAt)}
        title={`Waited ${formatDuration(grantedAt - queuedAt)}`}
      />
    ),
    <span
      key={token}
      class={`locks-held locks-${state}`}
      style={place(grantedAt, endedAt)}
      title={`Token ${token}: held for ${formatDuration(endedAt - grantedAt)} from ${formatTime(grantedAt)}`}
    />,
  ];
  return (
    <div
      class="locks-timeline"
      role="img"
      aria-label="Timeline of the holders. The following table lists the past holders."
    >
      {[...new Set(spans.map((span) => span.owner))].map((owner) => (
        <div class="locks-lane" key={owner}>
          <span class="truncate small" title={ownerName(owner)}>
            {ownerName(owner)}
          </span>
          <span class="locks-track">{spans.filter((span) => span.owner === owner).flatMap(bars)}</span>
        </div>
      ))}
      <div class="locks-lane">
        <span />
        <span class="locks-axis muted small">
          {TICKS.map((tick) => (
            <span key={tick}>{tickLabel(start + tick * length, length)}</span>
          ))}
        </span>
      </div>
      <div class="locks-legend row muted small">
        <span>
          <i class="locks-waited" /> Waiting
        </span>
        <span>
          <i class="locks-held" /> Held
        </span>
        <span>
          <i class="locks-held locks-interrupted" /> Failed, lost or freed
        </span>
        <span>
          <i class="locks-held locks-current" /> Still held
        </span>
        <span>Times are in {formatZone(start + length)}</span>
      </div>
    </div>
  );
}

function tickLabel(unixMs: number, lengthMs: number): string {
  const time = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" } as const;
  const detail =
    lengthMs > 43_200_000 ? ({ month: "short", day: "numeric" } as const) : ({ second: "2-digit" } as const);
  return new Date(unixMs).toLocaleString(undefined, { ...time, ...detail });
}
