// Verdicts, late renewals and sequence numbers. The tests advance the clock and answer each renewal.
import { advance } from "./clock.mjs";
import assert from "node:assert/strict";
import { Agent } from "node:http";
import { describe, it } from "node:test";
import { LockLostError } from "holdfast";
import { connectToFake, reject } from "./fake_member.mjs";
import { LIMIT_MS, LONG_TTL_MS as TTL, until } from "./fixtures.mjs";

const OPTIONS = { ttlMs: TTL };
const INSTANCE = { id: "a", address: "127.0.0.1", port: 1, ttlMs: TTL };
const QUEUED = { token: 0, revision: 10 };
/** Covers the time at which an attempt is late, and the pause after it. */
const LATE_MS = 5300;
const never = () => new Promise(() => {});
const pick = (requests, ...names) => requests.map((request) => names.map((name) => request[name]));

/** Returns a handler that uses each of the handlers once, and then the default behavior. */
function inTurn(...handlers) {
  return (request, response) => handlers.shift()?.(request, response);
}

async function start(test, handlers = {}, addresses = 1) {
  const [renewals, log] = [[], []];
  const { client, member } = await connectToFake(test, {
    "config/get": () => ({ revision: 1, epoch: 1, entries: [] }),
    "registry/register": () => ({ revision: 1 }),
    "leases/keepAlive": (request, response) =>
      new Promise((resolve) => renewals.push({ ...request, response, socket: response.socket, resolve })),
    ...handlers,
  }, { logger: { warn: (message) => log.push(message) } }, addresses);
  /** Returns after the client has processed the responses that were sent before. */
  const settle = () => client.get("key");

  /** Advances the clock, and returns the next renewal, which stays open until the test answers it. */
  async function renewal(afterMs = TTL / 3) {
    advance(afterMs);
    await until(() => renewals.length > 0, "a renewal arrives");
    const next = renewals.shift();
    const respond = (body) => next.resolve(body) ?? settle();
    return {
      ...next,
      answer: (status, token = 0, fields = {}) => respond(
        { ttlMs: [status === "lost" ? 0 : TTL], claims: [{ status, token }], ...fields }),
    };
  }

  async function received(method, count) {
    await until(() => member.received(method).length >= count, `${count} requests of ${method} arrive`);
    return member.received(method);
  }
  const acquires = async (count) => (await received("locks/enqueue", count)).map(({ acquire }) => acquire);
  return { client, member, log, renewals, renewal, received, acquires, settle };
}

/** Starts a request that the member queues. A repeated request is granted the token 1. */
async function startWaiter(test, options, ...later) {
  const context = await start(test, { "locks/enqueue": inTurn(() => QUEUED, ...later) });
  const waiting = context.client.lock("a", { ...OPTIONS, ...options });
  waiting.catch(() => {});
  const watch = await context.member.watch(({ claims }) => claims);
  const [claim] = await context.acquires(1);
  function grant(token) {
    watch.send("claims", { revision: 11, claims: [{ ...claim, token }] });
    return context.settle();
  }
  return { ...context, waiting, claim, grant };
}

