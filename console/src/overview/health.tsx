// The verdict on the cluster's health, followed by each problem and its fix.
import { Badge, Command, Icon } from "../ui";
import { problemsOf, toleranceBadgeOf, verdictOf, type Problem, type Verdict } from "./diagnosis";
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
        {problem.commands?.map((command) => <Command key={command} text={command} />)}
        <p class="muted small">Manual: {problem.manual}</p>
      </div>
    </li>
  );
}

/** A `stale` snapshot gets no verdict, because "healthy" on a disconnected page would mislead. */
export function Health({ snapshot, stale }: { snapshot: Snapshot; stale: boolean }) {
  const unknown: Verdict = {
    tone: "neutral",
    title: "The cluster's health is unknown",
    detail: "The status cannot be read from this member. The page shows the last known values.",
  };
  const { tone, title, detail } = stale ? unknown : verdictOf(snapshot);
  const problems = stale ? [] : problemsOf(snapshot);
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
      {problems.length > 0 && (
        <ul>
          {problems.map((problem) => (
            <ProblemItem key={problem.condition} problem={problem} />
          ))}
        </ul>
      )}
    </section>
  );
}
