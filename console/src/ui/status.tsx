import type { ComponentChildren } from "preact";
import { type Live, type Outcome, PARTLY_APPLIED, useStale } from "../api";
import { Store, useStore } from "../api/store";
import { Button } from "./controls";
import { Icon, type IconName, type Tone } from "./icon";

interface BadgeProps {
  tone?: Tone;
  icon?: IconName;
  children: ComponentChildren;
}

export function Badge({ tone = "neutral", icon, children }: BadgeProps) {
  return (
    <span class={`badge tone-${tone}`}>
      {(icon || tone !== "neutral") && <Icon name={icon ?? tone} />}
      {children}
    </span>
  );
}

interface NoticeProps {
  tone: Tone;
  title?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Notice({ tone, title, actions, children }: NoticeProps) {
  return (
    <div class={`notice tone-${tone}`}>
      <Icon name={tone} />
      <div class="notice-text">
        {title && <strong class="notice-title">{title}</strong>}
        {children}
      </div>
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

/** Formats a member's error message, which starts in lower case, as a sentence. */
export function sentence(message: string): string {
  return message.charAt(0).toUpperCase() + message.slice(1) + (/[.?]$/.test(message) ? "" : ".");
}

export function OutcomeNotice({ outcome }: { outcome: Outcome<unknown> | undefined }) {
  if (!outcome || outcome.status === "ok") return null;
  return (
    <div role="alert">
      {outcome.status === "failed" ? (
        <Notice tone="bad" title="The request failed, and nothing was changed">
          {sentence(outcome.error.message)}
        </Notice>
      ) : outcome.error.code === PARTLY_APPLIED ? (
        <Notice tone="warn" title="Only part of the change was applied">
          {sentence(outcome.error.message)}
        </Notice>
      ) : (
        <Notice tone="warn" title="The outcome is unknown">
          {sentence(outcome.error.message)} The change may have taken effect, or may take effect later. Check
          the current state before you try again.
        </Notice>
      )}
    </div>
  );
}

export function Loaded<T>({ live, children }: { live: Live<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = live;
  const explainedByBanner = useStale() && data !== undefined;
  return (
    <>
      {error && !explainedByBanner && (
        <Notice
          tone={data === undefined ? "bad" : "warn"}
          title={data === undefined ? "The data could not be loaded" : "The data could not be updated"}
          actions={<Button small icon="refresh" onClick={reload}>Retry</Button>}
        >
          {sentence(error.message)}
        </Notice>
      )}
      {data !== undefined && children(data)}
      {live.loading && <p class="loading" role="status">Loading…</p>}
    </>
  );
}

interface MeterProps {
  label: string;
  value: number;
  max: number;
  tone?: Tone;
}

export function Meter({ label, value, max, tone }: MeterProps) {
  const percent = max > 0 ? Math.min(100, (100 * value) / max) : 0;
  return (
    <span
      class={tone ? `meter tone-${tone}` : "meter"}
      role="meter"
      aria-label={label}
      aria-valuenow={Math.round(percent)}
      aria-valuemin={0}
      aria-valuemax={100}
    >
      {value > 0 && <span style={{ width: `${percent}%` }} />}
    </span>
  );
}

const toastMs = 5000;
const toastText = new Store("");
let toastTimer: ReturnType<typeof setTimeout> | undefined;

export function toast(text: string): void {
  toastText.set(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => toastText.set(""), toastMs);
}

export function Toast() {
  const text = useStore(toastText);
  return (
    <div role="status">
      {text && (
        <div class="toast">
          <Icon name="ok" />
          {text}
        </div>
      )}
    </div>
  );
}