describe("verdicts", { timeout: 4 * LIMIT_MS }, () => {
  it("a holder states its token, and loses a lock that the cluster does not confirm", async (test) => {
    const { client, renewal, acquires } = await start(test);
    const lock = await client.lock("a", OPTIONS);
    const first = await renewal();
    assert.deepEqual(first.claims, [{ attempt: (await acquires(1))[0].attempt, token: "1" }]);
    await first.answer("lost");
    assert.ok(lock.signal.reason instanceof LockLostError);
    await assert.rejects(lock.release(), LockLostError);
  });

  it("a waiter gets its grant from a renewal while its request hangs", async (test) => {
    const { client, renewal, acquires } = await start(test, { "locks/enqueue": never });
    const waiting = client.lock("a", OPTIONS);
    const [{ attempt }] = await acquires(1);
    const first = await renewal();
    assert.deepEqual(first.claims, [{ attempt }]);
    await first.answer("held", 7);
    assert.equal((await waiting).token, 7n);
  });

  it("a waiter repeats an absent claim, and keeps a waiting claim", async (test) => {
    const { member, waiting, claim, renewal, acquires } = await startWaiter(test);
    await (await renewal()).answer("waiting");
    assert.equal(member.received("locks/enqueue").length, 1);
    await (await renewal()).answer("absent");
    await waiting;
    assert.deepEqual(await acquires(2), [claim, claim]);
  });

  it("a waiter whose claim is lost cleans up and uses a new lease", async (test) => {
    const { waiting, claim, renewal, received, acquires } = await startWaiter(test);
    await (await renewal()).answer("lost");
    await waiting;
    assert.deepEqual(pick(await acquires(2), "lease", "sequence"), [["1", 1], ["2", 1]]);
    assert.equal((await received("leases/revoke", 1))[0].lease, "1");
    assert.deepEqual(pick(await received("locks/cancel", 1), "attempt", "sequence"), [[claim.attempt, 1]]);
  });

  it("a waiter whose repeated request finds no claim revokes its lease", async (test) => {
    const { waiting, renewal, received } =
      await startWaiter(test, {}, (_, response) => reject(response, 404, "lease_not_found"));
    await (await renewal()).answer("absent");
    await waiting;
    assert.equal((await received("leases/revoke", 1))[0].lease, "1");
  });

  it("a renewal that crosses a release and an acquire causes no loss, and is repeated", async (test) => {
    const { client, renewal, acquires } = await start(test);
    const first = await client.lock("a", OPTIONS);
    const crossing = await renewal();
    await first.release();
    const second = await client.lock("b", OPTIONS);
    await crossing.answer("lost");
    assert.equal(second.isSafe(), true);
    const { leases, claims } = await renewal(0);
    assert.deepEqual([leases, claims[0].attempt], [["1"], (await acquires(2))[1].attempt]);
  });

  it("a renewal that crosses a downgrade causes no loss", async (test) => {
    let finish;
    const { client, renewal, received } =
      await start(test, { "locks/downgrade": () => new Promise((resolve) => { finish = resolve; }) });
    const lock = await client.lock("a", OPTIONS);
    const crossing = await renewal();
    const downgrade = lock.downgrade();
    await received("locks/downgrade", 1);
    await crossing.answer("lost");
    const during = await renewal(0);
    await during.answer("held", 2);
    finish({ token: 2 });
    await downgrade;
    const claims = [...during.claims, ...(await renewal()).claims];
    assert.deepEqual(pick(claims, "token", "downgrading"), [["1", true], ["2", undefined]]);
    assert.equal(lock.isSafe(), true);
  });

  it("a downgrade reports a loss during the call", async (test) => {
    let finish;
    // Advancing the clock makes the client repeat the request, so all attempts get the same response.
    const response = new Promise((resolve) => { finish = resolve; });
    const { client, renewal, received } = await start(test, { "locks/downgrade": () => response });
    const lock = await client.lock("a", OPTIONS);
    const downgrade = lock.downgrade();
    await received("locks/downgrade", 1);
    await (await renewal()).answer("lost");
    assert.equal(lock.isSafe(), false);
    finish({ token: 2 });
    await assert.rejects(downgrade, { name: "LockLostError" });
  });

  it("a grant that a renewal disproves never reaches the application", async (test) => {
    const { waiting, grant, renewal } = await startWaiter(test);
    const disproving = await renewal(0.6 * TTL);
    await grant(7);
    await disproving.answer("waiting");
    assert.equal((await waiting).token, 1n);
  });

  it("a grant that cannot be confirmed within one TTL is given back", async (test) => {
    const { member, waiting, grant, renewal, received, settle } = await startWaiter(test);
    await renewal(0.6 * TTL);
    await grant(7);
    const { claims } = await renewal(TTL / 2);
    await settle();
    assert.deepEqual([claims[0].token, member.received("locks/cancel")], [undefined, []]);
    advance(TTL / 2);
    assert.equal((await waiting).token, 1n);
    assert.equal((await received("locks/cancel", 1))[0].lease, "1");
  });

  it("a waiter that loses its grant has not used up its deferred run", async (test) => {
    const { waiting, renewal } =
      await startWaiter(test, { once: "monday" }, (_, response) => reject(response, 409, "lock_held"));
    await (await renewal()).answer("lost");
    await assert.rejects(waiting, { name: "RejectedError", code: "lock_held" });
  });
});

