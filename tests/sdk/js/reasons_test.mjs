// The reasons that the conformance suite does not cover: thrown values and requested stops.
import assert from "node:assert/strict";
import { it } from "node:test";
import { connectToFake } from "./fake_member.mjs";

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
