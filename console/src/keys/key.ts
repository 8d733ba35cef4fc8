// Key names, their place in the tree, and their URLs.

import { type Bytes, fromBytes, toBytes } from "../api";
import { formatName, href, hrefOfKey } from "../ui";

/** A key or a prefix with one character per byte, so that string operations follow the cluster's order. */
export type Key = string;

/** The selected key or folder. A folder's name is empty or ends with a slash, and a key's name can too. */
export interface Selection {
  name: Key;
  folder: boolean;
}

export type Query = Record<string, string | undefined>;

export function toKey(name: Bytes): Key {
  return Array.from(toBytes(name), (byte) => String.fromCharCode(byte)).join("");
}

export function fromKey(key: Key): Bytes {
  return fromBytes(Uint8Array.from(key, (character) => character.charCodeAt(0)));
}

export function formatKey(key: Key): string {
  return formatName(fromKey(key));
}

/** Returns the name up to and including its last slash. */
export function folderOf(name: Key): Key {
  return name.slice(0, name.lastIndexOf("/") + 1);
}

/** Returns the innermost `limit` folders whose names are prefixes of `name`, outermost first. */
export function foldersOf(name: Key, limit: number): Key[] {
  const folders = [folderOf(name)];
  for (let folder = folderOf(name); folder !== "" && folders.length < limit; folders.unshift(folder)) {
    folder = folderOf(folder.slice(0, -1));
  }
  return folders;
}

/** Returns the innermost folder that contains all names. */
export function commonFolder(names: Key[]): Key {
  let folder = folderOf(names[0] ?? "");
  for (const name of names) {
    while (!name.startsWith(folder)) folder = folderOf(folder.slice(0, -1));
  }
  return folder;
}

export function selectionHref({ name, folder }: Selection, query?: Query): string {
  return folder ? href("keys", fromKey(name), query) : hrefOfKey(fromKey(name), query);
}

export function keyHref(name: Key, query?: Query): string {
  return selectionHref({ name, folder: false }, query);
}

export function folderHref(name: Key, query?: Query): string {
  return selectionHref({ name, folder: true }, query);
}
