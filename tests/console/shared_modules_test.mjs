// The logic that all views share, bundled for the test and run in an empty page with a mock member.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { requirePackage } from "./browser.mjs";
import { expectFailedRequests, openPage } from "./harness.mjs";

const { outputFiles } = await requirePackage("esbuild").build({
  stdin: {
    contents: `export * from "./api"; export * from "./api/session"; export * from "./ui";`,
    resolveDir: fileURLToPath(new URL("../../console/src", import.meta.url)),
  },
  nodePaths: [resolve(process.env.HOLDFAST_NPM_DIR, "node_modules")],
  bundle: true,
  globalName: "shared",
  write: false,
});

const failure = (status, code) => (response) =>
  response.writeHead(status).end(JSON.stringify({ error: { code, message: code } }));
const replies = [
  ["ok", (response) => response.end("{}")],
  ["failed", failure(409, "revision_mismatch")],
  ["failed", failure(503, "not_leader")],
  ["unknown", failure(504, "unknown")],
  ["unknown", failure(503, "a_future_code")],
  ["unknown", (response) => response.writeHead(503).end("<h1>The proxy's page</h1>")],
  ["unknown", (response) => response.end('{"revision":')],
  ["unknown", (response) => response.destroy()],
];

const server = createServer((request, response) => {
  response.setHeader("Connection", "close");
  const [, reply] = replies[/^\/v1\/(\d+)$/.exec(request.url)?.[1]] ?? [];
  if (reply) reply(response);
  else response.writeHead(200, { "Content-Type": "text/html" }).end();
}).listen(0, "127.0.0.1");
await once(server, "listening");
after(() => server.close().closeAllConnections());

async function openModules(t) {
  const page = await openPage(t, `http://127.0.0.1:${server.address().port}/ui/`);
  await page.addScriptTag({ content: outputFiles[0].text });
  return page;
}

const binary = (...bytes) => ({ base64: Buffer.from(bytes).toString("base64") });
const names = [
  ...["plain/key", "a b", "100%", "%41", "#?&=+", "//a/../", "it's", "$(x) `y` \\n !", "~", "*", "a\r\nb"],
  ...["\ufeffü€😀", "\u202egnp", "\x01f", binary(0xff, 0x27, 0x5c, 0xc3, 0xbc, 0xe2, 0x82)],
];

test("a request has failed only if the member's error proves it", async (t) => {
  const page = await openModules(t);
  expectFailedRequests(page, /\/v1\//);
  for (const [index, [status]] of replies.entries()) {
    assert.equal((await page.evaluate((n) => shared.call(n, {}), index)).status, status, `reply ${index}`);
  }
});

test("every name survives the address bar", async (t) => {
  const page = await openModules(t);
  const roundTrip = (name) => {
    location.hash = shared.href("keys", name, { tab: "a" });
    return shared.decodeName(location.hash.slice("#/keys/".length).split("?")[0]);
  };
  for (const name of [...names, "\0"]) assert.deepEqual(await page.evaluate(roundTrip, name), name);
});

test("bash reads a quoted word as the original bytes", async (t) => {
  const page = await openModules(t);
  for (const name of [...names, ""]) {
    const quoted = await page.evaluate((word) => shared.shellQuote(word), name);
    const bytes = typeof name === "string" ? Buffer.from(name) : Buffer.from(name.base64, "base64");
    assert.deepEqual(execFileSync("bash", ["-c", `printf %s ${quoted}`]), bytes, quoted);
  }
});

test("an ID above 2^53 keeps all its digits", async (t) => {
  const page = await openModules(t);
  const ids = await page.evaluate(() => [77, "18446744073709551613"].map(shared.formatId));
  assert.deepEqual(ids, ["000000000000004d", "fffffffffffffffd"]);
});

test("the permissions of several roles are combined", async (t) => {
  const page = await openModules(t);
  const right = (begin, end, write = false) => ({ kind: "keys", read: true, write, begin, end });
  const rights = [right("a/m", "a0"), right("a/", "a/m", true), right("k", "k\0"), right("x", "")];
  await page.evaluate((rights) => shared.session.update({ rights, readOnly: false }), rights);
  const ask = (name, ...args) => page.evaluate(([name, args]) => shared[name](...args), [name, args]);

  const scopes = [{ prefix: "a/" }, { key: "k" }, { begin: "x", end: "" }];
  assert.deepEqual(await ask("scopes", "read", "keys"), scopes);
  assert.equal(await ask("canPrefix", "read", "keys", "a/"), true);
  assert.equal(await ask("canPrefix", "write", "keys", "a/"), false);
  assert.equal(await ask("canPrefix", "read", "keys", "k"), false);
  assert.equal(await ask("can", "write", "keys", "a/l"), true);
  assert.equal(await ask("can", "write", "keys", "a/m"), false);
  assert.equal(await ask("can", "read", "keys", binary(0xff)), true);
  assert.equal(await ask("can", "read", "locks"), false);
});
