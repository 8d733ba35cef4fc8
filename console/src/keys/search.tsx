// The keys whose names contain a text.

import { useEffect, useRef, useState } from "preact/hooks";
import { read, useLive } from "../api";
import { Button, formatCount, Loaded, Pager, usePages } from "../ui";
import { folderHref, formatKey, fromKey, type Key, keyHref, type Query, type Selection } from "./key";
import { isSame, type Item, ItemLink, PAGE_SIZE, POLL_MS, toItem } from "./tree";

/** A search that needs more requests is too expensive to repeat automatically. */
const MAX_POLLED_REQUESTS = 2;
const REPEAT = "Search again";

interface Found {
  cursor: string;
  items: Item[];
  next: string;
  requests: number;
}

interface SearchProps {
  text: string;
  folder: Key;
  home: Key;
  selection: Selection;
  /** The parameters that keep the search open. */
  query: Query;
}

export function SearchResults({ text, folder, home, selection, query }: SearchProps) {
  const pages = usePages();
  const [partial, setPartial] = useState<Found>();
  // Reconnections also start a load, and must not repeat an expensive search.
  const expensive = useRef<Found | undefined>(undefined);
  const live = useLive(
    async (signal) => {
      if (expensive.current?.cursor === pages.cursor) return expensive.current;
      const search = { prefix: fromKey(folder), text, ignoreCase: true };
      const found: Found = { cursor: pages.cursor, items: [], next: pages.cursor, requests: 0 };
      do {
        const page = { cursor: found.next, limit: PAGE_SIZE - found.items.length };
        const listing = await read("config/search", { ...search, page }, signal);
        found.items = found.items.concat(listing.entries.map(toItem));
        found.next = listing.page?.next ?? "";
        found.requests++;
        setPartial({ ...found });
      } while (found.next !== "" && found.items.length < PAGE_SIZE);
      setPartial(undefined);
      if (found.requests > MAX_POLLED_REQUESTS) expensive.current = found;
      return found;
    },
    [folder, text, pages.cursor],
  );
  const { data, reload } = live;
  const isPolled = data !== undefined && data.requests <= MAX_POLLED_REQUESTS;
  useEffect(() => {
    const timer = isPolled ? setInterval(reload, POLL_MS) : undefined;
    return () => clearInterval(timer);
  }, [isPolled, reload]);

  const repeat = () => {
    expensive.current = undefined;
    reload();
  };
  const isPaged = pages.number > 1 || data?.next !== "";
  const running = partial?.cursor === pages.cursor ? partial : undefined;
  const items = (data ?? running)?.items ?? [];
  return (
    <div class="keys-level">
      <div class="spread keys-tree-note">
        <span role="status">{data ? summary(items.length, isPaged) : "Searching…"}</span>
        {folder !== home && <a href={folderHref(home, { q: text })}>Search all keys</a>}
        {data && !isPolled && (
          <Button small kind="quiet" icon="refresh" aria-label={REPEAT} title={REPEAT} onClick={repeat} />
        )}
      </div>
      {running && running.requests > MAX_POLLED_REQUESTS && !live.error && (
        <p class="keys-tree-note">{formatCount(running.requests)} batches of keys searched so far</p>
      )}
      {live.error && <Loaded live={live}>{() => null}</Loaded>}
      <ul>
        {items.map((item) => (
          <li key={item.name}>
            <ItemLink item={item} href={keyHref(item.name, query)} selected={isSame(item, selection)}>
              <Highlighted name={formatKey(item.name)} text={text} />
            </ItemLink>
          </li>
        ))}
      </ul>
      <Pager pages={pages} next={data?.next} of="the search" />
    </div>
  );
}

function summary(count: number, paged: boolean): string {
  if (count === 0) return paged ? "No further matches" : "No key name contains this text";
  return `${formatCount(count)} ${count === 1 ? "match" : "matches"}${paged ? " on this page" : ""}`;
}

function Highlighted({ name, text }: { name: string; text: string }) {
  const lowercase = (word: string) => word.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  const start = lowercase(name).indexOf(lowercase(text));
  if (start < 0) return <>{name}</>;
  return (
    <>
      {name.slice(0, start)}
      <mark>{name.slice(start, start + text.length)}</mark>
      {name.slice(start + text.length)}
    </>
  );
}
