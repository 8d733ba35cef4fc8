// Shows the differences between two values as a unified diff.

import { useMemo, useState } from "preact/hooks";
import { formatCount, plural } from "../ui";
import { commonEnds, diffLines, type Row, unifiedRows } from "./diff";
import { decodeText, hexRows, isBinary, sameBytes, splitLines } from "./encoding";
import { ShowMore, take, VisibleText } from "./value";

const ROWS_STEP = 300;
const LINE_STEP = 2000;
const LINE_CONTEXT = 200;
const SIGNS = { same: " ", removed: "−", added: "+" };

/** A side has no value if the key does not exist. */
export interface Side {
  label: string;
  value: Uint8Array | undefined;
}

function compare(before: Uint8Array = new Uint8Array(), after: Uint8Array = new Uint8Array()) {
  const binary = isBinary(before) || isBinary(after);
  const lines = (value: Uint8Array) => (binary ? hexRows(value) : splitLines(decodeText(value) ?? ""));
  const endsWithNewline = (value: Uint8Array) => value.at(-1) === 10 || value.at(-1) === 13;
  return {
    ...diffLines(lines(before), lines(after)),
    same: sameBytes(before, after),
    marksEnd: !binary && endsWithNewline(before) !== endsWithNewline(after),
  };
}

export function Comparison({ before, after }: { before: Side; after: Side }) {
  const [steps, setSteps] = useState(1);
  const diff = useMemo(() => compare(before.value, after.value), [before.value, after.value]);
  const { taken, more } = useMemo(() => take(unifiedRows(diff.blocks), steps * ROWS_STEP), [diff, steps]);
  const isCut = taken.some((row) => row.kind !== "skipped" && row.text.length > steps * LINE_STEP);
  const bothExist = before.value !== undefined && after.value !== undefined;
  return (
    <div>
      <div class="keys-diff" role="group" aria-label="Differences">
        <div class="row keys-diff-legend">
          <Legend sign={SIGNS.removed} tone="bad" side={before} />
          <Legend sign={SIGNS.added} tone="ok" side={after} />
        </div>
        {diff.same ? (
          <p class="keys-diff-skipped">{bothExist ? "The values are identical." : "The value is empty."}</p>
        ) : (
          <div class="keys-diff-rows" role="group" aria-label="Lines" tabIndex={0}>
            {taken.map((row) => (
              <Line row={row} limit={steps * LINE_STEP} marksEnd={diff.marksEnd && bothExist} />
            ))}
          </div>
        )}
      </div>
      {!diff.minimal && (
        <p class="muted small keys-more">
          The values differ too much to match their lines, so unchanged lines may be shown as replaced.
        </p>
      )}
      {!diff.same && (more || isCut) && <ShowMore what="diff" onClick={() => setSteps(steps * 2)} />}
    </div>
  );
}

function Legend({ sign, tone, side }: { sign: string; tone: string; side: Side }) {
  return (
    <span class={`tone-${tone}`}>
      <b>{sign}</b> {side.label}
      {side.value === undefined && " (no key)"}
    </span>
  );
}

function Line({ row, limit, marksEnd }: { row: Row; limit: number; marksEnd: boolean }) {
  if (row.kind === "skipped") return <p class="keys-diff-skipped">{plural(row.count, "unchanged line")}</p>;
  const Text = ({ same: "span", removed: "del", added: "ins" } as const)[row.kind];
  const { head, changed, tail } = splitAtChange(row.text, row.counterpart, limit);
  return (
    <div class={`keys-diff-line keys-diff-${row.kind}`}>
      <span class="keys-diff-number">{formatCount(row.number)}</span>
      <span class="keys-diff-sign">{SIGNS[row.kind]}</span>
      <Text>
        <VisibleText text={head} />
        {changed && (
          <mark>
            <VisibleText text={changed} />
          </mark>
        )}
        <VisibleText text={tail} />
        {marksEnd && !/[\r\n]$/.test(row.text) && <span class="keys-mark">no final newline</span>}
      </Text>
    </div>
  );
}

/** Splits a line around the words that differ from its counterpart, and shortens a line above `limit`. */
function splitAtChange(line: string, counterpart: string | undefined, limit: number) {
  const text = line.replace(/\n$/, "");
  const cut = (part: string, length: number) => (part.length > length ? part.slice(0, length) + "…" : part);
  if (counterpart === undefined) return { head: cut(text, limit), changed: "", tail: "" };

  const common = commonEnds(text, counterpart.replace(/\n$/, ""));
  const isInWord = (index: number) => /[\w\ud800-\udfff]/.test(text.charAt(index));
  let [start, end] = [common.start, text.length - common.end];
  while (common.start - start < 30 && isInWord(start - 1)) start--;
  while (end - (text.length - common.end) < 30 && isInWord(end)) end++;
  const [head, changed, tail] = [text.slice(0, start), text.slice(start, end), text.slice(end)];
  if (text.length <= limit) return { head, changed, tail };
  const shortHead = head.length > LINE_CONTEXT ? "…" + head.slice(-LINE_CONTEXT) : head;
  return { head: shortHead, changed: cut(changed, limit), tail: cut(tail, LINE_CONTEXT) };
}
