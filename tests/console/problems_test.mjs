// The problems of locks and services on the overview, and how the Services view explains them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, eventually, openPage, startCluster } from "./harness.mjs";
import { incidentFixtures } from "./incident_fixtures.mjs";
import { link, runShownCommand } from "./keys_fixtures.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { expectRows, expectText } from "./page_text.mjs";

const cluster = await startCluster();
const { register, lose, consul } = incidentFixtures(cluster);
const { deadlock, release } = lockFixtures(cluster);

function expectProblems(page, titles) {
  const headings = page.getByRole("list", { name: "Problems" }).getByRole("heading");
  return eventually(async () =>
    assert.deepEqual(
      (await headings.allInnerTexts()).map((text) => text.trim()),
      titles,
    ),
  );
}

test("the overview lists current problems until they are resolved, but no orderly scale-down", async (t) => {
  await register("basket", "basket-1");
  await register("batch", "batch-1");
  await cluster.call("registry/deregister", { service: "batch", id: "batch-1" });
  await cluster.call("leases/revoke", { lease: await register("basket", "basket-2") });
  const page = await openPage(t, cluster);
  await page.getByRole("heading", { name: "The cluster is healthy" }).waitFor();

  const [held] = await deadlock([
    { lock: "accounts", owner: "billing" },
    { lock: "ledger", owner: MARKUP },
  ]);
  await register("search", "search-1", { health: "critical" });
  await lose(["basket", "basket-3"]);
  const crash = { lease: await register("payments", "pay-1"), reason: { kind: "failed", text: "signal 9" } };
  await cluster.call("registry/deregister", { service: "payments", id: "pay-1", ...crash });
  await page.getByRole("heading", { name: "4 problems need attention" }).waitFor();
  await expectProblems(page, [
    "Possible deadlock on ledger, accounts",
    "Service payments lost all its instances",
    "Service search has no healthy instance",
    "Service basket lost 1 instance",
  ]);
  await page.getByText(`billing waits for ${MARKUP}.`).waitFor();
  await link(page, "2 without a healthy instance").waitFor();
  await checkView(page, "overview-problems");

  await link(page, "Services").click();
  await expectRows(page, "Services", [
    /^payments All instances lost 1 instance lost/,
    /^search Unavailable/,
    /^basket Lost instances 1 passing 1 instance lost/,
  ]);
  await checkView(page, "services-lost");
  await link(page, "payments").click();
  await expectRows(page, "Events", [/Instance failed Client failure pay-1 signal 9/, /Registered/]);
  await runShownCommand(cluster, page.locator(".notice"));
  await register("basket", "basket-4");
  await cluster.call("registry/mark", { service: "search", id: "search-1" });
  await release(held);
  await link(page, "Overview").click();
  await page.getByRole("heading", { name: "The cluster is healthy" }).waitFor();
  await expectProblems(page, []);
});

test("services are found by tag and address", async (t) => {
  await register("mail", "mail-1", { tags: ["Canary"] });
  await register("mail", "mail-2", { address: "192.0.2.7" });
  const page = await openPage(t, cluster, "#/services");
  const filter = page.getByLabel("Filter by name, tag or address");
  await filter.fill("canary");
  await expectRows(page, "Services", [/^mail/]);
  await filter.fill("nowhere");
  await page.getByText("No service matches the filter.").waitFor();
  await filter.fill("0.2.7:8080");
  await link(page, "mail").click();
  await expectRows(page, "Instances", [/^mail-2/]);
});

test("an instance shows each check by name, and the output keeps its line breaks", async (t) => {
  const Checks = [
    { CheckID: "db-disk", Name: "Free disk space", TTL: "1h", Status: "passing" },
    { CheckID: "db-lag", Name: `Replication ${MARKUP}`, TTL: "1h" },
  ];
  await consul("agent/service/register", { Name: "db", ID: "db-1", Port: 5432, Checks });
  const page = await openPage(t, cluster, "#/services/db");
  await page.getByRole("table", { name: "Instances" }).getByRole("link").click();
  const checks = page.getByRole("list", { name: "Checks" }).getByRole("listitem");
  await expectText(checks.filter({ hasText: "db-disk" }), /^Passing Free disk space/);
  await consul("agent/check/update/db-lag", {
    Status: "warning",
    Output: `lag: 40 s\r\n  replica: ${MARKUP}\n`,
  });
  const lag = checks.filter({ hasText: `Replication ${MARKUP}` });
  await expectText(lag, /^Warning /);
  assert.equal(await lag.locator("pre").innerText(), `lag: 40 s\n  replica: ${MARKUP}`);
  await expectText(page.getByRole("dialog"), /Registered \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/);
  await checkView(page, "services-checks");
});
