// Reads the use of the cluster by its clients, and the quotas.
import { collect, read, type Response, type Schemas } from "../api";

export type Report = Response<"cluster/clients">;
export type Quota = Schemas["Cluster.Quota"];

const MAX_QUOTAS = 1000;

/** An empty `user` selects all clients that the caller may see. */
export function readReport(user: string, limit: number, signal: AbortSignal): Promise<Report> {
  return read("cluster/clients", { user, limit }, signal);
}

export const shareOf = ({ usedBytes, bytes }: Quota) => Number(usedBytes) / Number(bytes);

/** Returns the fullest quota first. */
export async function readQuotas(signal: AbortSignal): Promise<Quota[]> {
  const listed = await collect(
    async (page) => {
      const list = await read("cluster/quotas", { page }, signal);
      return [list.quotas, list.page];
    },
    { limit: MAX_QUOTAS },
  );
  return listed.items.sort((a, b) => shareOf(b) - shareOf(a));
}
