// Line-by-line comparison that takes a bounded time.

import { diffArrays } from "diff";

const TIMEOUT_MS = 300;
const CONTEXT_LINES = 3;

/** Lines that are the same on both sides, followed by lines that were replaced. Any part can be empty. */
export interface Block {
  same: string[];
  removed: string[];
  added: string[];
}

/** If the search for a minimal diff times out, one block replaces everything between the common ends. */
export function diffLines(before: string[], after: string[]): { blocks: Block[]; minimal: boolean } {
  const { start, end } = commonEnds(before, after);
  const removed = before.slice(start, before.length - end);
  const added = after.slice(start, after.length - end);
  const isTrivial = removed.length === 0 || added.length === 0;
  const changes = isTrivial ? undefined : diffArrays(removed, added, { timeout: TIMEOUT_MS });

  let block: Block = { same: before.slice(0, start), removed: [], added: [] };
  const blocks = [block];
  if (!changes) Object.assign(block, { removed, added });
  for (const change of changes ?? []) {
    if (change.added) block.added = block.added.concat(change.value);
    else if (change.removed) block.removed = block.removed.concat(change.value);
    else blocks.push((block = { same: change.value, removed: [], added: [] }));
  }
  blocks.push({ same: before.slice(before.length - end), removed: [], added: [] });
  return { blocks, minimal: isTrivial || changes !== undefined };
}

/** Returns the lengths of the common prefix and of the common suffix, which do not overlap. */
export function commonEnds(a: ArrayLike<string>, b: ArrayLike<string>): { start: number; end: number } {
  const shorter = Math.min(a.length, b.length);
  let start = 0;
  while (start < shorter && a[start] === b[start]) start++;
  let end = 0;
  while (start + end < shorter && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  return { start, end };
}

/** A row of a unified diff. `counterpart` of a changed line is the matching line on the other side. */
export type Row =
  | { kind: "same" | "removed" | "added"; text: string; number: number; counterpart?: string | undefined }
  | { kind: "skipped"; count: number };

export function* unifiedRows(blocks: Block[]): Generator<Row> {
  let before = 0;
  let after = 0;
  for (const [index, { same, removed, added }] of blocks.entries()) {
    const head = index > 0 ? CONTEXT_LINES : 0;
    const tail = index < blocks.length - 1 ? CONTEXT_LINES : 0;
    const skipped = same.length - head - tail;
    for (const [i, text] of same.entries()) {
      if (skipped < 2 || i < head || i >= head + skipped) yield { kind: "same", text, number: after + i + 1 };
      else if (i === head) yield { kind: "skipped", count: skipped };
    }
    before += same.length;
    after += same.length;
    for (const [i, text] of removed.entries()) {
      yield { kind: "removed", text, number: ++before, counterpart: added[i] };
    }
    for (const [i, text] of added.entries()) {
      yield { kind: "added", text, number: ++after, counterpart: removed[i] };
    }
  }
}
