// Who holds a key that is a lock, and the warning before a change of such a key.

import { canPrefix, collect, read, useLive } from "../api";
import { formatName, LeaseLink, Notice } from "../ui";
import { folderOf, formatKey, fromKey, type Key, keyHref, toKey } from "./key";
import { type Entry, heldBy, leaseOf } from "./store";
import { POLL_MS } from "./tree";

/** Bounds the search for a key among the held keys that start with its name. */
const MAX_SEARCHED_KEYS = 5000;

/** etcd's clients name the key of a lock or an election NAME/LEASE, with the lease in hexadecimal. */
function isEtcdLock({ key, lease }: Entry): boolean {
  return lease !== 0 && key.endsWith(`/${BigInt(lease).toString(16)}`);
}

export function Holder({ entry }: { entry: Entry }) {
  if (entry.session !== 0) return <SessionHolder entry={entry} />;
  const isReadable = canPrefix("read", "keys", fromKey(folderOf(entry.key)));
  return isEtcdLock(entry) && isReadable ? <EtcdHolder entry={entry} /> : null;
}

function SessionHolder({ entry: { key, session } }: { entry: Entry }) {
  const { data: held } = useLive(
    async (signal) => {
      const { items } = await collect(
        async (page) => {
          const list = await read("locks/heldKeys", { prefix: fromKey(key), page }, signal);
          return [list.keys, list.page];
        },
        { limit: MAX_SEARCHED_KEYS },
      );
      return items.find((item) => toKey(item.key) === key && item.session === session);
    },
    [key, session],
  );
  const name = (text: string) => (
    <strong class="wrap">
      <bdi>{formatName(text)}</bdi>
    </strong>
  );
  return (
    <Notice tone="info" title="This key is a Consul lock">
      The holder is the session {held?.sessionName && [name(held.sessionName), " "]}
      {held?.node && ["on the node ", name(held.node), " "]}
      with the lease <LeaseLink id={session} />.
    </Notice>
  );
}

/** The oldest key with the lock's prefix holds the lock, and the other keys wait. */
function EtcdHolder({ entry }: { entry: Entry }) {
  const prefix: Key = folderOf(entry.key);
  const { data: oldest } = useLive(
    async (signal) => {
      const get = {
        range: { prefix: fromKey(prefix) },
        sortBy: "createRevision",
        limit: 1,
        keysOnly: true,
      } as const;
      return (await read("config/get", { get }, signal)).entries[0];
    },
    [prefix],
    { everyMs: POLL_MS },
  );
  if (!oldest) return null;
  const holder = toKey(oldest.key);
  const verb = holder === entry.key ? "holds" : "waits for";
  return (
    <Notice
      tone="info"
      title={`This key ${verb} the etcd lock or election ${formatKey(prefix.slice(0, -1))}`}
    >
      The holder is the oldest key in this folder
      {holder !== entry.key && [
        ", ",
        <a class="mono wrap" href={keyHref(holder)}>
          {formatKey(holder)}
        </a>,
      ]}
      {oldest.lease !== 0 && [", with the lease ", <LeaseLink id={oldest.lease} />]}.
    </Notice>
  );
}

export function HeldWarning({ entry, change }: { entry: Entry | undefined; change: "delete" | "edit" }) {
  const owner = heldBy(entry);
  if (!entry || !owner) return null;
  const isLock = entry.session !== 0 || isEtcdLock(entry) || !leaseOf(entry);
  const risk =
    change === "delete"
      ? "deleting the key can let a second client acquire the lock while the holder is still working."
      : "its clients may rely on the value, for example to find the leader.";
  return (
    <Notice
      tone="warn"
      title={isLock ? "This change can break a lock" : "A running program may depend on this key"}
    >
      The key belongs to {owner}. If the key is part of a lock that is in use, {risk}
    </Notice>
  );
}
