// Holders, waiters and deadlocks for the tests of the view of locks.
import assert from "node:assert/strict";
import { eventually } from "./harness.mjs";

const TTL_MS = 3_600_000;

export function lockFixtures(cluster) {
  const grant = async (ttlMs = TTL_MS) => (await cluster.call("leases/grant", { ttlMs })).lease;
  const show = async (lock) => (await cluster.call("locks/show", { lock })).locks[0];
  const release = ({ lock, token }) => cluster.call("locks/release", { lock, token });

  async function hold(lock, owner, fields = {}) {
    const lease = fields.lease ?? (await grant());
    const { token } = await cluster.call("locks/acquire", { acquire: { lock, owner, lease, ...fields } });
    return { lock, lease, token };
  }

  /** Returns when the request is queued. Closing the connection leaves the request in the queue. */
  async function enqueue(lock, owner, fields = {}) {
    const lease = await grant();
    const connection = new AbortController();
    const body = JSON.stringify({ acquire: { lock, owner, lease, queue: true, ...fields } });
    await fetch(`${cluster.members[0].url}/v1/streams/acquire`, {
      method: "POST",
      body,
      signal: connection.signal,
    });
    await eventually(async () =>
      assert.ok((await show(lock)).queue.some((waiter) => waiter.lease === lease)),
    );
    connection.abort();
    return { lock, lease };
  }

  /** Each program holds its own lock, and waits for the lock of the next program. */
  async function deadlock(programs) {
    const holds = [];
    for (const { lock, owner } of programs) holds.push(await hold(lock, owner));
    for (const [index, { owner, waitsAs = owner }] of programs.entries()) {
      await enqueue(programs[(index + 1) % programs.length].lock, waitsAs, { around: [holds[index].lease] });
    }
    return holds;
  }

  return { grant, show, release, hold, enqueue, deadlock };
}
