// The Keys view on a cluster with users: permissions, authors and expired logins.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import {
  assertStored, button, draft, expectDiff, expectText, get, goTo, group, keyUrl, link, put, review, save,
  tree, treeItem,
} from "./keys_fixtures.mjs";

const cluster = await startCluster();
const writer = await cluster.addUser("ana", [["read,write", "keys:team/a/"]]);
const reader = await cluster.addUser("bo", [["read", "keys:team/a/"], ["read", "key:shared/motd"]]);
const root = await cluster.enableAuth();
await put(cluster, "team/a/color", "blue");
await put(cluster, "team/b/secret", "hidden");
await put(cluster, "shared/motd", "hello");

test("a user with one prefix starts there, and an edit keeps another user's lease", async (t) => {
  const { lease } = await cluster.call("leases/grant", { ttlMs: 600_000 });
  await put(cluster, "team/a/leased", "1", { lease });
  await put(cluster, "team/b/leased", "1", { lease });
  const page = await openPage(t, cluster, "#/keys", { login: writer });
  await page.getByRole("heading", { name: "team/a/" }).waitFor();
  await treeItem(page, "leased").click();
  await review(page, () => "2");
  await save(page);
  await assertStored(cluster, "team/a/leased", "2");
  assert.equal((await get(cluster, "team/a/leased")).lease, lease);

  await link(page, "History").click();
  await page.getByRole("row", { name: /Changed ana/ }).waitFor();
  await page.getByRole("row", { name: /Created root/ }).waitFor();
  await button(page, "New key").click();
  await page.getByLabel("Name").fill("team/b/new");
  await page.getByRole("button", { name: "Continue", disabled: true }).waitFor();
  await page.keyboard.press("Escape");
  await goTo(page, "#/keys/team/b/secret");
  await page.getByText("You have no permission to read this key").waitFor();
});

test("a reader sees only the permitted keys, and no controls that write", async (t) => {
  await put(cluster, "team/a/color", "green");
  const page = await openPage(t, cluster, "#/keys", { login: reader });
  const controls = page.getByRole("button", { name: /New key|Edit|Delete|Roll back|Create/ });
  await treeItem(page, "team/").click();
  await treeItem(page, "a/").click();
  assert.equal(await treeItem(page, "b/").count(), 0);
  await treeItem(page, "color").click();
  await expectText(group(page, "Value"), "green");
  assert.equal(await controls.count(), 0);
  await link(page, "History").click();
  await expectDiff(page, ["blue"], ["green"]);
  assert.equal(await controls.count(), 0);
  await tree(page).getByRole("searchbox").fill("secret");
  await page.getByText("No key name contains this text").waitFor();
});

test("a draft outlasts the end of the login", async (t) => {
  const page = await openPage(t, cluster, "#/keys/team/a/color", { login: writer });
  await review(page, () => "red");
  expectFailedRequests(page, /\/v1\//);
  const revokeLogin = async (route) => {
    const token = route.request().headers().authorization.replace("Bearer ", "");
    await cluster.call("auth/logOut", {}, { token });
    await route.continue();
  };
  await page.route("**/config/transact", revokeLogin, { times: 1 });
  await button(page, "Save").click();
  await page.getByLabel(/^password/i).waitFor();
  await page.getByLabel(/^user/i).fill(writer.user);
  await page.getByLabel(/^password/i).fill(writer.password);
  await page.keyboard.press("Enter");
  await button(page, "Back to editing").click();
  assert.equal(await draft(page).inputValue(), "red");
  await button(page, "Review changes").click();
  await save(page);
  await assertStored(cluster, "team/a/color", "red");
});

test("markup in names, values, authors and searches is shown as text", async (t) => {
  const author = await cluster.addUser(MARKUP, [["write", "keys:"]]);
  const revision = await put(cluster, MARKUP, JSON.stringify({ [MARKUP]: MARKUP }), author);
  const page = await openPage(t, cluster, "#/keys", { login: root });
  const shows = async (locator) => {
    await locator.filter({ hasText: MARKUP.slice(1) }).first().waitFor();
    assert.equal(await page.locator("img[data-injected]").count(), 0);
  };
  await shows(page.getByRole("cell"));
  await tree(page).getByRole("searchbox").fill(MARKUP);
  await shows(tree(page).locator("mark"));
  await goTo(page, keyUrl(MARKUP));
  await shows(page.getByRole("heading"));
  await shows(group(page, "Value"));
  await review(page, () => `mine ${MARKUP}`);
  await shows(page.locator("ins"));
  await put(cluster, MARKUP, `theirs ${MARKUP}`, author);
  // The notice moves the button, and a click is lost if its target moves while the mouse button is down.
  await page.getByText("The key has changed during your edit").waitFor();
  await button(page, "Save").click();
  await shows(group(page, "Current value"));
  await shows(page.getByText(/^revision \d+ by/));
  await link(page, "History").click();
  await shows(page.getByRole("cell"));
  await button(page, `Roll back to revision ${revision}`).click();
  await shows(page.getByRole("dialog").locator("del"));
});
