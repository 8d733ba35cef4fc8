// Converts a value to the contents of a text area and back. Only the edited bytes change.

import { diffLines } from "./diff";
import { BOM, decodeText, encodeText, hexRows, isBinary, parseHex, splitLines } from "./encoding";

/**
 * A text area turns CRLF and CR into LF, so `text` has only LF and no byte order mark. `original` is the
 * exact text, from which both are restored.
 */
export type Editable = { format: "text"; text: string; original: string } | { format: "bytes"; text: string };

/** Returns the bytes format if the value is not valid UTF-8. */
export function toEditable(value: Uint8Array, format = isBinary(value) ? "bytes" : "text"): Editable {
  const original = format === "text" ? decodeText(value) : undefined;
  if (original === undefined) return { format: "bytes", text: hexRows(value).join("\n") };
  return { format: "text", text: withoutBom(original).replace(/\r\n?/g, "\n"), original };
}

/** Returns undefined if the hexadecimal digits are malformed. */
export function fromEditable(editable: Editable): Uint8Array | undefined {
  if (editable.format === "bytes") return parseHex(editable.text);
  const { text, original } = editable;
  return encodeText((original.startsWith(BOM) ? BOM : "") + restoreEndings(text, withoutBom(original)));
}

function withoutBom(text: string): string {
  return text.startsWith(BOM) ? text.slice(1) : text;
}

/** A kept or edited line gets its original ending, and an inserted line gets the ending of the line above. */
function restoreEndings(text: string, original: string): string {
  const endings = original.match(/\r\n|\r|\n/g) ?? [];
  let ending = endings[0] ?? "\n";
  if (endings.every((other) => other === ending)) return text.replaceAll("\n", ending);

  const lines: string[] = [];
  const append = (line: string, originalEnding = ending) => {
    // The LF of an empty line would merge with a preceding CR into a single line break.
    const merges = line === "\n" && ending === "\r" && originalEnding === "\n";
    ending = merges ? "\r\n" : originalEnding;
    lines.push(line.replace("\n", ending));
  };
  let position = 0;
  const { blocks } = diffLines(splitLines(original.replace(/\r\n?/g, "\n")), splitLines(text));
  for (const { same, removed, added } of blocks) {
    for (const line of same) append(line, endings[position++]);
    const replaced = endings.slice(position, position + removed.length);
    for (const [i, line] of added.entries()) append(line, replaced[i]);
    position += removed.length;
  }
  return lines.join("");
}
