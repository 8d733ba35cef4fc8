// Every call accepts an AbortSignal, and leaves no listener on it.
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { UnknownOutcomeError } from "holdfast";
import { connect, describeWithMember, LONG_TTL_MS, serve, until } from "./fixtures.mjs";

const REASON = new Error("the caller gave up");
const isReason = (error) => error === REASON;
const INSTANCE = { id: "one", address: "127.0.0.1", port: 8081 };

/** Each function makes one call of the client, and closes what the call has opened. */
const CALLS = {
  get: (client, options) => client.get("key", options),
  list: (client, options) => client.list("key", options),
  put: (client, options) => client.put("key", "value", options),
  delete: (client, options) => client.delete("key", options),
  transact: (client, options) => client.transact({ then: [{ put: "key", value: "value" }] }, options),
  watch: async (client, options) => (await client.watch("key", options)).close(),
  follow: async (client, options) => (await client.follow("key", options)).close(),
  lock: async (client, options) => (await client.lock("lock", options)).release(options),
  withLock: (client, options) => client.withLock("lock", () => {}, options),
  campaign: async (client, options) => (await client.campaign("election", "me", options)).release(options),
  leader: (client, options) => client.leader("election", options),
  observe: async (client, options) => (await client.observe("election", options)).close(),
  register: async (client, options) =>
    (await client.register("web", { ...INSTANCE, ...options })).deregister(options),
  resolver: async (client, options) => (await client.resolver("web", options)).close(),
};

describeWithMember("AbortSignal", (member) => {
  for (const [name, call] of Object.entries(CALLS)) {
    it(`ends ${name}() while the member hangs`, async (test) => {
      const controller = new AbortController();
      const client = connect(test, await serve(test, () => controller.abort(REASON)));
      await assert.rejects(call(client, { signal: controller.signal }), isReason);
    });
  }

  it("reports an unknown outcome for a once run whose grant was lost", async (test) => {
    const controller = new AbortController();
    const proxy = await serve(test, async (request, response) => {
      const options = { method: "POST", headers: { "content-type": "application/json" } };
      const reply = await fetch(`http://${member.endpoint}${request.url}`,
        { ...options, body: await text(request) });
      const body = await reply.text();
      if (request.url.endsWith("locks/enqueue")) controller.abort(REASON);
      else response.writeHead(reply.status, options.headers).end(body);
    });
    await assert.rejects(connect(test, proxy).lock("report", { once: "monday", signal: controller.signal }),
      (error) => error instanceof UnknownOutcomeError && error.cause === REASON);
    await assert.rejects(member.connect(test).lock("report", { once: "monday" }), { code: "lock_held" });
  });

  it("keeps a call from being sent if it is already aborted", async (test) => {
    let requests = 0;
    const client = connect(test, await serve(test, () => requests++));
    for (const [name, call] of Object.entries(CALLS)) {
      await assert.rejects(call(client, { signal: AbortSignal.abort(REASON) }), isReason, name);
    }
    assert.equal(requests, 0);
  });

  it("rejects the calls of a lock and of a registration without an effect", async (test) => {
    const client = member.connect(test);
    const aborted = { signal: AbortSignal.abort(REASON) };
    const leadership = await client.campaign("handles", "first");
    const registration = await client.register("handles", INSTANCE);
    await assert.rejects(leadership.transact([{ put: "handles", value: "written" }], aborted), isReason);
    await assert.rejects(leadership.proclaim("second", aborted), isReason);
    await assert.rejects(registration.setHealth("critical", aborted), isReason);
    assert.equal(await client.get("handles"), undefined);
    assert.equal((await client.leader("handles")).value, "first");
    assert.equal((await client.resolver("handles")).pick().health, "passing");
    await leadership.release();
  });

  it("makes the outcome of a write unknown once the write was sent", async (test) => {
    const controller = new AbortController();
    const endpoint = await serve(test, (request, response) => {
      if (request.url === "/v1/config/put") controller.abort(REASON);
      else response.end(JSON.stringify({ lease: 7, ttlMs: LONG_TTL_MS, featureLevel: 14 }));
    });
    const client = connect(test, endpoint);
    const put = client.put("key", "value", { signal: controller.signal });
    await assert.rejects(put, (error) => error instanceof UnknownOutcomeError && error.cause === REASON);
    await client.close();
  });

  it("does not affect another write that waits for the same session", async (test) => {
    const client = member.connect(test);
    const controller = new AbortController();
    const aborted = client.put("first", "value", { signal: controller.signal });
    const other = client.put("second", "value");
    controller.abort(REASON);
    await assert.rejects(aborted, isReason);
    assert.equal(await other, (await client.get("second")).modRevision);
  });

  it("ends a loop that waits for a watch", async (test) => {
    const controller = new AbortController();
    const watch = await member.connect(test).watch("quiet", { signal: controller.signal });
    const next = watch.next();
    controller.abort(REASON);
    await assert.rejects(next, isReason);
  });

  it("only signals the work under a lock, and the lock is released afterward", async (test) => {
    const controller = new AbortController();
    async function work(lock) {
      controller.abort(REASON);
      assert.equal((await member.lockState("signalled")).holders.length, 1);
      lock.signal.throwIfAborted();
    }
    const options = { signal: controller.signal, ttlMs: LONG_TTL_MS };
    await assert.rejects(member.connect(test).withLock("signalled", work, options), isReason);
    assert.deepEqual((await member.lockState("signalled")).holders, []);
  });

  it("does not keep a lock from being released", async (test) => {
    const lock = await member.connect(test).lock("released", { ttlMs: LONG_TTL_MS });
    await lock.release({ signal: AbortSignal.abort(REASON) }).catch((error) => assert.equal(error, REASON));
    await until(async () => (await member.lockState("released")).holders.length === 0, "the release");
  });

  it("has no listener left after each call", async (test) => {
    const client = member.connect(test);
    const { signal } = new AbortController();
    for (const [name, call] of Object.entries(CALLS)) {
      await call(client, { signal });
      await until(() => getEventListeners(signal, "abort").length === 0, `${name}() removes its listener`);
    }
  });
});
