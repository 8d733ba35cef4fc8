// The addresses of the members, and the choice among them.
import { invalid } from "./errors.js";
import { backoffMs, now } from "./time.js";

export interface Address {
  readonly host: string;
  readonly port: number;
}

const ENDPOINT = /^(?:https?:\/\/)?(?:\[([\da-f:.]+(?:%[\w.-]+)?)\]|([\w.-]{1,254})):(\d{1,5})\/?$/i;

export function parseAddress(endpoint: string): Address {
  if (endpoint.includes("@")) {
    throw invalid("an endpoint must not contain credentials: pass user and password instead");
  }
  const address = tryParseAddress(endpoint);
  if (address) return address;
  throw invalid(`the endpoint "${endpoint.slice(0, 60)}" is not HOST:PORT with a port from 1 to 65535, `
    + "such as 127.0.0.1:2379 or [::1]:2379");
}

function tryParseAddress(endpoint: string): Address | undefined {
  const match = ENDPOINT.exec(endpoint);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host !== undefined && port >= 1 && port <= 65535 ? { host, port } : undefined;
}

export class Member {
  readonly name: string;
  consecutiveFailures = 0;
  avoidUntil = 0;
  /** Selects one of the IP addresses of a host name. It advances when a connection fails. */
  ipIndex = 0;
  /** True while the member is known to have no TLS. Only `tls: "optional"` sets it. */
  isPlaintext = false;

  constructor(readonly address: Address, readonly isConfigured: boolean) {
    this.name = `${address.host.includes(":") ? `[${address.host}]` : address.host}:${String(address.port)}`;
  }
}

/** The client uses one member until that member fails. */
export class Members {
  #all: Member[];
  #current: Member;

  constructor(addresses: readonly Address[]) {
    this.#all = withoutDuplicates(addresses.map((address) => new Member(address, true)));
    const [first] = this.#all;
    if (!first) throw invalid("endpoints is empty");
    this.#current = first;
  }

  get current(): Member {
    return this.#current;
  }

  get hasSeveral(): boolean {
    return this.#all.length > 1;
  }

  succeeded(member: Member): void {
    member.consecutiveFailures = member.avoidUntil = 0;
  }

  failed(member: Member): void {
    // Concurrent requests that fail together count as one failure.
    if (now() >= member.avoidUntil) {
      member.avoidUntil = now() + backoffMs(++member.consecutiveFailures, 50, 2000);
    }
    if (member === this.#current) this.#move();
  }

  /** Replaces the discovered members. A configured address always stays. */
  discovered(endpoints: readonly string[]): void {
    const listed = endpoints.flatMap((endpoint) => tryParseAddress(endpoint) ?? [])
      .map((address) => new Member(address, false));
    if (listed.length === 0) return;
    const kept = this.#all.filter((old) => old.isConfigured || listed.some(({ name }) => name === old.name));
    this.#all = withoutDuplicates([...kept, ...listed]);
    if (!this.#all.includes(this.#current)) this.#move();
  }

  #move(): void {
    const time = now();
    const [best] = this.#all.filter((member) => member !== this.#current).sort((a, b) =>
      Number(a.avoidUntil > time) - Number(b.avoidUntil > time)
      || a.consecutiveFailures - b.consecutiveFailures
      || Number(b.isConfigured) - Number(a.isConfigured));
    this.#current = best ?? this.#current;
  }
}

function withoutDuplicates(members: Member[]): Member[] {
  return members.filter((member, index) => members.findIndex(({ name }) => name === member.name) === index);
}
