// Small pieces that the list of services and the page of one service share.

import { Notice, formatCount, href } from "../ui";
import { type Counts, STATES, STATE_STATUS, describeCounts } from "./health";
import { type Listing, POLL_MS, isPolled } from "./registry";

/** The address of a service's page with some query parameters changed. An empty value removes a parameter. */
export function withQuery(name: string, query: URLSearchParams, changes: Record<string, string>): string {
  const entries = Object.entries({ ...Object.fromEntries(query), ...changes });
  return href("services", name, Object.fromEntries(entries.filter(([, value]) => value !== "")));
}

/** The shares of the instances by state, with the same numbers as text. */
export function HealthBar({ counts }: { counts: Counts }) {
  const states = STATES.filter((state) => counts[state] > 0);
  if (states.length === 0) return null;
  return (
    <div class="services-health">
      <span class="services-bar" aria-hidden="true">
        {states.map((state) => (
          <span key={state} class={`tone-${STATE_STATUS[state].tone}`} style={{ flexGrow: counts[state] }} />
        ))}
      </span>
      <span class="small">{describeCounts(counts)}</span>
    </div>
  );
}

export function SizeNotice({ listing, items }: { listing: Listing<unknown>; items: string }) {
  if (listing.truncated) {
    return (
      <Notice tone="info" title="This list is incomplete">
        The counts and filters cover the first {formatCount(listing.items.length)} {items}. The command line
        lists all of them.
      </Notice>
    );
  }
  return isPolled(listing) ? (
    <p class="muted small">A list of this size is refreshed every {POLL_MS / 1000} s.</p>
  ) : null;
}
