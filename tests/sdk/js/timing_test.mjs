// The exact times of renewals and losses, on a stopped clock and against a member in memory.
import { stopClock } from "./clock.mjs";
import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { describe, it } from "node:test";
import { LockLostError } from "holdfast";
import { connect, LIMIT_MS } from "./fixtures.mjs";

const requireFromSdk = createRequire(createRequire(import.meta.url).resolve("holdfast"));
const { Failure } = requireFromSdk("./failure.js");
const { Transport } = requireFromSdk("./transport.js");
const { pause } = requireFromSdk("./waiting.js");

/** From the smallest supported TTL. Node's timers have a resolution of 1 ms, so all times are rounded up. */
const TTLS_MS = [100, 1000, 2000, 10_000, 60_000];
const { ceil, min, max } = Math;
const retryPauseMs = (ttlMs) => min(max(ttlMs / 20, 5), 250);

/**
 * Returns a client whose member responds immediately, except to the methods in `withheld`. Every pause
 * with jitter has its longest duration.
 */
function simulate(test, ttlMs) {
  const clock = stopClock(test);
  const [requests, withheld] = [[], new Set(["leases/keepAlive"])];
  const received = (method) => requests.filter((request) => request.method === method);
  const usualResponses = {
    "leases/grant": () => ({ lease: received("leases/grant").length, ttlMs, featureLevel: 14 }),
    "leases/keepAlive": ({ leases }) => ({ ttlMs: leases.map(() => ttlMs) }),
  };
  test.mock.method(Math, "random", () => 1 - 2 ** -53);
  test.mock.method(Transport.prototype, "stream", async function* ({ signal }) {
    await pause(Infinity, signal);
    yield* [];
  });
  test.mock.method(Transport.prototype, "post", (attempt) => new Promise((resolve, reject) => {
    const { method, body, isProbe } = attempt;
    if (isProbe) throw Failure.fromError({ code: "unavailable", message: "injected" });
    const request = {
      method,
      body,
      sentAt: performance.now(),
      respond: (fields) => resolve({ token: 7, revision: 1, ...usualResponses[method]?.(body), ...fields })
        ?? clock.settle(),
      fail: (code) => reject(Failure.fromError({ code: code ?? "unavailable", message: "injected" }))
        ?? clock.settle(),
    };
    requests.push(request);
    if (!withheld.has(method)) request.respond();
  }));
  const log = [];
  const logger = { warn: (message) => log.push(message) };
  const client = connect(test, "127.0.0.1:1", { timeoutMs: 600_000, logger });

  async function hold(options) {
    const lock = await client.lock("a", { ttlMs, ...options });
    test.after(() => lock.release().catch(() => {}));
    return lock;
  }

  /** Returns the next renewal, which must be sent at exactly this time. */
  async function renewalAt(timeMs) {
    const before = received("leases/keepAlive").length;
    await clock.advanceTo(ceil(timeMs));
    const renewals = received("leases/keepAlive").slice(before);
    assert.deepEqual(renewals.map(({ sentAt }) => sentAt), [ceil(timeMs)], "the renewal is not on time");
    return renewals[0];
  }

  async function assertLostAt(lock, timeMs) {
    await clock.advanceTo(timeMs - 1);
    assert.deepEqual([lock.signal.aborted, lock.isSafe()], [false, true], "the lock is lost early");
    await clock.advanceTo(timeMs);
    await assertLost(lock);
  }
  return { clock, client, log, withheld, received, hold, renewalAt, assertLostAt };
}

/** Checks the signal first, because isSafe() would make the client notice the loss. */
async function assertLost(lock) {
  assert.ok(lock.signal.reason instanceof LockLostError, "the loss is not reported in time");
  assert.equal(lock.isSafe(), false);
  await assert.rejects(lock.transact([]), LockLostError);
  await assert.rejects(lock.release(), LockLostError);
}

