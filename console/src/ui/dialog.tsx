import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Bytes, type Outcome, useStale } from "../api";
import { Command } from "./command";
import { Button, WriteButton } from "./controls";
import { Notice, OutcomeNotice } from "./status";

interface DialogProps {
  title: string;
  /** Without this function, the dialog cannot be dismissed. */
  onClose: (() => void) | undefined;
  wide?: boolean;
  footer?: ComponentChildren;
  children?: ComponentChildren;
}

export function Dialog({ title, onClose, wide, footer, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>("input:not([type=checkbox], [type=radio]), textarea, select")?.focus();
    return () => dialog?.close(); // Restores the focus.
  }, []);
  const cancel = (event: Event) => {
    event.preventDefault();
    onClose?.();
  };
  return (
    <dialog
      ref={element}
      class={wide ? "dialog dialog-wide" : "dialog"}
      aria-labelledby={titleId}
      onCancel={cancel}
      // Browsers close a dialog on the second Escape even if the cancel event is prevented.
      onClose={() => element.current?.isConnected && element.current.showModal()}
    >
      <div class="dialog-head">
        <h2 id={titleId}>{title}</h2>
        {onClose && <Button kind="quiet" icon="close" aria-label="Close dialog" onClick={onClose} />}
      </div>
      <div class="dialog-body stack">{children}</div>
      {footer && <div class="dialog-foot row">{footer}</div>}
    </dialog>
  );
}

interface ActionDialogProps<T> {
  title: string;
  confirm: string;
  danger?: boolean;
  disabled?: boolean;
  wide?: boolean;
  /** The arguments of the equivalent holdfast command, or a complete command line. */
  command: readonly Bytes[] | string;
  run: () => Promise<Outcome<T>>;
  onClose: () => void;
  onDone?: (value: T) => void;
  children?: ComponentChildren;
}

/** Confirms a write. The dialog closes on success, and stays open to show any other outcome. */
export function ActionDialog<T>(props: ActionDialogProps<T>) {
  const { title, confirm, danger, disabled, wide, command, run, onClose, onDone, children } = props;
  const [running, setRunning] = useState(false);
  const [outcome, setOutcome] = useState<Outcome<T>>();
  const formId = useId();
  const stale = useStale();
  const form = useRef<HTMLFormElement>(null);
  // The outcome is at the end of the dialog, which can be taller than the window.
  useLayoutEffect(() => {
    const dialog = form.current?.closest("dialog");
    if (outcome) dialog?.scrollTo({ top: dialog.scrollHeight });
  }, [outcome]);

  async function submit(event: Event) {
    event.preventDefault();
    if (running || disabled || stale) return;
    setRunning(true);
    const result = await run();
    setRunning(false);
    // The failure of a second attempt proves nothing about a first attempt with an unknown outcome.
    const stillUnknown = outcome?.status === "unknown" && result.status === "failed";
    setOutcome(stillUnknown ? { status: "unknown", error: result.error } : result);
    if (result.status !== "ok") return;
    onClose();
    onDone?.(result.value);
  }

  const footer = (
    <>
      <Button disabled={running} onClick={onClose}>Cancel</Button>
      <WriteButton
        type="submit"
        form={formId}
        kind={danger ? "danger" : "primary"}
        disabled={disabled}
        aria-busy={running}
      >
        {confirm}
      </WriteButton>
    </>
  );
  return (
    <Dialog title={title} wide={wide} footer={footer} onClose={running ? undefined : onClose}>
      <form ref={form} id={formId} class="stack" onSubmit={(event) => void submit(event)}>
        {children}
      </form>
      <div class="field">
        <span>Equivalent command</span>
        {typeof command === "string" ? <Command text={command} /> : <Command args={command} />}
      </div>
      {stale && <Notice tone="warn">Changes are disabled while the data is stale.</Notice>}
      <OutcomeNotice outcome={outcome} />
    </Dialog>
  );
}
