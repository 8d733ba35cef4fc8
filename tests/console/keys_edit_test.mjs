// The Keys view: creating, editing, deleting and rolling back, also while other clients write.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkView, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import {
  assertStored, button, draft, expectDiff, expectText, get, goTo, group, link, put, review,
  runShownCommand, save,
} from "./keys_fixtures.mjs";

const cluster = await startCluster();
const dialog = (page) => page.getByRole("dialog");
const includeHeld = (page) => dialog(page).getByLabel("Change this key anyway");

async function confirm(page, name) {
  await button(dialog(page), name).click();
  await dialog(page).waitFor({ state: "detached" });
}

test("a key is created, and deleted only in the state that the user saw", async (t) => {
  const page = await openPage(t, cluster, "#/keys/app/");
  await button(page, "New key").click();
  await page.getByLabel("Name").fill("app/grüße");
  await page.keyboard.press("Enter");
  await draft(page).fill("hello");
  await button(page, "Review changes").click();
  await expectDiff(page, [], ["hello"]);
  assert.equal(await get(cluster, "app/grüße"), undefined);
  await save(page);
  await assertStored(cluster, "app/grüße", "hello");

  expectFailedRequests(page, /config\/delete/);
  await button(page, "Delete").click();
  await dialog(page).waitFor();
  await put(cluster, "app/grüße", "newer");
  await expectText(page.locator(".keys-value"), "newer");
  await button(dialog(page), "Delete").click();
  await dialog(page).getByText("was expected").waitFor();
  await assertStored(cluster, "app/grüße", "newer");
  await page.keyboard.press("Escape");
  await button(page, "Delete").click();
  await confirm(page, "Delete");
  assert.equal(await get(cluster, "app/grüße"), undefined);
});

test("a conflict shows all three values, and the draft outlasts navigation", async (t) => {
  const settings = (pool, timeout) => `host = db1\npool = ${pool}\ntimeout = ${timeout}\n`;
  await put(cluster, "app/db", settings(10, "5s"));
  const page = await openPage(t, cluster, "#/keys/app/db");
  await review(page, () => settings(20, "5s"));
  await expectDiff(page, ["pool = 10"], ["pool = 20"]);
  await checkView(page, "keys-review");
  await put(cluster, "app/db", settings(10, "9s"));
  await page.getByText("The key has changed during your edit").waitFor();
  await button(page, "Save").click();

  await expectText(group(page, "Original value"), settings(10, "5s"));
  await expectText(group(page, "Current value"), settings(10, "9s"));
  await assertStored(cluster, "app/db", settings(10, "9s"));
  await checkView(page, "keys-conflict");
  await goTo(page, "#/locks");
  await draft(page).waitFor({ state: "detached" });
  await goTo(page, "#/keys");
  await page.getByRole("list", { name: "Unsaved drafts" }).getByRole("link").click();
  assert.equal(await draft(page).inputValue(), settings(20, "5s"));

  await draft(page).fill(settings(20, "9s"));
  await button(page, "Review changes").click();
  await expectDiff(page, ["pool = 10"], ["pool = 20"]);
  await cluster.cli("del", "app/db");
  await page.getByText("The key has changed again").waitFor();
  await button(page, "Back to editing").click();
  await page.getByText("No key", { exact: true }).waitFor();
  assert.equal(await group(page, "Current value").count(), 0);
  await button(page, "Review changes").click();
  await button(page, "Save").click();
  await page.getByText("the key was deleted while you were editing").waitFor();
  await button(page, "Review changes").click();
  await save(page);
  await assertStored(cluster, "app/db", settings(20, "9s"));
});

test("a save is unknown until its value appears, and saving again does not write twice", async (t) => {
  await put(cluster, "app/mode", "old");
  const page = await openPage(t, cluster, "#/keys/app/mode");
  expectFailedRequests(page, /config\/transact/);
  await page.route("**/config/transact", (route) => route.abort("connectionreset"), { times: 1 });
  await review(page, () => "new");
  await button(page, "Save").click();
  const warning = page.getByText("The outcome of saving is unknown");
  await warning.waitFor();
  await expectDiff(page, ["old"], ["new"]);

  const loseResponse = (route) => route.fetch().then(() => route.abort("connectionreset"));
  await page.route("**/config/transact", loseResponse, { times: 1 });
  await button(page, "Save").click();
  await page.getByText("The current value equals your draft").waitFor();
  assert.equal(await warning.count(), 0);
  await save(page);
  await assertStored(cluster, "app/mode", "new");
  assert.equal((await get(cluster, "app/mode")).version, 2);
});

