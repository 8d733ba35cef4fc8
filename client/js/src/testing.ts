/// <reference types="node" preserve="true" />
// Lets a program's tests run against a real Holdfast server, and lose a lock on purpose.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";

import { Client } from "./client.js";
import { invalid } from "./errors.js";
import { Lock } from "./lock.js";
import { variable } from "./options.js";
import { keepAlive, now } from "./time.js";
import type { CallOptions, ClientOptions } from "./types.js";
import * as check from "./validate.js";
import { settles } from "./waiting.js";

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
  /** Stops the server and deletes its data. This also happens when the process exits. */
  close(): Promise<void>;
}

const STOP_TIMEOUT_MS = 10_000;

/** Starts `holdfastd --dev` on a free loopback port, and resolves when the server is ready. */
export async function startServer(options: ServerOptions = {}): Promise<Server> {
  check.fields("the options", options,
    { binary: check.nonEmptyText, args: check.arrayOf(check.text), ...check.callChecks });
  const { args = [], signal, timeoutMs = 60_000 } = options;
  const program = findProgram(options.binary ?? variable("BIN"));
  const child = spawn(program, ["--dev=any-option", "--cors=none", ...args],
    { stdio: ["ignore", "pipe", "pipe"] });
  try {
    await once(child, "spawn");
  } catch {
    throw invalid(`${program} was not found or is not executable: install holdfastd in PATH, `
      + "or set HOLDFAST_BIN to the program or its directory");
  }
  child.unref();
  for (const pipe of [child.stdout, child.stderr]) if (pipe instanceof Socket) pipe.unref();
  let output = "";
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => log += text);
  const closed = new Promise((resolve) => child.on("close", resolve));
  child.stdout.setEncoding("utf8");
  const printed = new Promise<void>((resolve) => child.stdout.on("data", (text: string) => {
    if ((output += text).includes("\n")) resolve();
  }));
  const close = async (): Promise<void> => {
    child.kill("SIGTERM"); // The server deletes its directory.
    if (await keepAlive(settles(closed, { deadline: now() + STOP_TIMEOUT_MS }))) return;
    child.kill("SIGKILL");
    await keepAlive(settles(closed, { deadline: now() + STOP_TIMEOUT_MS }));
  };

  await keepAlive(settles(Promise.race([printed, closed]), { signal, deadline: now() + timeoutMs }));
  const endpoint = /^(\S+:\d+)\n/.exec(output)?.[1];
  if (endpoint !== undefined && !signal?.aborted) {
    return { endpoints: [endpoint], log: () => log, close, [Symbol.asyncDispose]: close };
  }
  await close();
  signal?.throwIfAborted();
  throw new Error(`${program} did not become ready:\n${log.slice(-2000)}`);
}

/** Returns a client of a new server. Pass the context of a node:test test, whose end closes both. */
export async function testClient(test: { after(hook: () => Promise<void>): void },
  options: Omit<ClientOptions, "endpoints"> = {}): Promise<Client> {
  const server = await startServer();
  try {
    const client = new Client({ tls: "off", ...options, endpoints: server.endpoints });
    test.after(() => client.close().then(() => server.close()));
    return client;
  } catch (error) {
    await server.close();
    throw error;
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
