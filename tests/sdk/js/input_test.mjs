// Bad arguments, TLS modes, and secret and certificate files as people save them.
import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { Client } from "holdfast";
import { startServer } from "holdfast/testing";
import { connect, describeWithMember, run, serve, temporaryDirectory } from "./fixtures.mjs";

const invalid = (message) => ({ name: "RejectedError", code: "invalid_argument", message });
const asSavedOnWindows = (text) => `\uFEFF${text.replaceAll("\n", "\r\n")}`;

describeWithMember("input", (member) => {
  it("a bad argument rejects the call with a message that names it", async (test) => {
    const client = member.connect(test);
    const cases = [
      [() => client.put("key", 4), /value must be a string or a Uint8Array, not 4/],
      [() => client.put("key", "value", { expected: 4 }), /expected must be a bigint/],
      [() => client.put("\uD800", "value"), /unpaired surrogate/],
      [() => client.get("key", AbortSignal.abort()), /pass \{ signal \}/],
      [() => client.lock("lock", { ttl: 10 }), /unknown field "ttl".*ttlMs/],
      [() => client.lock("lock", { ttlMs: 10 }), /ttlMs must be .*milliseconds from 100/],
      [() => client.lock("lock", { waitMs: NaN }), /waitMs .* not NaN/],
      [() => client.withLock("lock", { ttlMs: 1000 }, () => {}), /must be a function/],
      [() => client.transact({ then: [{ key: "key", value: "value" }] }), /then\[0\] must be \{ put/],
      [() => client.register("web", { id: "one", address: "::1", port: "80" }), /port must be an integer/],
      [() => client.register("web", { id: "one", address: "::", port: 80 }), /wildcard address/],
      [() => client.register("web", { id: "one", address: "0.0.0.0", port: 80 }), /wildcard address/],
      [() => startServer({ binary: "/missing/holdfastd" }), /\/missing\/holdfastd was not found/],
    ];
    for (const [call, message] of cases) await assert.rejects(call, invalid(message));
    assert.throws(() => new Client("127.0.0.1:2379"), invalid(/such as \{ endpoints/));
  });

  it("fractional durations are exact, and must come to whole milliseconds", async (test) => {
    const valid = { "1.1s": 1100, "1.005": 1005, "0.5m1.500000000000s": 31_500, "0.0000003125d": 27 };
    const texts = [...Object.keys(valid), "0.5ms", "1.00000000000000000001s", ".5s", "1.s", "1.2.3s"];
    const client = member.connect(test, { logger: { warn() {} } });
    await client.transact({ then: texts.map((value) => ({ put: `durations/${value}`, value })) });
    const settings = await client.follow("durations/");
    for (const text of texts) assert.equal(settings.getDurationMs(`durations/${text}`), valid[text], text);
  });

  it("a timeout above the limit of setTimeout() does not fire early", async (test) => {
    const days = { timeoutMs: 2 ** 32 };
    await member.connect(test, days).withLock("long", () => {}, { waitMs: 2 ** 32 });
  });

  it("a view of a larger buffer is written byte for byte", async (test) => {
    const client = member.connect(test);
    const view = Uint8Array.of(1, 0xff, 0, 0xfe, 2).subarray(1, 4);
    await client.put(view, view);
    const { keyBytes, value } = await client.get(view);
    assert.deepEqual([...keyBytes, ...value], [...view, ...view]);
  });

  it("a token file may have a byte order mark and CRLF, and UTF-16 is named as the problem", async (test) => {
    const tokenFile = join(temporaryDirectory(test), "token");
    const endpoints = await serve(test, (request, response) => {
      const error = { code: "permission_denied", message: request.headers.authorization };
      response.writeHead(403).end(JSON.stringify({ error }));
    });
    writeFileSync(tokenFile, asSavedOnWindows("abc.def\n"));
    await assert.rejects(connect(test, endpoints, { tokenFile }).get("key"), { message: "Bearer abc.def" });
    writeFileSync(tokenFile, asSavedOnWindows("abc.def\n"), "utf16le");
    assert.throws(() => new Client({ tokenFile }), invalid(/not UTF-8/));
  });

  it("optional TLS reaches a plaintext member, and required TLS does not", async (test) => {
    assert.equal(await member.connect(test, { tls: "optional" }).get("missing"), undefined);
    const get = member.connect(test, { tls: "required" }).get("missing", { timeoutMs: 500 });
    await assert.rejects(get, { code: "unavailable" });
  });

  it("optional TLS uses a member's TLS, and an untrusted certificate causes no fallback", async (test) => {
    const start = async (mode) => {
      const server = await startServer({ args: ["--auto-tls", "--tls", mode] });
      test.after(() => server.close());
      return server.endpoints;
    };
    const trusting = connect(test, await start("required"), { tls: "optional", autoTls: true });
    assert.equal(await trusting.get("missing"), undefined);
    const verifying = connect(test, await start("optional"), { tls: "optional" });
    await assert.rejects(verifying.get("missing", { timeoutMs: 1000 }), { code: "unavailable" });
  });

  it("a self-signed certificate is accepted only with autoTls", async (test) => {
    const server = await startServer({ args: ["--auto-tls"] });
    test.after(() => server.close());
    assert.equal(await connect(test, server.endpoints, { autoTls: true }).get("missing"), undefined);
    const get = connect(test, server.endpoints, { tls: "required" }).get("missing", { timeoutMs: 500 });
    await assert.rejects(get, { code: "unavailable" });
  });

  it("PEM files may have a byte order mark and CRLF, and an encrypted key is reported", async (test) => {
    const directory = temporaryDirectory(test);
    for (const kind of ["member", "client"]) {
      await run(join(process.env.HOLDFAST_BIN, "holdfast"), ["cert", kind, kind, "--dir", directory]);
    }
    const args = ["--name", "member", "--certs", join(directory, "member"), "--require-client-cert"];
    const server = await startServer({ args });
    test.after(() => server.close());
    const certs = join(directory, "client");
    const save = (name, text) => writeFileSync(join(certs, name), asSavedOnWindows(text));
    const key = createPrivateKey(readFileSync(join(certs, "key.pem")));
    for (const name of ["ca.pem", "cert.pem"]) save(name, readFileSync(join(certs, name), "utf8"));
    for (const type of ["pkcs8", "sec1"]) {
      save("key.pem", key.export({ type, format: "pem" }));
      assert.equal(await connect(test, server.endpoints, { certs }).get("missing"), undefined);
    }
    const encryption = { cipher: "aes-128-cbc", passphrase: "secret" };
    save("key.pem", key.export({ type: "pkcs8", format: "pem", ...encryption }));
    assert.throws(() => new Client({ certs }), invalid(/key\.pem .* encrypted/));
  });
});
