// What the view of locks shows. unlock_test.mjs tests its actions.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkView, eventually, openPage, startCluster } from "./harness.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { expectRows, expectText, rowsOf } from "./page_text.mjs";

const cluster = await startCluster();
const { grant, release, hold, enqueue, deadlock } = lockFixtures(cluster);

test("the empty list explains how to start, and follows a lock from its grant to its release", async (t) => {
  const page = await openPage(t, cluster, "#/locks");
  await page.getByText("holdfast lock deploy -- sleep 60").waitFor();
  const held = await hold("brief", "ana");
  await expectRows(page, "Locks", [/^brief Held Exclusive ana/]);
  await release(held);
  await page.getByText("No locks are in use").waitFor();
  await page.getByLabel("Filter by lock or owner").fill("brief");
  await page.getByRole("link", { name: "brief" }).click();
  await expectRows(page, "Past holders", [/ana Exclusive .* Released$/]);
});

test("a queue of 50 is listed in order, ticks, and advances live", async (t) => {
  const held = await hold("deploy", "first");
  const owners = Array.from({ length: 50 }, (_, index) => `runner-${index + 1}`);
  for (const owner of owners) await enqueue("deploy", owner);
  const queueOf = (waiting) => waiting.map((owner, index) => new RegExp(`^${index + 1} ${owner} Exclusive`));
  const page = await openPage(t, cluster, "#/locks/deploy");
  await expectRows(page, "Queue", queueOf(owners).slice(0, 20));
  await page.getByRole("button", { name: "Next" }).click();
  await expectRows(page, "Queue", queueOf(owners).slice(20, 40));
  await page.getByRole("button", { name: "Next" }).click();
  await expectRows(page, "Queue", queueOf(owners).slice(40));
  const [, printedLease] = /holder .* ([0-9a-f]{16})/.exec(await cluster.cli("locks", "deploy"));
  await expectRows(page, "Holders", [new RegExp(`^${held.token} first Exclusive ${printedLease}`)]);

  await release(held);
  await expectRows(page, "Holders", [/ runner-1 /]);
  await expectRows(page, "Queue", queueOf(owners.slice(1)).slice(40));
  await page.getByLabel("Filter the queue").fill("runner-50");
  await expectRows(page, "Queue", [/^49 runner-50/]);

  // Without any further read, only the browser's clock can change the durations.
  await new Promise((stalled) => page.route("**/locks/inspect", stalled));
  for (const row of [rowsOf(page, "Holders"), rowsOf(page, "Queue")]) {
    const before = await row.innerText();
    await eventually(async () => assert.notEqual(await row.innerText(), before));
  }
});

