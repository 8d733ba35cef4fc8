// The rollback of a folder, which follows the rules of `holdfast rollback --prefix`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { incidentFixtures } from "./incident_fixtures.mjs";
import { assertStored, button, expectDiff, get, put } from "./keys_fixtures.mjs";
import { displayedArguments, expectRows } from "./page_text.mjs";
import { allowSplit, countWrites, preview, previewRestoring } from "./rollback_fixtures.mjs";

const cluster = await startCluster();
const { grant, consul, holdConsulLock } = incidentFixtures(cluster);
const CONSUL_LOCK_FLAGS = "3304740253564472344";

const transact = (then) => cluster.call("config/transact", { transaction: { then } });
const valuesOf = async (prefix) =>
  (await cluster.call("config/get", { get: { range: { prefix } } })).entries.map(({ value }) => value);

test("a rollback changes what the preview shows, and skips held keys unless they are included", async (t) => {
  const [live, ended] = [await grant(), await grant()];
  await put(cluster, "app/ended", "old", { lease: ended });
  await put(cluster, "app/was-leased", "old", { lease: live });
  await transact([
    { put: { key: "app/deleted", value: "old", flags: 7 } },
    { put: { key: "app/same", value: "old" } },
  ]);
  const revision = await put(cluster, "app/changed", "old");
  await put(cluster, "app/changed", "new");
  await put(cluster, "app/same", "old");
  await put(cluster, `app/~${MARKUP}`, "new");
  await put(cluster, "app/was-leased", "new");
  await put(cluster, "app0", "outside");
  await cluster.cli("del", "app/deleted");
  await cluster.call("leases/revoke", { lease: ended });
  await consul(`kv/app/free-lock?flags=${CONSUL_LOCK_FLAGS}`, "new");
  await holdConsulLock("app/held", "worker");

  const page = await openPage(t, cluster, "#/keys/app/");
  await button(page, `Roll back the folder to revision ${revision}`).waitFor();
  await checkView(page, "keys-folder-events");
  const dialog = await preview(page, revision);
  await expectRows(page, "Keys to change", [
    /^app\/changed Change$/,
    /^app\/deleted Restore$/,
    /onerror.* Delete$/,
  ]);
  await expectRows(page, "Skipped keys", [
    /^app\/ended .* a lease$/,
    /^app\/free-lock .* a Consul lock or semaphore$/,
    /^app\/held .* a Consul session$/,
    /^app\/was-leased .* a lease$/,
  ]);
  const dryRun = JSON.parse(await cluster.cli("--output", "json", ...(await displayedArguments(dialog)), "--dry-run"));
  assert.deepEqual([dryRun.changes.length, dryRun.skipped.length], [3, 4]);
  await dialog.getByText("app/changed").click();
  await expectDiff(dialog, ["new"], ["old"]);
  await checkView(page, "keys-folder-rollback");
  await button(dialog, "Roll back 3 keys").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await valuesOf("app"), ["old", "old", "new", "held", "old", "new", "outside"]);
  assert.equal((await get(cluster, "app/deleted")).flags, 7);

  // The rollback was the third change of app/changed, so the first change has no row of its own.
  await button(page, "Show every change").click();
  await preview(page, revision);
  await dialog.getByText("No key needs to change.").waitFor();
  await dialog.getByLabel("Also roll back held keys").check();
  await expectRows(page, "Skipped keys", [/^app\/ended Its lease has expired/]);
  assert.ok((await displayedArguments(dialog)).includes("--include-held"));
  await button(dialog, "Roll back 3 keys").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await valuesOf("app/"), ["old", "old", "old", "old"]);
  assert.equal((await get(cluster, "app/was-leased")).lease, live);
});

test("a rollback skips the keys that it may not delete", async (t) => {
  const revision = await put(cluster, "kept/a", "old");
  await transact(["kept/a", "kept/b"].map((key) => ({ put: { key, value: "new" } })));
  await cluster.cli("rule", "set", "keys:kept/", "--no-delete");
  const page = await openPage(t, cluster, "#/keys/kept/");
  const dialog = await preview(page, revision);
  await expectRows(page, "Skipped keys", [/^kept\/b A no-delete rule/]);
  await button(dialog, "Roll back 1 key").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await valuesOf("kept/"), ["old", "new"]);
});

