// The Activity view: one timeline of instances, locks, keys and members.
import { useMemo } from "preact/hooks";
import { Timeline } from "../events";
import { Command, Page, useRoute } from "../ui";
import { Filters } from "./filters";
import { commandOf, filterOf, selectionOf } from "./selection";
import "./activity.css";

const EVENTS_PER_PAGE = 50;

export function ActivityView() {
  const { query, rawQuery } = useRoute();
  const selection = selectionOf(query);
  // "Last hour" starts at a fixed time, so that all pages belong to the same filter.
  const filter = useMemo(() => filterOf(selection, Date.now()), [rawQuery]);
  return (
    <Page title="Activity" subtitle="What happened to instances, locks, keys and members, newest first">
      <Filters selection={selection} />
      <Timeline filter={filter} limit={EVENTS_PER_PAGE} subject="Subject" />
      <Command args={commandOf(selection)} />
    </Page>
  );
}
