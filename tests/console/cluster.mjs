// Clusters of real holdfastd processes on loopback.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  TIMEOUT_MS, eventually, killProcess, requiredVariable, reservePort, scratchDir, startProcess,
} from "./processes.mjs";

const program = (name) => join(requiredVariable("HOLDFAST_BIN"), name);

class Member {
  /** Whether the process is neither killed nor paused. */
  running = false;
  #cluster;
  #process;

  constructor(cluster, name, clientPort, peerPort) {
    this.#cluster = cluster;
    this.name = name;
    this.address = `127.0.0.1:${clientPort}`;
    this.peerAddress = `127.0.0.1:${peerPort}`;
    this.url = `http://${this.address}`;
  }

  /** Starts or restarts the member, and waits until it responds. It may not have a leader yet. */
  async start(extraOptions = []) {
    const { directory, members, options } = this.#cluster;
    this.#process = startProcess(program("holdfastd"), [
      ...["--name", this.name, "--data-dir", join(directory, this.name)],
      ...["--listen", this.address, "--peer-listen", this.peerAddress],
      ...["--cluster", members.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join(",")],
      ...options,
      ...extraOptions,
    ]);
    await this.waitForProbe("livez");
    this.running = true;
  }

  async waitForProbe(path) {
    await eventually(async () => {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const response = await fetch(`${this.url}/${path}`, { signal }).catch(() => undefined);
      await response?.text();
      assert.ok(response?.ok, `${this.name} fails /${path}. Its log:\n${this.#process.errors}`);
    });
  }

  async kill() {
    this.running = false;
    await killProcess(this.#process);
  }

  pause() {
    this.running = false;
    this.#process.kill("SIGSTOP");
  }

  resume() {
    this.#process.kill("SIGCONT");
    this.running = true;
  }

  async call(method, request = {}, { token = this.#cluster.root?.token } = {}) {
    const deadline = performance.now() + TIMEOUT_MS;
    for (;;) {
      const response = await fetch(`${this.url}/v1/${method}`, {
        method: "POST",
        headers: token ? { Authorization: `Bearer ${token}` } : {},
        body: JSON.stringify(request),
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const { status } = response;
      const body = await response.json();
      if (response.ok) return body;
      // Status 503 guarantees that the request had no effect, so even a write can be repeated.
      if (status !== 503 || performance.now() > deadline) {
        throw Object.assign(new Error(`${method}: ${body.error.message}`), { code: body.error.code, status });
      }
      await sleep(100);
    }
  }
}

class Cluster {
  members = [];
  directory = mkdtempSync(join(scratchDir, "cluster-"));
  /** The credentials that `call` and `cli` use once authentication is enabled. */
  root;

  constructor(options) {
    this.options = options;
  }

  get #running() {
    return this.members.filter((member) => member.running);
  }

  call(method, request, options) {
    return this.#running[0].call(method, request, options);
  }

  spawnCli(...args) {
    return startProcess(program("holdfast"), [
      ...["--endpoints", this.#running.map((member) => member.address).join(",")],
      ...["--timeout", `${TIMEOUT_MS}ms`],
      ...(this.root ? ["--token-file", join(this.directory, "root.token")] : []),
      ...args,
    ]);
  }

  async cli(...args) {
    const child = this.spawnCli(...args);
    child.stdin.end();
    const [status] = await once(child, "close", { signal: AbortSignal.timeout(2 * TIMEOUT_MS) });
    assert.equal(status, 0, `holdfast ${args.join(" ")}: ${child.errors}`);
    return child.output;
  }

  async addUser(user, permissions = []) {
    const password = "tulips in may";
    const passwordFile = join(this.directory, "password");
    writeFileSync(passwordFile, password, { mode: 0o600 });
    await this.cli("user", "add", user, "--password-file", passwordFile);
    if (user !== "root") await this.cli("role", "add", user);
    for (const permission of permissions) await this.cli("role", "grant", user, ...permission);
    await this.cli("user", "grant", user, user);
    const token = (await this.cli("user", "token", user, "--ttl", "1h")).trim();
    return { user, password, token };
  }

  async enableAuth() {
    const root = await this.addUser("root");
    writeFileSync(join(this.directory, "root.token"), root.token, { mode: 0o600 });
    await this.cli("auth", "enable");
    this.root = root;
    return root;
  }

  leader() {
    return eventually(async () => {
      const reports = await Promise.all(this.#running.map((member) => member.call("cluster/self")));
      const leaders = this.#running.filter((_, index) => reports[index].member.role === "leader");
      assert.equal(leaders.length, 1, "the cluster has no single leader");
      return leaders[0];
    });
  }

  async follower() {
    const leader = await this.leader();
    return this.#running.find((member) => member !== leader);
  }

  async stop() {
    await Promise.all(this.members.map((member) => member.kill()));
  }
}

export async function startCluster({ size = 1, options = [] } = {}) {
  const cluster = new Cluster(options);
  for (let number = 1; number <= size; number++) {
    cluster.members.push(new Member(cluster, `n${number}`, await reservePort(), await reservePort()));
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  await Promise.all(cluster.members.map((member) => member.waitForProbe("readyz")));
  return cluster;
}
