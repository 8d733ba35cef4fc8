// The Overview view while members fail and recover.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkView, eventually, expectFailedRequests, openPage, startCluster } from "./harness.mjs";
import { expectText } from "./page_text.mjs";

const cluster = await startCluster({ size: 3, options: ["--election-timeout", "3s"] });

const verdict = (page, title) => page.getByRole("heading", { name: title }).waitFor();
const health = (page) => page.getByRole("region", { name: "Health" });
const row = (page, { address }) => page.getByRole("row").filter({ hasText: address });
const cell = (page, member, text) => row(page, member).getByText(text, { exact: true }).waitFor();
const badge = (page, text) => health(page).getByText(text, { exact: true }).waitFor();
const transferButton = (page) => page.getByRole("button", { name: "Transfer leadership" });

/** Restarts the stopped members when the test ends, so that one failure does not fail the other tests. */
function restoreAfter(t) {
  t.after(async () => {
    await Promise.all(cluster.members.filter(({ running }) => !running).map((member) => member.start()));
    await Promise.all(cluster.members.map((member) => member.waitForProbe("readyz")));
  });
}

test("a healthy cluster shows its members, totals and traffic", async (t) => {
  const page = await openPage(t, cluster);
  await verdict(page, "The cluster is healthy");
  await health(page).getByText("3 of 3 voters are available, so the cluster tolerates 1 failure.").waitFor();
  await badge(page, "Failure tolerance: 1");
  const { status } = await cluster.call("cluster/status");
  assert.deepEqual([status.quorum, status.failureTolerance], ["present", 1]);
  await cell(page, await cluster.leader(), "Leader");
  const follower = await cluster.follower();
  const { member } = await follower.call("cluster/self");
  const id = BigInt(member.id).toString(16).padStart(16, "0");
  for (const text of ["Follower", "Healthy", "0 entries", member.version, id]) {
    await cell(page, follower, text);
  }
  await expectText(row(page, follower), /\d KiB.*history.*\d.* of \d/);
  await page.getByRole("img", { name: /^Requests to n1.*All: between / }).waitFor();

  await eventually(async () => {
    await cluster.call("config/put", { put: { key: "a", value: "1" } });
    await assert.rejects(cluster.call("config/put", { put: { key: "a", expected: 0 } }));
    for (const name of [
      /^Requests to n1.*Errors: between \S+ and (?!0\/s)/,
      /^Latency on n1.*99th percentile: between [\d.]+ m?s/,
      /^Commits.*between \S+ and (?!0\/s)/,
    ]) {
      assert.equal(await page.getByRole("img", { name }).count(), 1, String(name));
    }
  });
  await expectText(page.locator(".stats"), /Native locks held .*Keys 1 /i);
  await checkView(page, "overview");
});

test("leadership is transferred only after a confirmation that shows the command", async (t) => {
  const page = await openPage(t, cluster);
  await verdict(page, "The cluster is healthy");
  const leader = await cluster.leader();
  const successor = cluster.members.findLast((member) => member !== leader);
  await transferButton(page).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("New leader").selectOption(successor.name);
  await dialog.getByText(`holdfast leader transfer ${successor.name}`).waitFor();
  await checkView(page, "overview-transfer");
  assert.equal((await cluster.leader()).name, leader.name);

  await dialog.getByRole("button", { name: "Transfer", exact: true }).click();
  await cell(page, successor, "Leader");
  await cell(page, leader, "Follower");
  assert.equal((await cluster.leader()).name, successor.name);
});

test("a killed leader is reported and replaced while the page is open", async (t) => {
  restoreAfter(t);
  const [leader, follower] = [await cluster.leader(), await cluster.follower()];
  const page = await openPage(t, follower);
  await cell(page, leader, "Leader");
  await leader.kill();
  await cell(page, await cluster.leader(), "Leader");
  await cell(page, leader, "Unreachable");
  await verdict(page, "The cluster works, but needs attention");
  await health(page).getByText("One more failure would stop the cluster.").waitFor();
  await badge(page, "Failure tolerance: 0");
  await health(page).getByText("journalctl -u holdfastd").waitFor();
  await checkView(page, "overview-degraded");

  await leader.start();
  await verdict(page, "The cluster is healthy");
  await badge(page, "Failure tolerance: 1");
});

