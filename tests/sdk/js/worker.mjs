// A node:cluster worker of services_test.mjs. Each message is a health to report, or "leave".
import { once } from "node:events";
import { createServer } from "node:http";
import { Client } from "holdfast";

// All workers of a cluster receive the same free port.
const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const { address, port } = server.address();
const options = { id: "one", address, port, shared: true, ttlMs: 120_000 };
const registration = await new Client().register("workers", options);
process.on("message", async (command) => {
  await (command === "leave" ? registration.deregister() : registration.setHealth(command));
  process.send("done");
});
process.send("done");
