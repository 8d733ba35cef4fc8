"""The loads of interference.py. Each function prepares a member and returns one round of its load."""
import base64
import contextlib
import itertools
import selectors
import socket
from typing import Callable

from clusters import Failed
from member import TIMEOUT_SECONDS, Json, Member, receive

Round = Callable[[], object]
Scale = Callable[[int], int]  # reduces a size for a quick run


def read_until(links: list[socket.socket], marker: bytes) -> None:
    """Reads from every connection until it has sent the marker."""
    tails = dict.fromkeys(links, b"")
    with selectors.DefaultSelector() as selector:
        for link in links:
            selector.register(link, selectors.EVENT_READ, link)
        while selector.get_map():
            ready = selector.select(TIMEOUT_SECONDS)
            if not ready:
                raise Failed(f"{len(selector.get_map())} watchers did not receive {marker!r}")
            for key, _ in ready:
                text = tails[key.data] + receive(key.data)
                tails[key.data] = text[-len(marker):]
                if marker in text:
                    selector.unregister(key.data)


def mass_expiry(member: Member, scale: Scale) -> Round:
    def expire() -> None:
        lease = member.post("leases/grant", {"ttlMs": 600_000})["lease"]
        member.register("web", scale(1000), pairs=4, lease=lease)
        with contextlib.ExitStack() as stack:
            links = [stack.enter_context(member.send("/v1/registry/watch", {"service": "web"})) for _ in range(scale(150))]
            read_until(links, b'"complete":true')
            member.post("leases/revoke", {"lease": lease})
            read_until(links, b'"complete":true')
    return expire


def large_values(member: Member, scale: Scale) -> Round:
    native = [member.send("/v1/config/watch", {"range": {"key": "large"}}) for _ in range(scale(75))]
    gateway = [member.send("/v3/watch", {"create_request": {"key": base64.b64encode(b"large").decode()}}) for _ in native]
    read_until(native, b"event: started")
    read_until(gateway, b'"created":true')

    def put() -> None:
        member.post("config/put", {"put": {"key": "large", "value": "v" * 1_000_000}})
        read_until(native, b'"nextRevision"')
        read_until(gateway, b"]}}\n")
    return put


def add_roles(member: Member, count: int, rights: int, kinds: list[str]) -> list[str]:
    """Role rN may read the names under teamN/app0/, teamN/app1/ and so on."""
    def permissions(role: int) -> list[Json]:
        return [{"kind": kinds[app % len(kinds)], "read": True, "begin": f"team{role}/app{app}/", "end": f"team{role}/app{app}0"}
                for app in range(rights)]
    member.post_all("auth/change", ({"action": "addRole", "name": f"r{role}"} for role in range(count)))
    member.post_all("auth/change", ({"action": "grantRights", "name": f"r{role}", "rights": permissions(role)} for role in range(count)))
    return [f"r{role}" for role in range(count)]


def denials(member: Member, scale: Scale) -> Round:
    roles, users = add_roles(member, 100, 20, ["keys"]), range(scale(9000))
    member.post_all("auth/change", ({"action": "addUser", "name": f"u{user}"} for user in users))
    member.post_all("auth/change", ({"action": "grantRoles", "name": f"u{user}", "items": roles[user % 90:][:10]} for user in users))
    token = member.issue_token("u0")
    member.enable_authentication()
    return lambda: member.post("config/get", {"get": {"range": {"key": "secret"}}}, token, status=403)


def filtered_lists(member: Member, scale: Scale) -> Round:
    roles = add_roles(member, scale(256), 256, ["services", "locks"])
    member.post("auth/change", {"action": "addUser", "name": "reader"})
    member.post("auth/change", {"action": "grantRoles", "name": "reader", "items": roles})
    names = [f"team{number % 300}/app{number // 300}/x" for number in range(scale(10_000))]
    member.post_all("registry/register", (
        {"service": name, "withoutLease": True, "instance": {"id": "i", "address": "127.0.0.1", "port": 1}} for name in names))
    member.grant_leases(1)
    member.acquire((name, 1) for name in names)
    token = member.issue_token("reader")
    member.enable_authentication()

    def read() -> None:
        for method in ("registry/services", "locks/show"):
            member.post(method, {}, token)
    return read


