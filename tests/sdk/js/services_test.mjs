// Shared registrations under node:cluster, and changes of a running registration.
import assert from "node:assert/strict";
import cluster from "node:cluster";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { Client } from "holdfast";
import { APP, describeWithMember, LONG_TTL_MS, serve, until } from "./fixtures.mjs";

const INSTANCE = { id: "one", address: "127.0.0.1", port: 8081, ttlMs: LONG_TTL_MS };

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

  it("an invalid update does not affect the updates around it", async (test) => {
    const client = member.connect(test);
    const registration = await client.register("updated", { ...INSTANCE, tags: ["old"], version: "1" });
    const changes = [{ weight: 3 }, { weight: 4, metadata: { "": "no key" } }, { tags: [], zone: "eu" }];
    const results = await Promise.allSettled(changes.map((change) => registration.update(change)));
    assert.deepEqual(results.map(({ status }) => status), ["fulfilled", "rejected", "fulfilled"]);
    const [{ weight, tags, zone, version }] = (await client.resolver("updated")).instances;
    assert.deepEqual([weight, tags, zone, version], [3, [], "eu", "1"]);
    await assert.rejects(registration.update({ port: 1 }), /unknown field "port"/);
  });

  it("changes during an outage reach the cluster afterward", async (test) => {
    let isDown = true;
    const endpoint = await serve(test, (request, response) => {
      if (isDown) return response.destroy();
      const { method, headers, url } = request;
      request.pipe(httpRequest(`http://${member.endpoint}${url}`, { method, headers }, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode, reply.headers))));
    });
    const warnings = [];
    const logger = { warn: (line) => warnings.push(line) };
    const client = new Client({ endpoints: endpoint, discover: false, logger });
    const resolver = await member.connect(test).resolver("outage");
    const brief = { timeoutMs: 200 };
    const register = (service, options) =>
      client.register(service, { ...INSTANCE, outlastOutages: true, ...brief, ...options });
    const registration = await register("outage");
    await register("rejected", { metadata: { "": "no key" } });
    await assert.rejects(registration.setHealth("warning", brief));
    for (const weight of [2, 3]) {
      isDown = true;
      await assert.rejects(registration.update({ weight }, brief));
      isDown = false;
      await until(() => resolver.pick()?.weight === weight, "the update arrives");
      assert.equal(resolver.pick().health, "warning");
    }
    const losses = () => warnings.filter((line) => line.includes("lost the registration"));
    await until(() => losses().length > 0, "the rejection is logged");
    assert.match(losses().join("\n"), /^[^\n]*of service rejected[^\n]*$/);
    await client.close();
  });
});
