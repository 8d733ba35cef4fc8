// Lock waits through the claims watch, the priority of releases, and the reuse of leases.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { loseLock } from "holdfast/testing";
import { connectToFake, reject } from "./fake_member.mjs";
import { LIMIT_MS, LONG_TTL_MS, temporaryDirectory, until } from "./fixtures.mjs";

const QUEUED = { token: 0, revision: 10 };
const OPTIONS = { ttlMs: LONG_TTL_MS };
const claimsOf = (member) => member.received("locks/enqueue").map(({ acquire }) => acquire);

/** Starts a request that the member queues. `later` handles all further locks/enqueue requests. */
async function startWaiter(test, later) {
  let count = 0;
  const { client, member } = await connectToFake(test,
    { "locks/enqueue": (request) => (count++ === 0 ? QUEUED : later(request)) });
  const waiting = client.lock("a", OPTIONS);
  const watch = await member.watch(({ claims }) => claims);
  const report = (revision, claims, flags) => watch.send("claims", { revision, claims, ...flags });
  return { client, member, waiting, watch, report, claim: claimsOf(member)[0] };
}

describe("claims", { timeout: 4 * LIMIT_MS }, () => {
  it("ignores an old grant, and a grant for another attempt, lease or lock", async (test) => {
    const { waiting, watch, report, claim } = await startWaiter(test);
    assert.equal(BigInt(claim.attempt), (BigInt(watch.claims.group) << 32n) + 1n);
    report(9, [{ ...claim, token: 1 }], { snapshot: true });
    const others = [{ attempt: String(BigInt(claim.attempt) + 1n) }, { lease: 99 }, { lock: "b" }];
    report(11, others.map((other) => ({ ...claim, ...other, token: 2 })));
    assert.equal(await Promise.race([waiting, sleep(100)]), undefined);
    report(12, [{ ...claim, token: 3 }]);
    assert.equal((await waiting).token, 3n);
  });

  it("reopens the watch for a new token", async (test) => {
    const tokenFile = `${temporaryDirectory(test)}/token`;
    let token;
    const isValid = ({ req }) => req.headers.authorization === `Bearer ${token}`;
    const enqueue = (_, response) => (isValid(response) ? QUEUED : reject(response, 401, "invalid_token"));
    writeFileSync(tokenFile, token = "old");
    const { client, member } = await connectToFake(test, { "locks/enqueue": enqueue }, { tokenFile });
    const first = client.lock("a", OPTIONS);
    await member.watch(({ claims }) => claims);
    writeFileSync(tokenFile, token = "new");
    const second = client.lock("b", OPTIONS);
    const watch = await member.watch(({ claims, response }) => claims && isValid(response));
    watch.send("claims", { revision: 11, claims: claimsOf(member).map((claim) => ({ ...claim, token: 3 })) });
    assert.deepEqual([(await first).token, (await second).token], [3n, 3n]);
  });

  it("accepts a grant that arrives before the response", async (test) => {
    const { client, waiting, report, claim } = await startWaiter(test, async ({ acquire }) => {
      report(11, [{ ...acquire, token: 2 }, { ...claim, token: 1 }]);
      await waiting;
      return QUEUED;
    });
    assert.equal((await client.lock("b", OPTIONS)).token, 2n);
  });

  it("repeats a claim that a complete snapshot lacks", async (test) => {
    const { member, waiting, report, claim } = await startWaiter(test, () => ({ token: 5 }));
    report(10, [], { snapshot: true, more: true });
    assert.equal(await Promise.race([waiting, sleep(100)]), undefined);
    report(10, [], { snapshot: true });
    await (await waiting).release();
    assert.deepEqual(claimsOf(member), [claim, claim]);
  });

  it("reuses a lease for another name, out of reach of the released lock", async (test) => {
    const { client, member } = await connectToFake(test);
    const first = await client.lock("a", OPTIONS);
    await first.release();
    const second = await client.lock("b", OPTIONS);
    const [a, b] = claimsOf(member);
    assert.deepEqual([b.lease, BigInt(b.attempt)], [a.lease, BigInt(a.attempt) + 1n]);
    await loseLock(first);
    assert.deepEqual([first.isSafe(), second.isSafe()], [false, true]);
    await second.release();
    await client.close();
    await until(() => member.received("leases/revoke").length === 1, "the spare is revoked");
  });

  it("reuses a lease with the next sequence number after an ambiguous release", async (test) => {
    let releases = 0;
    const { client, member } = await connectToFake(test,
      { "locks/release": (_, response) => (releases++ === 0 ? reject(response, 504, "unknown") : {}) });
    for (const name of ["a", "b"]) await client.withLock(name, () => {}, OPTIONS);
    assert.deepEqual(claimsOf(member).map(({ lease, sequence }) => [lease, sequence]), [["1", 1], ["1", 2]]);
  });

  it("releases a lock while other calls use all connections", async (test) => {
    const { client, member } = await connectToFake(test, { "config/get": () => new Promise(() => {}) });
    const lock = await client.lock("a", OPTIONS);
    for (let count = 0; count < 70; count++) client.get("key", { timeoutMs: 8 * LIMIT_MS }).catch(() => {});
    await until(() => member.received("config/get").length === 64, "all connections are busy");
    await lock.release();
    assert.equal(member.received("config/get").length, 64);
  });
});
