import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { temporaryCodes, toApiError } from "./client";
import { connection } from "./connection";
import { session } from "./session";
import { subscribe } from "./stream";
import { visible } from "./tabs";
import type { ApiError, Watch, WatchEvent } from "./types";

const shortestGapMs = 250;
const retryMs = 2000;

/** Errors that another attempt can resolve although no watch has fired. */
const retriedCodes = new Set([...temporaryCodes, "unreachable", "unknown"]);

export interface Live<T> {
  data: T | undefined;
  error: ApiError | undefined;
  /** True until the first load has ended. */
  loading: boolean;
  reload: () => void;
}

/** Runs a load whenever it is requested, and merges the requests that arrive in the meantime. */
class Reloader {
  private requested = false;
  private busy = false;
  private readonly controller = new AbortController();
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** `load` returns the time after which to load again without a request. */
  constructor(private readonly load: (signal: AbortSignal) => Promise<number | undefined>) {}

  readonly request = (): void => {
    this.requested = true;
    if (!this.busy) void this.run();
  };

  stop(): void {
    this.controller.abort();
    clearTimeout(this.timer);
  }

  private async run(): Promise<void> {
    const { signal } = this.controller;
    this.busy = true;
    while (this.requested && !signal.aborted && canLoad()) {
      this.requested = false;
      clearTimeout(this.timer);
      const startedAt = performance.now();
      const againMs = await this.load(signal);
      if (againMs !== undefined && !signal.aborted) this.timer = setTimeout(this.request, againMs);
      // An expensive load pauses for longer, so that a tab cannot keep the member busy.
      const pauseMs = Math.min(Math.max(shortestGapMs, performance.now() - startedAt), retryMs);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
    this.busy = false;
  }
}

function canLoad(): boolean {
  return visible.value && connection.value.state !== "unreachable" && session.value.phase === "ready";
}

/** Loads data and keeps it current. See console/README.md. */
export function useLive<T>(
  load: (signal: AbortSignal) => Promise<T>,
  deps: unknown[],
  { watches = [], everyMs }: { watches?: Watch[]; everyMs?: number } = {},
): Live<T> {
  const latest = useRef({ load, everyMs });
  latest.current = { load, everyMs };
  const [, setLoads] = useState(0);

  const source = useMemo(() => {
    const state: { data?: T; error?: ApiError; loading: boolean; unwatched: boolean } = {
      loading: true,
      unwatched: false,
    };
    const reloader = new Reloader(async (signal) => {
      try {
        state.data = await latest.current.load(signal);
        state.error = undefined;
      } catch (thrown) {
        state.error = toApiError(thrown);
      }
      state.loading = false;
      if (!signal.aborted) setLoads((loads) => loads + 1);
      const polls = state.unwatched || retriedCodes.has(state.error?.code ?? "");
      return latest.current.everyMs ?? (polls ? retryMs : undefined);
    });
    return { state, reloader };
  }, deps);
  const { state, reloader } = source;

  useEffect(() => {
    const removers = [visible, connection, session].map((store) => store.subscribe(reloader.request));
    reloader.request();
    return () => {
      for (const remove of removers) remove();
      reloader.stop();
    };
  }, [source]);

  useEffect(() => {
    const ended = new Set<Watch>();
    const removers = watches.map((watch) =>
      subscribe(watch, ({ event, data }) => {
        if (event === "keys" && data.changes.length === 0) return;
        if (event === "ended") ended.add(watch);
        else ended.delete(watch);
        state.unwatched = ended.size > 0;
        reloader.request();
      }),
    );
    return () => removers.forEach((remove) => remove());
  }, [source, JSON.stringify(watches)]);

  return { data: state.data, error: state.error, loading: state.loading, reload: reloader.request };
}

/** Delivers the events of one watch for as long as the component is mounted. */
export function useWatch(watch: Watch | undefined, onEvent: (event: WatchEvent) => void): void {
  const listener = useRef(onEvent);
  listener.current = onEvent;
  useEffect(() => watch && subscribe(watch, (event) => listener.current(event)), [JSON.stringify(watch)]);
}
