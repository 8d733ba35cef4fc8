// Large prefixes, large requests and bursts of calls.
import assert from "node:assert/strict";
import { it } from "node:test";
import { clearInterval, setInterval } from "node:timers";
import { connect, describeWithMember, serve, until } from "./fixtures.mjs";

const times = (count, create) => Array.from({ length: count }, (_, index) => create(index));

async function fill(client, prefix, hundreds) {
  for (let batch = 0; batch < hundreds; batch++) {
    await client.transact({ then: times(100, (key) => ({ put: prefix + (batch * 100 + key), value: "0" })) });
  }
}

describeWithMember("scale", (member) => {
  it("a change to a large followed prefix costs about as much CPU time as to a small one", async (test) => {
    const client = member.connect(test);
    const timer = setInterval(() => {}, 1000); // Settings do not keep the process alive.
    test.after(() => clearInterval(timer));
    async function measure(prefix) {
      let notify;
      const settings = await client.follow(prefix, { onChange: () => notify?.() });
      const start = process.cpuUsage();
      for (let value = 0; value < 200; value++) {
        const changed = new Promise((resolve) => { notify = resolve; });
        await client.put(`${prefix}0`, String(value));
        await changed;
      }
      settings.close();
      const { user, system } = process.cpuUsage(start);
      return user + system;
    }
    await fill(client, "large/", 500);
    const [small, large] = [await measure("small/"), await measure("large/")];
    assert.ok(large < 3 * small, `${large} and ${small} microseconds`);
  });

  it("snapshots keep their keys while later revisions add, change and delete keys", async (test) => {
    const client = member.connect(test);
    await fill(client, "mixed/", 1);
    const settings = await client.follow("mixed/");
    const expected = new Map(settings);
    const history = [];
    const keys = times(16, (index) => `mixed/${92 + index}`);
    for (let step = 0; step < 60; step++) {
      const [deleted, written] = [keys[(step * step) % 16], keys[(step * 6 + 3) % 16]];
      if (deleted === written) continue;
      const then = [{ delete: deleted }, { put: written, value: String(step) }];
      const { revision } = await client.transact({ then });
      expected.delete(deleted);
      expected.set(written, String(step));
      await until(() => settings.revision === revision, "the change arrives");
      history.push([settings.snapshot(), new Map(expected)]);
    }
    for (const [snapshot, values] of history) {
      assert.deepEqual(new Map(snapshot), values);
      assert.deepEqual([...snapshot.keys()].sort(), [...values.keys()].sort());
      assert.equal(snapshot.size, values.size);
      for (const key of keys) assert.equal(snapshot.get(key), values.get(key));
    }
  });

  it("a call that times out behind a burst reports the client's queue", async (test) => {
    const lease = { lease: "1", ttlMs: 30_000, featureLevel: 14 };
    let pending = 0;
    const endpoints = await serve(test, (request, response) => {
      if (request.url.startsWith("/v1/config/")) pending++;
      else response.end(JSON.stringify(lease));
    });
    const client = connect(test, endpoints);
    const stop = new AbortController();
    const burst = Promise.allSettled(times(1100, () => client.put("key", "value", { signal: stop.signal })));
    await until(() => pending === 64, "all connections are busy");
    const queued = { name: "RejectedError", code: "unavailable", message: /client's queue.*raise timeoutMs/ };
    await assert.rejects(client.get("key", { timeoutMs: 100 }), queued);
    await assert.rejects(client.put("key", "value", { timeoutMs: 100 }), queued);
    stop.abort();
    await burst;
    await client.close();
  });

  it("a write above a proxy's size limit is sent once, and the error names the limit", async (test) => {
    let attempts = 0;
    const endpoints = await serve(test, async (request, response) => {
      let body = "";
      for await (const chunk of request) body += chunk;
      if (body.length < 1000) {
        response.end(JSON.stringify(await member.call(request.url.slice("/v1/".length), JSON.parse(body))));
      } else {
        attempts++;
        response.writeHead(413).end("<html>too large</html>");
      }
    });
    const client = connect(test, endpoints);
    const message = /status 413: .*client_max_body_size/;
    await assert.rejects(client.put("key", "x".repeat(1000)), { name: "UnknownOutcomeError", message });
    assert.equal(attempts, 1);
    await client.close();
  });
});
