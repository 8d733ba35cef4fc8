// The search for a member with a leader, on a stopped clock and against members in memory.
import { stopClock } from "./clock.mjs";
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { describe, it } from "node:test";
import { connect, LIMIT_MS } from "./fixtures.mjs";

const requireFromSdk = createRequire(createRequire(import.meta.url).resolve("holdfast"));
const { Failure } = requireFromSdk("./failure.js");
const { Transport } = requireFromSdk("./transport.js");
const { pause, Waiters } = requireFromSdk("./waiting.js");

const TTL_MS = 9000;
const RESPONSES = {
  "config/get": { revision: 1, epoch: 1, entries: [] },
  "leases/grant": { lease: 1, ttlMs: TTL_MS, featureLevel: 14 },
  "leases/keepAlive": { ttlMs: [TTL_MS] },
  "locks/enqueue": { token: 7, revision: 1 },
};
const times = (attempts) => attempts.map(({ sentAt }) => sentAt);
const pools = (attempts) => new Set(attempts.map(({ pool }) => pool));

/**
 * `outcome` returns "ok", "hangs", "refused" or an error code for each attempt. The test can replace the
 * function. Every pause with jitter has its longest duration.
 */
function simulate(test, addresses = 3) {
  const clock = stopClock(test);
  const [probes, requests, streams, log] = [[], [], [], []];
  const cluster = { outcome: () => "ok" };
  test.mock.method(Math, "random", () => 1 - 2 ** -53);
  test.mock.method(Transport.prototype, "post", async (attempt) => {
    (attempt.isProbe ? probes : requests).push({ ...attempt, sentAt: performance.now() });
    const code = await cluster.outcome(attempt);
    if (code === "ok") return RESPONSES[attempt.method] ?? {};
    if (code === "refused") throw Object.assign(new Failure("temporary", code), { symptom: "unsent" });
    if (code !== "hangs") throw Failure.fromError({ code, message: code });
    await pause(attempt.deadline - performance.now(), attempt.signal);
    throw new Failure("ambiguous", code);
  });
  test.mock.method(Transport.prototype, "stream", async function* (attempt) {
    const [names, sent] = [[], new Waiters()];
    function send(name) {
      names.push(name);
      sent.wakeAll();
      return clock.settle();
    }
    streams.push({ ...attempt, sentAt: performance.now(), send });
    yield { name: "started", data: { clusterId: 1 } };
    yield { name: "watching", data: { id: "0", startRevision: 1 } };
    while (names.length > 0 || await sent.wait(attempt)) yield { name: names.shift(), data: {} };
    throw new Failure("ambiguous", "the request was cancelled");
  });
  const endpoints = Array.from({ length: addresses }, (_, index) => `127.0.0.1:${index + 1}`);
  const client = connect(test, endpoints, { logger: { warn: (message) => log.push(message) } });

  /** Opens a watch, whose member then reports that it has no leader. */
  async function loseLeader() {
    await Promise.all([client.watch("key"), clock.advanceTo(0)]);
    await streams[0].send("leaderLost");
    return streams[0];
  }

  /** Gives the probes these outcomes in turn. All other requests fail until a probe's pool is used. */
  function failUntilMove(...outcomes) {
    cluster.outcome = ({ isProbe, pool }) =>
      isProbe ? outcomes.shift() ?? "unavailable" : pools(probes).has(pool) ? "ok" : "unavailable";
  }
  return { clock, client, cluster, probes, requests, streams, log, loseLeader, failUntilMove };
}

const scenario = (name, run, addresses) => it(name, (test) => run(simulate(test, addresses)));

