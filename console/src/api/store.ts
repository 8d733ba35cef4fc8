import { useLayoutEffect, useState } from "preact/hooks";

/** A value outside the component tree whose changes can be observed. */
export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    if (value === this.current) return;
    this.current = value;
    for (const listener of [...this.listeners]) listener();
  }

  /** Merges the fields into an object, and notifies the listeners only if the contents differ. */
  update(fields: Partial<T>): void {
    const next = { ...this.current, ...fields };
    if (JSON.stringify(next) !== JSON.stringify(this.current)) this.set(next);
  }

  /** Returns the function that removes the listener. */
  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, setValue] = useState(store.value);
  useLayoutEffect(() => {
    setValue(store.value);
    return store.subscribe(() => setValue(store.value));
  }, [store]);
  return store.value;
}
