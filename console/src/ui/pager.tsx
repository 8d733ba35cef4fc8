// Paging through lists whose cursors only lead forward.

import { useState } from "preact/hooks";
import { Button, formatCount } from "../ui";

export interface Pages {
  /** Empty on the first page. */
  cursor: string;
  number: number;
  forward: (cursor: string) => void;
  back: () => void;
}

export function usePages(): Pages {
  const [cursors, setCursors] = useState<string[]>([]);
  return {
    cursor: cursors.at(-1) ?? "",
    number: cursors.length + 1,
    forward: (cursor) => setCursors([...cursors, cursor]),
    back: () => setCursors(cursors.slice(0, -1)),
  };
}

/** `next` is undefined while the page loads, and empty on the last page. */
export function Pager({ pages, next, of }: { pages: Pages; next: string | undefined; of: string }) {
  if (pages.number === 1 && !next) return null;
  // Unlike a disabled button, a button with aria-disabled keeps the keyboard focus.
  const button = (label: string, enabled: boolean, onClick: () => void) => (
    <Button small aria-disabled={!enabled} onClick={() => enabled && onClick()}>
      {label}
    </Button>
  );
  return (
    <div class="keys-pager" role="group" aria-label={`Pages of ${of}`}>
      {button("Previous", pages.number > 1, pages.back)}
      <span class="muted small">Page {formatCount(pages.number)}</span>
      {button("Next", Boolean(next), () => pages.forward(next ?? ""))}
    </div>
  );
}
