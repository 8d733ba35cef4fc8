// A page of events as a table.
import type { ComponentChildren } from "preact";
import { type Bytes, fromBytes, toBytes } from "../api";
import { Age, Badge, formatLine, formatName, formatText, formatTime, href, hrefOfKey, Table } from "../ui";
import type { Event } from "./pages";
import { isKeyChange, type Row, rowsOf } from "./rows";
import { causeOf, wordingOf } from "./wording";

export interface Presentation {
  /** The header of the column that names what each event is about. */
  subject: string;
  /** The service or lock whose page shows the table. Its name is left out. */
  own?: string;
  /** The folder whose page shows the table. Its name is left out of the keys. */
  folder?: Bytes;
  /** An action needs a row for each event, so changes of keys are not folded then. */
  action?: ((event: Event) => ComponentChildren) | undefined;
}

interface Props extends Presentation {
  label: string;
  events: Event[];
  empty: string;
}

export function EventTable({ label, events, empty, action, ...presentation }: Props) {
  return (
    <Table
      label={label}
      rows={rowsOf(events, !action)}
      rowKey={({ key }) => key}
      rowTone={({ event }) => (wordingOf(event).tone === "bad" ? "bad" : undefined)}
      empty={empty}
      columns={[
        { header: "Time", cell: ({ event }) => <Time event={event} /> },
        { header: "Event", cell: ({ event }) => <Type event={event} /> },
        { header: presentation.subject, cell: (row) => <Subject row={row} {...presentation} /> },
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

function Subject({ row: { event, folded }, own, folder = "" }: Presentation & { row: Row }) {
  const wording = wordingOf(event);
  const sinceMs = Number(folded?.at(-1)?.timeMs ?? 0);
  return (
    <div class="events-subject">
      {event.name !== own && <Name event={event} folder={folder} />}
      {event.id !== "" && (
        <div>
          {own === undefined && <span class="muted">{wording.id} </span>}
          <bdi class="mono">{formatName(event.id)}</bdi>
        </div>
      )}
      {event.reason && (
        <div>
          <bdi>{formatLine(event.reason)}</bdi>
        </div>
      )}
      {event.detail !== "" && (
        <div class="lines muted small">
          {wording.detail && `${wording.detail} `}
          <bdi>{formatText(event.detail)}</bdi>
        </div>
      )}
      {isKeyChange(event) && <div class="muted small">Revision {event.revision}</div>}
      {folded && (
        <div class="small">
          {folded.length} changes{sinceMs > 0 && ` since ${formatTime(sinceMs)}`}
        </div>
      )}
    </div>
  );
}

function Name({ event, folder }: { event: Event; folder: Bytes }) {
  const { kind } = wordingOf(event);
  if (kind === "cluster" || kind === "policy") return <bdi>{formatName(event.name)}</bdi>;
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