test("a rollback restores the flags of Consul's API", async (t) => {
  const key = "app/flagged";
  const write = (flags) =>
    cluster.call("config/transact", { transaction: { then: [{ put: { key, value: "1", flags } }] } });
  const { revision } = await write("18446744073709551615");
  await write(7);
  const page = await openPage(t, cluster, `#/keys/${key}`);
  await link(page, "History").click();
  await button(page, `Roll back to revision ${revision}`).click();
  await button(dialog(page), "Roll back").click();
  await page.getByText("Rolled back at revision").waitFor();
  const { entries } = await cluster.call("config/get", { get: { range: { key } } });
  assert.equal(entries[0].flags, "18446744073709551615");
});

test("a key that is or was a Consul lock is rolled back only on request", async (t) => {
  const consul = async (path, body) =>
    (await fetch(`http://${cluster.members[0].address}/v1/${path}`, { method: "PUT", body })).json();
  const { ID } = await consul("session/create", JSON.stringify({ TTL: "10m" }));
  const page = await openPage(t, cluster, "#/keys");
  for (const [key, first, second, warning] of [
    ["jobs/held", "", `acquire=${ID}`, "belongs to a Consul session"],
    ["jobs/released", `acquire=${ID}`, `release=${ID}`, "belonged to a Consul session"],
    ["jobs/free", "", "flags=3304740253564472344", "belongs to a Consul lock or semaphore"],
  ]) {
    await consul(`kv/${key}?${first}`, "old");
    const { modRevision } = await get(cluster, key);
    await consul(`kv/${key}?${second}`, "new");
    await goTo(page, `#/keys/${key}?tab=history`);
    await button(page, `Roll back to revision ${modRevision}`).click();
    await dialog(page).getByText(warning).waitFor();
    await dialog(page).getByText(`holdfast rollback ${key} --to ${modRevision} --include-held`).waitFor();
    assert.ok(await button(dialog(page), "Roll back").isDisabled());
    await includeHeld(page).check();
    await confirm(page, "Roll back");
    await assertStored(cluster, key, "old");
  }
});

test("any two versions are compared, also across pages, and a rollback keeps the lease", async (t) => {
  const { lease } = await cluster.call("leases/grant", { ttlMs: 600_000 });
  const revisions = [];
  for (let i = 0; i < 13; i++) {
    revisions.push(await put(cluster, "app/size", `unit = MB\nsize = ${i}\n`, { lease }));
  }
  const page = await openPage(t, cluster, "#/keys/app/size");
  await link(page, "History").click();
  await expectDiff(page, ["size = 11"], ["size = 12"]);
  await page.getByLabel(`Compare to revision ${revisions[9]}`).click();
  await expectDiff(page, ["size = 8"], ["size = 9"]);
  await button(page, "Next").click();
  await page.getByLabel(`Compare from revision ${revisions[1]}`).click();
  await expectDiff(page, ["size = 1"], ["size = 9"]);
  await page.reload();
  await expectDiff(page, ["size = 1"], ["size = 9"]);
  await checkView(page, "keys-history");
  assert.match(String(await runShownCommand(cluster, page)), /created/);

  await button(page, `Roll back to revision ${revisions[5]}`).click();
  await expectDiff(dialog(page), ["size = 12"], ["size = 5"]);
  await checkView(page, "keys-rollback");
  await runShownCommand(cluster, dialog(page));
  await assertStored(cluster, "app/size", "unit = MB\nsize = 5\n");
  const newer = await put(cluster, "app/size", "newer", { lease });
  await includeHeld(page).check();
  await button(dialog(page), "Roll back").click();
  await dialog(page).getByText("The key has changed since").waitFor();
  await assertStored(cluster, "app/size", "newer");

  await page.keyboard.press("Escape");
  await page.getByRole("row", { name: `revision ${newer}` }).getByText("Current").waitFor();
  await button(page, `Roll back to revision ${revisions[12]}`).click();
  await includeHeld(page).check();
  await confirm(page, "Roll back");
  await assertStored(cluster, "app/size", "unit = MB\nsize = 12\n");
  assert.equal((await get(cluster, "app/size")).lease, lease);
});

test("a deleted key is restored, even if its last put is older than the history", async (t) => {
  const revision = await put(cluster, "old/flag", "on");
  await put(cluster, "old/other", "1");
  await cluster.cli("compact");
  await cluster.cli("del", "old/flag");
  const page = await openPage(t, cluster, "#/keys/old/");
  await link(page.getByRole("table"), "flag").click();
  await expectDiff(page, ["on"], []);
  await button(page, `Roll back to revision ${revision}`).click();
  await dialog(page).getByText("holdfast put old/flag on --if-revision 0").waitFor();
  await confirm(page, "Roll back");
  await assertStored(cluster, "old/flag", "on");

  await goTo(page, `#/keys/old/flag?tab=history&from=${revision - 1}`);
  await page.getByText("no change of this key at the selected revision").waitFor();
  await goTo(page, "#/keys/old/other?tab=history");
  await page.getByText("No changes in the retained history").waitFor();
});
