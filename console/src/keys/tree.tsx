// The tree of keys. Only the folders on the path to the selection are open, and each shows one page.

import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { type Int64, read, type Schemas, useLive } from "../api";
import { formatSize, Icon, Loaded, Pager, usePages } from "../ui";
import { folderHref, formatKey, fromKey, type Key, keyHref, type Selection, toKey } from "./key";

export const PAGE_SIZE = 100;

/** A watch of a folder would stream every value written below it, so open folders poll their page instead. */
export const POLL_MS = 2000;

export interface Item extends Selection {
  size?: Int64;
  leased?: boolean;
}

interface LevelProps {
  /** The open folders, outermost first. This level lists the first of them. */
  path: Key[];
  selection: Selection;
}

export function Level({ path: [folder = "", ...inner], selection }: LevelProps) {
  const pages = usePages();
  const child = inner[0] === undefined ? selection : { name: inner[0], folder: true };
  const live = useLive(
    async (signal) => {
      const page = { cursor: pages.cursor, limit: PAGE_SIZE };
      const listing = await read("config/browse", { prefix: fromKey(folder), page }, signal);
      return { items: listing.entries.map(toItem), next: listing.page?.next ?? "" };
    },
    [folder, pages.cursor],
    { everyMs: POLL_MS, watches: child.folder ? [] : [{ keys: { range: { key: fromKey(child.name) } } }] },
  );
  const hasChild = !(child.folder && child.name === folder);

  const row = (item: Item) => {
    const isOpen = item.folder && item.name === inner[0];
    const isSelected = isSame(item, selection);
    const url = item.folder ? folderHref(isSelected ? folder : item.name) : keyHref(item.name);
    const label = item.name === folder ? "(key with this name)" : formatKey(item.name.slice(folder.length));
    return (
      <li key={`${item.folder}:${item.name}`}>
        <ItemLink item={item} href={url} selected={isSelected} expanded={item.folder ? isOpen : undefined}>
          {label}
        </ItemLink>
        {isOpen && <Level path={inner} selection={selection} />}
      </li>
    );
  };
  return (
    <div class="keys-level">
      <Loaded live={live}>
        {({ items }) => {
          const shown = hasChild && pages.number === 1 ? including(items, child) : items;
          return shown.length === 0 ? <p class="keys-tree-note">No keys</p> : <ul>{shown.map(row)}</ul>;
        }}
      </Loaded>
      <Pager pages={pages} next={live.data?.next} of={formatKey(folder) || "all keys"} />
    </div>
  );
}

export function toItem(entry: Schemas["Config.ListedKey"]): Item {
  return { name: toKey(entry.key), folder: entry.folder, size: entry.valueSize, leased: entry.lease !== 0 };
}

export function isSame(a: Selection, b: Selection): boolean {
  return a.name === b.name && a.folder === b.folder;
}

/** Adds the selection if it is on a later page or does not exist, so that the tree always leads to it. */
function including(items: Item[], child: Selection): Item[] {
  if (items.some((item) => isSame(item, child))) return items;
  return [...items, child].sort((a, b) => (a.name < b.name ? -1 : 1));
}

interface ItemLinkProps {
  item: Item;
  href: string;
  selected: boolean;
  expanded?: boolean | undefined;
  children: ComponentChildren;
}

export function ItemLink({ item, href, selected, expanded, children }: ItemLinkProps) {
  const link = useRef<HTMLAnchorElement>(null);
  useEffect(() => {
    if (selected) link.current?.scrollIntoView({ block: "nearest" });
  }, [selected]);
  return (
    <a ref={link} class="keys-item" href={href} aria-current={selected && "page"} aria-expanded={expanded}>
      <Icon name={item.folder ? "chevron" : "file"} />
      <span class="keys-item-name">{children}</span>
      {item.leased && <Icon name="clock" label="attached to a lease" />}
      {!item.folder && item.size !== undefined && <span class="keys-item-size">{formatSize(item.size)}</span>}
    </a>
  );
}
