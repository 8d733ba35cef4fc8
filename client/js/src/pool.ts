import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";

const OPTIONS = {
  /** The client closes idle connections first, so that no request races with a close by the other side. */
  calls: { keepAlive: true, timeout: 5000 },
  /** One connection stays open from each renewal to the next. */
  renewals: { keepAlive: true, timeout: 15_000, maxFreeSockets: 1 },
};

/** The connections to one address, until the client leaves that address. */
export class Pool {
  /** By whether the agent uses TLS. */
  readonly #agents = new Map<boolean, http.Agent>();

  constructor(readonly purpose: keyof typeof OPTIONS = "calls") {}

  agent(isSecure: boolean): http.Agent {
    const options = OPTIONS[this.purpose];
    // A resumed TLS session would keep the identity of a certificate that has been replaced.
    const agent = this.#agents.get(isSecure)
      ?? (isSecure ? new https.Agent({ ...options, maxCachedSessions: 0 }) : new http.Agent(options));
    this.#agents.set(isSecure, agent);
    return agent;
  }

  /**
   * Returns a pool that takes over an idle connection, because a new connection could make a renewal too late
   * on a slow link. A connection cannot leave its agent, so the whole agent moves.
   */
  splitForRenewals(): Pool {
    const pool = new Pool("renewals");
    for (const [isSecure, agent] of this.#agents) {
      if (idleSockets(agent).length === 0) continue;
      limitIdle(agent, OPTIONS.renewals.maxFreeSockets);
      (agent as https.Agent).options.timeout = OPTIONS.renewals.timeout;
      this.#agents.delete(isSecure);
      pool.#agents.set(isSecure, agent);
    }
    return pool;
  }

  /** Closes the idle connections now, and each other connection when its request has finished. */
  drain(): void {
    for (const agent of this.#agents.values()) limitIdle(agent, 0);
  }
}

/** The most recently used socket comes first. */
function idleSockets(agent: http.Agent): Socket[] {
  return Object.values(agent.freeSockets).flatMap((sockets) => sockets ?? []).reverse();
}

function limitIdle(agent: http.Agent, count: number): void {
  agent.maxFreeSockets = count;
  for (const socket of idleSockets(agent).slice(count)) socket.destroy();
}
