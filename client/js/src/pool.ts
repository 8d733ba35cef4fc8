import * as http from "node:http";
import * as https from "node:https";

/** The client closes idle connections first, so that no request races with a close by the other side. */
const ORDINARY = { keepAlive: true, timeout: 5000 };
/** One connection stays open from each renewal to the next. */
const URGENT = { keepAlive: true, timeout: 15_000, maxFreeSockets: 1 };

/** The connections to one address, from one failure of that address to the next. */
export class Pool {
  readonly #plain: http.Agent[] = [];
  readonly #secure: http.Agent[] = [];

  /** Urgent requests have their own connections. */
  agent(isSecure: boolean, isUrgent: boolean): http.Agent {
    const options = isUrgent ? URGENT : ORDINARY;
    if (!isSecure) return this.#plain[Number(isUrgent)] ??= new http.Agent(options);
    // A resumed TLS session would keep the identity of a certificate that has been replaced.
    return this.#secure[Number(isUrgent)] ??= new https.Agent({ ...options, maxCachedSessions: 0 });
  }

  /** Closes the idle connections now, and each other connection when its request has finished. */
  drain(keepsUrgent = false): void {
    for (const agent of [this.#plain, this.#secure].flatMap((all) => keepsUrgent ? all.slice(0, 1) : all)) {
      agent.maxFreeSockets = 0;
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}
