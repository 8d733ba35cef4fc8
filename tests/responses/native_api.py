"""Scenarios for Holdfast's own API and /prometheus/sd."""
import base64

from generator import BYTES, HOUR_MS, KEYS, NAMES, NUMBERS, TEXTS, Generator

REQUESTS_PER_METHOD = 80
# These methods hash a password, delay a failure or copy the database.
SLOW_METHODS = ("logIn", "changePassword", "backup", "addMember", "promote", "replace", "transferLeadership")


def register(client, service, name, **fields):
    client.call("registry/register", service=service,
                instance={"id": name, "address": "127.0.0.1", "port": client.spare_port, "lease": 1, **fields})


def populate(client):
    for lease, name in enumerate(NAMES, 1):
        client.call("leases/grant", lease=lease, ttlMs=HOUR_MS)
        client.call("locks/acquire", acquire={"lock": name, "lease": lease, "mode": ("exclusive", "shared", "candidate")[lease - 1]})
        client.call("auth/change", action="addRole", name=name)
        client.call("auth/change", action="addUser", name=name)
        register(client, name, "a", tags=[name], zone=name, metadata=[{"key": "a", "value": "<é\"\\>"}])
    for key in KEYS:
        client.call("config/put", put={"key": key, "value": key, "lease": int(key == "b")})


def generated(document, service, client, random):
    generator = Generator(document, random, client.spare_port)
    paths = [path for path in generator.requests if path.startswith(f"/v1/{service}/")
             for _ in range(4 if path.endswith(SLOW_METHODS) else REQUESTS_PER_METHOD * (2 if service == "config" else 1))]
    random.shuffle(paths)
    paths.sort(key=lambda path: path.endswith("/addMember"))  # An absent member would make other requests wait.
    for number, path in enumerate(paths):
        if number % 150 == 0:
            populate(client)
        client.request("POST", path, generator.body(path))


def values(client, _):
    """Reads back every boundary value."""
    populate(client)
    for value in TEXTS + BYTES:
        client.call("config/put", put={"key": "a", "value": value})
        client.call("config/get", get={"range": {"key": "a"}})
        register(client, "a", "a", note=value, metadata=[{"key": "a", "value": value}])
        client.call("registry/resolve", service="a")
        for path in ("/v1/kv/a", "/v1/health/service/a", "/prometheus/sd?service=a"):
            client.request("GET", path)
    for number in NUMBERS:
        client.call("config/transact", transaction={"then": [{"put": {"key": "a", "replaceFlags": True, "flags": number}},
                                                             {"get": {"range": {"key": "a"}}}]})
    for query in ("", "service=a&service=b", "tag=b", "zone=c", "zone=a&zone=b", "port=metrics", "service", "service=%", "x=1"):
        client.request("GET", f"/prometheus/sd?{query}")


def large_lists(client, random):
    populate(client)
    for number in range(24):
        value = {"base64": base64.b64encode(random.randbytes(60_000)).decode()} if number % 2 else "é\"\n<text>" * 8000
        client.call("config/put", put={"key": f"large/{number}", "value": value})
    for number in range(300):
        register(client, "a", f"i{number}", metadata=[{"key": f"k{pair}", "value": "v" * 100} for pair in range(8)])
    everything, page = {"range": {"prefix": ""}}, {"page": {"limit": 2}}
    for method, request in [
            ("config/get", {"get": everything}), ("config/get", {"get": everything | {"limit": 7, "descending": True}}),
            ("config/get", {"get": everything | {"limit": 7, "sortBy": "modRevision", "keysOnly": True}}),
            ("config/changes", everything), ("config/changes", everything | {"limit": 5}), ("config/search", page | {"text": "1"}),
            ("registry/resolve", {"service": "a"}), ("registry/resolve", {"service": "a", "page": {"limit": 70}}),
            ("leases/show", {"lease": 1, "page": {"limit": 70}}), ("auth/show", page | {"subject": "roles"}),
            *((method, page) for method in ("config/browse", "registry/services", "locks/show", "locks/inspect", "leases/list"))]:
        for _ in range(50):
            if not (request := client.call(method, **request).field("next")):
                break
    for path in ("/prometheus/sd", "/v1/kv/?recurse", "/v1/kv/?keys", "/v1/health/service/a", "/v1/catalog/service/a?pretty",
                 "/v1/health/state/any", "/v1/", "/v1/openapi.json"):
        client.request("GET", path)
        client.request("HEAD", path)
    client.request("POST", "/v3/kv/range", {"key": "AA==", "range_end": "AA=="})
    client.stream("/v1/registry/watch", {"service": "a"}, b'"complete":true')
    watch = client.stream("/v1/config/watch", everything | {"options": {"previous": True}})
    client.call("config/delete", delete=everything)
    watch.read_until(b'"more":false')