describe("late renewals", { timeout: 4 * LIMIT_MS }, () => {
  it("a late attempt counts from its send time, and keeps its connection", async (test) => {
    const { client, renewal } = await start(test, {}, 2);
    const lock = await client.lock("a", OPTIONS);
    const first = await renewal();
    const second = await renewal(LATE_MS);
    assert.notEqual(second.socket.localPort, first.socket.localPort);
    assert.ok(first.call.timeoutMs <= 5000);
    await first.answer("held", 1);
    assert.equal((await renewal()).socket, first.socket);
    advance(0.5 * TTL);
    assert.equal(lock.isSafe(), true);
    advance(0.9 * TTL - 0.5 * TTL - TTL / 3 - LATE_MS);
    assert.equal(lock.isSafe(), false);
  });

  it("a late attempt keeps its connection if its member has no leader, and starts a search", async (test) => {
    const { client, renewal } = await start(test, {}, 2);
    await client.lock("a", OPTIONS);
    const first = await renewal();
    await renewal(LATE_MS);
    first.resolve(reject(first.response, 503, "unavailable"));
    assert.deepEqual((await renewal(0)).leases, []);
    let next = await renewal(LATE_MS);
    while (next.leases.length === 0) next = await renewal(0);
    assert.equal(next.socket, first.socket);
  });

  it("an attempt is not late while it is as slow as the last renewal", async (test) => {
    const { client, renewal, renewals, settle } = await start(test);
    await client.lock("a", OPTIONS);
    const first = await renewal();
    await renewal(TTL / 5);
    await first.answer("held", 1);
    await renewal(TTL / 3 - TTL / 5);
    advance(TTL / 5);
    await settle();
    await settle();
    assert.deepEqual(renewals, []);
  });

  it("a slow renewal gives each attempt of a call more time", async (test) => {
    const { client, renewal, received } = await start(test);
    const lock = await client.lock("a", OPTIONS);
    const slow = await renewal();
    advance(3300);
    await slow.answer("held", 1);
    await lock.release({ timeoutMs: 20_000 });
    assert.ok((await received("locks/release", 1))[0].call.timeoutMs > 12_000);
  });

  it("the first renewal takes over an idle connection", async (test) => {
    const sockets = [];
    const record = (_, { socket }) => void sockets.push(socket);
    const { client, renewal } = await start(test, { "locks/enqueue": record, "locks/release": record });
    const lock = await client.lock("a", OPTIONS);
    const first = await renewal();
    await first.answer("held", 1);
    await lock.release();
    assert.deepEqual(sockets.map((socket) => socket === first.socket), [true, false]);
  });

  it("a lock borrows the connection of a spare's renewals, unless another lock is held", async (test) => {
    const sockets = [];
    const record = (_, { socket }) => void sockets.push(socket);
    const { client, renewal } = await start(test, {
      "leases/grant": inTurn(() => ({ lease: 9, ttlMs: TTL, featureLevel: 14 })),
      "locks/enqueue": record,
      "locks/release": record,
    });
    await client.withLock("a", () => {}, OPTIONS);
    const { socket, resolve } = await renewal();
    const { mock } = test.mock.method(Agent.prototype, "keepSocketAlive");
    resolve({ ttlMs: [TTL] });
    await until(() => mock.callCount() > 0, "the connection is idle");
    assert.ok(mock.calls[0].this.options.timeout > TTL / 3, "the connection closes before the next renewal");
    await client.withLock("a", () => {}, OPTIONS);
    await client.withLock("a", () => client.lock("b", OPTIONS), OPTIONS);
    assert.deepEqual(sockets.map((one) => one === socket), [true, true, true, true, true, false, false]);
  });

  it("an older response neither shortens the lease nor overrules a newer verdict", async (test) => {
    const { waiting, renewal, settle } = await startWaiter(test);
    const [older, newer] = [await renewal(), await renewal(TTL / 5)];
    await newer.answer("waiting");
    await older.answer("held", 7);
    assert.equal(await Promise.race([waiting, settle()]), undefined);
    const next = await renewal();
    assert.equal(next.socket, newer.socket);
    await next.answer("held", 8);
    assert.equal((await waiting).token, 8n);
  });

  it("no response revives a lock that is lost", async (test) => {
    const { client, renewal } = await start(test);
    const lock = await client.lock("a", OPTIONS);
    const [older, newer] = [await renewal(), await renewal(LATE_MS)];
    await newer.answer("lost");
    await older.answer("held", 1);
    assert.equal(lock.isSafe(), false);
  });
});

