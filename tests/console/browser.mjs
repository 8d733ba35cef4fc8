// Chromium, and pages that fail their test on anything that a user should not see in the browser's log.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join, resolve } from "node:path";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { TIMEOUT_MS, eventually, requiredVariable, reservePort, startProcess } from "./processes.mjs";

/** Loads a package from the modules that are installed outside the source tree. */
export const requirePackage = createRequire(resolve(requiredVariable("HOLDFAST_NPM_DIR"), "package.json"));

/** Contains no spaces, so that it is also valid in most names. */
export const MARKUP = `"'><img/data-injected/src=x/onerror=alert(1)>&amp;`;

const CHROMIUM_ARGS = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-gpu",
  "--no-proxy-server",
  // No name resolves except these, so neither a page nor Chromium itself can leave the machine.
  "--host-resolver-rules=MAP *.test 127.0.0.1, MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

let browser;
after(async () => (await browser)?.close());

function launchBrowser() {
  const candidates = process.env.PATH.split(delimiter).map((directory) => join(directory, "chromium-headless-shell"));
  const executablePath = candidates.find(existsSync);
  assert.ok(executablePath, "chromium-headless-shell is not on PATH; run scripts/deps --label console");
  const { chromium } = requirePackage("playwright-core");
  return chromium.launch({ executablePath, args: CHROMIUM_ARGS, timeout: 4 * TIMEOUT_MS });
}

async function startDevServer(member) {
  const script = fileURLToPath(new URL("../../console/dev.mjs", import.meta.url));
  const port = await reservePort();
  startProcess(process.execPath, [script, resolve(process.env.HOLDFAST_CONSOLE_DIR), member.url, `${port}`]);
  const url = `http://127.0.0.1:${port}/ui/`;
  await eventually(async () => (await fetch(url)).text());
  return url;
}

const devServers = new Map();

export async function consoleUrl(target) {
  if (typeof target === "string") return target;
  const member = target.members?.[0] ?? target;
  if (!process.env.HOLDFAST_CONSOLE_DIR) return `${member.url}/ui/`;
  if (!devServers.has(member)) devServers.set(member, startDevServer(member));
  return devServers.get(member);
}

const expectedFailures = new WeakMap();

export function expectFailedRequests(page, pattern) {
  expectedFailures.get(page).push(pattern);
}

/** Returns a list to which the page's problems are appended. Chromium logs CSP violations as errors. */
function recordProblems(page, host) {
  const problems = [];
  const expected = [];
  expectedFailures.set(page, expected);
  page.on("console", (message) => {
    if (message.type() !== "error") return;
    const { url } = message.location();
    const isFailedRequest = message.text().startsWith("Failed to load resource");
    if (isFailedRequest && expected.some((pattern) => pattern.test(url))) return;
    problems.push(`logged error: ${message.text()} (${url})`);
  });
  page.on("pageerror", (error) => problems.push(`uncaught exception: ${error.stack}`));
  page.on("crash", () => problems.push("the page crashed"));
  page.on("dialog", (dialog) => {
    // The browser's question about unsaved changes is the only native dialog that the console may cause.
    if (dialog.type() !== "beforeunload") problems.push(`${dialog.type()} dialog: ${dialog.message()}`);
    dialog.accept().catch(() => undefined);
  });
  page.on("request", (request) => {
    const url = new URL(request.url());
    if (url.host && url.host !== host) problems.push(`request to another host: ${url}`);
  });
  return problems;
}

async function logIn(page, { user, password }) {
  await page.getByLabel(/^user/i).fill(user);
  await page.getByLabel(/^password/i).fill(password);
  await page.keyboard.press("Enter");
  await page.getByLabel(/^password/i).waitFor({ state: "detached" });
}

const openPages = new WeakMap();

/** Returns the test's list of pages. One hook checks them all, because a failing hook skips later hooks. */
function pagesOf(t) {
  if (openPages.has(t)) return openPages.get(t);
  const pages = [];
  openPages.set(t, pages);
  t.after(async () => {
    for (const { page, problems } of pages) {
      if (page.isClosed() || (await page.locator("img[data-injected]").count()) === 0) continue;
      problems.push("user data was interpreted as HTML");
    }
    const problems = pages.flatMap((opened) => opened.problems);
    // Closing a page makes its unfinished route handlers throw, which would fail the whole file.
    const open = pages.filter(({ page }) => !page.isClosed());
    await Promise.all(open.map(({ page }) => page.unrouteAll({ behavior: "ignoreErrors" })));
    await Promise.all(pages.map(({ owned }) => owned.close()));
    assert.deepEqual(problems, []);
  });
  return pages;
}

export async function openPage(t, target, hash = "#/", { context, login, host, failing, ...options } = {}) {
  const url = new URL(hash, await consoleUrl(target));
  if (host) url.hostname = host;
  browser ??= launchBrowser();
  const defaults = { viewport: { width: 1280, height: 800 }, locale: "en-US", reducedMotion: "reduce" };
  const page = await (context ?? (await (await browser).newContext({ ...defaults, ...options }))).newPage();
  page.setDefaultTimeout(TIMEOUT_MS);
  pagesOf(t).push({ page, problems: recordProblems(page, url.host), owned: context ? page : page.context() });
  if (failing) expectFailedRequests(page, failing);
  await page.goto(url.href);
  if (login) await logIn(page, login);
  return page;
}