for (const ttlMs of TTLS_MS) describe(`a TTL of ${ttlMs} ms`, { timeout: LIMIT_MS }, () => {
  const [dueMs, safeMs] = [ceil(ttlMs / 3), ttlMs * 9 / 10];
  const scenario = (name, run) => it(name, (test) => run(simulate(test, ttlMs)));

  scenario("the safe time counts from the request for the lease, and uses the granted TTL",
    async ({ clock, withheld, received, hold, assertLostAt }) => {
      withheld.add("leases/grant");
      const lock = hold({ ttlMs: 2 * ttlMs });
      await clock.advanceTo(ttlMs / 4);
      await received("leases/grant")[0].respond();
      await assertLostAt(await lock, safeMs);
    });

  scenario("the safe time counts from the send time of a renewal",
    async ({ clock, hold, renewalAt, assertLostAt }) => {
      const [lock, renewal] = [await hold(), await renewalAt(dueMs)];
      await clock.advanceTo(safeMs - 1);
      await renewal.respond();
      await assertLostAt(lock, dueMs + safeMs);
    });

  scenario("an older response keeps the safe time", async ({ clock, received, hold, assertLostAt }) => {
    const lock = await hold();
    await clock.advanceTo(safeMs - 1);
    const [older, newer] = received("leases/keepAlive");
    await newer.respond();
    await older.respond();
    await assertLostAt(lock, newer.sentAt + safeMs);
  });

  scenario("a failed renewal does not change the safe time", async ({ hold, renewalAt, assertLostAt }) => {
    const lock = await hold();
    await (await renewalAt(dueMs)).fail();
    await assertLostAt(lock, safeMs);
  });

  scenario("a renewal that reports the end of the lease ends the safe time", async ({ hold, renewalAt }) => {
    const lock = await hold();
    await (await renewalAt(dueMs)).respond({ ttlMs: [0], ended: [1] });
    await assertLost(lock);
  });

  scenario("a response after the loss neither revives the lock nor resumes the renewals",
    async ({ clock, received, hold, renewalAt }) => {
      const [lock, renewal] = [await hold(), await renewalAt(dueMs)];
      await clock.advanceTo(safeMs);
      const renewals = received("leases/keepAlive").length;
      await renewal.respond();
      assert.equal(lock.isSafe(), false, "the lock is revived");
      await clock.advanceTo(2 * ttlMs);
      assert.equal(received("leases/keepAlive").length, renewals, "a lost lock is renewed");
      assert.deepEqual(received("leases/revoke"), [], "the lease is revoked before the work has stopped");
      await assertLost(lock);
    });

  scenario("a response does not revive a lock whose lapse is still unnoticed",
    async ({ clock, hold, renewalAt }) => {
      const [lock, renewal] = [await hold(), await renewalAt(dueMs)];
      clock.blockUntil(safeMs);
      await renewal.respond();
      await assertLost(lock);
    });

  const tooLateMs = ceil(safeMs - ttlMs / 3);
  for (const [timeMs, isAccepted] of [[tooLateMs - 1, true], [tooLateMs, false]]) {
    scenario(`a grant ${isAccepted ? "is accepted with" : "is renewed first without"} over TTL/3 left`,
      async ({ clock, withheld, received, hold }) => {
        withheld.add("locks/enqueue");
        let lock;
        const holding = hold().then((held) => { lock = held; });
        await clock.advanceTo(timeMs);
        await received("locks/enqueue")[0].respond();
        assert.equal(lock !== undefined, isAccepted);
        await received("leases/keepAlive").at(-1).respond();
        await holding;
      });
  }

  scenario("after a blocked loop, a lock is unsafe before any timer fires", async ({ clock, hold }) => {
    const lock = await hold();
    clock.blockUntil(safeMs - 1);
    assert.equal(lock.isSafe(), true);
    clock.blockUntil(safeMs);
    assert.equal(lock.isSafe(), false);
    await assertLost(lock);
  });

  scenario("withLock() reports a loss that synchronous work has not noticed", async ({ clock, client }) => {
    await assert.rejects(client.withLock("a", () => clock.blockUntil(safeMs), { ttlMs }), LockLostError);
  });

  scenario("a suspend ends safety immediately and permanently", async ({ clock, hold }) => {
    const lock = await hold();
    clock.moveWallClock(safeMs - 1);
    assert.equal(lock.isSafe(), true);
    clock.moveWallClock(1);
    assert.equal(lock.isSafe(), false);
    clock.moveWallClock(-safeMs);
    await assertLost(lock);
  });

  scenario("a loss during a suspend is reported within 1 s", async ({ clock, hold }) => {
    const lock = await hold();
    clock.moveWallClock(safeMs);
    await clock.advanceTo(min(safeMs, 1000));
    await assertLost(lock);
  });

  scenario("setting the wall clock back does not delay the loss", async ({ clock, hold, assertLostAt }) => {
    const lock = await hold();
    clock.moveWallClock(-3_600_000);
    await assertLostAt(lock, safeMs);
  });

  const recipes = {
    withLock: (client, work, options) => client.withLock("a", work, options),
    lead: (client, work, options) => client.lead("a", work, options),
    runOnce: (client, work, options) => client.runOnce("a", "monday", work, options),
  };
  for (const [name, run] of Object.entries(recipes)) {
    scenario(`the work of ${name}() is signalled when the safe time ends`, async ({ clock, client }) => {
      const [stop, signals] = [new AbortController(), []];
      async function work({ signal }) {
        await once(signal, "abort");
        signals.push([performance.now(), signal.reason.name]);
        stop.abort();
      }
      const done = run(client, work, { ttlMs, signal: stop.signal }).catch(() => {});
      await clock.advanceTo(ttlMs);
      stop.abort();
      await done;
      assert.deepEqual(signals, [[safeMs, "LockLostError"]]);
    });
  }

  scenario("a renewal is due TTL/3 after the last one was sent", async ({ clock, hold, renewalAt }) => {
    const lock = await hold();
    for (let number = 1; number <= 6; number++) {
      const renewal = await renewalAt(number * dueMs);
      await clock.advanceTo(renewal.sentAt + ttlMs / 20);
      await renewal.respond();
    }
    assert.equal(lock.isSafe(), true);
  });

  scenario("a third attempt starts in time after two late renewals", async ({ hold, renewalAt }) => {
    const [lock, stepMs] = [await hold(), ceil(min(ttlMs / 6, 5000) + retryPauseMs(ttlMs))];
    for (let number = 0; number < 3; number++) await renewalAt(dueMs + number * stepMs);
    assert.equal(lock.isSafe(), true);
  });

  scenario("a holder repeats a failed renewal after a constant pause", async ({ hold, renewalAt }) => {
    await hold();
    for (let number = 0; number < 5; number++) {
      await (await renewalAt(dueMs + number * retryPauseMs(ttlMs))).fail();
    }
  });

  scenario("a registration backs off, and outlasts its TTL", async ({ client, received, renewalAt }) => {
    await client.register("web", { id: "a", address: "127.0.0.1", port: 1, ttlMs });
    let timeMs = dueMs;
    for (let pauseMs = retryPauseMs(ttlMs); timeMs < 2 * ttlMs; pauseMs = min(2 * pauseMs, ttlMs / 6)) {
      await (await renewalAt(timeMs)).fail();
      timeMs += ceil(pauseMs);
    }
    await (await renewalAt(timeMs)).respond();
    await renewalAt(timeMs + dueMs);
    assert.equal(received("leases/grant").length, 1, "the lease is replaced");
  });
});