test("a key that becomes held after the preview stops the whole rollback", async (t) => {
  await transact(["race/a", "race/b"].map((key) => ({ put: { key, value: "old" } })));
  const { revision } = await transact(["race/a", "race/b"].map((key) => ({ put: { key, value: "new" } })));
  const page = await openPage(t, cluster, "#/keys/race/");
  const dialog = await preview(page, revision);
  await button(dialog, "Just before this change").click();
  await button(dialog, "Roll back 2 keys").waitFor();
  await holdConsulLock("race/b", "worker");
  await button(dialog, "Roll back 2 keys").click();
  await dialog.getByText("A key has changed since this preview").waitFor();
  await assertStored(cluster, "race/a", "new");

  await button(dialog, "Refresh preview").click();
  await button(dialog, "Roll back 1 key").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await valuesOf("race/"), ["old", "held"]);
});

test("a split rollback writes nothing before the user has seen the leader's warnings", async (t) => {
  const { page, dialog } = await previewRestoring(t, cluster, "warned/", 200, "v".repeat(10_000));
  expectFailedRequests(page, /config\/transact/);
  await page.route("**/v1/config/dryRun", (route) =>
    route.fulfill({ json: { growth: [], violations: [], warnings: ["the disk is nearly full"] } }),
  );
  const confirm = button(dialog, "Roll back 200 keys");
  await confirm.click();
  await allowSplit(dialog);
  await confirm.click();
  await dialog.getByText("the disk is nearly full").waitFor();
  assert.deepEqual(await countWrites(cluster, "warned/"), { keys: 0, revisions: 0 });
  await confirm.click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await countWrites(cluster, "warned/"), { keys: 200, revisions: 2 });
});

test("a member with a lower limit needs a split rollback, which reports how far it got", async (t) => {
  const limited = await startCluster({ options: ["--max-txn-ops", "128"] });
  const { page, dialog, keys } = await previewRestoring(t, limited, "large/", 200, "old");
  expectFailedRequests(page, /config\/(transact|dryRun)/);
  await button(dialog, "Roll back 200 keys").click();
  const rejection = await dialog.getByText("exceeds the limit of 128").boundingBox();
  assert.ok(rejection.y < (await button(dialog, "Cancel").boundingBox()).y, "the rejection is out of view");
  await allowSplit(dialog);
  assert.deepEqual(await countWrites(limited, "large/"), { keys: 0, revisions: 0 });
  await checkView(page, "keys-folder-rollback-split");
  await limited.cli("quota", "set", "team", "keys:large/", "--memory", "80KiB");
  await button(dialog, "Roll back 200 keys").click();
  await dialog.getByText('"team" is exceeded').waitFor();
  assert.deepEqual(await countWrites(limited, "large/"), { keys: 0, revisions: 0 });
  await limited.cli("quota", "set", "team", "keys:large/", "--memory", "1MiB");
  await put(limited, keys.at(-1), "newer");
  await button(dialog, "Roll back 200 keys").click();
  await dialog.getByText("At least 100 of 200 keys were rolled back").waitFor();
  await assertStored(limited, keys.at(-1), "newer");

  await button(dialog, "Refresh preview").click();
  await button(dialog, "Roll back 100 keys").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await countWrites(limited, "large/"), { keys: 200, revisions: 2 });
  await assertStored(limited, keys.at(-1), "old");
});

test("a split rollback of a rename passes far above a quota", async (t) => {
  const limited = await startCluster({ options: ["--max-txn-ops", "20"] });
  const numbers = Array.from({ length: 15 }, (_, i) => 100 + i);
  const write = (name) => {
    const then = numbers.map((number) => ({ put: { key: `moved/${name}${number}`, value: "v" } }));
    return limited.call("config/transact", { transaction: { then } });
  };
  await write("a");
  const { revision } = await limited.call("config/delete", { delete: { range: { prefix: "moved/" } } });
  await write("b");
  await limited.cli("quota", "set", "team", "keys:moved/", "--memory", "1KB");
  const page = await openPage(t, limited, "#/keys/moved/");
  expectFailedRequests(page, /config\/(transact|dryRun)/);
  const dialog = await preview(page, revision);
  await button(dialog, "Just before this change").click();
  await button(dialog, "Roll back 30 keys").click();
  await allowSplit(dialog);
  await button(dialog, "Roll back 30 keys").click();
  await dialog.waitFor({ state: "detached" });
  await assertStored(limited, "moved/a114", "v");
});
