import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { test } from "node:test";
import { MARKUP, checkView, openPage, startCluster } from "./harness.mjs";
import { displayedArguments, expectRows, expectText, rowsOf } from "./page_text.mjs";

const cluster = await startCluster();
const { lease } = await cluster.call("leases/grant", { ttlMs: 3_600_000 });

const register = (service, id, fields = {}) =>
  cluster.call("registry/register", {
    service,
    instance: { id, address: "127.0.0.1", port: 8080, lease, ...fields },
  });
const mark = (service, id, health, note = "") => cluster.call("registry/mark", { service, id, health, note });
const routable = async (service) =>
  (await cluster.call("registry/resolve", { service, routable: true })).instances.map(({ id }) => id);

test("the empty list explains how to start, and fills live with problems first", async (t) => {
  const page = await openPage(t, cluster, "#/services");
  await page.getByText("holdfast register web --id web-1").waitFor();
  for (const service of ["api", "cache", "mail", "search"]) {
    for (const number of [1, 2, 3]) await register(service, `${service}-${number}`);
  }
  await register("worker", "worker-1", { health: "critical", note: "connection refused" });
  await mark("cache", "cache-2", "warning", "evicting keys");
  await mark("mail", "mail-3", "critical", "HTTP/1.1 503 Service Unavailable");
  for (const number of [1, 2, 3]) await mark("search", `search-${number}`, "critical", "timed out after 2s");
  await expectRows(page, "Services", [
    /^worker Unavailable 1 critical worker-1: connection refused/,
    /^search Failing open 3 critical search-1: timed out/,
    /^mail Degraded 1 critical, 2 passing mail-3: HTTP/,
    /^cache Warning 1 warning, 2 passing cache-2: evicting keys/,
    /^api Healthy 3 passing/,
  ]);
  await checkView(page, "services");
  await page.getByText("Problems", { exact: true }).click();
  await page.getByLabel("Filter by name").fill("AI");
  await expectRows(page, "Services", [/^mail/]);
});

test("a service shows its instances, and that it is failing open", async (t) => {
  await register("web", "web-1", { zone: "eu-1a", version: "2.4.0", tags: ["blue"] });
  await register("web", "web-2", { zone: "eu-1b", version: "2.4.0", strictHealth: true });
  await register("web", "web-3", { zone: "eu-1b", version: "2.5.0", health: "critical", note: "starting" });
  const page = await openPage(t, cluster, "#/services/web");
  await expectRows(page, "Instances", [
    /^web-3 127.0.0.1:8080 Critical for .*never passed starting eu-1b 2.5.0 \d/,
    /^web-1 .* Passing .* eu-1a 2.4.0 \d/,
    /^web-2 .* Passing/,
  ]);
  for (const id of ["web-1", "web-2"])
    await mark("web", id, "critical", "HTTP/1.1 500 Internal Server Error");
  await page.getByText("This service is failing open").waitFor();
  assert.deepEqual(await routable("web"), ["web-1"]);
  await expectText(page.getByRole("main"), /Receiving traffic 1 of 3 instances/i);
  await expectRows(page, "Instances", [/^web-1 .*receives traffic/, /strict health/, /never passed/]);
  await checkView(page, "services-failing-open");
  await mark("web", "web-2", "passing");
  await page.getByText("This service is failing open").waitFor({ state: "detached" });
  await page.getByLabel("Filter instances").fill("blue");
  await expectRows(page, "Instances", [/^web-1/]);
});

test("maintenance starts and ends, with a warning about the last healthy instance", async (t) => {
  const page = await openPage(t, cluster, "#/services/mail");
  const dialog = page.getByRole("dialog");
  const toggle = async (verb, id, explanation) => {
    await page.getByRole("button", { name: `${verb} maintenance of ${id}` }).click();
    await expectText(dialog, explanation);
    assert.deepEqual(await displayedArguments(dialog), [
      "maintenance",
      "mail",
      id,
      verb === "End" ? "off" : "on",
    ]);
    await dialog.getByRole("button", { name: `${verb} maintenance` }).click();
    await dialog.waitFor({ state: "detached" });
  };
  await toggle("Start", "mail-1", /1 other instance will continue/);
  await expectRows(page, "Instances", [/^mail-3/, /^mail-1 \S+ Maintenance passing/, /^mail-2/]);
  assert.deepEqual(await routable("mail"), ["mail-2"]);
  await toggle("Start", "mail-2", /The service will fail open/);
  await page.getByText("This service is failing open").waitFor();
  await toggle("End", "mail-1", /returns to rotation/);
  assert.deepEqual(await routable("mail"), ["mail-1"]);
});

