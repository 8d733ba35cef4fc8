// Without a quorum, the console shows the member's own data, marks it as stale, and disables changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkView, eventually, openPage, screenshots, startCluster } from "./harness.mjs";
import { incidentFixtures } from "./incident_fixtures.mjs";
import { button, goTo, group, link, put } from "./keys_fixtures.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { expectRows, expectText, rowsOf } from "./page_text.mjs";

// An unplanned election would fail the following writes or a login, which are not repeated.
const cluster = await startCluster({ size: 3, options: ["--election-timeout", "3s"] });
const [survivor, ...lost] = cluster.members;
const { register, holdConsulLock } = incidentFixtures(cluster);

await put(cluster, "shop/database", "replica-6");
await put(cluster, "shop/database", "replica-7");
await put(cluster, "bank/secret", "hidden");
await register("basket", "basket-1");
await lockFixtures(cluster).hold("deploy", "ci-1");
await holdConsulLock("shop/leader", "shop-1");
const ana = await cluster.addUser("ana", [["read,write", "keys:shop/"]]);
const root = await cluster.enableAuth();

const staleMark = (page) => page.getByText("Stale data", { exact: true });
const disabled = (page, name) => page.getByRole("button", { name, disabled: true }).first().waitFor();

async function submitToken(page, token) {
  await page.getByLabel("Token", { exact: true }).fill(token);
  await page.keyboard.press("Enter");
}

test("the console works through the loss of the quorum and its return", async (t) => {
  const page = await openPage(t, survivor, "#/keys/shop/database", { login: root, failing: /\/v1\// });
  await button(page, "Delete").click();
  await Promise.all(lost.map((member) => member.kill()));

  await t.test("an open dialog cannot be confirmed", async () => {
    await disabled(page.getByRole("dialog"), "Delete");
    await page.keyboard.press("Escape");
  });

  await t.test("after a reload, every view shows the member's data", async () => {
    await page.reload();
    await expectText(group(page, "Value"), /^replica-7$/);
    await staleMark(page).waitFor();
    await page.getByText("the member's own data, which may be stale").waitFor();
    for (const name of ["Edit", "Delete", "New key"]) await disabled(page, name);
    await checkView(page, "keys-stale");
    await link(page, "History").click();
    await disabled(page, "Roll back to revision");
    await goTo(page, "#/keys/shop/");
    await disabled(page, "Roll back the folder");
    await link(page, "Services").click();
    await link(page, "basket").click();
    await disabled(page, "Start maintenance");
    await expectRows(page, "Events", [/Registered/]);
    await link(page, "Locks").click();
    await expectRows(page, "Consul locks", [/^shop\/leader shop-1/]);
    await link(page, "deploy").click();
    await disabled(page, "Unlock");
    await rowsOf(page, "Holders").getByRole("link").click();
    await expectRows(page, "Attached", [/^deploy Lock$/]);
    await expectText(page.locator(".stats"), /^Remaining Unknown/);
    await link(page, "Leases").first().click();
    await link(page, "basket/basket-1").waitFor();
    await link(page, "Usage").click();
    await page.getByText("shop/").first().waitFor();
    await link(page, "Activity").click();
    await link(page, "bank/secret").waitFor();
    await link(page, "Overview").click();
    await page.getByRole("heading", { name: "The cluster has no leader" }).waitFor();
    await screenshots(page, "overview-stale");
  });

  await t.test("a token logs in, and its permissions apply", async (nested) => {
    const other = await openPage(nested, survivor, "#/", { failing: /\/v1\// });
    await other.getByText("A login with a password needs a quorum").waitFor();
    await button(other, "Token").click();
    await submitToken(other, "not-a-token");
    await other.getByRole("alert").getByText("does not know the token").waitFor();
    await checkView(other, "login-token");
    await submitToken(other, ` ${ana.token} `);
    await other.getByRole("heading", { name: "shop/" }).waitFor();
    await link(other, "Activity").click();
    await expectRows(other, "Key changes", [/shop\/leader/, /shop\/database/, /shop\/database/]);
    await goTo(other, "#/keys/bank/secret");
    await other.getByText("You have no permission to read this key").waitFor();
  });

  await t.test("the page returns to current data", async () => {
    await goTo(page, "#/keys/shop/database");
    await disabled(page, "Edit");
    await lost[0].start();
    await eventually(() => put(cluster, "shop/database", "replica-8"));
    await expectText(group(page, "Value"), /^replica-8$/);
    await staleMark(page).waitFor({ state: "detached" });
    assert.ok(await button(page, "Edit").isEnabled());
    await link(page, "Overview").click();
    await page.getByRole("heading", { name: "Reduced failure tolerance" }).waitFor();
  });
});

test("logging out does not revoke a token that the user entered", async (t) => {
  const page = await openPage(t, survivor, "#/", { failing: /\/v1\// });
  await button(page, "Token").click();
  await submitToken(page, ana.token);
  await button(page, "Log out").click();
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  assert.equal((await cluster.call("auth/show", {}, ana)).users[0].name, "ana");
});
