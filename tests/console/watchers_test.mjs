// The watchers of a folder, a key and a service, and the event of a rejection.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, eventually, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { button, goTo, group, link, put } from "./keys_fixtures.mjs";

const cluster = await startCluster();
const METHOD = /v1\/cluster\/watchers$/;
const rows = (page) => page.getByRole("table", { name: "Watchers" }).locator("tbody tr");
const expectRows = (page, count) => eventually(async () => assert.equal(await rows(page).count(), count));
const exactly = (page, text) => page.getByText(text, { exact: true });

/** Opens the watches on one stream until the test ends. Returns the `watchId` of the first watch. */
async function watch(t, member, name, watches, token) {
  const response = await fetch(`${member.url}/v1/streams/watch`, {
    method: "POST",
    headers: {
      "Holdfast-Client-Name": encodeURIComponent(name),
      ...(token && { Authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify({ watches: watches.map((one, i) => ({ id: `${i}`, ...one })) }),
  });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  t.after(() => reader.cancel());
  let text = "";
  while (text.split(/event: watching\ndata: .*\n/).length <= watches.length) {
    const { done, value } = await reader.read();
    assert.ok(!done, text);
    text += value;
  }
  return /"watchId":"([^"]*)"/.exec(text)?.[1];
}

const prefix = (name) => ({ keys: { range: { prefix: name } } });

test("a folder's watchers are listed only on request, with their rejections", async (t) => {
  const [member] = cluster.members;
  const revision = await put(cluster, "shop/db/pool", "0");
  const watchId = await watch(t, member, `${MARKUP}\u202e\n`, [prefix("shop/")]);
  await watch(t, member, "orders", [prefix("shop/db/")]);
  await watch(t, member, "elsewhere", [prefix("other/")]);
  const page = await openPage(t, cluster, "#/keys/shop/db/");
  let requests = 0;
  page.on("request", (request) => METHOD.test(request.url()) && requests++);
  await button(page, "List watchers").click();
  await exactly(page, "2 watchers").waitFor();
  await exactly(page, `${MARKUP}\\xe2\\x80\\xae\\x0a`).waitFor();
  assert.match(await rows(page).last().innerText(), /orders\s+[\d.]+:\d+\s+–\s+http\s+n1\s+\d+\s+–/);

  await cluster.call("config/reportValidation", { watchId, revision, rejected: true });
  await put(cluster, "shop/db/size", "1");
  await page.evaluate("document.dispatchEvent(new Event('visibilitychange'))");
  const event = page.getByRole("row", { name: /Settings rejected/ });
  await event.getByText(`Revision ${revision}`).waitFor();
  await page.getByRole("textbox", { name: "Value of shop/db/size" }).waitFor();
  assert.equal(requests, 1);
  await exactly(page, "0 rejecting").waitFor();

  await button(page, "Refresh").click();
  await exactly(page, "1 rejecting").waitFor();
  await checkView(page, "watchers-folder");
  await button(page, "Rejecting").click();
  await expectRows(page, 1);
  assert.equal(await rows(page).locator(".badge.tone-warn").textContent(), `${revision}`);
  await exactly(page, "2 watchers").waitFor();

  assert.equal(await event.locator(".badge.tone-warn").count(), 1);
  assert.equal(await event.getByRole("button").count(), 0);
  await goTo(page, "#/activity");
  await page.getByRole("heading", { name: "Activity" }).waitFor();
  await link(event, "shop/").click();
  await page.getByRole("heading", { name: "shop/", exact: true }).waitFor();
  await button(page, "List watchers").waitFor();
});

test("a key's page leaves out the console's own watches, which have the console's name", async (t) => {
  await put(cluster, "single", "1");
  const page = await openPage(t, cluster, "#/keys/single");
  await eventually(async () => {
    const { watchers } = await cluster.call("cluster/watchers", { keys: [{ key: "single" }] });
    assert.equal(watchers[0]?.name, "holdfast console");
  });
  await watch(t, cluster.members[0], "billing", [{ keys: { range: { key: "single" } } }]);
  await button(page, "List watchers").click();
  await exactly(page, "1 watcher").waitFor();
  assert.match(await rows(page).innerText(), /^billing\s/);
  await checkView(page, "watchers-key");
});

test("a service's watchers are paged", async (t) => {
  await watch(t, cluster.members[0], "gateway", Array(60).fill({ service: { service: "paged" } }));
  const page = await openPage(t, cluster, "#/services/paged");
  await button(page, "List watchers").click();
  await expectRows(page, 50);
  await button(group(page, "Pages of the watchers"), "Next").click();
  await expectRows(page, 10);
  await checkView(page, "watchers-service");
});

test("hidden watchers, a missing member and a denial are explained", async (t) => {
  const three = await startCluster({ size: 3 });
  const login = await three.addUser("ana", [["read", "keys:team/"]]);
  const root = await three.enableAuth();
  await put(three, "team/color", "blue");
  const leader = await three.leader();
  await watch(t, leader, "mine", [prefix("team/")], login.token);
  await watch(t, leader, "theirs", [prefix("team/")], root.token);
  const stopped = await three.follower();
  await stopped.kill();
  const page = await openPage(t, leader, "#/keys/team/", { login });
  await button(page, "List watchers").click();
  await exactly(page, "1 hidden").waitFor();
  await page.getByText(`did not respond: ${stopped.name}`).waitFor();
  assert.match(await rows(page).innerText(), /^mine\s.*\sana\s/s);
  await checkView(page, "watchers-incomplete");

  expectFailedRequests(page, METHOD);
  await page.route(METHOD, (route) => route.continue({ postData: { keys: [{ prefix: "other/" }] } }));
  await button(page, "Refresh").click();
  await page.getByText("You have no permission to list these watchers").waitFor();
});