def one_lock(member: Member, scale: Scale) -> Round:
    count, holders = scale(100_000), scale(10_000)
    member.grant_leases(2 * holders)
    member.acquire((f"job/{number}", 1 + number % holders) for number in range(count))
    member.enqueue([(f"job/{number}", 1 + holders + number % holders) for number in range(count)])
    return lambda: member.run("locks", "job/0")


def tokens(member: Member, scale: Scale) -> Round:
    member.post("auth/change", {"action": "addUser", "name": "robot"})
    member.post_all("auth/issueToken", ({"user": "robot", "ttlMs": 3_600_000} for _ in range(scale(90_000))))
    return lambda: member.post("auth/issueToken", {"user": "robot", "ttlMs": 1000})


def lock_timeouts(member: Member, scale: Scale) -> Round:
    count = scale(10_000)
    member.grant_leases(1 + count)
    member.acquire([("busy", 1)])
    member.enqueue([("busy", 2 + waiter) for waiter in range(count)])
    return lambda: member.run("lock", "busy", "--wait", "10ms", "--", "true", succeeds=False)


def fill(member: Member, scale: Scale) -> None:
    count = scale(100_000)
    member.register("web", scale(10_000), pairs=16)
    member.grant_leases(count)
    member.acquire((f"job/{number}", 1 + number) for number in range(count))


def pages(member: Member, scale: Scale) -> Round:
    fill(member, scale)

    def read() -> None:
        member.read_pages("registry/resolve", {"service": "web"})
        member.read_pages("leases/list", {})
        member.read_pages("locks/show", {})
        for words in (["resolve", "web"], ["lease", "list"], ["locks"]):
            member.run(*words)
    return read


def usage(member: Member, scale: Scale) -> Round:
    fill(member, scale)
    member.post_all("config/put", ({"put": {"key": f"app/{key % 1000}/{key}", "value": "v"}} for key in range(scale(200_000))))
    return lambda: member.run("usage")


def prometheus(member: Member, scale: Scale) -> Round:
    member.register("web", scale(10_000), pairs=16)
    notes = itertools.count()

    def scrape() -> None:
        member.post("registry/mark", {"service": "web", "id": "i-000000", "note": str(next(notes))})
        if member.request("/prometheus/sd")[0] != 200:
            raise Failed("/prometheus/sd failed")
    return scrape


def empty_objects(member: Member, scale: Scale) -> Round:
    body = b'{"transaction":{"then":[' + b",".join([b"{}"] * scale(140_000)) + b"]}}"

    def send() -> None:
        if member.request("/v1/config/transact", body)[0] not in (400, 413):
            raise Failed("the request with empty objects was not rejected")
    return send


def full_memory(member: Member, _: Scale) -> Round:
    keys = itertools.count()

    def write() -> None:
        while 507 not in member.post_all("config/put", ({"put": {"key": f"k/{next(keys)}", "value": "v" * 4096}} for _ in range(1000)),
                                         statuses=(200, 507)):
            continue
    return write


LOADS: dict[str, tuple[str, Callable[[Member, Scale], Round]]] = {
    "expiry": ("150 HTTP watchers of 1,000 instances whose lease ends", mass_expiry),
    "values": ("150 HTTP watchers of a key with 1 MB values", large_values),
    "denials": ("Permission denials with 9,000 users", denials),
    "filtering": ("Listing 10,000 services and locks as a user with 256 roles of 256 permissions", filtered_lists),
    "one-lock": ("`locks NAME` among 100,000 contended locks", one_lock),
    "tokens": ("Issuing tokens while 90,000 exist", tokens),
    "timeouts": ("`lock --wait` timing out in a queue of 10,000", lock_timeouts),
    "pages": ("Reading 10,000 large instances, 100,000 leases and 100,000 locks in pages", pages),
    "usage": ("`holdfast usage` over the same state and 200,000 keys", usage),
    "prometheus": ("`/prometheus/sd` for a changing service with 10,000 large instances", prometheus),
    "json": ("JSON requests with 140,000 empty objects", empty_objects),
    "memory": ("A writer that fills the memory limit", full_memory),
}
