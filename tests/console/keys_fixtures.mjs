// Shared steps of the tests of the Keys view. Keys and values are strings or Buffers.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { delimiter } from "node:path";
import { promisify } from "node:util";
import { eventually } from "./harness.mjs";

/** Returns one byte for each character, which allows invalid UTF-8. */
export const bytes = (text) => Buffer.from(text, "latin1");

const encode = (data) => ({ base64: Buffer.from(data).toString("base64") });
const decode = (data) => (typeof data === "string" ? Buffer.from(data) : Buffer.from(data.base64, "base64"));

/** Returns the revision of the write. */
export async function put(cluster, key, value, { lease, token } = {}) {
  const request = { put: { key: encode(key), value: encode(value), lease } };
  return (await cluster.call("config/put", request, { token })).revision;
}

export async function get(cluster, key) {
  const [entry] = (await cluster.call("config/get", { get: { range: { key: encode(key) } } })).entries;
  return entry && { ...entry, value: decode(entry.value) };
}

export async function assertStored(cluster, key, value) {
  assert.deepEqual((await get(cluster, key))?.value, Buffer.from(value));
}

export const button = (page, name) => page.getByRole("button", { name, exact: true });
export const link = (page, name) => page.getByRole("link", { name, exact: true });
export const group = (page, name) => page.getByRole("group", { name, exact: true });
export const draft = (page) => page.getByRole("textbox", { name: "Draft" });
export const tree = (page) => page.getByRole("navigation", { name: "Key tree" });
export const treeItem = (page, name) => tree(page).getByText(name, { exact: true });

export function expectText(locator, expected) {
  return eventually(async () => assert.equal(await locator.textContent(), expected));
}

export function expectDiff(scope, removed, added) {
  return eventually(async () => {
    const lines = await Promise.all(["del", "ins"].map((tag) => scope.locator(tag).allTextContents()));
    assert.deepEqual(lines, [removed, added]);
  });
}

export function goTo(page, hash) {
  return page.evaluate((target) => (globalThis.location.hash = target), hash);
}

/** Returns the URL of a key with every byte percent-encoded. */
export function keyUrl(key) {
  return "#/keys/" + Buffer.from(key).toString("hex").replace(/../g, "%$&");
}

export async function openKey(page, key) {
  const previous = await page.locator(".keys-main").elementHandle();
  await goTo(page, keyUrl(key));
  await previous.waitForElementState("hidden");
}

/** Opens the editor, replaces the text if `edit` is given, and continues to the review. */
export async function review(page, edit) {
  await button(page, "Edit").click();
  if (edit) await draft(page).fill(edit(await draft(page).inputValue()));
  await button(page, "Review changes").click();
}

export async function save(page) {
  await button(page, "Save").click();
  await button(page, "Edit").and(page.locator(":focus")).waitFor();
}

/** Runs the command that is shown in `scope` with bash, and returns its output. */
export async function runShownCommand(cluster, scope) {
  const command = await scope.locator("code", { hasText: "holdfast " }).textContent();
  const env = {
    PATH: process.env.HOLDFAST_BIN + delimiter + process.env.PATH,
    HOME: cluster.directory,
    HOLDFAST_ENDPOINTS: cluster.members[0].address,
    HOLDFAST_TIMEOUT: "30s",
  };
  const options = { env, cwd: cluster.directory, encoding: "buffer", timeout: 60_000 };
  return (await promisify(execFile)("bash", ["-c", command], options)).stdout;
}
