// Rollbacks at the limits of a request. The last case exceeds the 12 MiB of an HTTP body.
import assert from "node:assert/strict";
import { test } from "node:test";
import { expectFailedRequests, startCluster } from "./harness.mjs";
import { button } from "./keys_fixtures.mjs";
import { allowSplit, countWrites, previewRestoring } from "./rollback_fixtures.mjs";

const cluster = await startCluster();

test("a rollback of 10,000 keys that fill most of a request is one revision", async (t) => {
  const { dialog } = await previewRestoring(t, cluster, "many/", 10_000, "v".repeat(115));
  await button(dialog, "Roll back 10,000 keys").click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await countWrites(cluster, "many/"), { keys: 10_000, revisions: 1 });
});

for (const [folder, count, size, revisions] of [["more/", 10_001, 1, 2], ["heavy/", 1000, 15_000, 10]]) {
  test(`a rollback of ${count} keys of ${size} bytes is split only with the user's consent`, async (t) => {
    const { page, dialog } = await previewRestoring(t, cluster, folder, count, "v".repeat(size));
    expectFailedRequests(page, /config\/transact/);
    const confirm = button(dialog, `Roll back ${count.toLocaleString("en-US")} keys`);
    await confirm.click();
    await allowSplit(dialog);
    assert.deepEqual(await countWrites(cluster, folder), { keys: 0, revisions: 0 });
    await confirm.click();
    await dialog.waitFor({ state: "detached" });
    assert.deepEqual(await countWrites(cluster, folder), { keys: count, revisions });
  });
}
