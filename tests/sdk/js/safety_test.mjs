// Lost locks, lost responses, 64-bit integers and secrets.
import assert from "node:assert/strict";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { inspect } from "node:util";
import { LockLostError } from "holdfast";
import { loseLock } from "holdfast/testing";
import { connectToFake } from "./fake_member.mjs";
import { connect, describeWithMember, LIMIT_MS, LONG_TTL_MS, serve, until } from "./fixtures.mjs";

/** A double cannot represent the numbers that directly follow this one. */
const OFFSET = 2n ** 60n;

/** Starts a proxy that adds OFFSET to the member's tokens and revisions, and subtracts it in requests. */
function serveLargeIntegers(test, endpoint) {
  const fields = /("(?:token|\w*[rR]evision)": ?)([1-9]\d*)/g;
  const add = (line) => line.replace(fields, (_, key, n) => `${key}"${BigInt(n) + OFFSET}"`);
  const subtract = (body) => body.replace(/"(11529215046068\d{5})"/g, (_, n) => `${BigInt(n) - OFFSET}`);
  return serve(test, async (request, response) => {
    const options = { method: "POST", headers: { "content-type": "application/json" }, agent: false };
    const forwarded = httpRequest(`http://${endpoint}${request.url}`, options, (reply) => {
      response.writeHead(reply.statusCode, { "content-type": reply.headers["content-type"] });
      createInterface({ input: reply })
        .on("line", (line) => response.write(`${add(line)}\n`))
        .on("close", () => response.end())
        .on("error", () => response.destroy());
    });
    forwarded.on("error", () => response.destroy());
    response.on("close", () => forwarded.destroy());
    forwarded.end(subtract(await text(request)));
  });
}

describeWithMember("safety", (member) => {
  it("withLock() reports the loss instead of the AbortError that stopped the work", async (test) => {
    const work = (lock) => Promise.all([once(process, "never", { signal: lock.signal }), loseLock(lock)]);
    await assert.rejects(member.connect(test).withLock("lost", work), LockLostError);
  });

  it("withLock() passes on the result or the error of the work, and releases the lock", async (test) => {
    const client = member.connect(test);
    const failure = new Error("the work failed");
    const fail = () => Promise.reject(failure);
    await assert.rejects(client.withLock("work", fail, { ttlMs: LONG_TTL_MS }), (error) => error === failure);
    assert.equal(await client.withLock("work", () => 42, { waitMs: 0 }), 42);
  });

  it("an idle lease that has been revoked is replaced", async (test) => {
    const client = member.connect(test);
    const leaseOf = async ({ name }) => (await member.lockState(name)).holders[0].lease;
    const lease = await client.withLock("first", leaseOf);
    await member.call("leases/revoke", { lease }).catch(() => {}); // The client may have been faster.
    assert.notEqual(await client.withLock("second", leaseOf), lease);
  });

  it("tokens and revisions above 2^53 are exact in both directions", async (test) => {
    const direct = member.connect(test);
    const client = connect(test, await serveLargeIntegers(test, member.endpoint));
    const first = await client.put("large", "1");
    assert.equal(first, OFFSET + (await direct.get("large")).modRevision);
    assert.equal((await client.get("large")).modRevision, first);
    const second = await client.put("large", "2", { expected: first });
    const watch = await client.watch("large", { from: second });
    assert.equal((await watch.next()).value.revision, second);

    const lock = await client.lock("large");
    assert.equal(lock.token, OFFSET + BigInt((await member.lockState("large")).holders[0].token));
    const { revision } = await lock.transact([{ put: "large", value: "3" }]);
    assert.equal(revision, OFFSET + (await direct.get("large")).modRevision);
    await lock.release();
    await client.close();
  });

  it("a candidate outlasts a member that hangs before the request has a lease", async (test) => {
    let grants = 0;
    const hangOnce = () => (++grants === 1 ? new Promise(() => {}) : undefined);
    const { client } = await connectToFake(test, { "leases/grant": hangOnce }, { timeoutMs: 500 });
    const leadership = await client.campaign("outage", "me", { signal: AbortSignal.timeout(LIMIT_MS) });
    assert.equal(leadership.isSafe(), true);
    await leadership.release({ timeoutMs: LIMIT_MS });
  });

  it("only a rejection by the state machine settles a write whose response was lost", async (test) => {
    const grant = { lease: 7, ttlMs: LONG_TTL_MS, featureLevel: 14 };
    for (const code of ["revision_mismatch", "invalid_argument", "lease_not_found", "a_future_code"]) {
      const reason = code === "lease_not_found" ? "session_expired" : "";
      let attempts = 0;
      const client = connect(test, await serve(test, (request, response) => {
        if (request.url !== "/v1/config/put") response.end(JSON.stringify(grant));
        else if (++attempts === 1) response.destroy();
        else response.writeHead(400).end(JSON.stringify({ error: { code, reason, message: code } }));
      }));
      const name = code === "revision_mismatch" ? "RejectedError" : "UnknownOutcomeError";
      await assert.rejects(client.put("key", "value"), { name });
      await client.close();
    }
  });

  it("secrets appear in no error, log message or inspected object", async (test) => {
    const secret = "correct-horse-battery-staple";
    const output = [];
    const logger = { warn: (message) => output.push(message) };
    const received = [];
    const broken = await serve(test, async (request) => {
      received.push(`${request.headers.authorization} ${await text(request)}`);
      request.socket.destroy();
    });
    for (const credentials of [{ token: secret }, { user: "app", password: secret }]) {
      const client = connect(test, broken, { logger, ...credentials });
      const controller = new AbortController();
      const call = client.get("key", { signal: controller.signal }).catch((error) => error);
      await until(() => received.splice(0).join().includes(secret), "the secret is sent");
      output.push(await client.get("key", { timeoutMs: 300 }).catch((error) => error), client);
      controller.abort();
      output.push(await call);
    }
    for (const options of [{ token: `${secret}\0` }, { endpoints: `http://app:${secret}@127.0.0.1:1` }]) {
      const get = async () => connect(test, broken, options).get("key");
      await assert.rejects(get, (error) => output.push(error) && error.code === "invalid_argument");
    }
    assert.doesNotMatch(inspect(output, { depth: Infinity, showHidden: true }), new RegExp(secret));
  });
});
