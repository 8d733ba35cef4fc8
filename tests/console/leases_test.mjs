// The Leases view, and the locks of Consul's and etcd's clients, which are keys with a lease.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { incidentFixtures } from "./incident_fixtures.mjs";
import { button, goTo, link, put, review } from "./keys_fixtures.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { expectRows, expectText, rowsOf } from "./page_text.mjs";

const cluster = await startCluster();
const { grant, register, consul, holdConsulLock, joinEtcdLock } = incidentFixtures(cluster);
const { hold } = lockFixtures(cluster);

test("a Consul lock is listed, and its key shows the holder and warns before a change", async (t) => {
  await holdConsulLock("jobs/report", MARKUP);
  const page = await openPage(t, cluster, "#/locks");
  await expectRows(page, "Consul locks", [/^jobs\/report .*onerror.* [\da-f]{16} .* ago$/]);
  assert.equal(await page.getByText("No locks are in use").count(), 0);
  await checkView(page, "locks-consul");

  await link(page, "jobs/report").click();
  await page.getByText(`The holder is the session ${MARKUP} on the node`).waitFor();
  await checkView(page, "keys-holder");
  await button(page, "Delete").click();
  await page.getByRole("dialog").getByText("This change can break a lock").waitFor();
  await page.keyboard.press("Escape");
  await review(page, () => "other");
  await page.getByText("This change can break a lock").waitFor();
  await button(page, "Back to editing").click();
  await button(page, "Discard draft").click();
  await page.locator(".notice").getByRole("link").click();
  await expectRows(page, "Attached", [/onerror.* Consul session$/, /^jobs\/report Key$/]);
});

test("the key of an etcd lock shows that it holds the lock, and warns before a deletion", async (t) => {
  const { key } = await joinEtcdLock("jobs/migrate");
  const page = await openPage(t, cluster, `#/keys/${key}`);
  await page.getByText("This key holds the etcd lock or election jobs/migrate").waitFor();
  await button(page, "Delete").click();
  await page.getByRole("dialog").getByText("This change can break a lock").waitFor();
});

test("a Consul session without a TTL has no remaining time", async (t) => {
  const { ID } = await consul("session/create", { Name: "endless" });
  const page = await openPage(t, cluster, "#/leases");
  const row = rowsOf(page, "Leases").filter({ hasText: "endless" });
  await expectText(row, /None Unlimited$/);
  await row.getByRole("link").click();
  await expectText(page.locator(".stats"), /^Remaining Unlimited TTL None$/);
  expectFailedRequests(page, /leases\/show/);
  await consul(`session/destroy/${ID}`);
});

test("a lease that a client keeps for its next lock is shown as a spare", async (t) => {
  const lease = await grant(600_000);
  const acquire = { lock: "occasional", lease, attempt: 1, sequence: 1 };
  const { token } = await cluster.call("locks/acquire", { acquire });
  await cluster.call("locks/release", { lock: acquire.lock, token });
  const page = await openPage(t, cluster, "#/leases");
  await rowsOf(page, "Leases").filter({ hasText: "Spare for the next lock" }).getByRole("link").click();
  await page.getByText("A client keeps this spare lease").waitFor();
  expectFailedRequests(page, /leases\/show/);
  await cluster.call("leases/revoke", { lease });
});

test("leases are listed in pages, and a lease shows its remaining time and all attachments", async (t) => {
  const lease = await grant(600_000);
  const id = BigInt(lease).toString(16).padStart(16, "0");
  await register("web", "web-1", { lease });
  await hold("deploy", "ci", { lease });
  await put(cluster, MARKUP, "1", { lease });
  await Promise.all(Array.from({ length: 20 }, () => grant()));
  const page = await openPage(t, cluster, "#/leases");
  await expectText(
    rowsOf(page, "Leases").filter({ hasText: id }),
    /Key .* Instance web\/web-1 Lock deploy 10 min 9 min/,
  );
  await checkView(page, "leases");
  await button(page, "Next").click();
  await expectRows(page, "Leases", [/Nothing/, /Nothing/, /Nothing/]);

  await page.getByLabel("Lease ID").fill(id);
  await page.keyboard.press("Enter");
  await expectRows(page, "Attached", [/onerror.* Key$/, /^web\/web-1 Instance$/, /^deploy Lock$/]);
  await expectText(page.locator(".stats"), /^Remaining 9 min.* TTL 10 min/);
  await checkView(page, "lease");
  const then = Array.from({ length: 50 }, (_, i) => ({ put: { key: `many/${i}`, lease } }));
  await cluster.call("config/transact", { transaction: { then } });
  await page.getByText("Page 1").waitFor();
  await button(page, "Next").click();
  await expectRows(page, "Attached", [/^many\/9 /, /^web\/web-1/, /^deploy/]);
  await link(page, "web/web-1").click();
  await page.getByRole("dialog", { name: "Instance web-1" }).waitFor();

  expectFailedRequests(page, /leases\/show/);
  await cluster.call("leases/revoke", { lease });
  await goTo(page, `#/leases/${id}`);
  await page.getByText("This lease does not exist").waitFor();
  await goTo(page, "#/leases/xyz");
  await page.getByText("Invalid lease ID").waitFor();
});

test("a lease shows its owner", async (t) => {
  const root = await cluster.enableAuth();
  const owner = await cluster.addUser(MARKUP);
  const { lease } = await cluster.call("leases/grant", { ttlMs: 600_000, lease: 1 }, owner);
  const page = await openPage(t, cluster, "#/leases", { login: root });
  const row = rowsOf(page, "Leases").filter({ hasText: MARKUP }).filter({ hasText: "Nothing" });
  await expectText(row, new RegExp(`^0{15}${lease} `));
  await checkView(page, "leases-owner");
  await row.getByRole("link").click();
  await page.getByText(`Owner: ${MARKUP}`).waitFor();
});
