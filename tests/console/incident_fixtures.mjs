// Lost instances, and the locks of Consul's and etcd's clients.
import assert from "node:assert/strict";
import { eventually } from "./harness.mjs";

export function incidentFixtures(cluster) {
  const grant = async (ttlMs = 3_600_000) => (await cluster.call("leases/grant", { ttlMs })).lease;

  /** Returns the instance's lease. */
  async function register(service, id, fields = {}) {
    const instance = {
      id,
      address: "127.0.0.1",
      port: 8080,
      lease: fields.lease ?? (await grant()),
      ...fields,
    };
    await cluster.call("registry/register", { service, instance });
    return instance.lease;
  }

  /** Registers each [service, id], and returns when their lease has expired. */
  async function lose(...instances) {
    // On a loaded machine, the lease can expire before the last registration.
    await eventually(async () => {
      const lease = await grant(1000);
      for (const [service, id] of instances) await register(service, id, { lease });
    });
    await eventually(async () => {
      for (const [service, id] of instances) {
        assert.deepEqual((await cluster.call("registry/resolve", { service, filter: { id } })).instances, []);
      }
    });
  }

  async function consul(path, body) {
    const response = await fetch(`${cluster.members[0].url}/v1/${path}`, {
      method: "PUT",
      headers: cluster.root ? { "X-Consul-Token": cluster.root.token } : {},
      body: typeof body === "string" ? body : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${text}`);
    return text && JSON.parse(text);
  }

  /** Returns the ID of the session. */
  async function holdConsulLock(key, sessionName) {
    const { ID } = await consul("session/create", { Name: sessionName, TTL: "1h", LockDelay: "0s" });
    assert.equal(await consul(`kv/${key}?acquire=${ID}`, "held"), true);
    return ID;
  }

  /** Writes the key with which etcd's clients join the queue of a lock. */
  async function joinEtcdLock(name) {
    const lease = await grant();
    const key = `${name}/${BigInt(lease).toString(16)}`;
    await cluster.call("config/put", { put: { key, lease } });
    return { key, lease, id: BigInt(lease).toString(16).padStart(16, "0") };
  }

  return { grant, register, lose, consul, holdConsulLock, joinEtcdLock };
}
