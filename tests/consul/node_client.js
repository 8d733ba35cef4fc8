// Uses npm's `consul` package against the server at HOST:PORT, with keys and services named NAME.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const Consul = require("consul");

async function main(endpoint, name) {
  const [host, port] = endpoint.split(":");
  const consul = new Consul({ host, port: Number(port) });
  const key = `${name}/a b`;

  assert.equal(await consul.kv.get(key), undefined);
  await consul.kv.set({ key, value: "one", flags: 7 });
  const watch = consul.watch({ method: consul.kv.get, options: { key } });
  const [first] = await once(watch, "change");
  assert.deepEqual([first.Key, first.Value, first.Flags], [key, "one", 7]);

  const session = (await consul.session.create({ ttl: "60s", lockdelay: "0s" })).ID;
  const changed = once(watch, "change");
  assert.equal(await consul.kv.set({ key, value: "two", acquire: session }), true);
  assert.equal((await changed)[0].Session, session);
  watch.end();
  assert.equal((await consul.session.renew(session))[0].TTL, "60s");
  await consul.session.destroy(session);

  const { Results } = await consul.transaction.create([{ KV: { Verb: "get", Key: key } }]);
  assert.equal(Results[0].KV.Value, btoa("two"));

  const id = `${name}/1`;
  await consul.agent.service.register({ name, id, port: 80, tags: ["blue"], check: { ttl: "10m" } });
  assert.deepEqual(await consul.health.service({ service: name, passing: true }), []);
  await consul.agent.check.pass(`service:${id}`);
  assert.equal((await consul.health.service({ service: name, passing: true }))[0].Service.ID, id);
  await consul.agent.service.deregister(id);
  assert.deepEqual(await consul.catalog.service.nodes(name), []);
  console.log("done");
}

main(...process.argv.slice(2));
