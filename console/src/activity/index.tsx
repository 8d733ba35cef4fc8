// The Activity view: the timeline of instances, locks, keys, members and policies.
import { useMemo } from "preact/hooks";
import { Timeline } from "../events";
import { Command, Page, useRoute } from "../ui";
import { Filters } from "./filters";
import { commandOf, filterOf, NAMES, readableKinds, selectionOf } from "./selection";
import "./activity.css";

const EVENTS_PER_PAGE = 50;

export function ActivityView() {
  const { query, rawQuery } = useRoute();
  const selection = selectionOf(query);
  // "Last hour" starts at a fixed time, so that all pages belong to the same filter.
  const filter = useMemo(() => filterOf(selection, Date.now()), [rawQuery]);
  const timeline = (title: string, kinds = filter.kinds ?? []) => (
    <Timeline title={title} filter={{ ...filter, kinds }} limit={EVENTS_PER_PAGE} subject="Subject" />
  );
  // Changes of keys get their own card, because a busy writer would push every incident off the page.
  const selectsAllKinds = !selection.kind && NAMES.every(({ field }) => !selection[field]);
  const otherKinds = readableKinds().filter((kind) => kind !== "key");
  return (
    <Page title="Activity" subtitle="Events of instances, locks, keys, members and policies, newest first">
      <Filters selection={selection} />
      {selectsAllKinds ? timeline("Events", otherKinds) : timeline("Events")}
      {selectsAllKinds && readableKinds().includes("key") && timeline("Key changes", ["key"])}
      <Command args={commandOf(selection)} />
    </Page>
  );
}
