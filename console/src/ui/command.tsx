import { useEffect, useState } from "preact/hooks";
import type { Bytes, Int64 } from "../api";
import { Button } from "./controls";
import { formatId, shellQuote } from "./format";

/** The Clipboard API is unavailable on plain HTTP, except on loopback. */
async function copy(text: string): Promise<boolean> {
  if (isSecureContext) return navigator.clipboard.writeText(text).then(() => true, () => false);
  const provideText = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", provideText);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", provideText);
  return copied;
}

export function CopyButton({ text, label }: { text: string; label: string }) {
  const [copied, setCopied] = useState<boolean>();
  useEffect(() => {
    if (copied === undefined) return;
    const timer = setTimeout(() => setCopied(undefined), 1500);
    return () => clearTimeout(timer);
  }, [copied]);
  const title = copied === undefined ? label : copied ? "Copied" : "The browser did not allow copying";
  return (
    <Button
      kind="quiet"
      small
      icon={copied === undefined ? "copy" : copied ? "ok" : "warn"}
      aria-label={title}
      title={title}
      onClick={() => void copy(text).then(setCopied)}
    />
  );
}

export function Command({ args = [], text }: { args?: readonly Bytes[]; text?: string }) {
  const line = text ?? ["holdfast", ...args].map(shellQuote).join(" ");
  return (
    <div class="command">
      <code>{line}</code>
      <CopyButton text={line} label="Copy command" />
    </div>
  );
}

export function Id({ id }: { id: Int64 }) {
  return <span class="id mono">{formatId(id)}</span>;
}
