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

  get hasIdle(): boolean {
    for (const agent of this.#agents.values()) {
      if (Object.values(agent.freeSockets).some((sockets) => sockets?.length)) return true;
    }
    return false;
  }

  /**
   * Takes over an idle connection unless this pool has one, because a new connection could make a renewal too
   * late on a slow link. A connection cannot leave its agent, so the whole agent moves. The connection then
   * stays open through pauses of `pauseMs`.
   */
  adopt(calls: Pool, pauseMs = 0): this {
    for (const [isSecure, agent] of calls.#agents) {
      if (this.hasIdle || idleSockets(agent).length === 0) continue;
      const replaced = this.#agents.get(isSecure);
      if (replaced) limitIdle(replaced, 0);
      limitIdle(agent, OPTIONS.renewals.maxFreeSockets);
      calls.#agents.delete(isSecure);
      this.#agents.set(isSecure, agent);
    }
    const timeout = pauseMs + OPTIONS.renewals.timeout;
    for (const agent of this.#agents.values()) {
      (agent as http.Agent & { options: http.AgentOptions }).options.timeout = timeout;
      for (const socket of idleSockets(agent)) socket.setTimeout(timeout);
    }
    return this;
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
