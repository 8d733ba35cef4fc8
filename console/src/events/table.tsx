// A page of events as a table.
import type { ComponentChildren } from "preact";
import { type Bytes, fromBytes, toBytes } from "../api";
import { Age, Badge, formatName, formatText, formatTime, href, hrefOfKey, Table } from "../ui";
import type { Event } from "./pages";
import { causeOf, wordingOf } from "./wording";

export interface Presentation {
  /** The header of the column that names what each event is about. */
  subject: string;
  /** The service or lock whose page shows the table. Its name is left out. */
  own?: string;
  /** The folder whose page shows the table. Its name is left out of the keys. */
  folder?: Bytes;
  action?: ((event: Event) => ComponentChildren) | undefined;
}

interface Props extends Presentation {
  events: Event[];
  empty: string;
}

export function EventTable({ events, empty, action, ...presentation }: Props) {
  // Events have no IDs. Stable row keys keep the focus and the selection while new events arrive.
  const seen = new Map<string, number>();
  const rowKey = ({ type, revision, name, key, id }: Event) => {
    const fields = JSON.stringify([type, revision, name, key, id]);
    seen.set(fields, (seen.get(fields) ?? 0) + 1);
    return `${fields}${seen.get(fields)}`;
  };
  const rows = events.map((event) => ({ event, key: rowKey(event) }));
  type Row = (typeof rows)[number];
  return (
    <Table
      label="Events"
      rows={rows}
      rowKey={({ key }) => key}
      rowTone={({ event }) => (wordingOf(event).tone === "bad" ? "bad" : undefined)}
      empty={empty}
      columns={[
        { header: "Time", cell: ({ event }) => <Time event={event} /> },
        { header: "Event", cell: ({ event }) => <Type event={event} /> },
        { header: presentation.subject, cell: ({ event }) => <Subject event={event} {...presentation} /> },
        { header: "User", cell: ({ event }) => <User event={event} /> },
        ...(action ? [{ header: "", cell: ({ event }: Row) => action(event) }] : []),
      ]}
    />
  );
}

function Time({ event: { timeMs } }: { event: Event }) {
  if (Number(timeMs) === 0) return <span class="muted">Unknown</span>;
  const [date, time, zone] = formatTime(timeMs).split(" ");
  return (
    <>
      <div class="events-time">
        <span>{date}</span> <span>{time}</span> <span class="muted small">{zone}</span>
      </div>
      <div class="muted small">
        <Age sinceMs={timeMs} suffix=" ago" />
      </div>
    </>
  );
}

function Type({ event }: { event: Event }) {
  const { label, tone, icon } = wordingOf(event);
  return (
    <>
      <Badge tone={tone} icon={icon}>
        {label}
      </Badge>
      <div class="muted small">{causeOf(event)}</div>
    </>
  );
}

function User({ event: { user } }: { event: Event }) {
  return user === "" ? <span class="muted">–</span> : <bdi class="events-user">{formatName(user)}</bdi>;
}

function Subject({ event, own, folder = "" }: Presentation & { event: Event }) {
  const wording = wordingOf(event);
  return (
    <div class="events-subject">
      {event.name !== own && <Name event={event} folder={folder} />}
      {event.id !== "" && (
        <div>
          {own === undefined && <span class="muted">{wording.id} </span>}
          <bdi class="mono">{formatName(event.id)}</bdi>
        </div>
      )}
      {event.detail !== "" && (
        <div class="lines muted small">
          {wording.detail && `${wording.detail} `}
          <bdi>{formatText(event.detail)}</bdi>
        </div>
      )}
      {event.type.startsWith("key") && event.type !== "keyLockLost" && (
        <div class="muted small">Revision {event.revision}</div>
      )}
    </div>
  );
}

function Name({ event, folder }: { event: Event; folder: Bytes }) {
  const { kind } = wordingOf(event);
  if (kind === "cluster") return <bdi>{formatName(event.name)}</bdi>;
  const link = (target: string, text: string) => (
    <a class="mono" href={target}>
      <bdi>{text}</bdi>
    </a>
  );
  if (kind !== "key") return link(href(`${kind}s`, event.name), formatName(event.name));
  const name = formatName(fromBytes(toBytes(event.key).subarray(toBytes(folder).length)) || event.key);
  const to = event.type === "keyLockLost" ? undefined : String(event.revision);
  return link(hrefOfKey(event.key, { tab: "history", to }), name);
}