describe("a client without a leader", { timeout: LIMIT_MS }, () => {
  for (const code of ["unavailable", "not_leader", "unknown"]) {
    scenario(`repeats a call on the same connections after ${code}`,
      async ({ clock, client, cluster, probes, requests }) => {
        cluster.outcome = () => code;
        client.get("key").catch(() => {});
        await clock.advanceTo(300);
        assert.deepEqual([times(requests), pools(requests).size], [[0, 20, 60, 140, 300], 1]);
        assert.deepEqual(probes[0].body, { leases: [], call: { timeoutMs: 250 } });
      });
  }

  scenario("leaves a stopping member directly", async ({ clock, client, cluster, probes, requests }) => {
    cluster.outcome = () => (requests.length === 1 ? "stopping" : "ok");
    await Promise.all([client.get("key"), clock.advanceTo(20)]);
    assert.notEqual(requests[1].member, requests[0].member);
    assert.deepEqual(probes, []);
  });

  scenario("keeps its stream, and probes the other addresses in turn with growing pauses",
    async ({ clock, probes, streams, loseLeader, failUntilMove }) => {
      failUntilMove();
      const { member, signal } = await loseLeader();
      await clock.advanceTo(50_000);
      assert.deepEqual(times(probes), [0, 0, 2000, 6000, 14_000, 22_000, 30_000, 38_000, 46_000]);
      assert.equal(pools(probes).size, probes.length);
      assert.ok(probes.every((probe, index) => ![member, probes[index - 1]?.member].includes(probe.member)));
      assert.deepEqual([streams.length, signal.aborted], [1, false]);
    });

  scenario("logs an outage without heartbeats", async ({ clock, log, loseLeader, failUntilMove }) => {
    failUntilMove();
    const stream = await loseLeader();
    await clock.advanceTo(1999);
    assert.deepEqual(log, []);
    await clock.advanceTo(2000);
    assert.match(log.join(), /cluster is unavailable.*has no leader/);
    await stream.send("leaderFound");
    assert.match(log[1], /available again/);
  });

  scenario("probes its own address last", async ({ probes, loseLeader, failUntilMove }) => {
    failUntilMove("refused", "refused", "hangs");
    const stream = await loseLeader();
    assert.deepEqual(probes.map(({ member }) => member === stream.member), [false, false, true]);
  });

  scenario("resets the pause after leaderFound", async ({ clock, probes, loseLeader, failUntilMove }) => {
    failUntilMove();
    const stream = await loseLeader();
    await clock.advanceTo(7000);
    await stream.send("leaderFound");
    await clock.advanceTo(20_000);
    await stream.send("leaderLost");
    await clock.advanceTo(22_000);
    assert.deepEqual(times(probes), [0, 0, 2000, 6000, 20_000, 20_000, 22_000]);
  });

  scenario("stops probing while it is idle, and continues with the same pause",
    async ({ clock, client, probes, failUntilMove }) => {
      failUntilMove();
      client.get("key", { timeoutMs: 100 }).catch(() => {});
      await clock.advanceTo(60_000);
      client.get("key").catch(() => {});
      await clock.advanceTo(68_000);
      assert.deepEqual(times(probes), [0, 0, 2000, 60_000, 68_000]);
    });

  scenario("ends the search when it closes", async ({ clock, client, probes, loseLeader, failUntilMove }) => {
    failUntilMove("hangs");
    await loseLeader();
    await client.close();
    await clock.advanceTo(60_000);
    assert.deepEqual(probes.map(({ signal }) => signal.aborted), [true]);
  });
});

describe("a move", { timeout: LIMIT_MS }, () => {
  for (const proof of ["ok", "invalid_token"]) {
    scenario(`follows a probe with the result ${proof}, and uses its connection without a pause`,
      async ({ clock, client, probes, requests, failUntilMove }) => {
        failUntilMove(proof);
        await client.get("key");
        await clock.advanceTo(60_000);
        assert.deepEqual([times(requests), times(probes)], [[0, 0], [0]]);
        assert.equal(requests[1].member, probes[0].member);
      });
  }

  scenario("does not follow a probe of an overloaded member",
    async ({ clock, streams, loseLeader, failUntilMove }) => {
      failUntilMove("overloaded", "overloaded");
      await loseLeader();
      await clock.advanceTo(1000);
      assert.equal(streams.length, 1);
    });

  scenario("does not follow a probe after the member has found its leader",
    async ({ clock, cluster, streams, loseLeader }) => {
      let respond;
      cluster.outcome = () => new Promise((resolve) => { respond = resolve; });
      await (await loseLeader()).send("leaderFound");
      respond("ok");
      await clock.advanceTo(1000);
      assert.equal(streams.length, 1);
    });

  scenario("is delayed by a hung member for 250 ms", async ({ clock, client, requests, failUntilMove }) => {
    failUntilMove("hangs", "ok");
    await Promise.all([client.get("key"), clock.advanceTo(250)]);
    assert.deepEqual(times(requests), [0, 250]);
  });

  scenario("is awaited for at most 300 ms", async ({ clock, client, requests, failUntilMove }) => {
    failUntilMove("hangs", "hangs");
    client.get("key").catch(() => {});
    await clock.advanceTo(300);
    assert.deepEqual(times(requests), [0, 300]);
  });

  scenario("does not reset the pause", async ({ clock, probes, streams, loseLeader }) => {
    await loseLeader();
    for (let timeMs = 100; timeMs <= 7000; timeMs += 100) {
      await clock.advanceTo(timeMs);
      if (streams.at(-1).sentAt > timeMs - 200) await streams.at(-1).send("leaderLost");
    }
    assert.deepEqual(times(probes), [0, 250, 2250, 6250]);
  });
});

describe("behind a load balancer, successful calls", { timeout: LIMIT_MS }, () => {
  scenario("do not keep a stream on a member without a leader",
    async ({ clock, client, cluster, probes, streams, loseLeader }) => {
      cluster.outcome = ({ isProbe }) => (isProbe && probes.length < 3 ? "unavailable" : "ok");
      await loseLeader();
      await client.get("key");
      await clock.advanceTo(2000);
      assert.deepEqual(times(streams), [0, 2000]);
      assert.equal(streams[1].pool, probes[2].pool);
    }, 1);

  scenario("do not keep the renewals on a member without a leader",
    async ({ clock, client, cluster, probes, requests }) => {
      const renewals = () => requests.filter(({ method }) => method === "leases/keepAlive");
      const lock = await client.lock("a", { ttlMs: TTL_MS });
      cluster.outcome = ({ isProbe, pool }) => {
        if (isProbe) return probes.length === 1 ? "hangs" : "ok";
        return pool === renewals()[0]?.pool ? "unavailable" : "ok";
      };
      await clock.advanceTo(3100);
      await client.get("key");
      await clock.advanceTo(4000);
      assert.deepEqual([times(renewals()), pools(renewals()).size], [[3000, 3250], 2]);
      await lock.release();
    }, 1);
});
