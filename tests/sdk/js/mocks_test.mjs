// The SDK in an application's tests, with fake timers and HTTP mocks.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { it } from "node:test";
import { compileFunction } from "node:vm";
import { startServer } from "holdfast/testing";
import importMock from "../mocks/import.mjs";
import { APP, describeWithMember, LIMIT_MS, LONG_TTL_MS, serve, until } from "./fixtures.mjs";

const requireMock = createRequire(join(APP, "../mocks/"));
const OPTIONS = { timeoutMs: LIMIT_MS, discover: false };

/** Loads a new copy of the SDK. In a sandbox, it shares only Node's built-in modules, as under Jest. */
function loadSdk(parsingContext) {
  const modules = new Map();
  const requireFrom = (parent) => (name) => {
    if (isBuiltin(name)) return requireMock(name);
    const filename = createRequire(parent).resolve(name);
    if (!modules.has(filename)) {
      modules.set(filename, {});
      const source = readFileSync(filename, "utf8");
      const evaluate = compileFunction(source, ["exports", "require"], { filename, parsingContext });
      evaluate(modules.get(filename), requireFrom(filename));
    }
    return modules.get(filename);
  };
  return requireFrom(APP)("holdfast");
}

/** Each function mocks the URL with the body "mocked", and blocks all other requests. */
const HTTP_MOCKS = {
  async msw(test, url) {
    const { http, HttpResponse } = await importMock("msw");
    const { setupServer } = await importMock("msw/node");
    const server = setupServer(http.get(url, () => HttpResponse.text("mocked")));
    server.listen({ onUnhandledFrame: "error" });
    test.after(() => server.close());
  },
  async nock(test, url, endpoint) {
    const { default: nock } = await importMock("nock");
    nock.disableNetConnect();
    // nock 15 intercepts every socket of the process, so the README tells users to allow the member.
    nock.enableNetConnect((host) => host === endpoint);
    nock(url).get("/").reply(200, "mocked");
    test.after(() => nock.restore());
  },
};

describeWithMember("mocks", (member) => {
  for (const enableGlobally of [false, true]) {
    const name = `Jest's fake timers have no effect if they start ${enableGlobally ? "before" : "after"}`;
    it(`${name} the import`, { timeout: 2 * LIMIT_MS }, async (test) => {
      const { TestEnvironment } = requireMock("jest-environment-node");
      const projectConfig = { testEnvironmentOptions: {}, fakeTimers: { now: 0 } };
      const environment = new TestEnvironment({ projectConfig }, {});
      const jest = environment.fakeTimersModern;
      if (enableGlobally) jest.useFakeTimers();
      const { Client } = loadSdk(environment.getVmContext());
      if (!enableGlobally) jest.useFakeTimers();

      const client = new Client({ endpoints: member.endpoint, ...OPTIONS });
      const lock = await client.lock(name, { ttlMs: LONG_TTL_MS });
      const settings = await client.follow(name);
      const hung = new Client({ endpoints: await serve(test, () => {}), timeoutMs: 200 });
      const timesOut = assert.rejects(hung.get("key"), { code: "unavailable" });
      assert.equal(jest.getTimerCount(), 0);
      jest.advanceTimersByTime(2 * LONG_TTL_MS);
      assert.equal(lock.isSafe(), true);

      jest.useRealTimers();
      await timesOut;
      await lock.transact([{ put: name, value: "restored" }]);
      await until(() => settings.get(name) === "restored", "the change arrives");
      await lock.release();
      await Promise.all([client.close(), hung.close()]);
    });
  }

  for (const [name, startMock] of Object.entries(HTTP_MOCKS)) {
    it(`calls and streams reach the member while ${name} is active`, async (test) => {
      const server = await startServer({ args: ["--auto-tls", "--tls", "optional"] });
      test.after(() => server.close());
      const url = `http://${await serve(test, (_, response) => response.end("real"))}/`;
      const loadedEarlier = loadSdk();
      await startMock(test, url, server.endpoints[0]);
      for (const { Client } of [loadedEarlier, loadSdk()]) {
        for (const autoTls of [false, true]) {
          const client = new Client({ endpoints: server.endpoints, autoTls, ...OPTIONS });
          const watch = await client.watch(name);
          const revision = await client.withLock(name, () => client.put(name, "value"));
          assert.equal((await watch.next()).value.revision, revision);
          await client.close();
        }
      }
      assert.equal(await (await fetch(url)).text(), "mocked");
      await assert.rejects(fetch(`http://${await serve(test, (_, response) => response.end())}/`));
    });
  }
});
