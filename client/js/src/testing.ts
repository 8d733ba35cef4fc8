// Lets a program's tests run against a real Holdfast server, and lose a lock on purpose.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, statSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { invalid } from "./errors.js";
import { Lock } from "./lock.js";
import { variable } from "./options.js";
import { keepAlive, now } from "./time.js";
import type { CallOptions } from "./types.js";
import * as check from "./validate.js";
import { pause } from "./waiting.js";

export interface ServerOptions extends CallOptions {
  /** The program holdfastd, or its directory. The default is HOLDFAST_BIN, and then PATH. */
  binary?: string | undefined;
  /** Further command line options. The server ignores the HOLDFAST_* variables of this process. */
  args?: readonly string[] | undefined;
  /** How long the server may take to start. The default is one minute. */
  timeoutMs?: number | undefined;
}

/** A single member with a temporary data directory. It does not keep the process alive. */
export interface Server extends AsyncDisposable {
  /** Pass this list to a client. */
  readonly endpoints: string[];
  log(): string;
  /** Kills the server and deletes its data. This also happens when the process exits normally. */
  close(): Promise<void>;
}

/** Another process can take a free port before the server binds it. */
const MAX_STARTS = 5;

const exitActions = new Set<() => void>();
process.on("exit", () => { for (const action of exitActions) action(); });

/** Starts holdfastd on free loopback ports, and resolves when the server is ready. */
export async function startServer(options: ServerOptions = {}): Promise<Server> {
  check.fields("the options", options,
    { binary: check.nonEmptyText, args: check.arrayOf(check.text), ...check.callChecks });
  const program = findProgram(options.binary ?? variable("BIN"));
  const deadline = now() + (options.timeoutMs ?? 60_000);
  for (let starts = 1; ; starts++) {
    const { server, hasExited } = await launch(program, options.args ?? []);
    const isReady = (): boolean => server.log().includes("event=ready");
    while (!isReady() && !hasExited() && !options.signal?.aborted && now() < deadline) {
      await keepAlive(pause(10));
    }
    if (isReady() && !options.signal?.aborted) return server;
    await server.close();
    options.signal?.throwIfAborted();
    if (starts === MAX_STARTS || !/in use/i.test(server.log())) {
      throw new Error(`${program} did not become ready:\n${server.log().slice(-2000)}`);
    }
  }
}

/**
 * Ends the lease of a lock or a leadership, as an expiry would. Afterwards `isSafe()` is false,
 * `lock.signal` has aborted, and another client can acquire the lock.
 */
export async function loseLock(lock: Lock, options: CallOptions = {}): Promise<void> {
  check.expecting("a Lock", (value) => value instanceof Lock)("the argument of loseLock", lock);
  await lock.revokeLease(options);
}

function findProgram(place: string | undefined): string {
  if (place === undefined) return "holdfastd";
  return statSync(place, { throwIfNoEntry: false })?.isDirectory() ? join(place, "holdfastd") : place;
}

async function freeAddresses(): Promise<[string, string]> {
  const reserve = async (): Promise<ReturnType<typeof createServer>> => {
    const listener = createServer().listen(0, "127.0.0.1");
    await once(listener, "listening");
    return listener;
  };
  const free = async (listener: ReturnType<typeof createServer>): Promise<string> => {
    const { port } = listener.address() as AddressInfo;
    await once(listener.close(), "close");
    return `127.0.0.1:${String(port)}`;
  };
  const [first, second] = [await reserve(), await reserve()];
  return [await free(first), await free(second)];
}

async function launch(program: string, args: readonly string[]):
    Promise<{ server: Server; hasExited: () => boolean }> {
  const [endpoint, peer] = await freeAddresses();
  const directory = mkdtempSync(join(tmpdir(), "holdfast-"));
  const logPath = join(directory, "log");
  const output = openSync(logPath, "w");
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith("HOLDFAST_")));
  const child = spawn(program,
    ["--data-dir", join(directory, "data"), "--listen", endpoint, "--peer-listen", peer, ...args],
    { env, stdio: ["ignore", output, output] });
  closeSync(output);
  child.unref();
  const exited = new Promise((resolve) => child.on("exit", resolve));

  const destroy = (): void => {
    exitActions.delete(destroy);
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    await once(child, "spawn");
  } catch {
    rmSync(directory, { recursive: true, force: true });
    throw invalid(`${program} was not found or is not executable: install holdfastd in PATH, `
      + "or set HOLDFAST_BIN to the program or its directory");
  }
  exitActions.add(destroy);

  let finalLog: string | undefined;
  const log = (): string => finalLog ?? readFileSync(logPath, "utf8");
  const close = async (): Promise<void> => {
    child.kill("SIGKILL");
    await keepAlive(exited);
    finalLog = log();
    destroy();
  };
  return {
    server: { endpoints: [endpoint], log, close, [Symbol.asyncDispose]: close },
    hasExited: () => child.exitCode !== null || child.signalCode !== null,
  };
}