test("instances that no daemon checks are reported", async (t) => {
  const instance = {
    id: "db-1",
    address: "127.0.0.1",
    port: 5432,
    health: "critical",
    check: { kind: "tcp" },
  };
  await cluster.call("registry/register", { service: "db", instance, withoutLease: true });
  const page = await openPage(t, cluster, "#/services/db");
  await page.getByText("holdfast check db").waitFor();
  await expectRows(page, "Instances", [/unchecked/]);
  await page.getByText("No instance receives traffic").waitFor();
});

test("markup and odd characters are shown as text in every field, and survive in URLs", async (t) => {
  const service = `-a//../%41 #?&é${MARKUP}${"x".repeat(200)}`;
  const id = `-id &=#%${MARKUP}`;
  await register(service, id, {
    ...Object.fromEntries(["zone", "version", "note"].map((field) => [field, field + MARKUP])),
    address: `<i>"'&amp;`,
    health: "warning",
    tags: [`tag${MARKUP}`],
    metadata: [{ key: `key${MARKUP}`, value: `value${MARKUP}` }],
    ports: [{ name: `port${MARKUP}`, port: 1 }],
    check: { kind: "http", path: `/path${MARKUP}` },
  });
  await mark(service, id, "warning", `note${MARKUP}`);
  const page = await openPage(t, cluster, "#/services");
  await page.getByText(`note${MARKUP}`).waitFor();
  await page.getByRole("link", { name: service }).click();
  await page.getByRole("link", { name: id }).click();
  await page.reload();
  const dialog = page.getByRole("dialog");
  const text = await dialog.innerText();
  for (const field of ["zone", "version", "note", "tag", "key", "value", "port", "path"]) {
    assert.ok(text.includes(field + MARKUP), field);
  }
  assert.ok(text.includes(`<i>"'&amp;:8080`) && text.includes(BigInt(lease).toString(16).padStart(16, "0")));
  await checkView(page, "services-instance");
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Start maintenance" }).click();
  await cluster.cli(...(await displayedArguments(dialog)));
  assert.deepEqual(await routable(service), []);
});

test("a restricted user sees only readable services, and only permitted actions", async (t) => {
  const restricted = await startCluster();
  for (const service of ["shop-cart", "shop-web", "secret"]) {
    await restricted.cli("register", service, "--id", "one", "--address", "127.0.0.1:1", "--no-lease");
  }
  const login = await restricted.addUser("ana", [
    ["read", "services:shop-"],
    ["write", "service:shop-web"],
  ]);
  await restricted.enableAuth();
  const page = await openPage(t, restricted, "#/services", { login });
  await expectRows(page, "Services", [/^shop-cart/, /^shop-web/]);
  for (const [service, buttons] of [
    ["shop-cart", 0],
    ["shop-web", 1],
  ]) {
    await page.goto(page.url().replace(/#.*/, `#/services/${service}`));
    await page.getByText(`holdfast resolve ${service}`).waitFor();
    assert.equal(await page.getByRole("button", { name: "Start maintenance" }).count(), buttons);
  }
  await page.goto(page.url().replace(/#.*/, "#/services/secret"));
  await page.getByText("Your user may not read this service.").waitFor();
});

test("among 10,000 instances, a critical instance comes first", async (t) => {
  // One HTTP/2 connection takes far less CPU time than fetch.
  const session = connect(cluster.members[0].url);
  t.after(() => session.destroy());
  let next = 0;
  const registerAll = async () => {
    while (next < 10_000) {
      const instance = { id: `node-${next++}`, address: "127.0.0.1", port: 8080, lease };
      const request = session.request({ ":method": "POST", ":path": "/v1/registry/register" });
      request.end(JSON.stringify({ call: { timeoutMs: 60_000 }, service: "fleet", instance })).resume();
      const [headers] = await once(request, "response");
      assert.equal(headers[":status"], 200);
    }
  };
  await Promise.all(Array.from({ length: 64 }, registerAll));
  const page = await openPage(t, cluster, "#/services/fleet");
  await expectText(page.getByRole("main"), /of 10,000 instances/);
  assert.ok((await rowsOf(page, "Instances").count()) <= 101);
  await mark("fleet", "node-9999", "critical", "out of memory");
  await expectText(rowsOf(page, "Instances").first(), /^node-9999 .* out of memory/);
});
