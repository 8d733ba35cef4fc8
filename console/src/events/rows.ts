// Turns a page of events into the rows of a table.
import type { Event } from "./pages";

export interface Row {
  /** Events have no IDs. A stable key keeps the focus and the selection while new events arrive. */
  key: string;
  event: Event;
  /** Present if the row stands for several changes of a key. `event` is then the newest change. */
  folded?: Event[];
}

const MIN_FOLDED_CHANGES = 3;

export const isKeyChange = ({ type }: Event) => type === "keyPut" || type === "keyDeleted";

/** With `folds`, a user's repeated changes of one key share a row. */
export function rowsOf(events: Event[], folds: boolean): Row[] {
  const groupOf = ({ type, cause, user, key }: Event) => JSON.stringify([type, cause, user, key]);
  const groups = new Map<string, Event[]>();
  for (const change of folds ? events.filter(isKeyChange) : []) {
    groups.set(groupOf(change), [...(groups.get(groupOf(change)) ?? []), change]);
  }
  const seen = new Map<string, number>();
  return events.flatMap((event): Row[] => {
    const folded = groups.get(groupOf(event)) ?? [];
    if (folded.length >= MIN_FOLDED_CHANGES)
      return event === folded[0] ? [{ key: groupOf(event), event, folded }] : [];
    const fields = JSON.stringify([event.type, event.revision, event.name, event.key, event.id]);
    seen.set(fields, (seen.get(fields) ?? 0) + 1);
    return [{ key: `${fields}${seen.get(fields)}`, event }];
  });
}
