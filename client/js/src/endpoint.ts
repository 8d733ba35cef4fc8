// Endpoints and their IP addresses. Ref: docs/internals/client-protocol.md, "Names".
import { ADDRCONFIG, lookup } from "node:dns";
import { isIP } from "node:net";

import { invalid } from "./errors.js";
import { Pool } from "./pool.js";
import { now } from "./time.js";

export interface Address {
  readonly host: string;
  readonly port: number;
}

const LOOKUP_INTERVAL_MS = 1000;
/** The hints of net.connect(), which omit the address families that this machine cannot use. */
const LOOKUP_HINTS = process.platform === "win32" ? 0 : ADDRCONFIG;
const ENDPOINT = /^(?:(https?):\/\/)?(?:\[([\da-f:.]+(?:%[\w.-]+)?)\]|([\w.-]{1,254}))(?::(\d{1,5}))?\/?$/i;
const DEFAULT_PORTS: Record<string, number> = { http: 80, https: 443 };

export function parseAddress(endpoint: string): Address {
  if (endpoint.includes("@")) {
    throw invalid("an endpoint must not contain credentials: pass user and password instead");
  }
  const address = tryParseAddress(endpoint);
  if (address) return address;
  throw invalid(`the endpoint "${endpoint.slice(0, 60)}" is not HOST:PORT with a port from 1 to 65535, `
    + "such as 127.0.0.1:2379 or [::1]:2379, or a URL such as https://holdfast.example.com");
}

export function tryParseAddress(endpoint: string): Address | undefined {
  const [, scheme = "", ipv6, name, digits] = ENDPOINT.exec(endpoint) ?? [];
  const host = ipv6 ?? name;
  const port = Number(digits ?? DEFAULT_PORTS[scheme.toLowerCase()]);
  return host !== undefined && port >= 1 && port <= 65535 ? { host, port } : undefined;
}

/** One IP address of an endpoint. A load balancer at that address can lead to any member of the cluster. */
export class Member {
  readonly name: string;
  pool = new Pool();
  consecutiveFailures = 0;
  avoidUntil = 0;
  /** The end of the time for which the member has asked not to receive new streams. */
  noStreamsUntil = 0;
  /** True while the member is known to have no TLS. Only `tls: "optional"` sets it. */
  isPlaintext = false;

  constructor(readonly endpoint: Endpoint, readonly ip: string) {
    this.name = ip === endpoint.address.host ? endpoint.name : `${endpoint.name} (${ip})`;
  }
}

/** A configured or discovered HOST:PORT. */
export class Endpoint {
  readonly name: string;
  /** The result of the last successful lookup. */
  members: readonly Member[];
  isResolving = false;
  /** The reason why `members` is empty. */
  lookupProblem: string;
  #nextLookupAt = -Infinity;

  constructor(readonly address: Address, readonly isConfigured: boolean) {
    const { host, port } = address;
    this.name = `${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
    this.members = isIP(host) ? [new Member(this, host)] : [];
    this.lookupProblem = `the DNS lookup of ${host} has not finished`;
  }

  /** Starts a lookup, unless the host is an IP address, or a lookup is running or has started recently. */
  lookUp(onFinished: () => void): void {
    const { host } = this.address;
    if (isIP(host) || this.isResolving || now() < this.#nextLookupAt) return;
    this.isResolving = true;
    this.#nextLookupAt = now() + LOOKUP_INTERVAL_MS;
    lookup(host, { all: true, hints: LOOKUP_HINTS }, (error, results) => {
      this.isResolving = false;
      if (error || results.length === 0) {
        this.lookupProblem = `${this.name}: ${error?.message ?? "the name has no address"}`;
      } else {
        this.members = [...new Set(results.map(({ address }) => address))]
          .map((ip) => this.members.find((known) => known.ip === ip) ?? new Member(this, ip));
      }
      onFinished();
    });
  }
}
