// Child processes, ports and temporary files, none of which outlives the test file.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

/** The limit of every wait. It is generous because tests share a loaded machine. */
export const TIMEOUT_MS = 30_000;

export const scratchDir = mkdtempSync(join(tmpdir(), "holdfast-console-"));

const children = new Set();

after(() => Promise.all([...children].map(killProcess)));
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(scratchDir, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

export function requiredVariable(name) {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set; see tests/console/README.md`);
  return value;
}

/** Starts a program without the developer's Holdfast settings, and collects its `output` and `errors`. */
export function startProcess(program, args) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(HOLDFAST|XDG)_/.test(name));
  const env = { ...Object.fromEntries(inherited), HOME: scratchDir };
  const child = Object.assign(spawn(program, args, { env, cwd: scratchDir }), { output: "", errors: "" });
  child.stdout.setEncoding("utf8").on("data", (text) => (child.output += text));
  child.stderr.setEncoding("utf8").on("data", (text) => (child.errors += text));
  children.add(child);
  child.on("exit", () => children.delete(child));
  return child;
}

export async function killProcess(child) {
  if (!children.has(child)) return;
  child.kill("SIGKILL");
  await once(child, "exit");
}

/**
 * Returns a loopback port on which a server can listen. An idle connection keeps the port bound, so the
 * kernel does not assign the port to another test, even while the server restarts.
 */
export async function reservePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  connect(port, "127.0.0.1").unref();
  const [accepted] = await once(server, "connection");
  accepted.unref();
  server.close();
  return port;
}

/** Repeats `attempt` until it does not throw, and returns its result. */
export async function eventually(attempt, timeoutMs = TIMEOUT_MS) {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(100);
    }
  }
}