describe("spares, maximum hold times and runs", { timeout: LIMIT_MS }, () => {
  const scenario = (name, run, ttlMs = 9000) => it(name, (test) => run(simulate(test, ttlMs)));
  const times = (requests) => requests.map(({ sentAt }) => sentAt);

  for (const [ttlMs, endMs] of [[900, 27_000], [60_000, 300_000]]) {
    scenario(`a spare of ${ttlMs} ms is renewed as finished for ${endMs} ms`,
      async ({ clock, withheld, received, hold }) => {
        withheld.clear();
        await (await hold()).release();
        await clock.advanceTo(2 * endMs);
        const claims = [{ attempt: received("locks/enqueue")[0].body.acquire.attempt, finished: true }];
        for (const { body } of received("leases/keepAlive")) assert.deepEqual(body.claims, claims);
        assert.deepEqual(times(received("leases/revoke")), [endMs]);
      }, ttlMs);
  }

  scenario("a spare is given up after a revived claim", async ({ clock, log, received, hold, renewalAt }) => {
    await (await hold()).release();
    await (await renewalAt(3000)).respond({ ttlMs: [0], claims: [{ status: "lost" }] });
    await clock.advanceTo(20_000);
    assert.deepEqual([times(received("leases/keepAlive")), times(received("leases/revoke")), log],
      [[3000], [3000], []]);
  });

  scenario("an outage ends a spare without a warning", async ({ clock, log, received, hold }) => {
    await (await hold()).release();
    await clock.advanceTo(20_000);
    assert.deepEqual([times(received("leases/keepAlive")).filter((timeMs) => timeMs >= 8100), log], [[], []]);
  });

  scenario("the maximum hold time ends the lock and its renewals, but not its lease",
    async ({ clock, withheld, received, hold }) => {
      withheld.clear();
      const lock = await hold({ atMostMs: 4500 });
      await clock.advanceTo(4499);
      assert.equal(lock.isSafe(), true);
      await clock.advanceTo(4500);
      assert.match(lock.signal.reason.message, /maximum hold time/);
      await clock.advanceTo(20_000);
      assert.deepEqual([times(received("leases/keepAlive")), received("leases/revoke")], [[3000], []]);
    });

  scenario("the maximum hold time applies before any timer fires", async ({ clock, client }) => {
    await assert.rejects(client.withLock("a", () => clock.blockUntil(50), { atMostMs: 50 }), LockLostError);
  });

  scenario("a job waits for a renewal after a slow start of its run",
    async ({ clock, client, withheld, received }) => {
      withheld.add("locks/startRun");
      let hasRun = false;
      const running = client.runOnce("a", "monday", () => (hasRun = true));
      await clock.advanceTo(6000);
      await received("locks/startRun")[0].respond();
      assert.equal(hasRun, false);
      await received("leases/keepAlive").at(-1).respond();
      assert.deepEqual([await running, received("locks/startRun").length], ["ran", 1]);
    });
});
