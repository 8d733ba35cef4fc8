// Reads services and their instances, and keeps the results current.

import { useState } from "preact/hooks";
import { type Live, type Schemas, collect, read, useLive } from "../api";
import { type Loss, readLosses } from "../events";
import { type Counts, type Routing, countStates, isHealthy, severity } from "./health";

export type Instance = Schemas["Registry.Instance"];

export interface Service {
  name: string;
  counts: Counts;
  /** `unknown` for a service without a healthy instance that was not examined. */
  routing: Routing;
  /** An instance that illustrates the service's problem. */
  example?: Instance;
  loss?: Loss;
}

export interface Listing<Item> {
  items: Item[];
  instances: number;
  /** True if more items exist than the console reads. */
  truncated: boolean;
}

export interface InstanceListing extends Listing<Instance> {
  routing: Routing;
  loss: Loss | undefined;
}

const MAX_ITEMS = 20_000;
/** A watch starts by sending all of its instances, so larger lists are polled. */
const MAX_WATCHED_INSTANCES = 1000;
/** Examining a service takes one request, so only the services with the worst problems are examined. */
const MAX_EXAMINED = 20;
/** Polling also finds changes of `unchecked`, which no watch reports. */
export const POLL_MS = 5000;

async function examine(service: Service, signal: AbortSignal): Promise<void> {
  const health = service.counts.critical > 0 ? "critical" : "warning";
  const page = await read(
    "registry/resolve",
    { service: service.name, filter: { health: [health] }, page: { limit: 10 } },
    signal,
  );
  service.routing = page.routing;
  service.example = page.instances.find((instance) => !instance.maintenance);
}

function serviceOf(listed: Schemas["Registry.Service"]): Service {
  const counts = {
    passing: Number(listed.passing),
    warning: Number(listed.warning),
    critical: Number(listed.critical),
    maintenance: Number(listed.maintenance),
  };
  const routing = isHealthy(counts)
    ? "healthy"
    : counts.critical === 0 && counts.maintenance > 0
      ? "unavailable"
      : "unknown";
  return { name: listed.name, counts, routing };
}

/** A service without instances is not in the registry, and is listed only because of its loss. */
function addLosses(services: Service[], losses: Loss[]): void {
  const byName = new Map(services.map((service) => [service.name, service]));
  for (const loss of losses) {
    const service = byName.get(loss.service);
    if (service) service.loss = loss;
    else if (Number(loss.instances) === 0) {
      services.push({ name: loss.service, counts: countStates([]), routing: "unavailable", loss });
    }
  }
}

async function readServices(signal: AbortSignal): Promise<Listing<Service>> {
  const items: Service[] = [];
  let instances = 0;
  let cursor = "";
  do {
    const page = await read("registry/services", { page: { cursor } }, signal);
    items.push(...page.services.map(serviceOf));
    instances += page.services.reduce((sum, service) => sum + Number(service.instances), 0);
    cursor = page.page?.next ?? "";
  } while (cursor !== "" && items.length < MAX_ITEMS);
  addLosses(items, await readLosses(signal));
  const problemsFirst = (a: Service, b: Service) => severity(b) - severity(a);
  const failing = items.filter(({ counts }) => counts.critical + counts.warning > 0).sort(problemsFirst);
  await Promise.all(failing.slice(0, MAX_EXAMINED).map((service) => examine(service, signal)));
  return { items: items.sort(problemsFirst), instances, truncated: cursor !== "" };
}

async function readInstances(service: string, signal: AbortSignal): Promise<InstanceListing> {
  const items: Instance[] = [];
  for (let cursor = ""; ; ) {
    const page = await read(
      "registry/resolve",
      { service, filter: { withRemoved: true }, page: { cursor } },
      signal,
    );
    items.push(...page.instances);
    cursor = page.page?.next ?? "";
    if (cursor === "" || items.length >= MAX_ITEMS) {
      const loss = (await readLosses(signal)).find((lost) => lost.service === service);
      return { items, instances: items.length, truncated: cursor !== "", routing: page.routing, loss };
    }
  }
}

export function isPolled(listing: Listing<unknown>): boolean {
  return listing.instances > MAX_WATCHED_INSTANCES;
}

function useListing<T extends Listing<unknown>>(
  service: string,
  readListing: (signal: AbortSignal) => Promise<T>,
): Live<T> {
  const [watched, setWatched] = useState(false);
  const load = async (signal: AbortSignal) => {
    const listing = await readListing(signal);
    setWatched(!isPolled(listing));
    return listing;
  };
  return useLive(load, [service], { watches: watched ? [{ service: { service } }] : [], everyMs: POLL_MS });
}

/** Follows the services that the user may read. Problems come first. */
export function useServices(): Live<Listing<Service>> {
  return useListing("", readServices);
}

/** Finds the names of the services whose name, tags or addresses contain the text. */
export function useSearch(search: string): Live<Set<string>> {
  const load = async (signal: AbortSignal) => {
    if (search === "") return new Set<string>();
    const { items } = await collect(
      async (page) => {
        const list = await read("registry/services", { search, page }, signal);
        return [list.services, list.page];
      },
      { limit: MAX_ITEMS },
    );
    return new Set(items.map(({ name }) => name));
  };
  return useLive(load, [search], { everyMs: POLL_MS });
}

export function useInstances(service: string): Live<InstanceListing> {
  return useListing(service, (signal) => readInstances(service, signal));
}
