// The verdict on the cluster's health, followed by each problem and its fix.
import type { Live } from "../api";
import { Badge, Command, href, Icon } from "../ui";
import {
  problemsOf, reducedToleranceOf, toleranceBadgeOf, verdictOf, type Problem, type Verdict,
} from "./diagnosis";
import { IncidentItems, Item } from "./incident_items";
import type { Incidents } from "./incidents";
import type { Snapshot } from "./snapshot";

function ProblemItem({ problem }: { problem: Problem }) {
  return (
    <li class="overview-problem">
      <div>
        <h3>{problem.title}</h3>
        {problem.reports.map(({ member, reason }) => (
          <p key={member} class="muted small wrap">
            <strong>{member}</strong>: {reason}
          </p>
        ))}
      </div>
      <div>
        <p>{problem.action}</p>
        {problem.clientsLink && <p><a href={href("clients")}>{problem.clientsLink}</a></p>}
        {problem.commands?.map((command) => <Command key={command} text={command} />)}
        <p class="muted small">Manual: {problem.manual}</p>
      </div>
    </li>
  );
}

interface Props {
  snapshot: Snapshot;
  incidents: Live<Incidents>;
  stale: boolean;
}

/** A `stale` snapshot gets no verdict, because "healthy" on a disconnected page would mislead. */
export function Health({ snapshot, incidents, stale }: Props) {
  const unknown: Verdict = {
    tone: "neutral",
    title: "The cluster's health is unknown",
    detail: "The status cannot be read from this member. The page shows the last known values.",
  };
  const { tone, title, detail } = stale ? unknown : verdictOf(snapshot, incidents);
  const reduced = reducedToleranceOf(snapshot);
  const tolerance = toleranceBadgeOf(snapshot);
  return (
    <section class={`overview-health tone-${tone}`} aria-label="Health">
      <div class="overview-verdict" aria-live="polite">
        <Icon name={tone} />
        <div>
          <div class="row">
            <h2>{title}</h2>
            {!stale && <Badge tone={tolerance.tone}>{tolerance.text}</Badge>}
          </div>
          <p>{detail}</p>
        </div>
      </div>
      {!stale && (
        <ul aria-label="Problems">
          {reduced && <Item tone="warn" title="Reduced failure tolerance">{reduced}</Item>}
          {problemsOf(snapshot).map((problem) => (
            <ProblemItem key={problem.condition} problem={problem} />
          ))}
          {incidents.data && <IncidentItems incidents={incidents.data} />}
        </ul>
      )}
    </section>
  );
}
