// The actions of the view of locks, and who is offered them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { displayedArguments, expectRows, expectText, rowsOf } from "./page_text.mjs";

const cluster = await startCluster();
const { show, release, hold, enqueue } = lockFixtures(cluster);

const unlockButton = (scope) => scope.getByRole("button", { name: "Unlock", exact: true });

async function openUnlock(page, reason) {
  await unlockButton(page).last().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Reason").fill(reason);
  return dialog;
}

test("unlock needs a reason, hits only the chosen holder, and waits for the lease by default", async (t) => {
  await hold("db", "reader-1", { mode: "shared" });
  const { token } = await hold("db", "reader-2", { mode: "shared" });
  const page = await openPage(t, cluster, "#/locks/db");
  let dialog = await openUnlock(page, " ");
  assert.ok(await unlockButton(dialog).isDisabled());
  await dialog.getByRole("checkbox").check();
  await dialog.getByText("Two holders can run at the same time").waitFor();
  await checkView(page, "locks-unlock");
  await page.keyboard.press("Escape");

  dialog = await openUnlock(page, "it's stuck");
  const expected = ["unlock", "db", "--token", `${token}`, "--by", "console", "--reason", "it's stuck"];
  assert.deepEqual(await displayedArguments(dialog), expected);
  await unlockButton(dialog).click();
  await dialog.waitFor({ state: "detached" });
  await expectRows(page, "Holders", [/reader-1 Shared/, /reader-2 Unlocked by console: it's stuck/]);

  dialog = await openUnlock(page, "its machine is off");
  await dialog.getByRole("checkbox").check();
  assert.equal((await displayedArguments(dialog)).at(-1), "--now");
  await dialog.getByRole("button", { name: "Unlock immediately" }).click();
  await expectRows(page, "Holders", [/reader-1 Shared/]);
  await expectRows(page, "Past holders", [/reader-2 Unlocked by console: its machine is off .* Freed$/]);
});

test("an open dialog does not follow the lock to a newer holder", async (t) => {
  const old = await hold("moving", "old");
  await enqueue("moving", "new");
  const page = await openPage(t, cluster, "#/locks/moving");
  const dialog = await openUnlock(page, "stuck");
  await release(old);
  await dialog.getByText("This hold has ended").waitFor();
  assert.ok(await unlockButton(dialog).isDisabled());
  assert.equal((await displayedArguments(dialog))[3], `${old.token}`);
});

test("an unlock that races with a release does not hit the newer holder", async (t) => {
  const old = await hold("racing", "old");
  await enqueue("racing", "new");
  const page = await openPage(t, cluster, "#/locks/racing");
  expectFailedRequests(page, /locks\/unlock/);
  await page.route("**/locks/unlock", async (route) => {
    await release(old);
    await route.continue();
  });
  const dialog = await openUnlock(page, "stuck");
  const [response] = await Promise.all([
    page.waitForResponse("**/locks/unlock"),
    unlockButton(dialog).click(),
  ]);
  const { error } = await response.json();
  assert.equal(error.code, "not_holder");
  await dialog.getByText(error.message).waitFor();
  const [{ owner, unlockedBy }] = (await show("racing")).holders;
  assert.deepEqual({ owner, unlockedBy }, { owner: "new", unlockedBy: "" });
});

test("an election shows its candidates, and the leader hands over to the chosen successor", async (t) => {
  const page = await openPage(t, cluster, "#/locks/scheduler");
  cluster.spawnCli("elect", "scheduler", "10.0.0.1:80", "--owner", "web-1", "--ttl", "10m");
  await expectRows(page, "Holders", [/web-1 10.0.0.1:80/]);
  for (const number of [2, 3]) {
    await enqueue("scheduler", `web-${number}`, { mode: "candidate", value: `10.0.0.${number}:80` });
  }
  await expectRows(page, "Standby candidates", [/^1 web-2 10.0.0.2:80/, /^2 web-3 10.0.0.3:80/]);
  await page.getByRole("button", { name: "Ask to resign" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Successor").selectOption("web-3");
  assert.deepEqual(await displayedArguments(dialog), ["resign", "scheduler", "--to", "web-3"]);
  await dialog.getByRole("button", { name: "Ask to resign" }).click();
  await expectRows(page, "Holders", [/web-3 10.0.0.3:80/]);
  const [{ token }] = (await show("scheduler")).holders;
  await cluster.call("locks/proclaim", { lock: "scheduler", token, value: "10.0.0.3:90" });
  await expectRows(page, "Holders", [/web-3 10.0.0.3:90/]);
});

test("markup is shown as text in every field", async (t) => {
  const lock = `lock${MARKUP}${"x".repeat(200)}`;
  const candidate = { mode: "candidate", value: `value${MARKUP}` };
  await release(await hold(lock, `past${MARKUP}`, { once: `run${MARKUP}` }));
  const { token, lease } = await hold(lock, `leader${MARKUP}`, candidate);
  await enqueue(lock, `waiter${MARKUP}`, { ...candidate, around: [lease] });
  await cluster.call("locks/askToResign", { lock, token, successor: `waiter${MARKUP}` });
  await cluster.call("locks/unlock", { lock, token, by: `by${MARKUP}`, why: `why${MARKUP}` });
  const page = await openPage(t, cluster, "#/locks");
  await rowsOf(page, "Locks").getByRole("link", { name: lock }).click();
  await page.getByRole("heading", { level: 1, name: lock }).waitFor();
  await page.getByText("A program waits for itself").waitFor();
  const text = await page.getByRole("main").innerText();
  for (const field of ["value", "past", "run", "leader", "waiter", "by", "why"]) {
    assert.ok(text.includes(field + MARKUP), field);
  }
  assert.ok(text.includes(`Asked to resign in favor of waiter${MARKUP}`));
  await checkView(page, "locks-markup");
});

test("a lock with an odd name has a URL and a command that work", async (t) => {
  const page = await openPage(t, cluster, "#/locks?q=odd");
  const list = page.url();
  for (const lock of ["/a//b/../%41 #?&=+/", "..", "--now", "$(x) 'é' \"😀\"\\", "line\nbreak\u202e"]) {
    const { token } = await hold(lock, "odd");
    await page.goto(list);
    await rowsOf(page, "Locks").getByRole("link").click();
    const dialog = await openUnlock(page, "-why");
    await cluster.cli(...(await displayedArguments(dialog)));
    assert.equal((await show(lock)).holders[0].unlockedWhy, "-why");
    await page.keyboard.press("Escape");
    await release({ lock, token });
  }
});

test("a restricted user sees only readable locks, and only permitted actions", async (t) => {
  await hold("shop/cart", "a");
  await hold("secret", "b");
  await hold("shop/own", "c");
  const login = await cluster.addUser("ana", [
    ["read", "locks:shop/"],
    ["administer", "lock:shop/own"],
  ]);
  await cluster.enableAuth();
  const page = await openPage(t, cluster, "#/locks", { login });
  await expectRows(page, "Locks", [/^shop\/cart/, /^shop\/own/]);
  await page.getByRole("link", { name: "shop/cart" }).click();
  await expectRows(page, "Holders", [/ a Exclusive/]);
  assert.equal(await unlockButton(page).count(), 0);
  await page.goto(page.url().replace(/#.*/, "#/locks/secret"));
  await page.getByText("Your user may not read this lock.").waitFor();
  await page.goto(page.url().replace(/#.*/, "#/locks/shop/own"));
  await unlockButton(await openUnlock(page, "stuck")).click();
  await expectText(rowsOf(page, "Holders"), /Unlocked by .*ana.*: stuck/);
});
