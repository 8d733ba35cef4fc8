// Reads one page of the timeline, and keeps the first page current.
import { useMemo } from "preact/hooks";
import { collect, type Collected, type Live, read, type Schemas, scopes, useLive } from "../api";

export type Event = Schemas["Events.Event"];
export type EventFilter = Schemas["Events.Filter"];
export type EventKind = Schemas["Events.Kind"];

export interface EventPage extends Collected<Event> {
  complete: Schemas["Events.Retention"][];
  newest: string;
}

interface Query {
  filter: EventFilter;
  limit: number;
  cursor: string;
}

const POLL_MS = 2000;
/** A filter that matches few events can take many requests. After this time, the page ends early. */
const SEARCH_MS = 3000;

async function readEvents({ filter, limit, cursor }: Query, after: string, signal: AbortSignal) {
  let first: Omit<EventPage, keyof Collected<Event>> | undefined;
  const found = await collect(
    async (page) => {
      const list = await read("events/list", { filter, after, page }, signal);
      first ??= { complete: list.complete, newest: list.newest };
      return [list.events, list.page];
    },
    { limit, cursor, withinMs: SEARCH_MS },
  );
  return { complete: [], newest: "", ...first, ...found } satisfies EventPage;
}

/** Reads only the new events if they fit on the page. Otherwise the page needs a new cursor. */
async function update(query: Query, known: EventPage, signal: AbortSignal): Promise<EventPage> {
  const added = await readEvents(query, known.newest, signal);
  const items = [...added.items, ...known.items];
  if (added.next !== "" || items.length > query.limit) return readEvents(query, "", signal);
  return { ...added, items, next: known.next };
}

/** Only the first page receives new events, and only while it is not paused. */
export function useEvents(query: Query, paused: boolean): Live<EventPage> {
  const readable = (["services", "locks", "keys", "cluster"] as const).map((kind) => scopes("read", kind));
  const identity = JSON.stringify([query, readable]);
  const cache = useMemo<{ page?: EventPage }>(() => ({}), [identity]);
  const load = async (signal: AbortSignal) => {
    const known = cache.page;
    if (known && (paused || query.cursor !== "")) return known;
    // A restored cluster can reject the known position, so the attempt after a failure starts afresh.
    cache.page = undefined;
    cache.page = await (known ? update(query, known, signal) : readEvents(query, "", signal));
    return cache.page;
  };
  return useLive(load, [identity], { everyMs: POLL_MS });
}
