import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Button } from "./controls";
import { formatCount } from "./format";
import type { Tone } from "./icon";

export interface Column<Row> {
  /** An empty header stands for a column of actions. */
  header: string;
  cell: (row: Row) => ComponentChildren;
  numeric?: boolean;
  /** Hides the column in narrow layouts. */
  secondary?: boolean;
}

interface TableProps<Row> {
  label: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
  rowKey: (row: Row) => string;
  rowTone?: (row: Row) => Tone | undefined;
  /** The number of rows on a page. */
  limit?: number;
  empty?: ComponentChildren;
}

function columnClass<Row>({ header, numeric, secondary }: Column<Row>): string {
  return [numeric && "numeric", secondary && "secondary", !header && "actions"].filter(Boolean).join(" ");
}

export function Table<Row>({ label, rows, columns, rowKey, rowTone, limit = 100, empty }: TableProps<Row>) {
  const [chosenPage, setPage] = useState(0);
  if (rows.length === 0) return <div class="table-empty">{empty ?? "None"}</div>;
  const lastPage = Math.ceil(rows.length / limit) - 1;
  const page = Math.min(chosenPage, lastPage);
  const first = page * limit;
  const shown = rows.slice(first, first + limit);
  return (
    <div>
      <div class="table" role="group" aria-label={`${label} table`} tabIndex={0}>
        <table aria-label={label}>
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column.header} scope="col" class={columnClass(column)}>
                  {column.header || <span class="visually-hidden">Actions</span>}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => {
              const tone = rowTone?.(row);
              return (
                <tr key={rowKey(row)} class={tone && `marked tone-${tone}`}>
                  {columns.map((column) => (
                    <td key={column.header} class={columnClass(column)}>
                      {column.cell(row)}
                    </td>
                  ))}
                </tr>
              );
            })}
          </tbody>
        </table>
      </div>
      {lastPage > 0 && (
        <div class="pager spread">
          <span class="muted small">
            {formatCount(first + 1)}–{formatCount(first + shown.length)} of {formatCount(rows.length)}
          </span>
          <span class="row">
            <Button small disabled={page === 0} onClick={() => setPage(page - 1)}>Previous</Button>
            <Button small disabled={page === lastPage} onClick={() => setPage(page + 1)}>Next</Button>
          </span>
        </div>
      )}
    </div>
  );
}
