// The connections that a client opens, and what their TLS handshakes offer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { connect as dial, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connectToFake, reject } from "./fake_member.mjs";
import { connect, LIMIT_MS, LONG_TTL_MS, run, temporaryDirectory } from "./fixtures.mjs";

const NO_KEYS = { revision: 1, epoch: 1, entries: [] };

async function listen(test, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  test.after(() => server.close());
  return server.address().port;
}

describe("connections", { timeout: LIMIT_MS }, () => {
  it("a call continues on the connection of a successful probe", async (test) => {
    let probed;
    const { client } = await connectToFake(test, {
      "leases/keepAlive": (_, { socket }) => void (probed ??= socket),
      "config/get": (_, response) =>
        (response.socket === probed ? NO_KEYS : reject(response, 503, "unavailable")),
    });
    assert.equal(await client.get("key"), undefined);
  });

  it("a handshake offers the protocol of holders only while a lock is held", async (test) => {
    const directory = temporaryDirectory(test);
    const args = ["cert", "member", "n1", "127.0.0.1", "--dir", directory];
    await run(join(process.env.HOLDFAST_BIN, "holdfast"), args);
    const [ca, cert, key] = ["ca", "cert", "key"].map((name) => join(directory, "n1", `${name}.pem`));
    const body = JSON.stringify({ ...NO_KEYS, lease: 1, ttlMs: LONG_TTL_MS, featureLevel: 14, token: 1 });
    const port = await listen(test, createServer({ cert: readFileSync(cert), key: readFileSync(key) },
      (_, response) => response.writeHead(200, { connection: "close" }).end(body)));
    let hello;
    const proxyPort = await listen(test, createTcpServer((socket) => {
      const member = dial(port, "127.0.0.1").on("error", () => socket.destroy());
      socket.once("data", (data) => { hello = data; }).on("error", () => member.destroy());
      socket.pipe(member).pipe(socket);
    }));

    const client = connect(test, `127.0.0.1:${proxyPort}`, { ca });
    const offers = (text) => client.get("key").then(() => hello.includes(text));
    assert.equal(await offers("holdfast-holder"), false);
    const lock = await client.lock("a");
    assert.equal(await offers("\x08http/1.1\x0fholdfast-holder"), true);
    await lock.release();
    assert.equal(await offers("holdfast-holder"), false);
    await client.close();
  });
});
