// Reads single keys, and writes keys if they have not changed.

import { call, fromBytes, type Int64, type Outcome, read, type Schemas, toBytes } from "../api";
import { sameBytes } from "./encoding";
import { fromKey, type Key, toKey } from "./key";

/** The state of a key after one change. A deletion has no value. */
export interface Version {
  key: Key;
  value: Uint8Array | undefined;
  revision: Int64;
  lease: Int64;
  flags: Int64;
  session: Int64;
  changedMs: Int64;
  changedBy: string;
}

/** A key that exists. */
export interface Entry extends Version {
  value: Uint8Array;
  createRevision: Int64;
  version: Int64;
}

export interface Change extends Version {
  /** Undefined if the change created the key, or if the change is older than the history. */
  previous: Entry | undefined;
  /** True for a version that is known only because the oldest retained change replaced it. */
  compacted: boolean;
}

const HISTORY_PAGE = 10;
/** LockFlagValue and SemaphoreFlagValue in Consul's Go client. */
const CONSUL_LOCK_FLAGS = [0x2ddccbc058a50c18n, 0xe0f69a2baa414de0n];

export function toEntry(stored: Schemas["Config.KeyValue"]): Entry {
  return { ...stored, key: toKey(stored.key), value: toBytes(stored.value), revision: stored.modRevision };
}

function toChange({ deleted, entry, previous }: Schemas["Config.Change"]): Change {
  const after = toEntry(entry);
  const value = deleted ? undefined : after.value;
  return { ...after, value, previous: previous && toEntry(previous), compacted: false };
}

export async function readEntry(key: Key, signal: AbortSignal): Promise<Entry | undefined> {
  const { entries } = await read("config/get", { get: { range: { key: fromKey(key) } } }, signal);
  return entries[0] && toEntry(entries[0]);
}

/** Reads one page of the changes below the revision `before`, newest first. 0 reads the first page. */
export async function readHistory(key: Key, before: Int64, signal: AbortSignal, limit = HISTORY_PAGE) {
  const page = await read("config/changes", { range: { key: fromKey(key) }, before, limit }, signal);
  const changes = page.changes.map(toChange);
  const oldest = changes.at(-1)?.previous;
  if (oldest && !page.more) changes.push({ ...oldest, previous: undefined, compacted: true });
  return { changes, more: page.more };
}

/** Returns undefined if the history has no change of the key at this revision. */
export async function readChange(key: Key, revision: string, signal: AbortSignal) {
  const { changes } = await readHistory(key, String(BigInt(revision) + 1n), signal, 1);
  return changes.find((change) => String(change.revision) === revision);
}

export type Swap = { saved: true; revision: Int64 } | { saved: false; current: Entry | undefined };

/**
 * Writes the value if the key is still in the state `base`, and keeps the key's lease. Otherwise returns the
 * current entry. A key that already has the value counts as saved, which makes a retry after an unknown
 * outcome safe. Without `flags`, the key keeps the flags that Consul's API has stored.
 */
export async function compareAndSwap(key: Key, base: Entry | undefined, value: Uint8Array, flags?: Int64) {
  const range = { key: fromKey(key) };
  const put = { key: range.key, value: fromBytes(value), keepLease: base !== undefined };
  const outcome = await call("config/transact", {
    transaction: {
      compares: [{ range, modRevision: base?.revision ?? 0 }],
      then: [{ put: flags === undefined ? put : { ...put, replaceFlags: true, flags } }],
      otherwise: [{ get: { range } }],
    },
  });
  return outcome.status === "ok" ? toSwap(outcome.value, value, flags) : outcome;
}

function toSwap(result: Schemas["Config.Transacted"], value: Uint8Array, flags?: Int64): Outcome<Swap> {
  if (result.succeeded) return { status: "ok", value: { saved: true, revision: result.revision } };
  const stored = result.steps[0]?.range?.entries[0];
  const current = stored && toEntry(stored);
  if (current && sameBytes(current.value, value) && (flags === undefined || flags === current.flags)) {
    return { status: "ok", value: { saved: true, revision: current.revision } };
  }
  return { status: "ok", value: { saved: false, current } };
}

/** A new value for a key in the state `base`. */
export interface Edit {
  key: Key;
  base: Entry | undefined;
  value: Uint8Array;
}

export type Swaps = { saved: true; revision: Int64 } | { saved: false; changed: Map<Key, Entry | undefined> };

/** Like `compareAndSwap`, but writes all edits or none. Otherwise returns the keys that have changed. */
export async function compareAndSwapAll(edits: Edit[]): Promise<Outcome<Swaps>> {
  const outcome = await call("config/transact", {
    transaction: {
      compares: edits.map(({ key, base }) => ({
        range: { key: fromKey(key) },
        modRevision: base?.revision ?? 0,
      })),
      then: edits.map(({ key, base, value }) => ({
        put: { key: fromKey(key), value: fromBytes(value), keepLease: base !== undefined },
      })),
      otherwise: edits.map(({ key }) => ({ get: { range: { key: fromKey(key) } } })),
    },
  });
  if (outcome.status !== "ok") return outcome;
  const { succeeded, revision, steps } = outcome.value;
  if (succeeded) return { status: "ok", value: { saved: true, revision } };
  const current = steps.map(({ range }) => range?.entries.map(toEntry)[0]);
  if (edits.every(({ value }, i) => current[i] && sameBytes(current[i].value, value))) {
    const newest = Math.max(...current.map((entry) => Number(entry?.revision)));
    return { status: "ok", value: { saved: true, revision: newest } };
  }
  const changed = new Map<Key, Entry | undefined>();
  for (const [i, { key, base }] of edits.entries()) {
    // An entry that did not fit in the response must not be mistaken for a deleted key.
    if (!steps[i]?.range?.more && current[i]?.revision !== base?.revision) changed.set(key, current[i]);
  }
  return { status: "ok", value: { saved: false, changed } };
}

export function leaseOf(version: Version | undefined): Int64 | undefined {
  return version?.lease === 0 ? undefined : version?.lease;
}

/**
 * Names the owner of a key that a running program uses for coordination in any of the given versions, as
 * `holdfast rollback` does.
 */
export function heldBy(...given: (Version | undefined)[]): string | undefined {
  const versions = given.filter((version) => version !== undefined);
  if (versions.some(({ session }) => session !== 0)) return "a Consul session";
  if (versions.some(({ flags }) => CONSUL_LOCK_FLAGS.includes(BigInt(flags))))
    return "a Consul lock or semaphore";
  return versions.some(leaseOf) ? "a lease" : undefined;
}
