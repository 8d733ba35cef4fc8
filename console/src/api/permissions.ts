// Mirrors the member's permission checks, so that the console offers only what will be allowed.
import { binaryString, fromBytes, toBytes } from "./bytes";
import { session } from "./session";
import type { Bytes, Schemas } from "./types";

export type Kind = Schemas["Auth.Kind"];
export type Access = "read" | "write" | "administer";

/** Both bounds are binary strings. `end` is exclusive. */
interface Range {
  begin: string;
  end: string;
}

/** Sorts after every binary string. */
const unbounded = "\u0100";

const binary = (name: Bytes) => binaryString(toBytes(name));
const bytes = (name: string) => fromBytes(Uint8Array.from(name, (character) => character.charCodeAt(0)));

function prefixEnd(prefix: string): string {
  const stem = prefix.replace(/\xff+$/, "");
  return stem ? stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1) : unbounded;
}

/** Returns the permitted ranges in order. Ranges that overlap or touch are merged. */
function permitted(access: Access, kind: Kind): Range[] {
  const { rights, readOnly } = session.value;
  if (readOnly && access !== "read") return [];
  if (!rights) return [{ begin: "", end: unbounded }];
  const ranges = rights
    .filter((right) => right.kind === kind && right[access])
    .map((right) => ({ begin: binary(right.begin), end: binary(right.end) || unbounded }))
    .sort((a, b) => (a.begin < b.begin ? -1 : 1));
  const merged: Range[] = [];
  for (const range of ranges) {
    const last = merged.at(-1);
    if (!last || last.end < range.begin) merged.push(range);
    else if (last.end < range.end) last.end = range.end;
  }
  return merged;
}

/** Without a name, returns whether the access is allowed on any name. */
export function can(access: Access, kind: Kind, name?: Bytes): boolean {
  const ranges = permitted(access, kind);
  if (name === undefined) return ranges.length > 0;
  const wanted = binary(name);
  return ranges.some(({ begin, end }) => begin <= wanted && wanted < end);
}

export function canPrefix(access: Access, kind: Kind, prefix: Bytes): boolean {
  const first = binary(prefix);
  return permitted(access, kind).some(({ begin, end }) => begin <= first && prefixEnd(first) <= end);
}

function toKeyRange({ begin, end }: Range): Schemas["KeyRange"] {
  if (end === prefixEnd(begin)) return { prefix: bytes(begin) };
  if (end === `${begin}\0`) return { key: bytes(begin) };
  return { begin: bytes(begin), end: end === unbounded ? "" : bytes(end) };
}

/** Returns the range as a prefix or a single name if possible. An empty `end` is unbounded. */
export function keyRangeOf(begin: Bytes, end: Bytes): Schemas["KeyRange"] {
  return toKeyRange({ begin: binary(begin), end: binary(end) || unbounded });
}

/** Returns the places where a user can start: prefixes, single names and other ranges. */
export function scopes(access: Access, kind: Kind): Schemas["KeyRange"][] {
  return permitted(access, kind).map(toKeyRange);
}
