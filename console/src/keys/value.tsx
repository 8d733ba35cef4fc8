// Shows a value as text, JSON or bytes.

import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Button } from "../ui";
import { decodeText, formatJson, hexDump, isBinary, isJson, isJsonDocument } from "./encoding";

export type Format = "text" | "json" | "bytes";

export const FORMAT_LABELS = { text: "Text", json: "JSON", bytes: "Bytes" };

// How much is rendered at first, and how much each click on "Show more" adds.
const TEXT_STEP = 32_768;
const JSON_TOKENS_STEP = 4000;
const BYTES_STEP = 4096;
const MAX_MARKS = 2000;

const INVISIBLE = /((?![\t\n\u200d])[\p{Cc}\p{Cf}\u2028\u2029])/u;
const INVISIBLE_NAMES: Record<string, string> = { "\0": "NUL", "\r": "CR", "\ufeff": "BOM" };

/** Returns the formats in which the value can be shown, and the most suitable format. */
export function formatsOf(value: Uint8Array): { formats: Format[]; preferred: Format } {
  const text = decodeText(value);
  if (text === undefined) return { formats: ["bytes"], preferred: "bytes" };
  if (!isJson(text)) return { formats: ["text", "bytes"], preferred: isBinary(value) ? "bytes" : "text" };
  return { formats: ["text", "json", "bytes"], preferred: isJsonDocument(value) ? "json" : "text" };
}

/** Renders text with a label in place of each invisible character. */
export function VisibleText({ text }: { text: string }) {
  const parts = text.split(INVISIBLE);
  const marked = parts.slice(0, 2 * MAX_MARKS).map((part, i) => {
    if (i % 2 === 0) return part;
    const code = (part.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
    const endsLine = part === "\r" && !parts[i + 1]?.startsWith("\n") && (parts[i + 1] || parts[i + 2]);
    return [<span class="keys-mark">{INVISIBLE_NAMES[part] ?? `U+${code}`}</span>, endsLine && "\n"];
  });
  return <>{[marked, parts.slice(2 * MAX_MARKS).join("")]}</>;
}

/** Returns the first `limit` items, and whether there are more. */
export function take<T>(items: Iterable<T>, limit: number): { taken: T[]; more: boolean } {
  const taken: T[] = [];
  for (const item of items) {
    if (taken.length === limit) return { taken, more: true };
    taken.push(item);
  }
  return { taken, more: false };
}

function render(value: Uint8Array, format: Format, steps: number): [ComponentChildren, boolean] {
  if (format === "bytes") {
    return [hexDump(value.subarray(0, steps * BYTES_STEP)), value.length > steps * BYTES_STEP];
  }
  const text = decodeText(value) ?? "";
  if (format === "text") {
    return [<VisibleText text={text.slice(0, steps * TEXT_STEP)} />, text.length > steps * TEXT_STEP];
  }
  const { taken, more } = take(formatJson(text), steps * JSON_TOKENS_STEP);
  return [taken.map((token) => <span class={`keys-json-${token.kind}`}>{token.text}</span>), more];
}

export function Value({ label, value, format }: { label: string; value: Uint8Array; format: Format }) {
  const [steps, setSteps] = useState(1);
  const [content, more] = useMemo(() => render(value, format, steps), [value, format, steps]);
  if (value.length === 0) return <p class="keys-placeholder">The value is empty.</p>;
  return (
    <div>
      <pre class={`keys-value keys-value-${format}`} role="group" aria-label={label} tabIndex={0}>
        {content}
      </pre>
      {more && <ShowMore what="value" onClick={() => setSteps(steps + 1)} />}
    </div>
  );
}

export function ShowMore({ what, onClick }: { what: string; onClick: () => void }) {
  return (
    <div class="row keys-more">
      <span class="muted small">Only the start of the {what} is shown.</span>
      <Button small onClick={onClick}>
        Show more
      </Button>
    </div>
  );
}

export function download(name: string, value: Uint8Array): void {
  const url = URL.createObjectURL(new Blob([value.slice()], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  URL.revokeObjectURL(url);
}
