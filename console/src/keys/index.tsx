// The Keys view: the tree or the search results on the left, and the selected key or folder on the right.

import { useState } from "preact/hooks";
import { can, scopes } from "../api";
import { decodeName, Empty, encodeName, Icon, navigate, Page, SearchBox, useRoute, WriteButton } from "../ui";
import { CreateDialog } from "./actions";
import { KeyDetails } from "./details";
import { useDrafts } from "./drafts";
import { FolderSummary } from "./folder";
import {
  commonFolder,
  folderHref,
  foldersOf,
  formatKey,
  fromKey,
  type Key,
  keyHref,
  selectionHref,
  toKey,
} from "./key";
import { SearchResults } from "./search";
import { Level } from "./tree";
import "./keys.css";

/** Each open folder polls, and is indented further than its parent. */
const MAX_OPEN_FOLDERS = 6;

/** Returns the innermost folder that contains every key that the user may read. */
function homeFolder(): Key {
  const bounds = scopes("read", "keys").flatMap((range) => {
    if ("key" in range) return [range.key];
    return "prefix" in range ? [range.prefix] : [range.begin, range.end];
  });
  return commonFolder(bounds.map((bound) => toKey(bound ?? "")));
}

export function KeysView() {
  const { rest, name, query } = useRoute();
  const [creating, setCreating] = useState(false);
  const home = homeFolder();
  const selection = { name: rest === "" ? home : toKey(name), folder: rest === "" || rest.endsWith("/") };
  const top = selection.name.startsWith(home) ? home : "";
  const path = foldersOf(selection.name, MAX_OPEN_FOLDERS).filter((folder) => folder.startsWith(top));
  const folder = path.at(-1) ?? "";

  const text = query.get("q") ?? "";
  const searched = selection.folder ? selection.name : toKey(decodeName(query.get("in") ?? "")) || home;
  const searchQuery = (q: string) => (q ? { q, in: encodeName(fromKey(searched)) || undefined } : {});
  const search = (q: string) => {
    const others = { ...Object.fromEntries(query), q: undefined, in: undefined };
    const parameters = selection.folder ? { q: q || undefined } : { ...others, ...searchQuery(q) };
    navigate(selectionHref(selection, parameters), { replace: true });
  };

  if (!can("read", "keys")) {
    return (
      <Page title="Keys">
        <Empty icon="keys" title="You have no permission to read keys">
          An administrator can grant the permission to one of your roles.
        </Empty>
      </Page>
    );
  }
  const parents = selection.folder ? path.slice(0, -1) : path;
  const crumbs = parents.map((parent, i) => ({
    label: formatKey(parent.slice(parents[i - 1]?.length).replace(/(?<=.)\/$/s, "")) || "Keys",
    href: folderHref(parent),
  }));
  const subtitle = crumbs.length === 0 && "Browse, edit and roll back your configuration.";
  const create = can("write", "keys") && (
    <WriteButton icon="plus" onClick={() => setCreating(true)}>
      New key
    </WriteButton>
  );
  return (
    <div class={selection.folder ? "keys" : "keys keys-with-key"}>
      <Page title={formatKey(selection.name) || "Keys"} subtitle={subtitle} crumbs={crumbs} actions={create}>
        <div class="keys-panes">
          <nav class="keys-tree" aria-label="Key tree">
            <SearchBox
              label={searched ? `Search in ${formatKey(searched)}` : "Search keys"}
              value={text}
              onInput={search}
            />
            <DraftList />
            <div class="keys-tree-scroll">
              {text ? (
                <SearchResults
                  key={`${text.length}:${text}${searched}`}
                  text={text}
                  folder={searched}
                  home={home}
                  selection={selection}
                  query={searchQuery(text)}
                />
              ) : (
                <Level key={path[0]} path={path} selection={selection} />
              )}
            </div>
          </nav>
          <div class="stack keys-main" key={`${selection.folder}:${selection.name}`}>
            {selection.folder ? (
              <FolderSummary folder={folder} />
            ) : (
              <KeyDetails name={selection.name} search={searchQuery(text)} />
            )}
          </div>
        </div>
        {creating && <CreateDialog folder={folder} onClose={() => setCreating(false)} />}
      </Page>
    </div>
  );
}

function DraftList() {
  const keys = useDrafts().keys();
  if (keys.length === 0) return null;
  return (
    <ul class="keys-drafts" aria-label="Unsaved drafts">
      {keys.map((key) => (
        <li key={key}>
          <a class="keys-item" href={keyHref(key)}>
            <Icon name="edit" />
            <span class="keys-item-name">{formatKey(key)}</span>
            <span class="keys-item-size">unsaved</span>
          </a>
        </li>
      ))}
    </ul>
  );
}
