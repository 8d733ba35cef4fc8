// Reads lists whose pages can be short or empty although more items follow.
import type { Schemas } from "./types";

export interface Collected<Item> {
  items: Item[];
  /** The cursor at which the list continues. Empty at the end of the list. */
  next: string;
}

/** Returns the items of one page, and the page's end. */
type PageReader<Item> = (page: {
  cursor: string;
  limit: number;
}) => Promise<[Item[], Schemas["PageEnd"] | undefined]>;

interface Options<Item> {
  limit: number;
  cursor?: string;
  /** Is called with the items so far before each further request. */
  shouldContinue?: (items: Item[]) => boolean;
}

/** Follows the cursors until it has `limit` items, the list ends, or `shouldContinue` returns false. */
export async function collect<Item>(
  readPage: PageReader<Item>,
  { limit, cursor = "", shouldContinue = () => true }: Options<Item>,
): Promise<Collected<Item>> {
  let items: Item[] = [];
  let next = cursor;
  do {
    const [found, end] = await readPage({ cursor: next, limit: limit - items.length });
    items = items.concat(found);
    next = end?.next ?? "";
  } while (next !== "" && items.length < limit && shouldContinue(items));
  return { items, next };
}
