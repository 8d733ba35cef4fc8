// The Keys view: saving changes only the edited bytes, and the shown commands write the same bytes.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { openPage, startCluster } from "./harness.mjs";
import {
  assertStored, button, bytes, draft, expectDiff, get, group, openKey, put, review, runShownCommand, save,
} from "./keys_fixtures.mjs";

const cluster = await startCluster();

test("opening and saving a value changes no byte", async (t) => {
  const values = [
    "a\r\nb\r\n",
    "\ufeff\ufeffmixed\r\n\n\rlone\r\r\nend",
    "\nfinal newline \t\n\n",
    '{"id": 18446744073709551615,  "rate":1.0}',
    "nul\0\r\n",
    bytes("\xff\xc0\x80\xed\xa0\x80\r\n"),
    "",
  ];
  const page = await openPage(t, cluster, "#/keys");
  for (const [i, value] of values.entries()) {
    await put(cluster, `same/${i}`, value);
    await openKey(page, `same/${i}`);
    // Filling passes the text through the text area, which normalizes line endings.
    await review(page, (text) => text);
    await page.getByText("The values are identical.").waitFor();
    await save(page);
    await assertStored(cluster, `same/${i}`, value);
    assert.equal((await get(cluster, `same/${i}`)).version, 2);
  }
});

test("an edit keeps the byte order mark and the endings of all lines", async (t) => {
  const edits = [
    ["\ufeffa=1\r\nb=2\r\n", "a=1\nnew\nb=3\n", "\ufeffa=1\r\nnew\r\nb=3\r\n"],
    ["a\nb\r\nc\rd\ne\r\nf", "A\nb\nnew\nc\ne\nF", "A\nb\r\nnew\r\nc\re\r\nF"],
    ["a\rb\n\nc", "a\n\nc", "a\r\r\nc"],
    [bytes("\x00\xff"), "00 FE\n0d", bytes("\x00\xfe\r")],
  ];
  const page = await openPage(t, cluster, "#/keys");
  for (const [i, [before, typed, after]] of edits.entries()) {
    await put(cluster, `edit/${i}`, before);
    await openKey(page, `edit/${i}`);
    await review(page, () => typed);
    await save(page);
    await assertStored(cluster, `edit/${i}`, after);
  }
  await button(page, "Edit").click();
  await draft(page).fill("00 f");
  await page.getByRole("button", { name: "Review changes", disabled: true }).waitFor();
});

test("the shown commands write and delete the same bytes, and keep the lease", async (t) => {
  const { lease } = await cluster.call("leases/grant", { ttlMs: 600_000, lease: "18446744073709551557" });
  const cases = [
    ["it's a $key", "--flag 'a' \"b\" `c` $(d) \\n!\r\né\n"],
    [bytes("-\xff"), bytes("\xfe\n")],
    ["nul\0'key\"", bytes("%s\\\0\xff#")],
    ["empty", ""],
  ];
  const page = await openPage(t, cluster, "#/keys");
  for (const [key, value] of cases) {
    await put(cluster, key, "old", { lease });
    await openKey(page, key);
    await button(page, "Edit").click();
    await group(page, "Edit as").getByText("Bytes").click();
    await draft(page).fill(Buffer.from(value).toString("hex"));
    await button(page, "Review changes").click();
    await button(page, "Save").waitFor();
    await runShownCommand(cluster, page);
    await assertStored(cluster, key, value);
    const stored = await get(cluster, key);
    assert.equal(stored.lease, lease);
    await assert.rejects(runShownCommand(cluster, page), { code: 1 }, "the command is a compare-and-swap");

    await save(page);
    await page.getByText(`${stored.modRevision} (created at`).waitFor();
    await button(page, "Delete").click();
    await runShownCommand(cluster, page.getByRole("dialog"));
    assert.equal(await get(cluster, key), undefined);
    await page.getByText("This key does not exist").waitFor();
  }
});

test("large values are shown in part, compared in bounded time and passed in a file", async (t) => {
  // Matching the same lines in the reverse order takes quadratic time.
  const lines = Array.from({ length: 50_000 }, (_, i) => `line ${i}\n`);
  await put(cluster, "large/lines", lines.join(""));
  await put(cluster, "large/lines", lines.toReversed().join(""));
  const page = await openPage(t, cluster, "#/keys/large/lines?tab=history");
  await page.getByText("The values differ too much").waitFor();
  await page.getByText("Only the start of the diff is shown.").waitFor();
  assert.equal(await page.locator("del, ins").count(), 300);

  const padding = "x ".repeat(20_000);
  await put(cluster, "large/line", `${padding}old ${padding}`);
  await openKey(page, "large/line");
  await page.getByText("Only the start of the value is shown.").waitFor();
  await review(page, (text) => text.replace("old", "new"));
  const excerpt = (word) => `…${"x ".repeat(100)}${word}${" x".repeat(100)}…`;
  await expectDiff(page, [excerpt("old")], [excerpt("new")]);
  const started = page.waitForEvent("download");
  await button(page, "Download value.bin").click();
  const download = await started;
  await download.saveAs(join(cluster.directory, download.suggestedFilename()));
  await runShownCommand(cluster, page);
  await assertStored(cluster, "large/line", `${padding}new ${padding}`);
});
