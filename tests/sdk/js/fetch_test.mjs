// The parts of createFetch() that calls_test.py does not cover.
import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from "node:zlib";
import importMock from "../mocks/import.mjs";
import { describeWithMember, LONG_TTL_MS, run, serve, temporaryDirectory, until } from "./fixtures.mjs";

const LARGE = "0123456789".repeat(100_000);
const ENCODED = {
  gzip: gzipSync(LARGE), deflate: deflateSync(LARGE), br: brotliCompressSync("small"),
  "deflate,gzip": gzipSync(deflateSync("twice")), unknown: "plain", "x-gzip": "damaged",
  raw: deflateRawSync(LARGE), empty: "", damaged: "\u0007damaged",
};

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

function streamed(...chunks) {
  const pull = (controller) => {
    const chunk = chunks.shift();
    if (chunk instanceof Error) controller.error(chunk);
    else if (chunk === undefined) controller.close();
    else controller.enqueue(Buffer.from(chunk));
  };
  return { method: "POST", duplex: "half", body: new ReadableStream({ pull }) };
}

async function respond(request, response) {
  const { method, headers } = request;
  const { pathname, searchParams } = new URL(request.url, "http://any");
  const [, action, argument] = pathname.split("/");
  const body = await text(request).catch(() => "");
  if (action === "status") response.writeHead(Number(argument), Object.fromEntries(searchParams)).end();
  else if (action === "loop") response.writeHead(302, { location: "/loop" }).end();
  else if (action === "encoded") response.setHeader("content-encoding", argument).end(ENCODED[argument]);
  else if (action === "deflate") response.setHeader("content-encoding", action).end(ENCODED[argument]);
  else if (action === "cut") response.write("part", () => response.destroy());
  else if (action === "stall") response.write("part");
  else if (action === "events") response.setHeader("content-type", "Text/Event-Stream; a=b").write("part");
  else if (action !== "hang") {
    const { authorization, "content-type": type, "content-length": length } = headers;
    response.setHeader("set-cookie", ["a=1", "b=2"]);
    response.end(JSON.stringify({ method, authorization, type, length, body }));
  }
}

/** Returns everything that the application can observe of a call. */
async function observe(call, origin) {
  try {
    const response = (await call()).clone();
    const { status, statusText, ok, redirected, url, headers, body } = response;
    return {
      status, statusText, ok, redirected, url: url.replace(origin, ""), cookies: headers.get("set-cookie"),
      body: body && await response.text(),
    };
  } catch (error) {
    return { error: error.name };
  }
}

