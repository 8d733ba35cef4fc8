// Small pieces that the list of locks and the page of one lock share.

import type { Int64 } from "../api";
import { Age, Notice, formatCount, formatName, href } from "../ui";
import type { Report } from "./report";

export function ownerName(owner: string): string {
  return owner === "" ? "(no owner)" : formatName(owner);
}

export function Owner({ owner }: { owner: string }) {
  return <bdi class={owner === "" ? "muted" : "wrap"}>{ownerName(owner)}</bdi>;
}

export function LockLink({ name }: { name: string }) {
  return (
    <a class="mono wrap" href={href("locks", name)}>
      <bdi>{formatName(name)}</bdi>
    </a>
  );
}

/** A duration that was `ms` when the report was read, and keeps growing. */
export function Elapsed({ ms, report }: { ms: Int64; report: Report }) {
  return <Age sinceMs={report.readAt - Number(ms)} />;
}

export function TruncationNotice({ report }: { report: Report }) {
  if (!report.truncated) return null;
  return (
    <Notice tone="info" title="This list is incomplete">
      The console shows the first {formatCount(report.claims)} holders and waiters. The command line lists all
      of them.
    </Notice>
  );
}

export function Unlocked({ holder }: { holder: { unlockedBy: string; unlockedWhy: string } }) {
  return (
    <div class="small wrap">
      Unlocked by <Owner owner={holder.unlockedBy} />
      {holder.unlockedWhy !== "" && (
        <>
          : <bdi>{formatName(holder.unlockedWhy)}</bdi>
        </>
      )}
    </div>
  );
}
