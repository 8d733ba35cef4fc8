// How the async context and the lock's handle nest and re-enter locks.
import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LockLostError } from "holdfast";
import { connectToFake } from "./fake_member.mjs";
import { describeWithMember, LONG_TTL_MS } from "./fixtures.mjs";

const OPTIONS = { ttlMs: LONG_TTL_MS };

async function start(test, handlers) {
  const { client, member } = await connectToFake(test, handlers);
  const request = (name) =>
    member.received("locks/enqueue").findLast(({ acquire }) => acquire.lock === name).acquire;
  const assertInside = (name, ...outer) =>
    assert.deepEqual(request(name).inside ?? [], outer.map((lock) => request(lock).lease));
  const under = (name, work = () => {}) => client.withLock(name, work, OPTIONS);
  return { client, member, request, assertInside, under };
}

describeWithMember("nesting", (server) => {
  it("each callback encloses its own requests, and not those of a sibling or a stranger", async (test) => {
    const { client, assertInside, under } = await start(test);
    let wake;
    const stranger = new Promise((resolve) => (wake = resolve)).then(() => under("stranger"));
    const child = (name) => under(name, async () => {
      wake();
      await stranger;
      await under(`${name}/inner`);
    });
    await client.lead("leader", () => client.runOnce("job", "run", () => Promise.all(["a", "b"].map(child))));
    for (const name of ["a", "b"]) assertInside(`${name}/inner`, "leader", "job", name);
    assertInside("stranger");
  });

  it("a task that outlives a callback keeps only the remaining holds", async (test) => {
    const { assertInside, under } = await start(test);
    await under("outer", async () => {
      let task;
      await under("ended", () => void (task = nextTurn().then(() => under("late"))));
      await task;
    });
    assertInside("late", "outer");
  });

  it("a listener and another client inherit no holds", async (test) => {
    const { assertInside, under } = await start(test);
    const other = server.connect(test);
    await under("outer", () => new Promise((resolve, reject) => {
      const onChange = () => under("listener").then(resolve);
      other.follow("key", { onChange }).then(() => other.put("key", "")).catch(reject);
    }));
    await other.withLock("foreign", () => under("own"));
    assertInside("listener");
    assertInside("own");
  });

  it("a request names the newest 16 holds, and a hold of the same lock in `around`", async (test) => {
    const { client, request, assertInside } = await start(test);
    const names = Array.from({ length: 18 }, (_, number) => `lock/${number}`);
    let inside;
    for (const name of names) inside = await client.lock(name, { inside });
    await client.lock("last", { inside, also: [inside.name] });
    assertInside("last", ...names.slice(2, -1));
    assert.deepEqual(request("last").around, [request(inside.name).lease]);
  });

  it("a lease that a pending request names is not reused", async (test) => {
    const { client, member, request, under } = await start(test,
      { "locks/enqueue": ({ acquire }) => acquire.inside && { token: 0, revision: 1 } });
    await under("outer", () => {
      under("pending").catch(() => {});
      return member.watch(({ claims }) => claims);
    });
    await client.lock("next", OPTIONS);
    assert.notEqual(request("next").lease, request("outer").lease);
  });

  it("the first handle can be released before a re-entered handle", async (test) => {
    const { client, member } = await start(test);
    const first = await client.lock("a", { also: ["b"] });
    const second = await client.lock("b", { reenter: first, shared: true });
    await assert.rejects(second.downgrade(), /is re-entered/);
    await Promise.all([first.release(), first.release()]);
    await assert.rejects(client.lock("a", { reenter: first }), LockLostError);
    assert.deepEqual([first.signal.aborted, second.signal.aborted, second.isSafe()], [true, false, true]);
    assert.equal({ ...second }.signal, second.signal);
    await second.release();
    assert.deepEqual(member.received("locks/release").map(({ lock }) => lock), ["a"]);
  });

  it("re-entry rejects a request for more than the hold has", async (test) => {
    const { client } = await start(test);
    const options = { reenter: await client.lock("a", { shared: true }), shared: true };
    for (const [more, message] of [
      [{ also: ["b"] }, /lock b/], [{ shared: false }, /is shared/], [{ once: "run" }, /once/],
      [{ shared: false, permits: 2 }, /permits/], [{ atLeastMs: 1 }, /atLeastMs/],
      [{ atMostMs: 1 }, /atMostMs/], [{ reenter: true }, /must be a Lock/], [{ delayMs: 1 }, /delayMs/],
    ]) {
      await assert.rejects(client.lock("a", { ...options, ...more }), { code: "invalid_argument", message });
    }
    await assert.rejects(server.connect(test).lock("a", options), /another client/);
  });
});
