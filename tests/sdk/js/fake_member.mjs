// A member whose responses and events the test controls.
import { json } from "node:stream/consumers";
import { connect, LONG_TTL_MS, serve, until } from "./fixtures.mjs";

/**
 * Returns a client and its member. `handlers` maps a method to a function of the request and the HTTP
 * response. The function returns the body, or undefined to get the default behavior. The client has
 * `addresses` endpoints, which all lead to this member.
 */
export async function connectToFake(test, handlers = {}, options = {}, addresses = 1) {
  const requests = [];
  const watches = new Set();
  let leases = 0;

  function openStream(request, response) {
    const send = (name, data) => response.write(`event: ${name}\ndata: ${JSON.stringify(data)}\n\n`);
    send("started", { heartbeatMs: LONG_TTL_MS, clusterId: 1 });
    const port = response.socket?.localPort;
    const opened = request.watches.map((watch) =>
      ({ ...watch, response, port, send: (name, data) => send(name, { id: watch.id, ...data }) }));
    for (const watch of opened) {
      watches.add(watch);
      watch.send("watching", { startRevision: watch.keys?.startRevision ?? 1 });
    }
    response.on("close", () => opened.forEach((watch) => watches.delete(watch)));
  }

  const defaults = {
    "leases/grant": () => ({ lease: ++leases, ttlMs: LONG_TTL_MS, featureLevel: 14 }),
    "leases/keepAlive": (request) => ({ ttlMs: request.leases.map(() => LONG_TTL_MS) }),
    "locks/enqueue": () => ({ token: 1, revision: 1 }),
  };

  async function handle(incoming, response) {
    const method = incoming.url.slice("/v1/".length);
    const request = await json(incoming).catch(() => undefined);
    if (!request) return;
    requests.push({ method, ...request });
    const body = (await handlers[method]?.(request, response)) ?? defaults[method]?.(request);
    if (response.writableEnded) return;
    if (method === "streams/watch" && !body) openStream(request, response);
    else response.end(JSON.stringify(body ?? {}));
  }

  // The hooks run in this order, so the client closes before the member.
  test.after(() => client.close());
  const endpoints = await Promise.all(Array.from({ length: addresses }, () => serve(test, handle)));
  const client = connect(test, endpoints, options);

  const member = {
    watches,
    received: (method) => requests.filter((request) => request.method === method),
    /** Waits for an open watch that satisfies the condition. */
    async watch(condition) {
      let watch;
      await until(() => (watch = [...watches].findLast(condition)), "the watch opens");
      return watch;
    },
  };
  return { client, member };
}

/** Sets the status, and returns the body of an error response. */
export function reject(response, status, code, headers) {
  response.writeHead(status, headers);
  return { error: { code, message: code } };
}