def watches(client, random):
    """Reads each event before the next write, because a member may merge the events of several writes."""
    def combined(until, **watch):
        return client.stream("/v1/streams/watch", {"watches": [{"id": "w\"é", **watch}], "heartbeatMs": 60_000}, until)

    def read(streams, text):
        for stream in streams:
            stream.read_until(text)

    populate(client)
    keys = {"range": {"prefix": "a"}}
    for start in ({"startRevision": 1}, {"startRevision": 1, "seen": {"clusterId": 1}}):
        client.stream("/v1/config/watch", keys | start, b"a/b/c")
        combined(b"a/b/c", keys=keys | start)
    streams = [stream for watch in (keys, keys | {"options": {"previous": True}})
               for stream in (client.stream("/v1/config/watch", watch), combined(b"watching", keys=watch))]
    for value in [*TEXTS[:9], BYTES[1]]:
        client.call("config/put", put={"key": random.choice(KEYS[:5]), "value": value})
        read(streams, b'"entry"')
    revision = client.call("config/delete", delete=keys).field("revision")
    read(streams, b'"entry"')
    client.call("config/compact", firstRevision=revision)
    client.stream("/v1/config/watch", keys | {"startRevision": 1}, b"ended")
    combined(b"ended", keys=keys | {"startRevision": 1})

    complete = b'"complete":true'
    streams = [stream for watch in ({}, {"service": "a"}, {"service": "a", "routable": True, "linearizable": True})
               for stream in (client.stream("/v1/registry/watch", watch, complete), combined(complete, service=watch))]
    register(client, "a", "b")
    read(streams, complete)
    client.call("registry/setMaintenance", service="a", id="b", maintenance=True)
    read(streams, complete)

    combined(b"event: cluster", cluster={})
    locks = [combined(b"event: locks", locks=watch) for watch in ({}, {"lock": "a"}, {"lock": "a", "holdersOnly": True})]
    client.stream("/v1/streams/acquire", {"acquire": {"lock": "a", "lease": 3}}, b"ended")
    waiter = client.stream("/v1/streams/acquire", {"acquire": {"lock": "a", "lease": 2, "queue": True}, "heartbeatMs": 60_000}, b"queued")
    read(locks[:2], b"event: locks")
    client.call("leases/revoke", lease=1)
    read(locks, b"event: locks")
    read(streams, complete)
    waiter.read_until(b"the end of the stream")


def authentication(client, _):
    populate(client)
    client.call("auth/change", action="addUser", name="root", password="a password")
    client.call("auth/change", action="grantRoles", name="root", items=["root"])
    client.call("auth/change", action="grantRoles", name="a", items=["a"])
    client.call("auth/change", action="grantRights", name="a", rights=[{"kind": "keys", "read": True, "begin": "a", "end": "b"}])
    tokens = [client.call("auth/issueToken", user=user, ttlMs=HOUR_MS).field("token") for user in ("root", "a")]
    client.call("auth/change", action="enable")
    client.call("auth/logIn", user="root", password="a password")
    credentials = [*(f"Bearer {token}" for token in tokens), "Bearer x", "Basic !",
                   "Basic " + base64.b64encode(b"root:a password").decode()]
    for headers in ("", "X-Holdfast-Console: 1\r\n", f"X-Consul-Token: {tokens[1]}\r\n",
                    *(f"Authorization: {value}\r\n" for value in credentials)):
        for path, body in [("/v1/config/put", {"put": {"key": "a"}}), ("/v1/config/get", {"get": {"range": {"key": "a"}}}),
                           ("/v1/config/browse", {}), ("/v1/config/watch", {"range": {"key": "b"}}), ("/v1/registry/watch", {}),
                           ("/v1/locks/show", {}), ("/v1/auth/show", {}), ("/v3/kv/range", {"key": "YQ=="})]:
            client.request("POST", path, body, headers)
        for path in ("/v1/kv/?recurse", "/v1/catalog/services", "/prometheus/sd"):
            client.request("GET", path, headers=headers)
