import type { ComponentChildren, JSX } from "preact";
import { useStale } from "../api";
import { Icon, type IconName } from "./icon";

type ButtonProps = Omit<JSX.IntrinsicElements["button"], "icon" | "class"> & {
  kind?: "primary" | "danger" | "quiet";
  icon?: IconName;
  small?: boolean;
};

export function Button({ kind, icon, small, children, ...attributes }: ButtonProps) {
  const classes = ["button", kind && `button-${kind}`, small && "button-small", !children && "button-icon"];
  return (
    <button type="button" class={classes.filter(Boolean).join(" ")} {...attributes}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** A button that starts or confirms a change. It is disabled while the data is stale. */
export function WriteButton(props: ButtonProps) {
  const whileStale = { disabled: true, title: "Changes are disabled while the data is stale" };
  return <Button {...props} {...(useStale() && whileStale)} />;
}

interface SegmentedProps<T> {
  label: string;
  value: T;
  options: readonly { value: T; label: ComponentChildren }[];
  onChange: (value: T) => void;
}

export function Segmented<T extends string>({ label, value, options, onChange }: SegmentedProps<T>) {
  return (
    <div class="segmented" role="group" aria-label={label}>
      {options.map((option) => (
        <button
          key={option.value}
          type="button"
          aria-pressed={option.value === value}
          onClick={() => onChange(option.value)}
        >
          {option.label}
        </button>
      ))}
    </div>
  );
}

interface SearchBoxProps {
  label: string;
  value: string;
  onInput: (text: string) => void;
}

export function SearchBox({ label, value, onInput }: SearchBoxProps) {
  return (
    <span class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        aria-keyshortcuts="/"
        placeholder={label}
        spellcheck={false}
        autocapitalize="off"
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
      {!value && <kbd aria-hidden="true">/</kbd>}
    </span>
  );
}

interface FieldProps {
  label: string;
  hint?: ComponentChildren;
  children: ComponentChildren;
}

export function Field({ label, hint, children }: FieldProps) {
  return (
    <div class="field">
      <label>
        <span>{label}</span>
        {children}
      </label>
      {hint && <div class="muted small">{hint}</div>}
    </div>
  );
}
