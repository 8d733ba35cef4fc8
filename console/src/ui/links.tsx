// Links to the keys and leases that several views mention.
import type { Bytes, Int64 } from "../api";
import { formatId } from "./format";
import { href } from "./route";

/** A URL that ends with a slash selects a folder, so the final slash of a key is percent-encoded. */
export function hrefOfKey(key: Bytes, query?: Record<string, string | undefined>): string {
  return href("keys", key, query).replace(/^([^?]*)\/(?=\?|$)/, "$1%2F");
}

export function LeaseLink({ id }: { id: Int64 }) {
  return (
    <a class="mono lease-link" href={href("leases", formatId(id))}>
      {formatId(id)}
    </a>
  );
}