describe("restores and outages", { timeout: 4 * LIMIT_MS }, () => {
  it("an instance sends its health again if the cluster has an older sequence number", async (test) => {
    const { client, member, log, renewal, received, settle } = await start(test);
    const registration = await client.register("web", INSTANCE);
    const report = { instances: [1], sequences: [1] };
    const crossing = await renewal();
    await registration.setHealth("critical");
    await crossing.answer("none", 0, report);
    await settle();
    assert.equal(member.received("registry/register").length, 1);
    await (await renewal()).answer("none", 0, report);
    const [, { instance, sequence }] = await received("registry/register", 2);
    assert.deepEqual([instance.lease, instance.health, sequence], ["1", "critical", 3]);
    await registration.deregister();
    assert.deepEqual([member.received("registry/deregister")[0].sequence, log], [4, []]);
  });

  it("a release that meets an outage is repeated before the revocation", async (test) => {
    let isDown = true;
    const order = [];
    const { client, received } = await start(test, {
      "locks/release": (_, response) =>
        (isDown ? reject(response, 503, "unavailable") : void order.push("release")),
      "leases/revoke": () => void order.push("revoke"),
    });
    const lock = await client.lock("a", OPTIONS);
    await assert.rejects(lock.release({ timeoutMs: 200 }));
    isDown = false;
    await received("leases/revoke", 1);
    assert.deepEqual(order, ["release", "revoke"]);
  });

  it("the fourth silent stream is logged, and is neither an outage nor moves renewals", async (test) => {
    const { client, member, log, renewal, received, settle } =
      await start(test, { "locks/enqueue": () => QUEUED, "streams/watch": never });
    client.lock("a", OPTIONS).catch(() => {});
    await received("streams/watch", 1);
    const first = await renewal();
    await first.answer("waiting");
    for (let streams = 2; streams <= 6; streams++) {
      await received("streams/watch", streams);
      await received("cluster/self", streams - 1);
      await settle();
      assert.ok(log.length === 0 || member.received("cluster/self").length >= 4);
      advance(2000);
    }
    assert.equal((await renewal()).socket, first.socket);
    assert.equal(log.length, 1, log.join());
    assert.match(log[0], /127\.0\.0\.1.*probably buffers.*\/v1\/streams\//);
  });

  it("silent streams are an outage if calls fail too", async (test) => {
    const { client, log } =
      await start(test, { "locks/enqueue": () => QUEUED, "streams/watch": never, "cluster/self": never });
    client.lock("a", OPTIONS).catch(() => {});
    await until(() => log.length > 0, "the client logs");
    assert.match(log[0], /cluster is unavailable/);
  });
});
