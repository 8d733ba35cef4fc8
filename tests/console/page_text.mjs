// Reads tables, text and equivalent commands from a page.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { eventually } from "./harness.mjs";

export const rowsOf = (page, label) =>
  page.getByRole("table", { name: label, exact: true }).locator("tbody tr");

/** Waits until the table has one row for each pattern. Cells are separated by single spaces. */
export function expectRows(page, label, patterns) {
  return eventually(async () => {
    const rows = (await rowsOf(page, label).allInnerTexts()).map((text) => text.replace(/\s+/g, " ").trim());
    assert.equal(rows.length, patterns.length, rows.join("\n"));
    rows.forEach((row, index) => assert.match(row, patterns[index]));
  });
}

export function expectText(locator, pattern) {
  return eventually(async () => assert.match((await locator.innerText()).replace(/\s+/g, " "), pattern));
}

/** Parses the command in a dialog with a real shell, and returns the arguments after "holdfast". */
export async function displayedArguments(dialog) {
  const command = await dialog.locator("code", { hasText: /^holdfast / }).textContent();
  const script = `holdfast() { printf '%s\\0' "$@"; }; ${command}`;
  return execFileSync("bash", ["-c", script], { encoding: "utf8" }).split("\0").slice(0, -1);
}
