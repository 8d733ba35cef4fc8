// What the test files share: a member, direct access to its state, fake members and child programs.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client } from "holdfast";
import { startServer } from "holdfast/testing";

/** The application in which build.sh has installed the SDK. */
export const APP = fileURLToPath(new URL(".", import.meta.url));
/** The time to wait for a result that has no deadline of its own. */
export const LIMIT_MS = 60_000;
/** Does not expire during a test, so expiry cannot hide a leak. */
export const LONG_TTL_MS = 120_000;
const FREE_LOCK = { holders: [], queue: [] };

for (const name of Object.keys(process.env)) {
  if (name.startsWith("HOLDFAST_") && name !== "HOLDFAST_BIN") delete process.env[name];
}

export async function until(condition, what) {
  const deadline = performance.now() + LIMIT_MS;
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, `not within ${LIMIT_MS} ms: ${what}`);
    await sleep(20);
  }
}

/** Returns a client that is closed after the test. */
export function connect(test, endpoints, options) {
  const client = new Client({ endpoints, timeoutMs: LIMIT_MS, discover: false, ...options });
  test.after(() => client.close());
  return client;
}

/** Defines a suite whose tests share one member. */
export function describeWithMember(name, defineTests) {
  let server;
  const member = {
    get endpoint() {
      return server.endpoints[0];
    },
    connect: (test, options) => connect(test, server.endpoints, options),
    /** Calls the HTTP API without the SDK. */
    async call(method, request = {}) {
      const options = { method: "POST", headers: { "content-type": "application/json" } };
      const url = `http://${member.endpoint}/v1/${method}`;
      const response = await fetch(url, { ...options, body: JSON.stringify(request) });
      const body = await response.json();
      assert.ok(response.ok, JSON.stringify(body));
      return body;
    },
    lockState: async (lock) => (await member.call("locks/show", { lock })).locks[0] ?? FREE_LOCK,
  };
  describe(name, { timeout: 8 * LIMIT_MS }, () => {
    before(async () => {
      server = await startServer();
    });
    after(() => server.close());
    defineTests(member);
  });
}

/** Serves HTTP on loopback until the end of the test, and returns the address. */
export async function serve(test, handleRequest) {
  const server = createServer(handleRequest).listen(0, "127.0.0.1");
  await once(server, "listening");
  test.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `127.0.0.1:${server.address().port}`;
}

export function temporaryDirectory(test) {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-js."));
  test.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Runs a program that must exit with status 0, and returns its standard output and standard error. */
export function run(program, args, { cwd = APP, env, timeout = 4 * LIMIT_MS } = {}) {
  return new Promise((resolve, reject) => {
    execFile(program, args, { cwd, env: { ...process.env, ...env }, timeout }, (error, stdout, stderr) => {
      if (error) reject(new Error(`${error.killed ? "timed out: " : ""}${error.message}\n${stdout}`));
      else resolve({ stdout, stderr });
    });
  });
}

/**
 * Runs an async function in a new process, which must exit without a warning. Returns the standard output.
 * The function cannot use the variables around it. It receives the SDK's exports, `assert` and `sleep`.
 */
export async function runInChild(main, env) {
  const source = `
    import assert from "node:assert/strict";
    import { setTimeout as sleep } from "node:timers/promises";
    import * as sdk from "holdfast";
    import * as testing from "holdfast/testing";
    await (${main})({ ...sdk, ...testing, assert, sleep });`;
  const args = ["--expose-gc", "--input-type=module", "--eval", source];
  const options = { env: { HOLDFAST_TIMEOUT: "30s", ...env }, timeout: LIMIT_MS };
  const { stdout, stderr } = await run(process.execPath, args, options);
  assert.doesNotMatch(stderr, /Warning/);
  return stdout;
}
