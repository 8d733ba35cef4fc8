// Serves requests, follows its settings, and ships orders while it is the leader of all copies.
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "holdfast";

/** @param {import("holdfast").Snapshot} snapshot */
function pauseMs(snapshot) {
  const pause = snapshot.getDurationMs("orders/pause", 100);
  if (pause === 0) throw new Error("orders/pause must be positive");
  return pause;
}

const [id, port, ...rest] = process.argv.slice(2);
if (!/^\d+$/.test(port) || rest.length > 0) {
  console.error("usage: orders.mjs ID PORT");
  process.exit(2);
}
const stop = new AbortController();
process.on("SIGTERM", () => stop.abort());
const server = createServer((socket) => socket.on("error", console.error).end(`${id}\n`).destroySoon());
await once(server.listen(Number(port), "127.0.0.1"), "listening");

const client = new Client();
const settings = await client.follow("orders/", { validate: pauseMs });
const registration = await client.register("orders", { id, address: "127.0.0.1", port: Number(port) });
console.log(`${id} is ready`);

/** @param {import("holdfast").Leadership} leadership */
async function ship(leadership) {
  const { token, signal } = leadership;
  while (!signal.aborted) {
    await leadership.transact([{ put: "shipped", value: String(token) }], { signal });
    console.log(`${id} ships an order with token ${token}`);
    await sleep(settings.value, undefined, { signal });
  }
}

await client.lead("shipping", ship, { value: id, ttlMs: 2000, signal: stop.signal }).catch((error) => {
  if (!stop.signal.aborted) throw error;
});
await registration.drain(3000);
server.close();
await client.close();
