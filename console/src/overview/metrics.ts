// Reads the serving member's totals and its history of traffic.

/** The traffic of one interval. Rates are per second, and a latency is null if there was no request. */
export interface Point {
  atMs: number;
  requests: number | null;
  errors: number | null;
  commits: number | null;
  medianMs: number | null;
  p99Ms: number | null;
}

type History = Record<Exclude<keyof Point, "atMs">, (number | null)[]> & { ageSeconds: number[] };

const TIMEOUT_MS = 5000;

async function get(path: string): Promise<Response> {
  const response = await fetch(`..${path}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!response.ok) throw new Error(`${path} returned status ${response.status}`);
  return response;
}

/** Returns the sum of each metric over all its labels. */
export async function readTotals(): Promise<Map<string, number>> {
  const text = await (await get("/metrics")).text();
  const totals = new Map<string, number>();
  for (const [, name = "", value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
    totals.set(name, (totals.get(name) ?? 0) + Number(value));
  }
  return totals;
}

/** Returns up to an hour of points, oldest first. The times are by the browser's clock. */
export async function readTraffic(): Promise<Point[]> {
  const history = (await (await get("/metrics/traffic")).json()) as History;
  const now = Date.now();
  return history.ageSeconds.map((age, index) => ({
    atMs: now - 1000 * age,
    requests: history.requests[index] ?? null,
    errors: history.errors[index] ?? null,
    commits: history.commits[index] ?? null,
    medianMs: history.medianMs[index] ?? null,
    p99Ms: history.p99Ms[index] ?? null,
  }));
}
