// Finds the changes that roll a folder back, by the rules of `holdfast rollback --prefix`.

import { collect, type Int64, read } from "../api";
import { formatCount, formatSize } from "../ui";
import { sameBytes } from "./encoding";
import { fromKey, type Key } from "./key";
import { readProtection } from "./rules";
import { type Entry, heldBy, leaseOf, toEntry } from "./store";

/** A key that differs between the present and the target revision. */
export interface Difference {
  key: Key;
  current: Entry | undefined;
  target: Entry | undefined;
  /** The owner of a key that is held now or was held at the target revision. */
  owner: string | undefined;
  /** True if the key cannot be restored, because the lease that it had has ended. */
  leaseEnded: boolean;
  /** True if the rollback would delete the key, and a rule forbids that. */
  isProtected: boolean;
}

/** The browser compares both states in its memory. */
const MAX_KEYS = 20_000;
const MAX_BYTES = 32 << 20;

/** Reads all pages at one revision. 0 selects the current revision. */
async function readState(folder: Key, at: Int64, signal: AbortSignal): Promise<Map<Key, Entry>> {
  const entries = new Map<Key, Entry>();
  // A folder's name is empty or ends with "/", and "0" is the next character.
  const end = fromKey(folder && `${folder.slice(0, -1)}0`);
  let position: { begin: Key; revision: Int64; epoch: Int64 } = { begin: folder, revision: at, epoch: 0 };
  for (let bytes = 0; ;) {
    const { begin, revision, epoch } = position;
    const get = { range: { begin: fromKey(begin), end }, revision, epoch, uncounted: true };
    const page = await read("config/get", { get }, signal);
    for (const entry of page.entries.map(toEntry)) {
      entries.set(entry.key, entry);
      bytes += entry.value.length;
      position = { begin: `${entry.key}\0`, revision: at || page.revision, epoch: page.epoch };
    }
    if (entries.size > MAX_KEYS || bytes > MAX_BYTES) {
      const limits = `${formatCount(MAX_KEYS)} keys or ${formatSize(MAX_BYTES)}`;
      throw new Error(`the console cannot compare more than ${limits}, so use the command below`);
    }
    if (!page.more) return entries;
  }
}

async function readLeaseIds(signal: AbortSignal): Promise<Set<Int64>> {
  const { items } = await collect(
    async ({ cursor }) => {
      const list = await read("leases/list", { page: { cursor } }, signal);
      return [list.leases, list.page];
    },
    { limit: Infinity },
  );
  return new Set(items.map(({ lease }) => lease));
}

function isSame(a: Entry | undefined, b: Entry | undefined): boolean {
  return (
    a !== undefined &&
    b !== undefined &&
    a.lease === b.lease &&
    a.flags === b.flags &&
    sameBytes(a.value, b.value)
  );
}

/** A no-delete rule does not apply to a key that has a lease or a session. */
function isLastingKeyDeleted({ current, target }: Pick<Difference, "current" | "target">): boolean {
  return !target && !leaseOf(current) && !current?.session;
}

/** Returns the differences in the order of their keys. */
export async function readDifferences(
  folder: Key,
  revision: Int64,
  signal: AbortSignal,
): Promise<Difference[]> {
  const past = await readState(folder, revision, signal);
  const present = await readState(folder, 0, signal);
  const differing = [...new Set([...past.keys(), ...present.keys()])]
    .sort()
    .map((key) => ({ key, current: present.get(key), target: past.get(key) }))
    .filter(({ current, target }) => !isSame(current, target));
  const leases = differing.some(({ target }) => leaseOf(target)) ? await readLeaseIds(signal) : new Set();
  const protects = differing.some(isLastingKeyDeleted) ? await readProtection(folder, signal) : () => false;
  return differing.map((difference) => {
    const lease = leaseOf(difference.target);
    const owner = heldBy(difference.current, difference.target);
    const isProtected = isLastingKeyDeleted(difference) && protects(difference.key);
    return { ...difference, owner, isProtected, leaseEnded: lease !== undefined && !leases.has(lease) };
  });
}

/** Returns why the rollback leaves the key as it is, or undefined if it changes the key. */
export function reasonToSkip(difference: Difference, includeHeld: boolean): string | undefined {
  const { owner, leaseEnded, isProtected } = difference;
  if (isProtected) return "A no-delete rule protects it";
  if (owner && !includeHeld) return `Belongs or belonged to ${owner}`;
  return leaseEnded ? "Its lease has expired or was revoked" : undefined;
}
