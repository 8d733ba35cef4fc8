// The Overview view of a single member. Rare conditions are added to the member's real responses.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MARKUP, checkView, expectFailedRequests, openPage, startCluster } from "./harness.mjs";

const cluster = await startCluster();
const { status } = await cluster.call("cluster/status");

const verdict = (page, title) => page.getByRole("heading", { name: title }).waitFor();
const condition = (name, reason = "a reason") => ({ conditions: [{ name, reason }] });

/** Answers the page's status requests with one copy of the real member for each set of changed fields. */
function reportStatus(page, fields, changes) {
  const voters = changes.map((_, index) => index + 1);
  const members = changes.map((change, index) => {
    return { ...status.members[0], id: index + 1, name: `n${index + 1}`, voters, ...change };
  });
  const json = { status: { clusterId: status.clusterId, leader: members[0].leader, members, ...fields } };
  return page.route("**/v1/cluster/status", (route) => route.fulfill({ json }));
}

const reportMembers = (page, ...changes) => reportStatus(page, {}, changes);

test("a new single-member cluster is healthy, idle and has no transfer", async (t) => {
  const page = await openPage(t, cluster);
  await verdict(page, "The cluster is healthy");
  await page.getByText("It has a single voter").waitFor();
  await page.getByText("Failure tolerance: 0").waitFor();
  await page.getByRole("img", { name: /^Latency on n1/ }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Transfer leadership" }).count(), 0);
  await checkView(page, "overview-single");
});

test("each condition leads to a verdict and to advice", async (t) => {
  const page = await openPage(t, cluster);
  const full = { ...condition("low_memory"), memory: { limit: 400, quota: 100, state: 100 } };
  for (const [members, title, advice] of [
    [[condition("short_of_space"), {}, {}], "rejects new data", "Never delete the database files"],
    [[{}, condition("behind"), {}], "needs attention", "If the lag is falling, wait"],
    [[{}, {}, condition("not_voting")], "needs attention", "The leader promotes this member"],
    [[condition("stalled"), {}, {}], "not committing writes", "disks of a majority"],
    [[full, full, full], "rejects new data", "holdfast usage"],
    [[{ ...condition("waits_for_founders"), leader: "" }], "has not formed yet", "--cluster-token"],
    [[{}, {}, {}, {}, { version: "9.9.9" }], "is healthy", "run different versions"],
  ]) {
    await reportMembers(page, ...members);
    await page.getByText(advice).waitFor();
    await verdict(page, title);
  }
  await page.getByText("tolerates 2 failures").waitFor();
});

test("a limit that is close is a warning, and does not prevent a transfer", async (t) => {
  const page = await openPage(t, cluster);
  const withLink = [
    "many_connections", "many_watches", "token_expiring", "ended_credentials", "many_tokens",
    "quota_near_limit", "short_history",
  ];
  const conditions = [...withLink, "many_runs", "many_records"].map((name) => ({ name, reason: "a reason" }));
  await reportMembers(page, {}, { conditions }, { conditions });
  await verdict(page, "needs attention");
  const health = page.getByRole("region", { name: "Health" });
  await health.getByText("Failure tolerance: 1").waitFor();
  assert.equal(await health.getByText("operating/monitoring.md, “Sharing a cluster”").count(), conditions.length);
  assert.equal(await health.locator('a[href="#/clients"]').count(), withLink.length);
  assert.equal(await page.getByRole("table").locator(".badge.tone-warn").count(), 2 * conditions.length);
  assert.ok(await page.getByRole("button", { name: "Transfer leadership" }).isEnabled());
  await checkView(page, "overview-limits");
});

test("the failure tolerance is the member's value, or is counted if the member reports none", async (t) => {
  const page = await openPage(t, cluster);
  const health = page.getByRole("region", { name: "Health" });
  const down = { ...condition("unreachable"), healthy: false };
  for (const [quorum, failureTolerance, last, badge, detail] of [
    ["present", 1, {}, "Failure tolerance: 1", "4 of 5 voters are available, so the cluster tolerates 1"],
    ["present", 0, {}, "Failure tolerance: 0", "3 of 5 voters are available. One more failure would stop"],
    ["unknown", 0, {}, "Failure tolerance: 2", "5 of 5 voters are available, so the cluster tolerates 2"],
    ["lost", 0, {}, "No quorum", "Fewer than 3 of 5 voters are available to this member."],
    [undefined, undefined, down, "Failure tolerance: 1", "4 of 5 voters are available"],
  ]) {
    await reportStatus(page, { quorum, failureTolerance }, [{}, {}, {}, {}, last]);
    await health.getByText(badge, { exact: true }).waitFor();
    await health.getByText(detail).waitFor();
  }
});

test("markup in a member's fields and in an unknown condition is shown as text", async (t) => {
  const page = await openPage(t, cluster);
  const marked = { name: MARKUP, endpoint: MARKUP, version: MARKUP, sharedCa: MARKUP };
  await reportMembers(page, condition(MARKUP, MARKUP), marked, {});
  await verdict(page, MARKUP);
  await page.getByRole("region", { name: "Health" }).getByText(`n1: ${MARKUP}`).waitFor();
  assert.equal(await page.getByRole("table").getByText(MARKUP, { exact: true }).count(), 4);
  await checkView(page, "overview-markup");
  await page.getByRole("button", { name: "Transfer leadership" }).click();
  assert.equal(await page.getByLabel("New leader").inputValue(), MARKUP);
});

test("the charts show the member's history when they open", async (t) => {
  const page = await openPage(t, cluster, "#/keys");
  const rates = { requests: [70, 2], errors: [0, 0], commits: [0, 0] };
  const json = { ageSeconds: [3500, 1], ...rates, medianMs: [null, 4], p99Ms: [null, 102] };
  await page.route("**/metrics/traffic", (route) => route.fulfill({ json }));
  await page.getByRole("link", { name: "Overview" }).click();
  await page.getByRole("img", { name: "All: between 2/s and 70/s" }).waitFor();
  const legend = page.getByRole("figure").filter({ hasText: "Latency" }).getByRole("definition");
  assert.deepEqual(await legend.allTextContents(), ["4 ms", "102 ms"]);
});

test("the verdict does not depend on /metrics, which a proxy may block", async (t) => {
  const page = await openPage(t, cluster);
  expectFailedRequests(page, /\/metrics/);
  await page.route(/\/metrics/, (route) => route.fulfill({ status: 403 }));
  await page.getByText("/metrics/traffic cannot be read").waitFor();
  await verdict(page, "The cluster is healthy");
});
