// The Usage view. The tests run in order, and each adds to the cluster's data.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, eventually, openPage, startCluster } from "./harness.mjs";

const cluster = await startCluster({ options: ["--allow-host", "console.test"] });

const put = (key, size) => cluster.call("config/put", { put: { key, value: "x".repeat(size) } });
const grant = async (options) => (await cluster.call("leases/grant", { ttlMs: 600_000 }, options)).lease;
const table = (page, name) => page.getByRole("table", { name });
const link = (page, name) => page.getByRole("main").getByRole("link", { name, exact: true });

async function register(service, count) {
  const lease = await grant();
  for (let port = 1; port <= count; port++) {
    const instance = { id: `i${port}`, address: "127.0.0.1", port, lease };
    await cluster.call("registry/register", { service, instance });
  }
}

async function acquire(lock) {
  await cluster.call("locks/acquire", { acquire: { lock, lease: await grant() } });
}

/** Waits until the table starts with these pairs of a name and a count. */
function expectRanking(page, title, expected) {
  return eventually(async () => {
    const rows = await table(page, title).locator("tbody tr").allInnerTexts();
    const cells = rows.map((row) => row.replace("Browse", "").trim().split(/\s*[\t\n]\s*/).slice(0, 2));
    assert.deepEqual(cells.slice(0, expected.length), expected);
  });
}

test("an empty cluster explains how to get started, and Refresh shows new data", async (t) => {
  const page = await openPage(t, cluster, "#/usage");
  await page.getByText("Nothing is stored yet").waitFor();
  await page.getByText("holdfast put app/color blue").waitFor();
  await checkView(page, "usage-empty");
  await put("motd", 10);
  await page.getByRole("button", { name: "Refresh" }).click();
  await expectRanking(page, "Largest keys", [["motd", "1"]]);
});

test("prefixes, services, locks and users are ranked by memory", async (t) => {
  for (let number = 0; number < 12; number++) await put(`logs/${number}`, 20_000 + number);
  for (const name of ["flags", "limits"]) await put(`shop/${name}`, 40_000);
  await register("web", 3);
  await register("payments", 1);
  await acquire("deploy");
  const page = await openPage(t, cluster, "#/usage");
  await expectRanking(page, "Largest keys", [["logs/*", "12"], ["shop/*", "2"], ["shop/limits", "1"]]);
  await expectRanking(page, "Largest services", [["web", "3"], ["payments", "1"]]);
  await expectRanking(page, "Largest locks", [["deploy", "1"]]);
  await expectRanking(page, "Leases by user", [["No user", "3"]]);
  await checkView(page, "usage");

  await link(page, "Show the 50 largest").click();
  await link(page, "logs/0").waitFor();
  await page.getByText("holdfast usage --limit 50").waitFor();
});

test("the records of runs are ranked by lock", async (t) => {
  await cluster.call("locks/acquire", { acquire: { lock: "nightly", lease: await grant(), once: "monday" } });
  const page = await openPage(t, cluster, "#/usage");
  await expectRanking(page, "Records of runs by lock", [["nightly", "1"]]);
  const target = await table(page, "Records of runs").getByRole("link").getAttribute("href");
  assert.equal(target, "#/locks/nightly");
});

test("a prefix has its own URL, and names link to the other views", async (t) => {
  const page = await openPage(t, cluster, "#/usage");
  for (const [name, heading] of [["web", "web"], ["deploy", "deploy"], ["shop/flags", "flags"]]) {
    await link(page, name).click();
    await page.getByRole("heading", { name: heading }).first().waitFor();
    await page.goBack();
  }
  assert.equal(await link(page, "Browse shop/").getAttribute("href"), "#/keys/shop/");

  await link(page, "shop/*").click();
  await page.reload();
  await expectRanking(page, "Largest keys", [["shop/limits", "1"], ["shop/flags", "1"]]);
  await page.getByText("holdfast usage shop/").waitFor();

  await page.getByLabel("Name prefix").fill("no such #?%");
  await page.keyboard.press("Enter");
  await page.getByText("No name starts with this prefix").waitFor();
  await page.getByText("holdfast usage 'no such #?%'").waitFor();
});

test("markup and invalid UTF-8 in names are shown as text", async (t) => {
  await put(MARKUP, 500_000);
  await put({ base64: Buffer.from([0x62, 0xff]).toString("base64") }, 400_000);
  await register(MARKUP, 5);
  await acquire(MARKUP);
  const page = await openPage(t, cluster, "#/usage");
  await expectRanking(page, "Largest keys", [[MARKUP, "1"], ["b\\xff", "1"]]);
  for (const title of ["Largest services", "Largest locks"]) {
    await table(page, title).getByText(MARKUP).waitFor();
  }
  await page.getByLabel("Name prefix").fill(MARKUP);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: MARKUP }).waitFor();
  await table(page, "Largest keys").getByText(MARKUP).waitFor();
  await checkView(page, "usage-markup");
});

test("the report is available in read-only mode", async (t) => {
  const page = await openPage(t, cluster, "#/usage", { host: "console.test" });
  await page.getByText(/read-only/i).first().waitFor();
  await link(page, "logs/*").waitFor();
});

test("only administrators see the report, with links to what they may read", async (t) => {
  await cluster.enableAuth();
  const admin = await cluster.addUser(MARKUP, [["administer", "cluster"], ["read", "keys:shop/"]]);
  await grant(admin);
  const page = await openPage(t, cluster, "#/usage", { login: admin });
  await table(page, "Leases by user").getByText(MARKUP).waitFor();
  await link(page, "Browse shop/").waitFor();
  assert.equal(await link(page, "Browse logs/").count(), 0);
  assert.equal(await link(page, "web").count(), 0);

  const login = await cluster.addUser("ana", [["read", "keys:shop/"]]);
  const restricted = await openPage(t, cluster, "#/usage", { login });
  await restricted.getByText("You do not have access to this view").waitFor();
});
