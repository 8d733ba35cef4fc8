// The Activity view's filter, which is kept in the URL.
import { can } from "../api";
import type { EventFilter, EventKind } from "../events";
import { KIND_LABELS } from "../events";
import { href } from "../ui";

const FIELDS = ["kind", "since", "until", "service", "lock", "prefix", "by"] as const;

/** `since` is one of RANGES or a time in ISO 8601, and `until` is such a time. Empty fields select all. */
export type Selection = Record<(typeof FIELDS)[number], string>;

const HOUR_MS = 3_600_000;
export const RANGES = [
  { value: "1h", label: "Last hour", ms: HOUR_MS },
  { value: "24h", label: "24 hours", ms: 24 * HOUR_MS },
  { value: "7d", label: "7 days", ms: 7 * 24 * HOUR_MS },
];

/** The fields that narrow one kind of events. */
export const NAMES = [
  { field: "service", kind: "service", label: "Service" },
  { field: "lock", kind: "lock", label: "Lock" },
  { field: "prefix", kind: "key", label: "Key prefix" },
] as const;

/** A filter that names any other kind is denied. The locks of Consul's API are keys. */
export function readableKinds(): EventKind[] {
  const readable: Record<EventKind, boolean> = {
    service: can("read", "services"),
    lock: can("read", "locks") || can("read", "keys"),
    key: can("read", "keys"),
    cluster: can("read", "cluster"),
    policy: true,
  };
  return (Object.keys(readable) as EventKind[]).filter((kind) => readable[kind]);
}

/** Returns undefined unless the text is a time after 1970. */
export function parseTime(text: string): number | undefined {
  const unixMs = /^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : NaN;
  return unixMs > 0 ? unixMs : undefined;
}

/** Drops invalid values, and the names of kinds that are not selected. */
function normalize(given: Selection): Selection {
  const selection = { ...given };
  if (!Object.hasOwn(KIND_LABELS, selection.kind)) selection.kind = "";
  if (!parseTime(selection.until)) selection.until = "";
  if (!parseTime(selection.since) && !RANGES.some(({ value }) => value === selection.since))
    selection.since = "";
  for (const { field, kind } of NAMES) if (selection.kind && selection.kind !== kind) selection[field] = "";
  return selection;
}

export function selectionOf(query: URLSearchParams): Selection {
  return normalize(Object.fromEntries(FIELDS.map((field) => [field, query.get(field) ?? ""])) as Selection);
}

export function selectionHref(selection: Selection): string {
  const entries = Object.entries(normalize(selection)).filter(([, value]) => value !== "");
  return href("activity", "", Object.fromEntries(entries));
}

export function filterOf(
  { kind, since, until, service, lock, prefix, by }: Selection,
  nowMs: number,
): EventFilter {
  const range = RANGES.find(({ value }) => value === since);
  const untilMs = parseTime(until);
  return {
    kinds: kind ? [kind as EventKind] : [],
    service,
    lock,
    prefix,
    user: by,
    sinceMs: range ? nowMs - range.ms : (parseTime(since) ?? 0),
    // Times are shown in whole seconds, so the range includes its last second.
    untilMs: untilMs ? untilMs + 999 : 0,
  };
}

/** Returns the arguments of the equivalent `holdfast` command. */
export function commandOf(selection: Selection): string[] {
  const option = (field: keyof Selection) => {
    const value = selection[field];
    if (value === "") return [];
    return value.startsWith("-") ? [`--${field}=${value}`] : [`--${field}`, value];
  };
  return ["events", ...FIELDS.flatMap(option)];
}
