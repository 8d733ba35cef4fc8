// Reads leases with their attachments.
import { collect, type Collected, type Int64, read, RequestError, type Schemas } from "../api";

export type Lease = Schemas["Leases.Lease"] & {
  /** The browser's time at the read, to which `remainingMs` refers. */
  readAt: number;
};

const LEASES_PER_PAGE = 20;
const PREVIEWED_ATTACHMENTS = 3;
/** Leaves some of the browser's six connections for other requests. */
const PARALLEL_READS = 4;

/** Returns undefined if the lease does not exist. */
export async function readLease(
  lease: Int64,
  page: { cursor?: string; limit: number },
  signal: AbortSignal,
): Promise<Lease | undefined> {
  try {
    return { ...(await read("leases/show", { lease, page }, signal)), readAt: Date.now() };
  } catch (thrown) {
    if (thrown instanceof RequestError && thrown.error.code === "lease_not_found") return undefined;
    throw thrown;
  }
}

/** Reads one page of leases, each with its first attachments. */
export async function readLeases(cursor: string, signal: AbortSignal): Promise<Collected<Lease>> {
  const listed = await collect(
    async (page) => {
      const list = await read("leases/list", { page }, signal);
      return [list.leases, list.page];
    },
    { limit: LEASES_PER_PAGE, cursor },
  );
  const items: Lease[] = [];
  for (let first = 0; first < listed.items.length; first += PARALLEL_READS) {
    const batch = listed.items.slice(first, first + PARALLEL_READS);
    const shown = batch.map(({ lease }) => readLease(lease, { limit: PREVIEWED_ATTACHMENTS }, signal));
    items.push(...(await Promise.all(shown)).filter((lease) => lease !== undefined));
  }
  return { items, next: listed.next };
}
