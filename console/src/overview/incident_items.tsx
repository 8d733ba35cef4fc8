// The problems of the cluster's clients, as items of the overview's list of problems.
import type { ComponentChildren } from "preact";
import type { Schemas } from "../api";
import { formatCount, formatName, formatTime, href, Icon, plural, type Tone } from "../ui";
import type { Incidents, ServiceIncident } from "./incidents";

const MAX_DEADLOCKS = 3;
const MAX_SERVICES = 5;
const MAX_WAITS = 4;

export function Item({
  tone,
  title,
  children,
}: {
  tone: Tone;
  title: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <li class={`overview-problem overview-incident tone-${tone}`}>
      <h3>
        <Icon name={tone} /> {title}
      </h3>
      <p class="wrap">{children}</p>
    </li>
  );
}

function Link({ view, name }: { view: string; name: string }) {
  return (
    <a href={href(view, name)}>
      <bdi>{formatName(name)}</bdi>
    </a>
  );
}

function Deadlock({ cycle: { waits } }: { cycle: Schemas["Locks.Cycle"] }) {
  const shown = waits.slice(0, MAX_WAITS);
  const locks = [...new Set(shown.map(({ lock }) => lock))];
  const owner = (name: string) => <bdi>{formatName(name) || "(no owner)"}</bdi>;
  const title = (
    <>
      Possible deadlock on{" "}
      {locks.map((lock, index) => [index > 0 && ", ", <Link view="locks" name={lock} />])}
    </>
  );
  return (
    <Item tone="bad" title={title}>
      {shown.map((wait, index) => [
        owner(waits.at(index - 1)?.blocker ?? ""),
        " waits for ",
        owner(wait.blocker),
        ". ",
      ])}
      {waits.length > shown.length && `The cycle has ${plural(waits.length, "program")}.`}
    </Item>
  );
}

function Service({ incident: { name, listed, loss, down } }: { incident: ServiceIncident }) {
  const [critical, maintenance] = [Number(listed?.critical ?? 0), Number(listed?.maintenance ?? 0)];
  const lostAll = loss && Number(loss.instances) === 0;
  const problem = lostAll
    ? "lost all its instances"
    : down
      ? "has no healthy instance"
      : `lost ${plural(loss?.lost ?? 0, "instance")}`;
  const states = [
    critical > 0 && `${formatCount(critical)} critical`,
    maintenance > 0 && `${formatCount(maintenance)} in maintenance`,
  ];
  return (
    <Item
      tone={down ? "bad" : "warn"}
      title={["Service ", <Link view="services" name={name} />, ` ${problem}`]}
    >
      {down && critical + maintenance > 0 && `Instances: ${states.filter(Boolean).join(", ")}. `}
      {loss && (
        <>
          The latest loss was <bdi>{formatName(loss.lastId)}</bdi> at {formatTime(loss.lastMs)}.
          {!down && ` The service has ${plural(loss.instances, "instance")} now.`}
        </>
      )}
    </Item>
  );
}

function More({ count, noun, target }: { count: number; noun: string; target: string }) {
  if (count <= 0) return null;
  return (
    <li class="overview-problem overview-incident">
      <a href={target}>Show {plural(count, `more ${noun}`)}</a>
    </li>
  );
}

export function IncidentItems({ incidents: { deadlocks, services } }: { incidents: Incidents }) {
  return (
    <>
      {deadlocks.slice(0, MAX_DEADLOCKS).map((cycle) => (
        <Deadlock key={cycle.waits[0]?.lease} cycle={cycle} />
      ))}
      <More count={deadlocks.length - MAX_DEADLOCKS} noun="deadlock" target={href("locks")} />
      {services.slice(0, MAX_SERVICES).map((incident) => (
        <Service key={incident.name} incident={incident} />
      ))}
      <More
        count={services.length - MAX_SERVICES}
        noun="service"
        target={href("services", "", { show: "problems" })}
      />
    </>
  );
}
