import { type Bytes, fromBytes, type Int64, toBytes } from "../api";

const hex = (byte: number) => `\\x${byte.toString(16).padStart(2, "0")}`;
const escapeBytes = (value: Bytes) => Array.from(toBytes(value), hex).join("");

/** Control characters, and the invisible characters that can reorder or disguise a name. */
const unprintable = /[\p{Cc}\u200b\u2028-\u202e\u2066-\u2069\ufeff]/gu;

/** Escapes unprintable characters and invalid UTF-8 as \xNN, and passes the other text through `plain`. */
function escape(value: Bytes, plain: (text: string) => string): string {
  if (typeof value === "string") return plain(value).replace(unprintable, escapeBytes);
  const bytes = toBytes(value);
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const lead = bytes[at] ?? 0;
    const length = lead < 0xc0 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    const character = fromBytes(bytes.subarray(at, at + length));
    text += typeof character === "string" ? escape(character, plain) : hex(lead);
    at += typeof character === "string" ? length : 1;
  }
  return text;
}

/** For a line of text, and for a name that the user can edit or search for. */
export function formatLine(line: Bytes): string {
  return escape(line, (text) => text);
}

/** Also escapes the white space at either end, which would make the name look like another name. */
export function formatName(name: Bytes): string {
  return formatLine(name).replace(/^\s|\s$/g, escapeBytes);
}

/** Like formatLine, but keeps line breaks and tabs. The element needs the class `lines` or `code`. */
export function formatText(text: string): string {
  return text.replaceAll("\r\n", "\n").replace(/[^\n\t]+/g, formatLine).trimEnd();
}

const shellEscapes: Record<string, string> = { "\n": "n", "\r": "r", "\t": "t" };

function escapeForShell(text: string): string {
  return text.replace(/['\\\n\r\t]/g, (character) => `\\${shellEscapes[character] ?? character}`);
}

/** Quotes for a POSIX shell. Unprintable bytes need the $'...' form of bash and zsh. */
export function shellQuote(word: Bytes): string {
  if (typeof word === "string" && /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (typeof word === "string" && formatLine(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  return `$'${escape(word, escapeForShell)}'`;
}

/** Formats a lease, member or cluster ID as the command line prints it. */
export function formatId(id: Int64): string {
  return BigInt(id).toString(16).padStart(16, "0");
}

export function formatCount(count: Int64): string {
  return (typeof count === "string" ? BigInt(count) : count).toLocaleString("en-US");
}

export function plural(count: Int64, noun: string, nouns = `${noun}s`): string {
  return `${formatCount(count)} ${Number(count) === 1 ? noun : nouns}`;
}

export function formatSize(bytes: Int64): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let size = Number(bytes);
  let unit = 0;
  for (; size >= 1024 && unit < units.length - 1; ++unit) size /= 1024;
  return `${size.toFixed(unit > 0 && size < 100 ? 1 : 0)} ${units[unit]}`;
}

export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.floor(ms))} ms`;
  const pair = (count: number, ratio: number, large: string, small: string) =>
    `${Math.floor(count / ratio)} ${large}` + (count % ratio ? ` ${count % ratio} ${small}` : "");
  const seconds = Math.floor(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return pair(seconds, 60, "min", "s");
  if (seconds < 86400) return pair(Math.floor(seconds / 60), 60, "h", "min");
  return pair(Math.floor(seconds / 3600), 24, "d", "h");
}

/** Returns the offset that the browser's time zone has at that time, as UTC or UTC+05:30. */
export function formatZone(unixMs: Int64): string {
  const minutes = -Math.round(new Date(Number(unixMs)).getTimezoneOffset());
  if (minutes === 0) return "UTC";
  const digits = (count: number) => String(Math.floor(count)).padStart(2, "0");
  return `UTC${minutes < 0 ? "-" : "+"}${digits(Math.abs(minutes) / 60)}:${digits(Math.abs(minutes) % 60)}`;
}

/** Formats in the browser's time zone, as 2026-01-31 14:05:09 UTC+01:00. */
export function formatTime(unixMs: Int64): string {
  return `${new Date(Number(unixMs)).toLocaleString("sv-SE")} ${formatZone(unixMs)}`;
}
