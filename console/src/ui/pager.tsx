// Paging through lists whose cursors only lead forward.

import { useState } from "preact/hooks";
import { Button } from "./controls";
import { formatCount } from "./format";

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

interface PagerProps {
  pages: Pages;
  /** Undefined while the page loads, and empty on the last page. */
  next: string | undefined;
  of: string;
  labels?: [back: string, forward: string];
}

export function Pager({ pages, next, of, labels = ["Previous", "Next"] }: PagerProps) {
  if (pages.number === 1 && !next) return null;
  // Unlike a disabled button, a button with aria-disabled keeps the keyboard focus.
  const button = (label: string, enabled: boolean, onClick: () => void) => (
    <Button small aria-disabled={!enabled} onClick={() => enabled && onClick()}>
      {label}
    </Button>
  );
  return (
    <div class="cursor-pager" role="group" aria-label={`Pages of ${of}`}>
      {button(labels[0], pages.number > 1, pages.back)}
      <span class="muted small">Page {formatCount(pages.number)}</span>
      {button(labels[1], Boolean(next), () => pages.forward(next ?? ""))}
    </div>
  );
}
