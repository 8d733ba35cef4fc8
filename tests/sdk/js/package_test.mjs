// The packed file as a project outside the checkout uses it.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { APP, describeWithMember, run, temporaryDirectory } from "./fixtures.mjs";

const PACKAGE = join(APP, "../package");
const TOOLS = join(APP, "../tools/node_modules");
const README_OUTPUT = [
  /^\d+n true 4\n8081\n$/, /^reporting\nran\n$/, /^deployed\n$/, /^jobs\/1 queued\n$/, /^paid\n$/,
  /\bpass 1\n/,
];

const COMMONJS_PROGRAM = `
  const { Client, RejectedError } = require("holdfast");
  const { startServer } = require("holdfast/testing");
  import("holdfast").then(async (imported) => {
    const client = new Client();
    await client.put("loader", "require");
    const { text } = await client.get("loader");
    console.log(text, imported.RejectedError === RejectedError, typeof startServer);
    await client.close();
  });`;

const TYPE_CHECKS = `
  import { Client, type Settings } from "holdfast";
  export async function check(client: Client): Promise<bigint> {
    // @ts-expect-error A revision is a bigint.
    await client.put("key", "value", { expected: 1 });
    // @ts-expect-error The key may be missing.
    console.log((await client.get("key")).text);
    const settings = await client.follow("", { validate: async () => 1, onChange: (_, n) => n.toFixed() });
    // @ts-expect-error The value has the type that validate returns.
    console.log(settings.value.length);
    const untyped: Settings = settings;
    return client.withLock("lock", async (lock) => lock.token);
  }`;

async function createProject(test) {
  const project = temporaryDirectory(test);
  const packed = join(PACKAGE, readdirSync(PACKAGE).find((name) => name.endsWith(".tgz")));
  writeFileSync(join(project, "package.json"), "{}");
  await run("npm", ["install", "--offline", "--no-audit", "--no-update-notifier", packed], { cwd: project });
  return project;
}

describeWithMember("package", (member) => {
  const runNode = async (cwd, file) => {
    const env = { HOLDFAST_ENDPOINTS: member.endpoint, HOLDFAST_TIMEOUT: "60s" };
    return (await run(process.execPath, [file], { cwd, env })).stdout;
  };

  it("has no dependencies, and require() and import load the same classes", async (test) => {
    const project = await createProject(test);
    const list = (path) => readdirSync(join(project, path)).filter((name) => !name.startsWith("."));
    assert.deepEqual(list("node_modules"), ["holdfast"]);
    assert.deepEqual(list("node_modules/holdfast").sort(), ["LICENSE", "README.md", "dist", "package.json"]);
    const licence = readFileSync(join(project, "node_modules/holdfast/LICENSE"), "utf8");
    assert.equal(licence, readFileSync(join(APP, "LICENSE"), "utf8"), "the repository's licence");
    writeFileSync(join(project, "main.cjs"), COMMONJS_PROGRAM);
    assert.equal(await runNode(project, "main.cjs"), "require true function\n");
  });

  it("the README's commands install the SDK from a git URL", async (test) => {
    const [origin, clone, project] = Array.from({ length: 3 }, () => temporaryDirectory(test));
    for (const name of readdirSync(PACKAGE).filter((name) => !/^(dist|node_modules|.*\.tgz)$/.test(name))) {
      cpSync(join(PACKAGE, name), join(origin, "client/js", name), { recursive: true });
    }
    writeFileSync(join(project, "package.json"), "{}");
    const [, commands] = readFileSync(join(PACKAGE, "README.md"), "utf8").match(/^```sh\n(.*?)^```/ms);
    const script = `
      git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m SDK
      ${commands.replace(/URL|CLONE|PROJECT/g, '"$$$&"')}`;
    const env = {
      URL: `file://${origin}`, CLONE: clone, PROJECT: project, GIT_CONFIG_GLOBAL: "/dev/null",
      npm_config_prefer_offline: "true", npm_config_audit: "false", npm_config_update_notifier: "false",
    };
    await run("sh", ["-ec", script], { cwd: origin, env });
    writeFileSync(join(project, "main.cjs"), COMMONJS_PROGRAM);
    assert.equal(await runNode(project, "main.cjs"), "require true function\n");
  });

  it("bundlers receive ES modules, which need no require()", async (test) => {
    const cwd = await createProject(test);
    const source = `
      import * as sdk from "holdfast";
      import * as testing from "holdfast/testing";
      const client = new sdk.Client({ endpoints: "${member.endpoint}", timeoutMs: 60_000 });
      await testing.loseLock(await client.lock("bundled"));
      await client.close();
      console.log("default" in sdk, "default" in testing); // Only CommonJS modules have this export.`;
    const args = ["--conditions=module", "--input-type=module", "--eval", source];
    assert.equal((await run(process.execPath, args, { cwd })).stdout, "false false\n");
  });

  it("the README's code passes tsc --strict and runs", async (test) => {
    const project = await createProject(test);
    mkdirSync(join(project, "node_modules/@types"));
    symlinkSync(join(TOOLS, "@types/node"), join(project, "node_modules/@types/node"));
    const readme = readFileSync(join(project, "node_modules/holdfast/README.md"), "utf8");
    assert.ok(readme.includes(readdirSync(PACKAGE).find((name) => name.endsWith(".tgz"))), "the file name");
    const blocks = [...readme.matchAll(/^```ts\n(.*?)^```/gms)].map(([, code]) => code);
    assert.equal(blocks.length, README_OUTPUT.length);

    const files = blocks.map((code, index) => {
      writeFileSync(join(project, `readme${index}.mts`), code.replace("127.0.0.1:2379", member.endpoint));
      return `readme${index}.mts`;
    });
    writeFileSync(join(project, "types.cts"), TYPE_CHECKS);
    const options = ["--strict", "--module", "nodenext", "--target", "es2025", "--lib", "es2025"];
    await run(join(TOOLS, ".bin/tsc"), [...options, ...files, "types.cts"], { cwd: project });
    for (const [index, expected] of README_OUTPUT.entries()) {
      assert.match(await runNode(project, `readme${index}.mjs`), expected);
    }
  });
});
