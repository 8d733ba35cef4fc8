// scripts/demo, and every view with the demo's data. scripts/screenshots takes its pictures from this file.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { eventually, openPage, screenshots } from "./harness.mjs";
import { TIMEOUT_MS, requiredVariable, scratchDir, startProcess } from "./processes.mjs";

const VIEWS = [
  { name: "services", hash: "#/services", text: "payments" },
  { name: "service", hash: "#/services/checkout", text: "503 Service Unavailable" },
  { name: "locks", hash: "#/locks", text: "refund-job" },
  { name: "lock", hash: "#/locks/deploy", text: "ci-runner-5" },
  { name: "keys", hash: "#/keys/checkout/limits", text: "GBP" },
  { name: "activity", hash: "#/activity", text: "reports/last-run" },
  { name: "usage", hash: "#/usage", text: "checkout/" },
  { name: "overview", hash: "#/", text: "Possible deadlock" },
];

// The demo needs six consecutive ports. These are below the range that the kernel assigns to other tests.
const basePort = 10_000 + (process.pid % 2_000) * 6;

test("the demo fills every view, and leaves nothing behind", async (t) => {
  const script = fileURLToPath(new URL("../../scripts/demo", import.meta.url));
  const variables = [`HOLDFAST_BIN=${requiredVariable("HOLDFAST_BIN")}`, `TMPDIR=${scratchDir}`];
  const demo = startProcess("env", [...variables, script, "--base-port", String(basePort)]);
  const exited = once(demo, "exit");
  const url = `http://127.0.0.1:${basePort}/ui/`;
  try {
    await eventually(() => assert.ok(demo.output.includes(url), demo.errors), 3 * TIMEOUT_MS);
    // Pictures need time for the lock timeline and the charts to fill.
    const fill = () => sleep(process.env.HOLDFAST_SCREENSHOTS ? 30_000 : 0);
    await fill();
    await t.test("views", async (views) => {
      const page = await openPage(views, url);
      for (const { name, hash, text } of VIEWS) {
        await page.goto(url + hash);
        await page.getByRole("main").getByText(text).filter({ visible: true }).first().waitFor();
        if (name === "overview") await fill();
        await screenshots(page, `demo-${name}`);
      }
    });
  } finally {
    demo.kill("SIGTERM");
    await exited;
  }
  assert.equal(demo.exitCode, 0, demo.errors);
  assert.deepEqual(readdirSync(scratchDir).filter((name) => name.startsWith("holdfast-demo")), []);
  await assert.rejects(fetch(url));
});
