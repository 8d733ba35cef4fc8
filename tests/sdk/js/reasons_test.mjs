// The reasons that the conformance suite does not cover: thrown values, requested stops and rejections.
import assert from "node:assert/strict";
import { it } from "node:test";
import { connectToFake, reject } from "./fake_member.mjs";

const instance = { id: "a", address: "127.0.0.1", port: 80 };
const failed = (text) => ({ kind: "failed", text });

it("withLock reports the type of an error, but not a requested stop", async (test) => {
  const { client, member } = await connectToFake(test);
  class DatabaseError extends Error {}
  const stop = new AbortController();
  const cases = [
    [new TypeError("secret"), failed("TypeError")],
    [new DatabaseError("secret"), failed("DatabaseError")],
    ["secret", failed("string")],
    [{ name: "secret" }, failed("Object")],
    [Object.create(null), failed("object")],
    [new Error(), failed(`\uFFFD${"x".repeat(199)}`), (lock) => lock.markFailed(`\uD800${"x".repeat(300)}`)],
    [new Error(), failed("RangeError"), (lock) => lock.markFailed(new RangeError("secret"))],
    [AbortSignal.abort().reason, undefined],
    [new Error(), undefined, () => stop.abort()],
  ];
  for (const [error, reason, prepare] of cases) {
    function work(lock) {
      prepare?.(lock);
      throw error;
    }
    const [outcome] = await Promise.allSettled([client.withLock("job", work, { signal: stop.signal })]);
    assert.equal(outcome.reason, error);
    assert.deepEqual(member.received("locks/release").at(-1).reason, reason);
  }
});

it("a release is repeated without a rejected reason, also after an ambiguous attempt", async (test) => {
  const errors = [[500, "unknown"], [400, "not_enabled"], [409, "not_holder"]];
  const { client, member } = await connectToFake(test, {
    "locks/release": (_, response) => reject(response, ...errors.shift()),
  });
  const lock = await client.lock("job");
  lock.markFailed("broken");
  await lock.release(); // The first attempt explains `not_holder`, so the lock was not lost.
  assert.deepEqual(member.received("locks/release").map(({ reason }) => reason),
    [failed("broken"), failed("broken"), undefined]);
});

it("a deregistration drops a rejected reason before its sequence", async (test) => {
  const { client, member } = await connectToFake(test, {
    "registry/register": () => ({ revision: 1 }),
    "registry/deregister": ({ sequence }, response) => sequence && reject(response, 400, "invalid_argument"),
  });
  const registration = await client.register("web", instance);
  registration.markFailed("broken");
  await client.close();
  assert.deepEqual(member.received("registry/deregister").map(({ sequence, reason }) => [sequence, reason]),
    [[2, failed("broken")], [2, undefined], [undefined, undefined]]);
});
