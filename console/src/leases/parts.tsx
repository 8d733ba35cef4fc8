// Small pieces that the list of leases and the page of one lease share.
import { useStale } from "../api";
import { formatDuration, formatName, href, hrefOfKey, useNow } from "../ui";
import type { Lease } from "./store";

export interface Attachment {
  label: string;
  name: string;
  target?: string | undefined;
}

/** Parses an entry of `attached`, such as "lock:deploy". */
export function attachmentOf(text: string): Attachment {
  const [, kind = "", name = text] = /^(\w+):(.*)$/s.exec(text) ?? [];
  switch (kind) {
    case "key":
      return { label: "Key", name, target: hrefOfKey(name) };
    case "lock":
      return { label: "Lock", name, target: href("locks", name) };
    case "queue":
      return { label: "Waiting for lock", name, target: href("locks", name) };
    case "session":
      return { label: "Consul session", name };
    case "instance": {
      // Both the service and the ID can contain slashes, and the name is then ambiguous.
      const [service, instance, ...rest] = name.split("/");
      const target = rest.length === 0 ? href("services", service, { instance }) : undefined;
      return { label: "Instance", name, target };
    }
    default:
      return { label: kind, name };
  }
}

export function AttachmentName({ attachment: { name, target } }: { attachment: Attachment }) {
  if (name === "") return <span class="muted">(no name)</span>;
  const text = <bdi class="mono wrap">{formatName(name)}</bdi>;
  return target ? <a href={target}>{text}</a> : text;
}

export function Owner({ lease: { owner } }: { lease: Lease }) {
  return owner ? <bdi class="wrap">{formatName(owner)}</bdi> : <span class="muted">No user</span>;
}

/** The longest possible TTL, which a Consul session without a TTL has. */
const UNLIMITED_TTL_MS = 9e12;

export const hasTtl = (lease: Lease) => Number(lease.ttlMs) < UNLIMITED_TTL_MS;
export const formatTtl = (lease: Lease) => (hasTtl(lease) ? formatDuration(Number(lease.ttlMs)) : "None");

/** Only the leader knows when a lease expires. */
export function Remaining({ lease }: { lease: Lease }) {
  const elapsedMs = Math.max(0, useNow() - lease.readAt);
  const stale = useStale();
  if (!hasTtl(lease)) return <span class="muted">Unlimited</span>;
  if (stale) return <span class="muted">Unknown</span>;
  const remainingMs = Number(lease.remainingMs) - elapsedMs;
  return <span class="age">{remainingMs < 1000 ? "<1 s" : formatDuration(remainingMs)}</span>;
}
