// Many watches on shared streams.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { connectToFake, reject } from "./fake_member.mjs";
import { LIMIT_MS, until } from "./fixtures.mjs";
import { Alarm } from "./node_modules/holdfast/dist/time.js";

const ofKey = (key) => ({ keys }) => keys.range.key === key;

function put(watch, revision, value = "") {
  const entry = { key: watch.keys.range.key, value, createRevision: 1, modRevision: revision, version: 1 };
  watch.send("keys", { changes: [{ entry }], nextRevision: revision + 1, epoch: 1 });
}

/** Returns a function that makes the pending rebalancing due. */
function interceptRebalancing(test) {
  const { set } = Alarm.prototype;
  let rebalancing;
  test.mock.method(Alarm.prototype, "set", function (delayMs) {
    if (delayMs >= 60_000 && delayMs <= 300_000) rebalancing = this;
    set.call(this, delayMs);
  });
  return () => rebalancing.set(0);
}

describe("streams", { timeout: 4 * LIMIT_MS }, () => {
  it("opens each of many watches only a few times, and ends up with one stream", async (test) => {
    const { client, member } = await connectToFake(test);
    const watches = [];
    while (watches.length < 100) watches.push(await client.watch(`key/${watches.length}`));
    const streams = () => new Set([...member.watches].map(({ response }) => response)).size;
    await until(() => streams() === 1 && member.watches.size === 100, "the streams are consolidated");
    const openings = member.received("streams/watch").flatMap((request) => request.watches).length;
    assert.ok(openings < 1000, `${openings} openings`);
    for (const watch of watches) watch.close();
    await until(() => streams() === 0, "the stream closes");
  });

  it("pauses only the watch of a slow consumer, and resumes without a gap", async (test) => {
    const { client, member } = await connectToFake(test);
    const [slow, fast] = await Promise.all([client.watch("slow"), client.watch("fast")]);
    const first = await member.watch(ofKey("slow"));
    for (let revision = 1; revision <= 4; revision++) put(first, revision, "x".repeat(2 ** 20));
    put(first, 5, "dropped");
    put(await member.watch(ofKey("fast")), 6);
    assert.equal((await fast.next()).value.revision, 6n);
    for (const revision of [1n, 2n, 3n, 4n]) assert.equal((await slow.next()).value.revision, revision);
    const next = slow.next();
    put(await member.watch(({ keys }) => keys.startRevision === "5"), 5, "resumed");
    assert.equal((await next).value.changes[0].entry.text, "resumed");
  });

  it("an ended watch does not disturb the others", async (test) => {
    const { client, member } = await connectToFake(test);
    const [ended, other] = await Promise.all([client.watch("ended"), client.watch("other")]);
    (await member.watch(ofKey("ended"))).send("ended", { error: { code: "compacted", message: "" } });
    put(await member.watch(ofKey("other")), 1);
    await assert.rejects(ended.next(), { code: "compacted" });
    assert.equal((await other.next()).value.revision, 1n);
  });

  it("fails only the invalid watch of a rejected request", async (test) => {
    const { client } = await connectToFake(test, {
      "streams/watch": ({ watches }, response) =>
        watches.some(ofKey("bad")) ? reject(response, 400, "invalid_argument") : undefined,
    });
    const results = await Promise.allSettled(["a", "bad", "c"].map((key) => client.watch(key)));
    assert.deepEqual(results.map(({ reason }) => reason?.code), [undefined, "invalid_argument", undefined]);
  });

  it("can return to its member some minutes after a failover", async (test) => {
    const { client, member } = await connectToFake(test, {}, {}, 2);
    const rebalance = interceptRebalancing(test);
    const watch = await client.watch("key");
    let [failed, stream] = [undefined, await member.watch(ofKey("key"))];
    // The choice is random, so half of the rounds return to the member that has failed.
    for (let revision = 1; stream.port !== failed?.port; revision += 2) {
      assert.ok(revision < 80, "the stream never returns");
      failed = stream;
      failed.send("ended", { error: { code: "stopping", message: "" } });
      const moved = await member.watch(({ port }) => port !== failed.port);
      moved.send("leaderFound"); // Ends the outage.
      put(moved, revision);
      assert.equal((await watch.next()).value.revision, BigInt(revision));
      rebalance();
      stream = await member.watch(({ keys }) => keys.startRevision === String(revision + 1));
      put(stream, revision + 1);
      assert.equal((await watch.next()).value.revision, BigInt(revision + 1));
      await until(() => member.watches.size === 1, "the old streams close");
    }
  });

  it("keeps only a few pinned streams after a shortage", async (test) => {
    const { client, member } = await connectToFake(test);
    const rebalance = interceptRebalancing(test);
    await client.watch("first");
    for (const key of ["a", "b", "c", "d"]) {
      const watch = await client.watch(key);
      const rejected = await member.watch((one) => ofKey(key)(one) && one.id === "1");
      rejected.send("ended", { error: { code: "overloaded", message: "" } });
      put(await member.watch((one) => ofKey(key)(one) && one.id === "0"), 1);
      await watch.next();
    }
    const streams = () => new Set([...member.watches].map(({ response }) => response)).size;
    await until(() => streams() === 5, "each watch has a stream");
    rebalance();
    await until(() => streams() === 1 && member.watches.size === 5, "the streams merge");
  });

  it("waits for the time that an overloaded member asks for", async (test) => {
    const times = [];
    const { client } = await connectToFake(test, {
      "streams/watch"(_, response) {
        times.push(performance.now());
        return times.length === 1 ? reject(response, 503, "overloaded", { "retry-after": "1" }) : undefined;
      },
    });
    await client.watch("key");
    assert.ok(times[1] - times[0] >= 1000);
  });
});