describeWithMember("fetch", (member) => {
  let services = 0;

  /** Registers the endpoints as the instances of a new service. */
  async function publish(test, endpoints, options) {
    const client = member.connect(test);
    const service = `my_service${++services}`;
    for (const [index, endpoint] of endpoints.entries()) {
      const [address, port] = endpoint.split(":");
      await client.register(service, { id: `i${index}`, address, port: Number(port), ttlMs: LONG_TTL_MS });
    }
    return { call: client.createFetch(options), origin: `http://${service}.service.holdfast` };
  }

  it("behaves like the global fetch", async (test) => {
    const [endpoint, other] = [await serve(test, respond), await serve(test, respond)];
    const { call, origin } = await publish(test, [endpoint]);
    const post = () => ({ method: "POST", body: "caf\u00e9", headers: { authorization: "secret" } });
    const cases = [
      ["/echo?query#fragment"], ["/echo", post], ["/echo", () => ({ method: "HEAD" })],
      ["/echo", () => ({ method: "PUT", body: LARGE })], ["/echo", () => ({ method: "POST" })],
      ["/echo", () => ({ ...streamed("a", LARGE), method: "DELETE" })],
      ["/echo", () => streamed("a", new Error("unreadable"))],
      ["/echo", () => ({ ...streamed("abc"), headers: { "content-length": "2" } })],
      ["/echo", () => ({ headers: { "x-name": "\u0001" } })],
      ["/echo", () => ({ signal: AbortSignal.abort() })],
      ...["/hang", "/stall"].map((path) => [path, () => ({ signal: AbortSignal.timeout(200) })]),
      ...[204, 302, 304, 404, 503, 999].map((status) => [`/status/${status}`]),
      ...[301, 302, 303, 307, 308].map((status) => [`/status/${status}?location=/echo`, post]),
      ...[303, 307].map((status) => [`/status/${status}?location=/echo`, () => streamed("a")]),
      ...["manual", "error"].map((redirect) => ["/status/302?location=/echo", () => ({ redirect })]),
      [`/status/307?location=http://${other}/echo`, post], ["/status/302?location=data:,text"], ["/loop"],
      ...["gzip", "deflate", "br", "unknown", "x-gzip"].map((name) => [`/encoded/${name}`]), ["/cut"],
      ["/encoded/deflate,gzip"], ["/deflate/raw"], ["/deflate/empty"],
    ];
    const direct = `http://${endpoint}`;
    for (const [path, init = () => undefined] of cases) {
      const expected = { path, ...await observe(() => fetch(direct + path, init()), direct) };
      for (const args of [() => [origin + path, init()], () => [new Request(origin + path, init())]]) {
        assert.deepEqual({ path, ...await observe(() => call(...args()), origin) }, expected);
      }
    }
    await assert.rejects((await call(`${origin}/deflate/damaged`)).text(), { message: "terminated" });
  });

  it("reaches a service with capital letters through the option services", async (test) => {
    const client = member.connect(test);
    const [address, port] = (await serve(test, respond)).split(":");
    await client.register("PayGateway", { id: "a", address, port: Number(port), ttlMs: LONG_TTL_MS });
    const url = "http://PayGateway.service.holdfast/echo";
    await assert.rejects(client.createFetch()(url), ({ cause }) =>
      /no available instance.*capital letters.*option services/.test(cause.message));
    const resolverOptions = (service) => assert.equal(service, "PayGateway");
    assert.equal((await client.createFetch({ services: ["PayGateway"], resolverOptions })(url)).status, 200);
    assert.throws(() => client.createFetch({ services: "PayGateway" }), /services must be an array/);
    assert.throws(() => client.createFetch({ services: ["Pay", "pay"] }), /cannot distinguish/);
  });

  it("routes a name in any spelling, and passes other hosts on unchanged", async (test) => {
    const { call, origin } = await publish(test, [await serve(test, (request, response) =>
      response.end(request.headers.host))]);
    const url = new URL(`${origin.toUpperCase()}.:81`);
    assert.equal(await (await call(url)).text(), url.host);
    const isUnavailable = ({ cause }) => cause.code === "unavailable";
    await assert.rejects(call("http://missing.service.holdfast"), isUnavailable);
    const { mock } = test.mock.method(globalThis, "fetch", async () => "passed");
    const args = [new Request("http://127.0.0.1/", { method: "POST", body: "unread" }), {}];
    assert.equal(await call(...args), "passed");
    assert.ok(args.every((argument, index) => argument === mock.calls[0].arguments[index]));
    assert.equal(args[0].bodyUsed, false);
  });

  it("a wrapper of the installed fetch runs once per request", async (test) => {
    const client = member.connect(test);
    const url = `http://${await serve(test, (_, response) => response.end("plain"))}`;
    const native = fetch;
    test.after(() => { globalThis.fetch = native; });
    let passes;
    const wrap = (inner) => async (...args) => {
      assert.ok(++passes < 10, "the wrapper and the SDK call each other");
      await sleep(0);
      return inner(...args);
    };
    async function installLate(use) {
      const routed = client.createFetch();
      await sleep(0);
      globalThis.fetch = routed;
      await use();
      globalThis.fetch = wrap(routed);
    }
    for (const [name, install, firstPasses = 1] of [
      ["wrapped immediately", () => { globalThis.fetch = wrap(client.createFetch()); }, 2],
      ["wrapped later", async () => {
        globalThis.fetch = client.createFetch();
        await sleep(0);
        globalThis.fetch = wrap(fetch);
      }],
      ["installed later and used",
        () => installLate(() => assert.rejects(fetch("http://no.service.holdfast")))],
      ["installed later without evidence", () => installLate(() => {}), 2],
    ]) {
      globalThis.fetch = native;
      const installing = install();
      if (installing) await installing; // Otherwise the first request starts in the tick of the creation.
      for (const expected of [firstPasses, 1]) {
        passes = 0;
        assert.deepEqual([await (await fetch(url)).text(), passes], ["plain", expected], name);
      }
    }
  });

  it("a fetch that is not installed uses a replacement of the global fetch", async (test) => {
    const client = member.connect(test);
    const url = `http://${await serve(test, (_, response) => response.end("real"))}/`;
    const { http, HttpResponse } = await importMock("msw");
    const { setupServer } = await importMock("msw/node");
    const server = setupServer(http.get(url, () => HttpResponse.text("mocked")));
    const native = fetch;
    const replacement = async () => new Response("mocked");
    for (const [name, replace] of Object.entries({
      later: () => sleep(0).then(() => { globalThis.fetch = replacement; }),
      stub: () => { globalThis.fetch = replacement; },
      mock: () => { globalThis.fetch = test.mock.fn(replacement); },
      msw: () => server.listen(),
    })) {
      const call = client.createFetch();
      try {
        await replace();
        for (let count = 0; count < 2; count++) assert.equal(await (await call(url)).text(), "mocked", name);
      } finally {
        if (name === "msw") server.close();
        globalThis.fetch = native;
      }
    }
  });

  it("a stream moves to another instance only before it is sent", async (test) => {
    const closed = createServer().listen(0, "127.0.0.1");
    await once(closed, "listening");
    const { port } = closed.address();
    let requests = 0;
    const endpoint = await serve(test, (request, response) =>
      request.url === "/drop" ? response.destroy(void requests++) : respond(request, response));
    await new Promise((resolve) => closed.close(resolve));
    const { call, origin } = await publish(test, [`127.0.0.1:${port}`, endpoint]);
    for (let count = 0; count < 20; count++) {
      assert.equal((await (await call(`${origin}/echo`, streamed("a", "b"))).json()).body, "ab");
    }
    await assert.rejects(call(`${origin}/drop`, { ...streamed("a"), headers: { "idempotency-key": "1" } }));
    assert.equal(requests, 1);
  });

  it("a body is a failure if it breaks, or has stalled when the caller ends it", async (test) => {
    let time = Math.ceil(performance.now());
    const timeout = Object.assign(new Error("the deadline has passed"), { name: "TimeoutError" });
    const ends = {
      deadline: (controller) => controller.abort(timeout),
      abort: (controller) => controller.abort(),
      cancel: (_, reader) => reader.cancel(),
      none: () => {},
    };
    const failing = await serve(test, respond);
    const far = await serve(test, (_, response) => response.writeHead(204).end());
    const client = member.connect(test);
    for (const [zone, endpoint] of Object.entries({ near: failing, far })) {
      const [address, port] = endpoint.split(":");
      await client.register("stalling", { id: zone, address, port: Number(port), zone, ttlMs: LONG_TTL_MS });
    }
    test.mock.method(performance, "now", () => time);
    // `waitedMs` is null if no read is pending.
    for (const [path, end, beforeMs, waitedMs, outcome] of [
      ["/cut", "none", 0, 0, "failure"],
      ...["deadline", "abort", "cancel"].flatMap((end) => [
        ["/stall", end, 0, 100, "failure"], ["/stall", end, 0, 99, "nothing"],
        ["/stall", end, 200, 201, "failure"], ["/stall", end, 200, 200, "nothing"],
        ["/stall", end, 200, null, end === "deadline" ? "nothing" : "success"],
        ["/events", end, 0, 100, end === "deadline" ? "failure" : "nothing"],
      ]),
    ]) {
      const call = client.createFetch({ near: "near" });
      const get = (target, init) => call(`http://stalling.service.holdfast${target}`, init);
      await (await get("/status/500")).text();
      const controller = new AbortController();
      const reader = (await get(path, { signal: controller.signal })).body.getReader();
      await reader.read().catch(() => {});
      time += beforeMs;
      const reading = waitedMs === null ? undefined : reader.read().catch(() => {});
      await sleep(0);
      time += waitedMs ?? 0;
      await ends[end](controller, reader);
      await reading;
      // The third failure in a row moves the requests to the far instance.
      let failuresLeft = 0;
      while (failuresLeft < 4 && (await get("/status/500")).status === 500) failuresLeft++;
      assert.equal([null, "failure", "nothing", "success"][failuresLeft], outcome,
        `${path} ${end} ${beforeMs} ${waitedMs}`);
    }
  });

  it("a call is open until it is aborted, its body ends, or its header is 10 s old", async (test) => {
    const reached = [];
    const start = (id) => serve(test, (request, response) => respond(request, response, reached.push(id)));
    const { call, origin } = await publish(test, [await start(0), await start(1)]);
    async function usedInstances() {
      reached.length = 0;
      for (let count = 0; count < 10; count++) await (await call(`${origin}/echo`)).text();
      return [...new Set(reached)].sort();
    }
    const controller = new AbortController();
    const hanging = call(`${origin}/hang`, { signal: controller.signal });
    await until(() => reached.length > 0, "the request arrives");
    const other = 1 - reached[0];
    assert.deepEqual(await usedInstances(), [other]);
    controller.abort();
    await assert.rejects(hanging);
    assert.deepEqual(await usedInstances(), [0, 1]);

    for (const [path, method] of [["/echo", "HEAD"], ["/status/204", "GET"], ["/status/500", "GET"]]) {
      const { body } = await call(origin + path, { method });
      await body?.getReader().read();
      assert.deepEqual(await usedInstances(), [0, 1], `${method} ${path}`);
    }

    let time = Math.ceil(performance.now());
    test.mock.method(performance, "now", () => time);
    for (const end of [(response) => response.body.cancel(), () => time++]) {
      const stalled = await call(`${origin}/stall`);
      const idle = 1 - reached.at(-1);
      time += 9999;
      assert.deepEqual(await usedInstances(), [idle]);
      await end(stalled);
      assert.deepEqual(await usedInstances(), [0, 1]);
      await stalled.body.cancel();
    }
  });

  it("a Request's signal aborts the body after a garbage collection", async (test) => {
    const { call, origin } = await publish(test, [await serve(test, respond)]);
    const controller = new AbortController();
    const response = await call(new Request(`${origin}/stall`, { signal: controller.signal }));
    collectGarbage();
    controller.abort();
    await assert.rejects(response.text(), { name: "AbortError" });
  });

  it("reuses a connection, and closes the connection of an abandoned body", async (test) => {
    const sockets = new Set();
    const { call, origin } = await publish(test, [await serve(test, (request, response) => {
      sockets.add(request.socket);
      return respond(request, response);
    })]);
    for (const path of ["/echo", "/encoded/gzip", "/echo"]) await (await call(origin + path)).text();
    await (await call(`${origin}/stall`)).body.cancel();
    assert.equal(sockets.size, 1);
    await until(() => [...sockets][0].destroyed, "the connection closes");
  });

  it("garbage collection closes a dropped response, but not a body that is in use", async (test) => {
    const open = new Set();
    const { call, origin } = await publish(test, [await serve(test, (request, response) => {
      open.add(response.on("close", () => open.delete(response)));
      if (request.url === "/deflate") response.setHeader("content-encoding", "deflate").write(ENCODED.raw);
      else response.write(request.url === "/large" ? LARGE : "part");
    })]);
    const { signal } = new AbortController();
    const body = await call(origin).then((response) => response.body);
    const reading = call(origin).then((response) => response.text());
    for (const path of ["/", "/large", "/deflate"]) await call(origin + path, { signal }).then(() => {});
    await until(() => collectGarbage() ?? open.size <= 2, "the dropped responses close");
    for (const response of open) response.end(" and rest");
    assert.deepEqual([await text(body), await reading], ["part and rest", "part and rest"]);
  });

  for (const isNoticed of [true, false]) {
    it(`a GET survives five idle connections closed ${isNoticed ? "with FIN" : "silently"}`, async (test) => {
      const client = member.connect(test);
      const service = `my_service${++services}`;
      const sockets = new Set();
      let closed = new Set();
      const add = async (zone) => {
        const [address, port] = (await serve(test, ({ socket }, response) => {
          sockets.add(socket);
          if (closed.has(socket)) socket.resetAndDestroy();
          else response.end(zone);
        })).split(":");
        await client.register(service, { id: zone, address, port: Number(port), zone, ttlMs: LONG_TTL_MS });
      };
      // A single instance must respond. With a distant second instance, an exclusion becomes visible.
      for (const [zone, concurrency] of [["near", 1], ["far", 5]]) {
        await add(zone);
        const call = client.createFetch({ near: "near" });
        const get = (length) => Promise.all(Array.from({ length }, async () =>
          (await call(`http://${service}.service.holdfast`)).text()));
        sockets.clear();
        await get(5);
        await sleep(0); // The connections return to the pool.
        assert.equal(sockets.size, 5);
        closed = new Set(sockets);
        if (isNoticed) for (const socket of closed) socket.destroy();
        await get(concurrency);
        assert.deepEqual(await get(1), ["near"]);
      }
    });
  }

  it("SNI is the instance's host name, unless the service's name is required", async (test) => {
    const [cert, key] = ["cert", "key"].map((name) => join(temporaryDirectory(test), name));
    await run("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
      "-subj", "/O=instance", "-addext", "subjectAltName=DNS:my_host.test", "-out", cert, "-keyout", key]);
    const names = [];
    const SNICallback = (name, done) => done(null, void names.push(name));
    const server = createServer({ cert: readFileSync(cert), key: readFileSync(key), SNICallback }, respond);
    await once(server.listen(0, "127.0.0.1"), "listening");
    test.after(() => {
      server.close();
      server.closeAllConnections();
    });
    const { lookup } = dns;
    test.mock.method(dns, "lookup", (_, ...rest) => lookup("127.0.0.1", ...rest));
    const get = async (requireServiceName) => {
      const options = { secureContext: { ca: readFileSync(cert) }, requireServiceName };
      const { call, origin } = await publish(test, [`my_host.test:${server.address().port}`], options);
      return call(`${origin.replace("http", "https")}/echo`);
    };
    assert.equal((await get(false)).status, 200);
    await assert.rejects(get(true), ({ cause }) => cause.code === "ERR_TLS_CERT_ALTNAME_INVALID");
    assert.deepEqual([...new Set(names)], ["my_host.test", `my_service${services}.service.holdfast`]);
  });
});
