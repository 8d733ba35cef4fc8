// Unsaved edits. They are kept outside the components, so they outlast navigation and an expired login. They
// are never written to the browser's storage, because a value can be a secret.

import { useEffect, useReducer } from "preact/hooks";
import { type ApiError, useSession } from "../api";
import { toast } from "../ui";
import { type Editable, toEditable } from "./editable";
import type { Key } from "./key";
import { compareAndSwap, type Entry } from "./store";

export interface Draft {
  /** The entry that saving replaces. Undefined if saving creates the key. */
  base: Entry | undefined;
  editable: Editable;
  step: "edit" | "review" | "saving";
  /** Set after a conflict. `original` is the entry at which editing started. */
  conflict?: { original: Entry | undefined };
  /** Why the last attempt to save had no effect. */
  failure?: ApiError | undefined;
  /** True if an attempt to save had an unknown outcome. */
  uncertain?: boolean;
}

const listeners = new Set<() => void>();
const draftsByUser = new Map<string | undefined, Drafts>();

export class Drafts {
  private readonly drafts = new Map<Key, Draft>();

  keys(): Key[] {
    return [...this.drafts.keys()];
  }

  get(key: Key): Draft | undefined {
    return this.drafts.get(key);
  }

  /** An existing draft of the key is kept. */
  start(key: Key, base: Entry | undefined): void {
    if (this.drafts.has(key)) return;
    this.drafts.set(key, { base, editable: toEditable(base?.value ?? new Uint8Array()), step: "edit" });
    notify();
  }

  update(key: Key, fields: Partial<Draft>): void {
    const draft = this.drafts.get(key);
    if (draft) this.drafts.set(key, { ...draft, ...fields });
    notify();
  }

  discard(key: Key): void {
    this.drafts.delete(key);
    notify();
  }

  /** Removes the draft only if the value is known to be saved. */
  async save(key: Key, value: Uint8Array): Promise<void> {
    const draft = this.drafts.get(key);
    if (draft?.step !== "review") return;
    this.update(key, { step: "saving", failure: undefined });
    const outcome = await compareAndSwap(key, draft.base, value);
    if (outcome.status === "unknown") {
      this.update(key, { step: "review", uncertain: true });
    } else if (outcome.status === "failed") {
      this.update(key, { step: "review", failure: outcome.error });
    } else if (outcome.value.saved) {
      this.discard(key);
      toast(`Saved at revision ${outcome.value.revision}`);
    } else {
      const conflict = draft.conflict ?? { original: draft.base };
      this.update(key, { step: "edit", base: outcome.value.current, conflict });
    }
  }
}

function notify(): void {
  const hasDrafts = [...draftsByUser.values()].some((drafts) => drafts.keys().length > 0);
  if (hasDrafts) addEventListener("beforeunload", confirmUnload);
  else removeEventListener("beforeunload", confirmUnload);
  for (const listener of listeners) listener();
}

function confirmUnload(event: BeforeUnloadEvent): void {
  event.preventDefault();
}

/** Returns the current user's drafts, and renders the component again when they change. */
export function useDrafts(): Drafts {
  const { user } = useSession();
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    listeners.add(render);
    return () => void listeners.delete(render);
  }, [render]);
  const drafts = draftsByUser.get(user) ?? new Drafts();
  draftsByUser.set(user, drafts);
  return drafts;
}