test("a deadlock is drawn and described until it is resolved", async (t) => {
  const page = await openPage(t, cluster, "#/locks/accounts/eu");
  await page.getByText("No client holds this lock.").waitFor();
  const [first] = await deadlock([
    { lock: "accounts/eu", owner: "billing-1" },
    { lock: "ledger", owner: "reports-2", waitsAs: "export" },
    { lock: "invoices", owner: "mailer-3" },
  ]);
  const waits = page.getByRole("list", { name: "Waits in this deadlock" }).getByRole("listitem");
  await waits.first().waitFor();
  assert.deepEqual((await waits.allInnerTexts()).sort(), [
    "billing-1 waits for reports-2 on lock ledger",
    "mailer-3 waits for billing-1 on lock accounts/eu",
    "reports-2 (as export) waits for mailer-3 on lock invoices",
  ]);
  const ring = await page
    .getByRole("img", { name: /Graph of the deadlock/ })
    .locator("title")
    .allTextContents();
  assert.equal(ring.length, 6);
  assert.match([...ring, ...ring].join(" "), /billing-1 ledger reports-2 invoices mailer-3 accounts\/eu/);
  await expectRows(page, "Queue", [/^1 mailer-3 Deadlock/]);

  await page.goto(page.url().replace(/#.*/, "#/locks"));
  await expectRows(page, "Locks", [/ Deadlock /, / Deadlock /, / Deadlock /, /^deploy Contended .* 49 /]);
  await checkView(page, "locks-deadlock");
  await release(first);
  await page.getByText("Possible deadlock").waitFor({ state: "detached" });
});

test("the graph of a long cycle is abridged, and its list is complete", async (t) => {
  const programs = Array.from({ length: 8 }, (_, index) => ({
    lock: `ring-${index}`,
    owner: `job-${index}`,
  }));
  const [first] = await deadlock(programs);
  const page = await openPage(t, cluster, "#/locks/ring-0");
  await page.getByText("8 programs wait for each other").waitFor();
  assert.equal(
    await page.getByRole("list", { name: "Waits in this deadlock" }).getByRole("listitem").count(),
    8,
  );
  assert.match(await page.getByRole("img", { name: /Graph/ }).textContent(), /4 more/);
  await release(first);
});

test("every mode and state is named, and the filters are part of the URL", async (t) => {
  for (const owner of ["reader-1", "reader-2"]) await hold("mode/shared", owner, { mode: "shared" });
  await hold("mode/semaphore", "ci-1", { mode: "permit", permits: 5 });
  await hold("mode/election", "web-1", { mode: "candidate", value: "10.0.0.5:80" });
  await release(await hold("mode/hourly", "cron-1", { atLeastMs: 600_000 }));
  const { lease } = await hold("mode/delayed", "nas-1", { delayMs: 600_000 });
  await cluster.call("leases/revoke", { lease });
  await enqueue("mode/shared", "migration", { also: ["mode/reserved"] });
  const page = await openPage(t, cluster, "#/locks?q=mode/");
  await expectRows(page, "Locks", [
    /^mode\/delayed Lock delay/,
    /^mode\/shared Contended Shared reader-1 and 1 more/,
    /^mode\/reserved Reserved Exclusive/,
    /^mode\/hourly Minimum hold/,
    /^mode\/election Elected Election web-1 10.0.0.5:80/,
    /^mode\/semaphore Held Semaphore ci-1 \(1 of 5 permits\)/,
  ]);
  await page.getByText("Elections", { exact: true }).click();
  await expectRows(page, "Locks", [/^mode\/election/]);
  await page.reload();
  await expectRows(page, "Locks", [/^mode\/election/]);
  await page.goto(page.url().replace(/#.*/, "#/locks/mode/delayed"));
  await expectText(page.getByRole("main"), /lost its lease. Its place stays empty for another \d+ min/);
});

test("past holders appear on a timeline and in a table, with how each hold ended", async (t) => {
  const first = await hold("backup", "db-1", { once: "monday" });
  const second = await enqueue("backup", "db-2");
  await enqueue("backup", "db-1");
  await enqueue("backup", "db-3");
  await enqueue("backup", "db-4");
  const page = await openPage(t, cluster, "#/locks/backup");
  await page.getByText("No past holder is recorded").waitFor();
  await release(first);
  await expectRows(page, "Past holders", [/db-1 Run monday .* Released$/]);
  await cluster.call("leases/revoke", { lease: second.lease });
  await expectRows(page, "Past holders", [/db-2 .* Lease ended$/, /Released$/]);
  await cluster.cli("unlock", "backup", "--now", "--by", "ana", "--reason", "disk hangs");
  await expectRows(page, "Past holders", [/db-1 Unlocked by ana: disk hangs .* Freed$/, /db-2/, /db-1/]);

  const timeline = page.getByRole("img", { name: /Timeline/ });
  await expectText(timeline, /^db-1 db-2 db-3 /);
  // The axis grows every second, so all positions must come from one frame.
  const bars = await timeline
    .getByTitle(/^Token \d+:/)
    .evaluateAll((all) => all.map((bar) => [parseInt(bar.title.slice(6)), bar.getBoundingClientRect().x]));
  const lefts = bars.sort(([a], [b]) => a - b).map(([, left]) => left);
  assert.equal(lefts.length, 4);
  assert.deepEqual(
    lefts,
    [...lefts].sort((a, b) => a - b),
  );
  const { token } = (await cluster.call("locks/show", { lock: "backup" })).locks[0].holders[0];
  await cluster.call("locks/release", { lock: "backup", token, reason: { kind: "failed", text: "exit 3" } });
  await expectText(rowsOf(page, "Past holders").first(), /db-3 exit 3 .* Failed$/);
  await expectText(rowsOf(page, "Events").first(), /Holder failed Client failure db-3 exit 3/);
  await checkView(page, "locks-history");
});

test("the list stays usable and current when it outgrows a watch", async (t) => {
  const page = await openPage(t, cluster, "#/locks");
  await rowsOf(page, "Locks").first().waitFor();
  const lease = await grant();
  const name = (number) => `shard/${String(number).padStart(5, "0")}`;
  const holdFifty = (_, batch) => {
    const [lock, ...also] = Array.from({ length: 50 }, (_, index) => name(50 * batch + index));
    return hold(lock, "indexer", { lease, also });
  };
  await Promise.all(Array.from({ length: 200 }, holdFifty));
  await expectText(page.getByRole("main"), /In use 10,0\d\d/i);
  assert.ok((await rowsOf(page, "Locks").count()) <= 101);
  await page.getByLabel("Filter by lock or owner").fill(name(9999));
  await expectRows(page, "Locks", [/^shard\/09999 Held/]);
  await enqueue(name(9999), "latecomer");
  await expectRows(page, "Locks", [/^shard\/09999 Contended/]);
});
