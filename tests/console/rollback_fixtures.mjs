// Shared steps of the tests of a folder's rollback.
import { openPage } from "./harness.mjs";
import { button } from "./keys_fixtures.mjs";

export async function preview(page, revision) {
  await button(page, `Roll back the folder to revision ${revision}`).first().click();
  const dialog = page.getByRole("dialog");
  // The preview moves the dialog's buttons, and a click is lost if its target moves during the click.
  await dialog.locator(".keys-preview").first().waitFor();
  return dialog;
}

/** Creates and deletes the keys, and opens the preview of the rollback that restores them. */
export async function previewRestoring(t, target, folder, count, value) {
  const keys = Array.from({ length: count }, (_, i) => `${folder}${100_000 + i}`);
  for (let i = 0; i < count; i += 100) {
    const then = keys.slice(i, i + 100).map((key) => ({ put: { key, value } }));
    await target.call("config/transact", { transaction: { then } });
  }
  const { revision } = await target.call("config/delete", { delete: { range: { prefix: folder } } });
  const page = await openPage(t, target, `#/keys/${folder}`);
  const dialog = await preview(page, revision);
  await button(dialog, "Just before this change").click();
  return { page, dialog, keys };
}

/** Returns the number of keys in the folder, and the number of revisions at which they were written. */
export async function countWrites(target, folder) {
  const revisions = [];
  for (let begin = folder, more = true; more; ) {
    const page = await target.call("config/get", { get: { range: { begin, end: `${folder}~` } } });
    revisions.push(...page.entries.map(({ modRevision }) => modRevision));
    [begin, more] = [`${page.entries.at(-1)?.key}\0`, page.more];
  }
  return { keys: revisions.length, revisions: new Set(revisions).size };
}

export const allowSplit = (dialog) => dialog.getByLabel("Roll back in several transactions").check();
