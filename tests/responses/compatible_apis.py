"""Scenarios for Consul's API and etcd's JSON gateway."""
import base64
import urllib.parse

from generator import DOCUMENTS, KEYS, NAMES, NUMBERS, TEXTS, WRONG_TYPES

CONSUL_READS = """agent/services agent/service/{} agent/checks agent/self agent/members catalog/services catalog/service/{} catalog/nodes
    catalog/node/{} catalog/datacenters health/service/{} health/checks/{} health/node/{} health/state/any health/state/critical
    status/leader status/peers operator/raft/configuration event/list session/list session/info/{} acl/tokens""".split()
CONSUL_CHANGES = """agent/service/deregister/{} agent/service/maintenance/{}?enable=true agent/service/maintenance/{}?enable=false
    agent/check/pass/service:{}?note=%3C%22 agent/check/warn/service:{} agent/check/fail/service:{} session/renew/{}""".split()
CONSUL_QUERIES = ["", "", "", "pretty", "stale", "consistent", "stale&consistent", "passing", "tag=a", "dc=x", "index=x",
                  "index=1&wait=1ms", "wait=x", "filter=%28", "filter=Service.ID%3D%3Da"]


def encoded(text):
    return base64.b64encode(text.encode(errors="replace")).decode()


def sometimes_damaged(random, body):
    """Leaves addresses and durations unchanged."""
    names = [name for name in body if name not in ("Address", "Port", "TTL", "ID")]
    if not names or random.random() < 0.8:
        return body
    if random.random() < 0.2:
        return random.choice(DOCUMENTS)
    return body | {random.choice([*names, "unknown"]): random.choice(random.choice([WRONG_TYPES, NUMBERS, TEXTS]))}


def consul(client, random):
    def send(verb, path, subject="", query="", body=b""):
        url = "/v1/" + path.format(urllib.parse.quote(subject)) + (f"?{query}" if query else "")
        return client.request(verb, url, body, label=f"{verb} /v1/{path}")

    choice = random.choice
    session = send("PUT", "session/create", body={"Name": "<é>", "TTL": "1h", "LockDelay": "0s"}).field("ID", "")
    for _ in range(100):
        service = {"ID": choice(NAMES), "Address": "127.0.0.1", "Port": client.spare_port, "Tags": [choice(NAMES)],
                   "Meta": {"a": choice(TEXTS)}}
        send("PUT", "agent/service/register", body=sometimes_damaged(random, service | {"Name": choice(NAMES), "Check": {"TTL": "1h"}}))
        send("PUT", "catalog/register", body=sometimes_damaged(
            random, {"Node": choice(NAMES), "Address": "127.0.0.1", "Service": service | {"Service": choice(NAMES)}}))
        send("PUT", choice(CONSUL_CHANGES), choice(NAMES))
        send(choice(["PUT", "PUT", "PUT", "DELETE"]), "kv/{}", choice(KEYS),
             choice(["", "", "cas=0", "cas=x", f"flags={2**64 - 1}", f"acquire={session}", f"release={session}"]), random.randbytes(5))
        send("PUT", "txn", body=[{"KV": {"Verb": choice(["set", "get", "get-tree", "cas", "delete", "check-not-exists", "x"]),
                                         "Key": choice(KEYS), "Value": encoded(choice(TEXTS))}} for _ in range(choice([1, 2]))])
        send("GET", "kv/{}", choice(KEYS), choice(["", "raw", "recurse", "recurse&pretty", "keys", "keys&separator=/"]))
        for path in random.sample(CONSUL_READS, 4):
            send("GET", path, choice(NAMES), choice(CONSUL_QUERIES))
    for verb, path in (("GET", "info"), ("PUT", "renew"), ("PUT", "destroy"), ("GET", "info")):
        send(verb, f"session/{path}/{{}}", session)
    send("PUT", "catalog/deregister", body={"Node": "a"})


def etcd(client, random):
    choice = random.choice
    watch = client.stream("/v3/watch", {"create_request": {"key": encoded("a"), "prev_kv": True}})
    for text in TEXTS:
        client.request("POST", "/v3/kv/put", {"key": encoded("a"), "value": encoded(text)})
        watch.read_until(b"events")
    watch.close()
    for _ in range(600):
        key, lease = {"key": encoded(choice(KEYS))}, {"ID": choice([1, "2"])}
        keys = key | choice([{}, {"range_end": "AA=="}, {"rangeEnd": encoded("b")}])
        put = key | {"value": encoded(choice(TEXTS)), "prev_kv": choice([True, False]), "lease": choice([0, 0, 1])}
        get = keys | choice([{}, {"limit": 2}, {"keys_only": True}, {"count_only": True}, {"revision": "9"}, {"sort_order": "DESCEND"}])
        transaction = {"compare": [key | {"target": "VERSION", "result": "GREATER", "version": 1}],
                       "success": [{"request_range": get}], "failure": [{"request_put": put}]}
        method, body = choice(3 * [("kv/put", put), ("kv/range", get), ("kv/txn", transaction)] + [
            ("kv/deleterange", keys | {"prev_kv": True}), ("lease/grant", lease | {"TTL": 3600}), ("lease/revoke", lease),
            ("lease/keepalive", lease), ("lease/timetolive", lease | {"keys": True}), ("election/leader", {"name": "eA=="}),
            (choice(["lease/leases", "cluster/member/list", "maintenance/alarm", "auth/status", "auth/role/list", "unknown"]), {})])
        client.request("POST", f"/{choice(['v3', 'v3', 'v3beta'])}/{method}", sometimes_damaged(random, body), label=f"POST /v3/{method}")
