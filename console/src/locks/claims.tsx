// The tables of a lock's holders and waiters.

import { useState } from "preact/hooks";
import { can } from "../api";
import {
  Badge,
  Card,
  LeaseLink,
  SearchBox,
  Table,
  WriteButton,
  formatCount,
  formatDuration,
  formatId,
  formatName,
  plural,
  useNow,
} from "../ui";
import type { Action } from "./dialogs";
import { Elapsed, Owner, Unlocked } from "./parts";
import type { Holder, Lock, Report, Waiter } from "./report";
import { isElection, modeName } from "./summary";

interface Props {
  lock: Lock;
  report: Report;
}

/** Shorter tables have no filter. */
const FILTER_FROM_ROWS = 10;
/** Keeps the past holders within reach below a long queue. */
const WAITERS_PER_PAGE = 20;

function useClaimFilter<Claim extends Holder | Waiter>(label: string, claims: Claim[]) {
  const [text, setText] = useState("");
  const wanted = text.toLowerCase();
  const rows = claims.filter((claim) =>
    [claim.owner, claim.value, formatId(claim.lease)].some((field) => field.toLowerCase().includes(wanted)),
  );
  const isOffered = claims.length >= FILTER_FROM_ROWS || text !== "";
  return { rows, box: isOffered ? <SearchBox label={label} value={text} onInput={setText} /> : undefined };
}

function Claimant({ claim }: { claim: Holder | Waiter }) {
  return (
    <>
      <Owner owner={claim.owner} />
      {claim.value !== "" && <div class="mono muted small wrap">{formatName(claim.value)}</div>}
    </>
  );
}

function holderTitle(lock: Lock): string {
  if (isElection(lock)) return "Leader";
  if (lock.permits > 0)
    return `Holders (${formatCount(lock.holders.length)} of ${plural(lock.permits, "permit")})`;
  return lock.holders.length > 1 ? `Holders (${formatCount(lock.holders.length)})` : "Holder";
}

export function HolderCard({ lock, report, onAction }: Props & { onAction: (action: Action) => void }) {
  const { rows, box } = useClaimFilter("Filter holders", lock.holders);
  if (lock.holders.length === 0) {
    const isKept = Number(lock.delayMs) > 0 || Number(lock.atLeastMs) > 0;
    return (
      <Card title={holderTitle(lock)}>
        <p class="muted">
          No client holds this lock.
          {lock.queue.length > 0 &&
            !isKept &&
            " It is reserved for the first waiter, which waits for another lock or for the end of the " +
              "lock pause after a restore."}
        </p>
      </Card>
    );
  }
  const mayResign = isElection(lock) && can("write", "locks", lock.lock);
  const mayUnlock = can("administer", "locks", lock.lock);
  const actions = (holder: Holder) => (
    <div class="row locks-actions">
      {mayResign && (
        <WriteButton small onClick={() => onAction({ kind: "resign", holder })}>
          Ask to resign
        </WriteButton>
      )}
      {mayUnlock && (
        <WriteButton small icon="unlock" onClick={() => onAction({ kind: "unlock", holder })}>
          Unlock
        </WriteButton>
      )}
    </div>
  );
  return (
    <Card title={holderTitle(lock)} actions={box} flush>
      <Table
        label="Holders"
        rows={rows}
        rowKey={(holder) => String(holder.token)}
        rowTone={(holder) => (holder.unlockedBy !== "" || holder.askedToResign ? "warn" : undefined)}
        empty="No holder matches the filter."
        columns={[
          { header: "Token", cell: (holder) => <span class="mono">{holder.token}</span> },
          {
            header: "Owner",
            cell: (holder) => (
              <>
                <Claimant claim={holder} />
                <HolderNotes holder={holder} />
              </>
            ),
          },
          { header: "Mode", secondary: true, cell: (holder) => modeName(holder.mode) },
          { header: "Lease", secondary: true, cell: (holder) => <LeaseLink id={holder.lease} /> },
          {
            header: "Held for",
            numeric: true,
            cell: (holder) => <Elapsed ms={holder.heldMs} report={report} />,
          },
          ...(mayResign || mayUnlock ? [{ header: "", cell: actions }] : []),
        ]}
      />
    </Card>
  );
}

function HolderNotes({ holder }: { holder: Holder }) {
  return (
    <>
      {holder.unlockedBy !== "" && (
        <>
          <Unlocked holder={holder} />
          <div class="muted small">The lock is released when the lease expires.</div>
        </>
      )}
      {holder.askedToResign && (
        <div class="small">
          Asked to resign
          {holder.successor !== "" && (
            <>
              {" "}
              in favor of <Owner owner={holder.successor} />
            </>
          )}
        </div>
      )}
      {Number(holder.atLeastMs) > 0 && (
        <div class="muted small">Minimum hold time: {formatDuration(Number(holder.atLeastMs))} left</div>
      )}
    </>
  );
}

export function QueueCard({ lock, report }: Props) {
  const { rows, box } = useClaimFilter("Filter the queue", lock.queue);
  const elapsedMs = Math.max(0, useNow() - report.readAt);
  const longestMs = Math.max(1, Number(lock.queue[0]?.waitingMs) + elapsedMs);
  const deadlocked = new Set(
    report.cycles.flatMap(({ waits }) =>
      waits.filter((wait) => wait.lock === lock.lock).map((wait) => wait.lease),
    ),
  );
  const waiting = (waiter: Waiter) => (
    <div class="locks-waiting">
      <span class="locks-track" aria-hidden="true">
        <span
          class="locks-waited"
          style={{ width: `${(100 * (Number(waiter.waitingMs) + elapsedMs)) / longestMs}%` }}
        />
      </span>
      <Elapsed ms={waiter.waitingMs} report={report} />
    </div>
  );
  const owner = (waiter: Waiter) => (
    <>
      <Claimant claim={waiter} /> {deadlocked.has(waiter.lease) && <Badge tone="bad">Deadlock</Badge>}
    </>
  );
  const title = isElection(lock) ? "Standby candidates" : "Queue";
  return (
    <Card title={`${title} (${formatCount(lock.queue.length)})`} actions={box} flush>
      <Table
        label={title}
        limit={WAITERS_PER_PAGE}
        rows={rows}
        rowKey={(waiter) => String(waiter.lease)}
        rowTone={(waiter) => (deadlocked.has(waiter.lease) ? "bad" : undefined)}
        empty="No waiter matches the filter."
        columns={[
          { header: "Position", cell: (waiter) => <span class="mono">{waiter.position}</span> },
          { header: "Owner", cell: owner },
          { header: "Mode", secondary: true, cell: (waiter) => modeName(waiter.mode) },
          { header: "Lease", secondary: true, cell: (waiter) => <LeaseLink id={waiter.lease} /> },
          { header: "Waiting for", numeric: true, cell: waiting },
        ]}
      />
    </Card>
  );
}
