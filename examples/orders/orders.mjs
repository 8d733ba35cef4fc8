// Registers an instance, follows its settings, and takes turns with the other copies at shipping orders.
import { setTimeout as sleep } from "node:timers/promises";
import { Client, HoldfastError } from "holdfast";

async function shipBatch(id, lock, settings) {
  const batch = settings.getInt("orders/batch", 3);
  const pauseMs = settings.getDurationMs("orders/pause", 100);
  for (let order = 1; order <= batch; order++) {
    if (!lock.isSafe()) return; // withLock() then rejects with LockLostError.
    console.log(`${id} ships order ${order} of ${batch} with token ${lock.token}`);
    await sleep(pauseMs);
  }
  await lock.transact([{ put: "shipped", value: String(lock.token) }]);
}

async function serve(id, port) {
  const client = new Client();
  await client.register("orders", { id, address: "127.0.0.1", port });
  const settings = await client.follow("orders/");
  console.log(`${id} is ready`);
  for (;;) {
    let wasGranted = false;
    const work = (lock) => {
      wasGranted = true;
      return shipBatch(id, lock, settings.snapshot());
    };
    try {
      await client.withLock("shipping", work, { ttlMs: 2000 });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      console.error(`${id}: ${error.message}`);
      if (!wasGranted) await sleep(1000);
    }
  }
}

const [id, port, ...rest] = process.argv.slice(2);
if (!/^\d+$/.test(port) || rest.length > 0) {
  console.error("usage: orders.mjs ID PORT");
  process.exit(2);
}
try {
  await serve(id, Number(port));
} catch (error) {
  console.error(`orders: ${error.message}`);
  process.exitCode = 1;
}
