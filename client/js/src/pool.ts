import * as http from "node:http";
import * as https from "node:https";

/** The client closes idle connections first, so that no request races with a close by the other side. */
const KEEP_ALIVE = { keepAlive: true, timeout: 15_000 };

/** The connections to one address, from one failure of that address to the next. */
export class Pool {
  readonly #plain: http.Agent[] = [];
  readonly #secure: http.Agent[] = [];

  /** Urgent requests have their own connections. */
  agent(isSecure: boolean, isUrgent: boolean): http.Agent {
    if (!isSecure) return this.#plain[Number(isUrgent)] ??= new http.Agent(KEEP_ALIVE);
    // A resumed TLS session would keep the identity of a certificate that has been replaced.
    return this.#secure[Number(isUrgent)] ??= new https.Agent({ ...KEEP_ALIVE, maxCachedSessions: 0 });
  }

  /** Closes the idle connections now, and each other connection when its request has finished. */
  drain(): void {
    for (const agent of [this.#plain, this.#secure].flat()) {
      agent.maxFreeSockets = 0;
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}
