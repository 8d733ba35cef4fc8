// Three on-call questions. Each is answered within three clicks of the overview, also among 100,000 events.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkView, eventually, openPage, startCluster } from "./harness.mjs";
import { incidentFixtures } from "./incident_fixtures.mjs";
import { button, goTo, link, put } from "./keys_fixtures.mjs";
import { lockFixtures } from "./lock_fixtures.mjs";
import { expectRows, expectText, rowsOf } from "./page_text.mjs";
import { TIMEOUT_MS } from "./processes.mjs";

const cluster = await startCluster();
const { register, lose, holdConsulLock, joinEtcdLock } = incidentFixtures(cluster);
const { hold } = lockFixtures(cluster);

await hold("nightly", "backup-7");
await holdConsulLock("jobs/report", "reporter-2");
const etcdHolder = await joinEtcdLock("jobs/migrate");
const etcdWaiter = await joinEtcdLock("jobs/migrate");
await register("basket", "basket-1");
await lose(["basket", "basket-2"], ["payments", "pay-1"], ["payments", "pay-2"]);

const ana = await cluster.addUser("ana", [["read,write", "keys:shop/"]]);
const root = await cluster.enableAuth();
cluster.spawnCli("lock", "nightly", "--owner", "my-job", "--ttl", "10m", "--", "true");
await put(cluster, "shop/pool-size", "10", ana);
await put(cluster, "shop/database", "db-1", ana);
await cluster.call("config/delete", { delete: { range: { key: "shop/database" } } }, ana);

/** Starts at the overview, and clicks each target. */
async function follow(page, ...targets) {
  assert.ok(targets.length <= 3);
  await goTo(page, "#/");
  await page.getByRole("heading", { name: "2 problems need attention" }).waitFor();
  for (const target of targets) await target.click();
}

async function whyIsMyJobStuck(page) {
  await follow(page, link(page, "Locks"));
  await expectRows(page, "Locks", [/^nightly Contended Exclusive backup-7/]);
  await expectRows(page, "Consul locks", [/^jobs\/report reporter-2 /]);
  await follow(page, link(page, "Locks"), link(page, "nightly"));
  await expectRows(page, "Queue", [/^1 my-job/]);
  await follow(
    page,
    link(page, "Locks"),
    page.getByRole("link", { name: "list of leases" }),
    link(page, etcdWaiter.key),
  );
  await page.getByText("This key waits for the etcd lock or election jobs/migrate").waitFor();
  await page.getByText(`${etcdHolder.key}, with the lease ${etcdHolder.id}`).waitFor();
}

async function whoChangedWhat(page) {
  await follow(page, link(page, "Activity"), button(page, "Last hour"), page.getByLabel("Key prefix"));
  await page.keyboard.type("shop/");
  await page.keyboard.press("Enter");
  await expectRows(page, "Events", [
    /UTC .* Deleted Client request shop\/database Revision \d+ ana$/,
    /Written .* shop\/database .* ana$/,
    /Written .* shop\/pool-size .* ana$/,
  ]);
  await follow(
    page,
    link(page, "Activity"),
    button(page, "Last hour"),
    page.getByLabel("User", { exact: true }),
  );
  await page.keyboard.type("ana");
  await page.keyboard.press("Enter");
  await eventually(async () => {
    // A slow machine may not search all events within the time limit of one page.
    if (await page.getByText("Choose Older to continue").isVisible()) await button(page, "Older").click();
    assert.equal(await rowsOf(page, "Key changes").filter({ hasText: "shop/" }).count(), 3);
  }, 2 * TIMEOUT_MS);
}

async function whyWereInstancesLost(page) {
  await follow(page, link(page, "payments"));
  await page.getByText("This service lost 2 instances in the last 24 hours").waitFor();
  await expectText(
    rowsOf(page, "Events").first(),
    /\d\d:\d\d:\d\d UTC .* Expired Lease expired pay-\d 127.0.0.1:8080/,
  );
  await follow(page, link(page, "basket"));
  await expectRows(page, "Instances", [/^basket-1 /]);
  await expectText(rowsOf(page, "Events").first(), /Expired Lease expired basket-2/);
}

async function askAll(t, page) {
  for (const question of [whyIsMyJobStuck, whoChangedWhat, whyWereInstancesLost]) {
    const startedAt = performance.now();
    await question(page);
    t.diagnostic(`${question.name}: ${Math.round(performance.now() - startedAt)} ms`);
  }
}

test("the three questions are answered", async (t) => {
  const page = await openPage(t, cluster, "#/", { login: root, timezoneId: "UTC" });
  await askAll(t, page);
  await checkView(page, "services-lost-instance");
});

test("the three questions are answered after 100,000 newer events", async (t) => {
  const write = (batch) => {
    const then = Array.from({ length: 125 }, (_, i) => ({
      put: { key: `load/${batch % 40}/${i}`, value: "v" },
    }));
    return cluster.call("config/transact", { call: { timeoutMs: 30_000 }, transaction: { then } });
  };
  for (let first = 0; first < 800; first += 16) {
    await Promise.all(Array.from({ length: 16 }, (_, i) => write(first + i)));
  }
  await register("flapping", "flap-1");
  for (let round = 0; round < 125; round++) {
    const mark = (health) => cluster.call("registry/mark", { service: "flapping", id: "flap-1", health });
    for (const health of ["warning", "passing"]) await mark(health);
  }

  const page = await openPage(t, cluster, "#/", { login: root, timezoneId: "UTC" });
  await askAll(t, page);
  await follow(page, link(page, "Activity"), button(page, "Keys"), button(page, "Older"));
  await page.getByText("Page 2").waitFor();
  await expectRows(page, "Events", Array(50).fill(/Written .* load\//));
});
