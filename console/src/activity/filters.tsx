// The controls that select events.
import { useLayoutEffect, useState } from "preact/hooks";
import { KIND_LABELS } from "../events";
import { Button, Field, formatTime, formatZone, href, navigate, Segmented } from "../ui";
import { NAMES, parseTime, RANGES, readableKinds, type Selection, selectionHref } from "./selection";

/** Returns the value of a datetime-local input, which is in the browser's time zone. */
function toInput(time: string): string {
  const unixMs = parseTime(time);
  return unixMs ? formatTime(unixMs).split(" ", 2).join("T") : "";
}

/** The URL contains UTC, so that a shared link selects the same events in every time zone. */
function fromInput(local: string): string {
  const unixMs = parseTime(local);
  return unixMs ? new Date(unixMs).toISOString().replace(".000", "") : "";
}

export function Filters({ selection }: { selection: Selection }) {
  const [draft, setDraft] = useState(selection);
  const applied = selectionHref(selection);
  useLayoutEffect(() => setDraft(selection), [applied]);
  const apply = (changes: Partial<Selection>) => navigate(selectionHref({ ...draft, ...changes }));
  const submit = (event: Event) => {
    event.preventDefault();
    apply({});
  };

  const text = (field: keyof Selection, label: string) => (
    <Field key={field} label={label}>
      <input
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={draft[field]}
        onInput={(event) => setDraft({ ...draft, [field]: event.currentTarget.value })}
      />
    </Field>
  );
  const time = (field: "since" | "until", label: string) => (
    <Field label={`${label} (${formatZone(parseTime(draft[field]) ?? Date.now())})`}>
      {/* The input is not controlled, because a time that is being typed is often invalid. */}
      <input
        key={selection[field]}
        type="datetime-local"
        defaultValue={toInput(selection[field])}
        step={/:00Z$|^[^T]*$/.test(selection[field]) ? undefined : 1}
        onInput={(event) => setDraft({ ...draft, [field]: fromInput(event.currentTarget.value) })}
      />
    </Field>
  );
  return (
    <form class="card card-body stack" aria-label="Filter" onSubmit={submit}>
      <div class="toolbar">
        <Segmented
          label="Kind"
          value={selection.kind}
          options={[
            { value: "", label: "All" },
            ...readableKinds().map((value) => ({ value, label: KIND_LABELS[value] })),
          ]}
          onChange={(kind) => apply({ kind })}
        />
        <Segmented
          label="Time range"
          value={selection.until ? "custom" : selection.since}
          options={[...RANGES, { value: "", label: "Any time" }]}
          onChange={(since) => apply({ since, until: "" })}
        />
        <span class="row activity-buttons">
          {applied !== href("activity") && (
            <a class="button button-quiet" href={href("activity")}>
              Reset
            </a>
          )}
          <Button type="submit" icon="search">
            Apply
          </Button>
        </span>
      </div>
      <div class="activity-fields">
        {NAMES.filter(({ kind }) => [kind, ""].includes(selection.kind)).map(({ field, label }) =>
          text(field, label),
        )}
        {text("by", "User")}
        {time("since", "From")}
        {time("until", "Until")}
      </div>
    </form>
  );
}
