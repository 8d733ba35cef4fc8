import { useConnection, useSession } from "../api";
import { isStale } from "../api/connection";
import { formatDuration, Icon, useRoute } from "../ui";
import { useClock } from "../ui/time";

/** Reports that the page is stale, and links to the same view on the other members. */
export function ConnectionBanner() {
  const connection = useConnection();
  const { member, phase } = useSession();
  useRoute(); // The links contain the route.
  if (!isStale(connection)) return null;
  const subject = member ? `Member ${member}` : "The member";
  const unreachable = connection.state === "unreachable";
  const tone = unreachable ? "bad" : "warn";
  // Any other text in an endpoint could make the link lead to an unexpected address.
  const others = connection.members.filter(
    ({ name, endpoint }) => name !== member && /^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(endpoint),
  );
  // If a proxy provides the TLS, the members' own scheme is unknown, and a link would probably be dead.
  const own = connection.members.find(({ name }) => name === member);
  const proxied = location.protocol === "https:" && !own?.endpoint.endsWith(`:${location.port || "443"}`);
  return (
    <div class={`banner banner-stale tone-${tone}`}>
      <Icon name={tone} />
      <p>
        <span role="alert">
          <strong>{unreachable ? `${subject} is not responding.` : `${subject} has no leader.`}</strong>{" "}
          {unreachable ? "Reconnecting." : "It is partitioned, or the cluster has lost its quorum."}
        </span>{" "}
        {!unreachable && phase !== "login" && "This page shows the member's own data, which may be stale. "}
        {phase !== "login" && "Changes are disabled. "}
        {phase !== "login" && connection.currentAt > 0 && <DataAge currentAt={connection.currentAt} />}
      </p>
      {others.length > 0 && proxied && (
        <p class="small">
          Other members: {others.map(({ name, endpoint }) => `${name} at ${endpoint}`).join(", ")}
        </p>
      )}
      {others.length > 0 && !proxied && (
        <nav class="row" aria-label="Other members">
          {others.map(({ name, endpoint }) => (
            <a key={name} class="button button-small" href={`//${endpoint}/ui/${location.hash}`}>
              Open {name}
              <Icon name="arrow" />
            </a>
          ))}
        </nav>
      )}
    </div>
  );
}

function DataAge({ currentAt }: { currentAt: number }) {
  const ageMs = Math.max(1000, useClock() - currentAt);
  return <span>The data on this page is <strong class="age">{formatDuration(ageMs)}</strong> old.</span>;
}

export function ReadOnlyBanner() {
  if (!useSession().readOnly) return null;
  return (
    <details class="banner banner-read-only tone-info">
      <summary>
        <Icon name="eye" />
        <span>
          <strong>Read-only.</strong> This only prevents mistakes: the API at <code>/v1/</code> stays
          writable.
        </span>
        <span class="banner-more">Details</span>
      </summary>
      <p>
        Authentication is not enabled, and this page was not opened on a loopback address. To make changes
        here, enable authentication with <code>holdfast auth enable</code>, which also protects the API, or
        start the member with <code>--ui write</code>.
      </p>
    </details>
  );
}