test("a frozen member is shown with its lag, and is not offered as the new leader", async (t) => {
  const [leader, frozen] = [await cluster.leader(), await cluster.follower()];
  t.after(() => frozen.resume());
  const page = await openPage(t, leader);
  await cell(page, frozen, "0 entries");
  frozen.pause();
  await cell(page, frozen, "Unreachable");
  for (const value of ["1", "2", "3"]) await leader.call("config/put", { put: { key: "a", value } });
  await row(page, frozen).getByText(/^([3-9]|\d\d+) entries$/).waitFor();
  await transferButton(page).click();
  const others = cluster.members.filter((member) => member !== leader && member !== frozen);
  await page.getByLabel("New leader").waitFor();
  assert.deepEqual(await page.getByRole("option").allTextContents(), [others[0].name]);
});

test("without a quorum, a newly opened page explains how to recover", async (t) => {
  restoreAfter(t);
  const [survivor, ...lost] = cluster.members;
  for (const member of lost) await member.kill();
  await eventually(async () => assert.notEqual((await survivor.call("cluster/self")).member.role, "leader"));
  const page = await openPage(t, survivor);
  await verdict(page, "The cluster has no leader");
  await health(page).getByText("Available voters: 1 of 3. A quorum needs 2.").waitFor();
  await badge(page, "No quorum");
  await health(page).getByText("Start the stopped members").waitFor();
  for (const member of lost) await cell(page, member, "Unreachable");
  assert.ok(await transferButton(page).isDisabled());
  await checkView(page, "overview-no-quorum");

  await lost[0].start();
  await verdict(page, "The cluster works, but needs attention");
});

test("the page stops calling the cluster healthy when its own member is gone", async (t) => {
  restoreAfter(t);
  const member = await cluster.follower();
  const page = await openPage(t, member);
  await verdict(page, "The cluster is healthy");
  expectFailedRequests(page, /./);
  await member.kill();
  await verdict(page, "The cluster's health is unknown");
  assert.equal(await health(page).getByText("Failure tolerance").count(), 0);
  assert.ok(await transferButton(page).isDisabled());
  await checkView(page, "overview-disconnected");

  await member.start();
  await verdict(page, "The cluster is healthy");
});

test("with users, each user sees and may do what the permissions allow", async (t) => {
  restoreAfter(t);
  await cluster.enableAuth();
  const observer = await cluster.addUser("observer", [["read", "cluster"]]);
  const restricted = await cluster.addUser("ana", [["read", "keys:shop/"]]);
  const [first, second, third] = cluster.members;

  const observerPage = await openPage(t, first, "#/", { login: observer });
  await cell(observerPage, second, "Healthy");
  await observerPage.getByText("Anyone who can reach the peer port of n1, n2, n3").waitFor();
  assert.equal(await transferButton(observerPage).count(), 0);

  const page = await openPage(t, first, "#/", { login: restricted });
  await page.waitForURL(/#\/keys/);
  await page.getByRole("link", { name: "Overview" }).click();
  await verdict(page, "The cluster is healthy");
  await cell(page, first, "Healthy");
  await cell(page, second, "Connected");
  await badge(page, "Failure tolerance: 1");
  assert.equal(await transferButton(page).count(), 0);
  await checkView(page, "overview-restricted");

  // A periodic refresh of the session can time out before the member reports that it has no leader.
  for (const opened of [page, observerPage]) expectFailedRequests(opened, /auth\/show/);
  await Promise.all([second.kill(), third.kill()]);
  for (const opened of [page, observerPage]) {
    await verdict(opened, "The cluster has no leader");
    await cell(opened, third, "Unreachable");
  }
});
