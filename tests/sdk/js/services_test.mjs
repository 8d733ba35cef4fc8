// Shared registrations under node:cluster, and the exclusion of failing instances.
import assert from "node:assert/strict";
import cluster from "node:cluster";
import { once } from "node:events";
import { join } from "node:path";
import { it } from "node:test";
import { APP, describeWithMember, LONG_TTL_MS, until } from "./fixtures.mjs";

describeWithMember("services", (member) => {
  it("the workers of node:cluster share an instance until the last worker leaves", async (test) => {
    cluster.setupPrimary({ exec: join(APP, "worker.mjs"), execArgv: [] });
    async function reply(worker) {
      const [message] = await Promise.race([once(worker, "message"), once(worker, "exit")]);
      assert.equal(message, "done");
    }
    async function start() {
      const worker = cluster.fork({ HOLDFAST_ENDPOINTS: member.endpoint, HOLDFAST_TIMEOUT: "60s" });
      test.after(() => worker.process.kill());
      await reply(worker);
      return (command) => {
        worker.send(command);
        return reply(worker);
      };
    }
    const client = member.connect(test);
    const listed = async () => (await client.resolver("workers")).instances.map(({ health }) => health);
    const [first, second] = [await start(), await start()];
    await first("warning");
    await second("warning");
    assert.deepEqual(await listed(), ["warning"]);
    await second("leave");
    assert.deepEqual(await listed(), ["warning"]);
    await first("passing");
    assert.deepEqual(await listed(), ["passing"]);
    await first("leave");
    assert.deepEqual(await listed(), []);
  });

  it("an exclusion doubles up to 80 s, and ends when the instance moves", async (test) => {
    const client = member.connect(test);
    const register = (id, port) =>
      client.register("picked", { id, address: "127.0.0.1", port, ttlMs: LONG_TTL_MS });
    await register("a", 8081);
    await register("b", 8082);
    const resolver = await client.resolver("picked");
    const [a, b] = resolver.instances;
    const picked = () => [...new Set(Array.from({ length: 64 }, () => resolver.pick().id))].sort().join();

    let time = Math.ceil(performance.now());
    const clock = test.mock.method(performance, "now", () => time);
    for (const [healthyS, excludedS] of [[0, 5], [0, 10], [0, 20], [0, 40], [0, 80], [0, 80], [60, 5]]) {
      time += healthyS * 1000;
      resolver.reportFailure(a);
      time += excludedS * 1000 - 1;
      resolver.reportFailure(a);
      assert.equal(picked(), "b");
      time += 1;
      assert.equal(picked(), "a,b");
    }
    resolver.reportFailure(a);
    resolver.reportFailure(b);
    assert.equal(picked(), "a,b");
    clock.mock.restore();

    await register("a", 8083);
    await until(() => resolver.instances.some(({ port }) => port === 8083), "the instance moves");
    resolver.reportFailure(a);
    assert.equal(picked(), "a");
  });
});
