// The services that have lost instances in the last 24 hours.
import { collect, read, type Schemas } from "../api";

export type Loss = Schemas["Events.Loss"];

const MAX_LOSSES = 20_000;

export async function readLosses(signal: AbortSignal, serializable = false): Promise<Loss[]> {
  const { items } = await collect(
    async (page) => {
      const list = await read("events/losses", { page, serializable }, signal);
      return [list.services, list.page];
    },
    { limit: MAX_LOSSES },
  );
  return items;
}
