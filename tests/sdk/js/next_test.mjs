// A production build of a Next.js application, whose layers share one client.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { APP, describeWithMember, LIMIT_MS, run, until } from "./fixtures.mjs";

const LIBRARIES = join(APP, "../mocks");
const NEXT = join(LIBRARIES, "node_modules/next/dist/bin/next");

const SOURCES = {
  "package.json": "{}",
  // By default, Next.js searches the parent folders for the root, and looks for upgrades on the internet.
  "next.config.js": `module.exports = {
    outputFileTracingRoot: ${JSON.stringify(LIBRARIES)}, experimental: { agentUpgrade: false, cpus: 1 } };`,
  "instrumentation.js": `
    export async function register() {
      if (process.env.NEXT_RUNTIME !== "nodejs") return;
      globalThis.client = new (await import("holdfast")).Client();
      globalThis.fetch = globalThis.client.createFetch();
    }`,
  "deploy.js": `
    import { Client, LockLostError } from "holdfast";
    import { loseLock } from "holdfast/testing";
    export async function deploy() {
      const owner = globalThis.client.constructor === Client ? "the same copy" : "another copy";
      try {
        await globalThis.client.withLock("deploy", (lock) => loseLock(lock));
        return "deployed";
      } catch (error) {
        if (!(error instanceof LockLostError)) throw error;
        return "lost the lock of " + owner;
      }
    }`,
  "app/layout.js": "export default ({ children }) => <html><body>{children}</body></html>;",
  "app/page.js": `
    import { deploy } from "../deploy.js";
    export const dynamic = "force-dynamic";
    export default async function Page() { return <p>{await deploy()}</p>; }`,
  // Next.js wraps the global fetch. A request that passed the wrapper twice would wait for itself.
  "app/plain/page.js": `
    export const dynamic = "force-dynamic";
    export default async function Page() {
      const { status } = await fetch("http://" + process.env.HOLDFAST_ENDPOINTS + "/readyz");
      return <p>{"the member returned " + status}</p>;
    }`,
  "app/route/route.js": `
    import { deploy } from "../../deploy.js";
    export async function GET() { return new Response(await deploy()); }`,
};

/** The project is next to the libraries, because Turbopack follows no link that leaves its root. */
function createProject() {
  const project = mkdtempSync(join(LIBRARIES, "next-"));
  cpSync(join(APP, "node_modules/holdfast"), join(project, "node_modules/holdfast"), { recursive: true });
  for (const [name, source] of Object.entries(SOURCES)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), source);
  }
  return project;
}

describeWithMember("Next.js", (member) => {
  it("pages and a route handler share a client and its global fetch", async (test) => {
    const cwd = createProject();
    test.after(() => rmSync(cwd, { recursive: true }));
    const env = {
      NEXT_TELEMETRY_DISABLED: "1", HOLDFAST_ENDPOINTS: member.endpoint, HOLDFAST_TIMEOUT: "60s",
    };
    await run(process.execPath, [NEXT, "build"], { cwd, env });

    const server = spawn(process.execPath, [NEXT, "start", "--hostname", "127.0.0.1", "--port", "0"],
      { cwd, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "inherit"] });
    const exited = once(server, "exit");
    try {
      let output = "";
      server.stdout.on("data", (text) => (output += text));
      await until(() => output.includes("Ready"), "Next.js starts");
      const [origin] = output.match(/http:\/\/127\.0\.0\.1:\d+/);
      for (const path of ["/", "/route"]) {
        assert.match(await (await fetch(origin + path)).text(), /lost the lock of another copy/, path);
      }
      const plain = await fetch(`${origin}/plain`, { signal: AbortSignal.timeout(LIMIT_MS) });
      assert.match(await plain.text(), /the member returned 200/);
    } finally {
      server.kill("SIGKILL");
      await exited;
    }
  });
});
