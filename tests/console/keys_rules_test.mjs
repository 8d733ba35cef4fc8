// The rules of a key in the editor, and the writes that the rules reject.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, eventually, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { assertStored, button, draft, openKey, put, review, save } from "./keys_fixtures.mjs";

const cluster = await startCluster();
const setRule = (range, rule) => cluster.call("config/setRule", { rule: { range, ...rule } });
const rules = (scope) => scope.getByRole("list", { name: "Rules" }).getByRole("listitem");
const expectRules = (scope, expected) =>
  eventually(async () => assert.deepEqual(await rules(scope).allTextContents(), expected));

test("a rejected save shows the rule and the member's message, and keeps the draft", async (t) => {
  await put(cluster, "shop/workers", "8");
  await setRule({ prefix: "shop/" }, { noDelete: true });
  // The rules of longer keys do not apply, and must not displace the rules that do.
  for (let i = 0; i < 10; i++) await setRule({ key: `shop/workers${i}` }, { type: "bool" });
  const page = await openPage(t, cluster, "#/keys/shop/workers");
  expectFailedRequests(page, /config\/transact/);
  await review(page, () => "100");
  await expectRules(page, ["no-delete for keys:shop/"]);

  await setRule({ key: "shop/workers" }, { type: "int", min: "1", max: "64" });
  await button(page, "Save").click();
  await page.getByText('the value of key "shop/workers" is above the maximum').waitFor();
  await expectRules(page, ["no-delete for keys:shop/", "int from 1 to 64 for key:shop/workers"]);
  await checkView(page, "keys-rule-violated");
  await assertStored(cluster, "shop/workers", "8");
  await button(page, "Back to editing").click();
  assert.equal(await draft(page).inputValue(), "100");
  await draft(page).fill("64");
  await button(page, "Review changes").click();
  await save(page);
  await assertStored(cluster, "shop/workers", "64");
});

test("a rejected delete shows the rule and the member's message", async (t) => {
  await put(cluster, "prod/db", "db1");
  await setRule({ prefix: "prod/" }, { noDelete: true });
  const page = await openPage(t, cluster, "#/keys/prod/db");
  expectFailedRequests(page, /config\/delete/);
  await button(page, "Delete").click();
  const dialog = page.getByRole("dialog");
  await expectRules(dialog, ["no-delete for keys:prod/"]);
  await button(dialog, "Delete").click();
  await dialog.getByText('Key "prod/db" must not be deleted').waitFor();
  await assertStored(cluster, "prod/db", "db1");
});

test("the editor of a new key describes each rule in the words of the member's errors", async (t) => {
  const cases = [
    ["new/a", { key: "new/a" }, { type: "number", min: "0.5" }],
    ["new/b/1", { prefix: "new/b/" }, { type: "duration", max: "1m", noDelete: true }],
    ["new/d", { begin: "new/c", end: "new/f" }, { type: "enum", allowed: ["blue", MARKUP] }],
    ["new/ü", { prefix: "new/ü" }, { type: "json" }],
  ];
  const page = await openPage(t, cluster, "#/keys/new/");
  for (const [key, range, rule] of cases) {
    await setRule(range, rule);
    const { message } = await put(cluster, key, "bad").catch((error) => error);
    const [, scope, text] = /the rule for (\S+) is (.*)$/.exec(message);
    await openKey(page, key);
    await button(page, "Create this key").click();
    await expectRules(page, [`${text} for ${scope}`]);
  }
});
