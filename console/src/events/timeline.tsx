// A card with the events that match a filter, page by page.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Button, Card, formatTime, Loaded, Pager, usePages } from "../ui";
import { type EventFilter, type EventPage, type Search, useEvents } from "./pages";
import { EventTable, type Presentation } from "./table";
import { KIND_LABELS } from "./wording";
import "./events.css";

interface Props extends Presentation {
  filter: EventFilter;
  title?: string;
  /** The number of events on a page. */
  limit?: number;
  /** Further contents of the card's head. */
  actions?: ComponentChildren;
}

/** A cursor belongs to its filter, so a new filter starts at the first page. */
export function Timeline(props: Props) {
  const [fold, setFold] = useState(true);
  return <PagedEvents key={JSON.stringify([props.filter, fold])} {...{ ...props, fold, setFold }} />;
}

function PagedEvents(props: Props & { fold: boolean; setFold: (fold: boolean) => void }) {
  const { filter, title = "Events", limit = 20, actions, fold, setFold, ...presentation } = props;
  const pages = usePages();
  const [paused, setPaused] = useState(false);
  const { live, search } = useEvents({ filter, limit, cursor: pages.cursor, fold }, paused);
  const { items, next } = live.data ?? {};
  const toggle = () => {
    setPaused(!paused);
    if (paused) setTimeout(live.reload);
  };
  const head = (
    <>
      {actions}
      {(!fold || items?.some(({ folded }) => folded)) && (
        <Button small onClick={() => setFold(!fold)}>
          {fold ? "Show every change" : "Fold changes"}
        </Button>
      )}
      {pages.number === 1 && (
        <Button small icon={paused ? "play" : "pause"} onClick={toggle}>
          {paused ? "Resume updates" : "Pause updates"}
        </Button>
      )}
    </>
  );
  const none = pages.number > 1 ? "There are no older events." : "No events were found.";
  return (
    <div class="events">
      <Card title={title} actions={head} flush>
        {search && <Progress search={search} />}
        <Loaded live={search ? { ...live, loading: false, data: search.found } : { ...live, data: items }}>
          {(events) => (
            <EventTable
              label={title}
              events={events}
              empty={search || next ? "No events were found so far." : none}
              {...presentation}
            />
          )}
        </Loaded>
        {!search && next && items && items.length < limit && (
          <p class="events-note">The search has not reached the oldest event. Choose Older to continue.</p>
        )}
        <Pager pages={pages} next={next} of={`the ${title.toLowerCase()}`} labels={["Newer", "Older"]} />
        {live.data && <Completeness page={live.data} sinceMs={Number(filter.sinceMs ?? 0)} />}
      </Card>
    </div>
  );
}

/** A short search gets no progress line, which would only make the table jump. */
const QUIET_SEARCH_MS = 500;

function Progress({ search: { found, elapsedMs, stop } }: { search: Search }) {
  if (elapsedMs < QUIET_SEARCH_MS) return null;
  return (
    <div class="loading events-progress">
      <span role="status">Searching older events… {found.length} found so far</span>
      <span class="events-time">({Math.round(elapsedMs / 1000)} s)</span>
      <Button small onClick={stop}>
        Stop searching
      </Button>
    </div>
  );
}

/** Without this note, the absence of an event would prove nothing. */
function Completeness({ page: { complete }, sinceMs }: { page: EventPage; sinceMs: number }) {
  if (complete.length === 0) return null;
  const whole = sinceMs > 0 ? "complete in this time range" : "complete";
  return (
    <ul class="events-note events-complete" aria-label="Completeness">
      {complete.map((kept) => (
        <li key={kept.kind}>
          <strong>{KIND_LABELS[kept.kind]}:</strong>{" "}
          {Number(kept.sinceMs) > sinceMs ? `complete since ${formatTime(kept.sinceMs)}` : whole}
          {kept.kind === "key" && Number(kept.sinceMs) > sinceMs && ", because of a compaction or a restore"}
        </li>
      ))}
    </ul>
  );
}
