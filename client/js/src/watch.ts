// Watches as async iterators. Ref: docs/internals/client-protocol.md, "Watching keys".
import type { Core } from "./core.js";
import { type Entry, toEntry } from "./keys.js";
import { Subscription } from "./subscription.js";
import { keepAlive } from "./time.js";
import { ignore, type Limits, onAbort, Scope } from "./waiting.js";
import type * as wire from "./wire.js";

export interface Change {
  /** The key after the change. The value of a deleted key is empty. */
  readonly entry: Entry;
  readonly deleted: boolean;
}

/** All changes that one revision made to the watched keys. */
export interface Revision {
  readonly revision: bigint;
  readonly changes: Change[];
}

/**
 * A stream of values for `for await`. Leaving the loop closes the watch. The watch reads from the member
 * only as fast as the loop runs, and keeps the process alive only while the loop waits.
 */
export interface Watch<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  /** Ends the iteration without an error. */
  close(): void;
}

/** @internal Where a watch of keys resumes. Without `startRevision`, it reports future changes. */
export interface Position {
  startRevision?: bigint | undefined;
  epoch?: bigint;
  clusterId?: bigint;
}

/** Progress events keep the position of an idle watch ahead of compaction. */
const PROGRESS_MS = 5000;

/** @internal Yields an empty list when a stream opens, and then lists of complete revisions. */
export async function* keyChanges(subscription: Subscription, range: object, position: Position):
    AsyncGenerator<Change[], void> {
  const describe = (): object => {
    const { startRevision, epoch, clusterId } = position;
    const hasHistory = startRevision !== undefined && epoch !== undefined;
    const seen = hasHistory ? { revision: startRevision - 1n, epoch, clusterId } : undefined;
    return { keys: { range, startRevision, seen, options: { progressMs: PROGRESS_MS } } };
  };
  let parts: wire.Change[][] = [];
  for await (const { name, data } of subscription.events(describe)) {
    if (name === "watching") {
      parts = [];
      position.startRevision ??= BigInt(data.startRevision);
      position.epoch ??= BigInt(data.seen?.epoch ?? 0);
      position.clusterId = BigInt(data.seen?.clusterId ?? 0);
      yield [];
    } else if (name === "keys") {
      parts.push(data.changes);
      if (data.more) continue;
      position.startRevision = BigInt(data.nextRevision);
      position.epoch = BigInt(data.epoch);
      yield parts.splice(0).flat().map(({ entry, deleted }) => ({ entry: toEntry(entry), deleted }));
    }
  }
}

/** @internal Splits the lists of keyChanges() into revisions. */
export async function* revisions(subscription: Subscription, range: object, from: bigint | undefined):
    AsyncGenerator<Revision[], void> {
  for await (const changes of keyChanges(subscription, range, { startRevision: from })) {
    const list: Revision[] = [];
    for (const change of changes) {
      const last = list.at(-1);
      if (last?.revision === change.entry.modRevision) last.changes.push(change);
      else list.push({ revision: change.entry.modRevision, changes: [change] });
    }
    yield list;
  }
}

/** @internal Returns a watch of the values in the source's lists, once the first list has arrived. */
export async function openWatch<T>(core: Core, signal: AbortSignal | undefined, limits: Limits,
  source: (subscription: Subscription) => AsyncGenerator<T[], void>): Promise<Watch<T>> {
  const scope = new Scope(signal, core.lifetime.closing);
  const lists = source(new Subscription(core.rpc, scope.signal));
  // A generator that is suspended at a yield releases its connection only through return().
  onAbort(scope.signal, () => void lists.return().catch(ignore));

  async function* flatten(first: IteratorResult<T[], void>): AsyncGenerator<T, void> {
    try {
      for (let list = first; !list.done; list = await lists.next()) {
        for (const value of list.value) {
          scope.signal.throwIfAborted();
          yield value;
        }
      }
      scope.signal.throwIfAborted();
    } catch (error) {
      if (!scope.signal.aborted || (signal?.aborted && scope.signal.reason === signal.reason)) throw error;
    } finally {
      scope.abort();
    }
  }

  try {
    return toWatch(flatten(await core.rpc.within(lists.next(), limits)), () => { scope.abort(); });
  } catch (error) {
    scope.abort();
    throw error;
  }
}

/** A generator's own return() would wait for a pending next(), which can take forever. */
function toWatch<T>(values: AsyncGenerator<T, void>, close: () => void): Watch<T> {
  const finish = (): Promise<IteratorResult<T, void>> => {
    close();
    return values.return();
  };
  const watch: Watch<T> = {
    close,
    next: () => keepAlive(values.next()),
    return: finish,
    [Symbol.asyncIterator]: () => watch,
    [Symbol.asyncDispose]: async () => { await finish(); },
  };
  return watch;
}
