// Reads one page of the timeline, and keeps the first page current.
import { useMemo } from "preact/hooks";
import { collect, type Collected, type Live, read, type Schemas, scopes, useLive } from "../api";
import { Store, useStore } from "../api/store";

export type Event = Schemas["Events.Event"];
export type EventFilter = Schemas["Events.Filter"];
export type EventKind = Schemas["Events.Kind"];

export const isKeyChange = ({ type }: Event) => type === "keyPut" || type === "keyDeleted";

export interface EventPage extends Collected<Event> {
  complete: Schemas["Events.Retention"][];
  newest: string;
}

interface Query {
  filter: EventFilter;
  limit: number;
  cursor: string;
  /** Lets the member fold repeated changes of keys. */
  fold: boolean;
}

/** A search that needs more than one request, because its filter matches few events. */
export interface Search {
  found: Event[];
  elapsedMs: number;
  /** Ends the page at the position that the search has reached. */
  stop: () => void;
}

const POLL_MS = 2000;
/** After this time, the page ends early, so that an unattended tab does not keep the member busy. */
const SEARCH_MS = 30_000;

interface Reading {
  signal: AbortSignal;
  report: (search: Search) => void;
}

async function readEvents(query: Query, after: string, { signal, report }: Reading) {
  const { filter, limit, cursor, fold } = query;
  const startedAt = performance.now();
  let stopped = false;
  const shouldContinue = (found: Event[]) => {
    const elapsedMs = performance.now() - startedAt;
    report({ found, elapsedMs, stop: () => (stopped = true) });
    return !stopped && elapsedMs < SEARCH_MS;
  };
  let first: Omit<EventPage, keyof Collected<Event>> | undefined;
  const found = await collect(
    async (page) => {
      const list = await read("events/list", { filter, after, page, fold }, signal);
      first ??= { complete: list.complete, newest: list.newest };
      return [list.events, list.page];
    },
    { limit, cursor, shouldContinue },
  );
  return { complete: [], newest: "", ...first, ...found } satisfies EventPage;
}

/** A restore raises the revision, which is the second number in `newest`, by a million or more. */
function wasRestored(before: EventPage, after: EventPage): boolean {
  const revision = ({ newest }: EventPage) => Number(newest.split(".")[1]);
  return revision(after) - revision(before) > 500_000;
}

/** Reads only the new events if they fit on the page and cannot belong to a folded event. */
async function update(query: Query, known: EventPage, reading: Reading): Promise<EventPage> {
  const quiet = { ...reading, report: () => undefined };
  const added = await readEvents({ ...query, fold: false }, known.newest, quiet);
  if (wasRestored(known, added)) return readEvents(query, "", reading);
  const items = [...added.items, ...known.items];
  // A time of 0 means only that no new event is missing.
  const complete = added.complete.map((kept, index) =>
    Number(kept.sinceMs) > 0 ? kept : (known.complete[index] ?? kept),
  );
  const needsFolding = query.fold && added.items.some(isKeyChange);
  if (added.next === "" && items.length <= query.limit && !needsFolding)
    return { ...added, items, complete, next: known.next };
  // The search finds most of these events again, so they stay on the page in the meantime.
  const found = needsFolding ? known.items : items.slice(0, query.limit);
  return readEvents(query, "", { ...reading, report: (search) => reading.report({ ...search, found }) });
}

/** Only the first page receives new events, and only while it is not paused. */
export function useEvents(query: Query, paused: boolean): { live: Live<EventPage>; search?: Search } {
  const readable = (["services", "locks", "keys", "cluster"] as const).map((kind) => scopes("read", kind));
  const identity = JSON.stringify([query, readable]);
  const cache = useMemo<{ page?: EventPage }>(() => ({}), [identity]);
  const progress = useMemo(() => new Store<Search | undefined>(undefined), [identity]);
  const load = async (signal: AbortSignal) => {
    const known = cache.page;
    if (known && (paused || query.cursor !== "")) return known;
    // The cluster may have been replaced during a failure, so the next attempt starts afresh.
    cache.page = undefined;
    const reading = { signal, report: (search: Search) => progress.set(search) };
    try {
      cache.page = await (known ? update(query, known, reading) : readEvents(query, "", reading));
      return cache.page;
    } finally {
      // The partial result stays until useLive has stored the page, which keeps the table mounted.
      setTimeout(() => progress.set(undefined));
    }
  };
  return { live: useLive(load, [identity], { everyMs: POLL_MS }), search: useStore(progress) };
}
