import * as http from "node:http";
import * as https from "node:https";

const OPTIONS = {
  /** The client closes idle connections first, so that no request races with a close by the other side. */
  calls: { keepAlive: true, timeout: 5000 },
  /** One connection stays open from each renewal to the next. */
  renewals: { keepAlive: true, timeout: 15_000, maxFreeSockets: 1 },
};

/** The connections to one address, until the client leaves that address. */
export class Pool {
  #plain: http.Agent | undefined;
  #secure: http.Agent | undefined;

  constructor(readonly purpose: keyof typeof OPTIONS = "calls") {}

  agent(isSecure: boolean): http.Agent {
    const options = OPTIONS[this.purpose];
    if (!isSecure) return this.#plain ??= new http.Agent(options);
    // A resumed TLS session would keep the identity of a certificate that has been replaced.
    return this.#secure ??= new https.Agent({ ...options, maxCachedSessions: 0 });
  }

  /** Closes the idle connections now, and each other connection when its request has finished. */
  drain(): void {
    for (const agent of [this.#plain, this.#secure]) {
      if (!agent) continue;
      agent.maxFreeSockets = 0;
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}
