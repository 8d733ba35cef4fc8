"""The measurements of consul.py. Each uses only Consul's API, and gets a new cluster."""
import concurrent.futures
import contextlib
import dataclasses
import functools
import http.client
import json
import math
import os
import pathlib
import select
import socket
import statistics
import threading
import time
from typing import Any, Callable, Optional

from clusters import Cluster, Failed
from http_loads import run_wrk

SERVICES = 100
NODES = 100
THREADS = 16
TIMEOUT_SECONDS = 60.0
PARK_SECONDS = 0.01  # for a blocking query to reach its server
OTHER_HOST = "127.0.0.2"  # Holdfast treats this address as a remote host, so the leader runs its checks

Figures = dict[str, float]

WRK_SCRIPT = """
local number = 0
request = function()
  number = number + 1
  local body = template:gsub("@(%u+)@", {NUMBER = number, SERVICE = number % services, NODE = math.floor(number / services) % nodes})
  return wrk.format("PUT", nil, nil, body)
end
"""


@dataclasses.dataclass(frozen=True)
class Sizes:
    """The options of consul.py with the same names."""

    seconds: int
    samples: int
    instances: int
    rest: float
    queries: int
    interval: int


class Connection(contextlib.AbstractContextManager["Connection"]):
    """A keep-alive connection. Sending and receiving are separate, so that one thread can use several connections."""

    def __init__(self, address: str, source: str = "127.0.0.1") -> None:
        self.http = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS, source_address=(source, 0))
        self.path = ""
        self.index = 0  # of the last read

    def __exit__(self, *_: object) -> None:
        self.http.close()

    def send(self, method: str, path: str, body: object = None) -> None:
        self.path = path
        self.http.request(method, f"/v1/{path}", None if body is None else json.dumps(body).encode())

    def receive(self) -> Any:
        response = self.http.getresponse()
        text = response.read()
        if response.status != 200:
            raise Failed(f"{self.path} returned status {response.status}: {text[:300].decode(errors='replace')}")
        self.index = int(response.getheader("X-Consul-Index") or self.index)
        return json.loads(text) if text else None

    def call(self, method: str, path: str, body: object = None) -> Any:
        self.send(method, path, body)
        return self.receive()

    def block_on(self, path: str) -> None:
        """Starts a blocking query for the next change."""
        self.call("GET", path)
        self.send("GET", f"{path}?index={self.index}")
        time.sleep(PARK_SECONDS)


def leader_and_followers(cluster: Cluster) -> list[str]:
    leader = cluster.leader()
    if leader is None:
        raise Failed(f"{cluster.name} lost its leader")
    return [leader, *(address for address in cluster.clients if address != leader)]


def total_memory_mib(cluster: Cluster) -> float:
    pages = sum(int(pathlib.Path(f"/proc/{server.pid}/statm").read_text().split()[1]) for server in cluster.servers)
    return pages * os.sysconf("SC_PAGE_SIZE") / 2**20


def percentiles(name: str, seconds: list[float]) -> Figures:
    return {f"{name}: median, ms": statistics.median(seconds) * 1000,
            f"{name}: p99, ms": sorted(seconds)[math.ceil(len(seconds) * 0.99) - 1] * 1000}


def catalog_entry(number: object, service: object, node: object) -> dict[str, object]:
    return {"Node": f"host-{node}", "Address": f"127.0.1.{node}",
            "Service": {"ID": f"i-{number}", "Service": f"s-{service}", "Port": 8080, "Tags": ["v1", "blue"]},
            "Check": {"CheckID": f"service:i-{number}", "Name": "health", "ServiceID": f"i-{number}", "Status": "passing"}}


def agent_entry(number: object, service: object, check: dict[str, str]) -> dict[str, object]:
    return {"ID": f"i-{number}", "Name": f"s-{service}", "Port": 8080, "Tags": ["v1", "blue"], "Check": check}


def register_all(address: str, path: str, entries: list[dict[str, object]], source: str = "127.0.0.1") -> None:
    def register(first: int) -> None:
        with Connection(address, source) as connection:
            for entry in entries[first::THREADS]:
                connection.call("PUT", path, entry)

    with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(register, range(THREADS)))


def registrations(path: str, entry: dict[str, object], cluster: Cluster, sizes: Sizes) -> Figures:
    """Registers new instances at the leader. `entry` contains the placeholders of WRK_SCRIPT."""
    leader, follower, _ = leader_and_followers(cluster)
    script = f"local template, services, nodes = [==[{json.dumps(entry)}]==], {SERVICES}, {NODES}{WRK_SCRIPT}"
    cpu_before, loader_before = cluster.cpu_seconds(), sum(os.times()[2:4])
    figures = run_wrk(cluster, f"http://{leader}/v1/{path}", script, sizes.seconds)
    cpu, loader_cpu = cluster.cpu_seconds() - cpu_before, sum(os.times()[2:4]) - loader_before
    count = figures["count"]
    # Consul's agent acknowledges a registration even if it could not write the registration to the catalog.
    with Connection(follower) as connection:
        listed = sum(len(connection.call("GET", f"catalog/service/s-{service}?consistent")) for service in range(SERVICES))
    if listed < count:
        raise Failed(f"{cluster.name} acknowledged {count} registrations, but its catalog lists {listed}")
    return {f"{path}: per second": figures["rate"],
            f"{path}: servers' CPU time for each, us": cpu / count * 1e6,
            f"{path}: wrk's use of a core, %": loader_cpu / figures["seconds"] * 100}


def notifications(writer: Connection, watcher: Connection, samples: int) -> list[float]:
    """The times from sending a changed registration until a blocking query has returned it."""
    writer.call("PUT", "catalog/register", catalog_entry(0, 0, 0))
    seconds = []
    for sample in range(1, samples + 1):
        watcher.block_on("health/service/s-0")
        entry = catalog_entry(0, 0, 0) | {"Service": {"ID": "i-0", "Service": "s-0", "Port": 8080, "Tags": [str(sample)]}}
        start = time.perf_counter()
        writer.send("PUT", "catalog/register", entry)
        instances = watcher.receive()
        seconds.append(time.perf_counter() - start)
        writer.receive()
        if instances[0]["Service"]["Tags"] != [str(sample)]:
            raise Failed("a blocking query returned without the change")
    return seconds


def handovers(first: Connection, second: Connection, samples: int) -> list[float]:
    """The times from sending a release until the waiting client has acquired the key."""
    sessions = {client: client.call("PUT", "session/create", {"TTL": "600s", "Checks": []})["ID"] for client in (first, second)}
    holder, waiter = first, second
    holder.call("PUT", f"kv/lock?acquire={sessions[holder]}")
    seconds = []
    for _ in range(samples):
        waiter.block_on("kv/lock")
        start = time.perf_counter()
        holder.send("PUT", f"kv/lock?release={sessions[holder]}")
        waiter.receive()
        is_acquired = waiter.call("PUT", f"kv/lock?acquire={sessions[waiter]}")
        seconds.append(time.perf_counter() - start)
        if not holder.receive() or not is_acquired:
            raise Failed("the lock was not handed over")
        holder, waiter = waiter, holder
    return seconds


def latency(cluster: Cluster, sizes: Sizes) -> Figures:
    addresses = leader_and_followers(cluster)
    with Connection(addresses[0]) as leader, Connection(addresses[1]) as first, Connection(addresses[2]) as second:
        figures = percentiles("notification", notifications(leader, first, sizes.samples))
        for follower in (first, second):
            wait_for_own_node(follower)
        return figures | percentiles("lock handover", handovers(first, second, sizes.samples))


def wait_for_own_node(connection: Connection) -> None:
    """A session needs its node, which Consul registers shortly after the election."""
    name = connection.call("GET", "agent/self")["Config"]["NodeName"]
    wait_until(f"node {name} was not registered", lambda: connection.call("GET", f"catalog/node/{name}") is not None)


def wait_until(problem: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            raise Failed(f"{problem} within {TIMEOUT_SECONDS:.0f} s")
        time.sleep(0.5)


def memory(cluster: Cluster, sizes: Sizes) -> Figures:
    empty = total_memory_mib(cluster)
    register_all(leader_and_followers(cluster)[0], "catalog/register",
                 [catalog_entry(number, number % SERVICES, number // SERVICES % NODES) for number in range(sizes.instances)])
    time.sleep(sizes.rest)
    return {"memory of three servers: empty, MiB": empty,
            f"memory of three servers: {sizes.instances:,} instances, MiB": total_memory_mib(cluster)}


def is_idle(cluster: Cluster) -> bool:
    before = cluster.cpu_seconds()
    time.sleep(0.5)
    return cluster.cpu_seconds() - before < 0.1


def queries(cluster: Cluster, sizes: Sizes) -> Figures:
    """Blocking queries for one service at one follower, each on its own connection."""
    leader, follower, _ = leader_and_followers(cluster)
    host, port = follower.split(":")
    with contextlib.ExitStack() as stack:
        writer, poller = stack.enter_context(Connection(leader)), stack.enter_context(select.epoll())
        writer.call("PUT", "catalog/register", catalog_entry(0, 0, 0))
        writer.call("GET", "health/service/s-0")
        request = f"GET /v1/health/service/s-0?index={writer.index} HTTP/1.1\r\nHost: {follower}\r\n\r\n".encode()
        memory_before = total_memory_mib(cluster)
        sockets = []
        for _number in range(sizes.queries):
            sockets.append(stack.enter_context(socket.create_connection((host, int(port)), TIMEOUT_SECONDS)))
            sockets[-1].sendall(request)
            poller.register(sockets[-1], select.EPOLLIN | select.EPOLLONESHOT)
        wait_until(f"{cluster.name} did not become idle", lambda: is_idle(cluster))
        growth = total_memory_mib(cluster) - memory_before
        if poller.poll(0):
            raise Failed(f"{cluster.name} ended a blocking query before the change")

        start = time.perf_counter()
        writer.send("PUT", "catalog/register", catalog_entry(1, 0, 0))
        waiting = len(sockets)
        while waiting:
            ready = poller.poll(TIMEOUT_SECONDS)
            if not ready:
                raise Failed(f"{cluster.name} did not notify {waiting} blocking queries")
            waiting -= len(ready)
        seconds = time.perf_counter() - start
        writer.receive()
        # The responses are parsed afterwards, so that parsing takes no CPU time from the servers.
        for one in sockets:
            with http.client.HTTPResponse(one) as response:
                response.begin()
                if response.status != 200 or len(json.loads(response.read())) != 2:
                    raise Failed(f"{cluster.name} ended a blocking query with status {response.status} and without the change")
    name = f"{sizes.queries:,} blocking queries"
    return {f"{name}: added memory of three servers, MiB": growth, f"{name}: until all are notified, ms": seconds * 1000}


class CheckTarget(contextlib.AbstractContextManager["CheckTarget"]):
    """An HTTP server that responds with status 200 and counts the requests."""

    def __init__(self) -> None:
        self.listener = socket.create_server((OTHER_HOST, 0), backlog=4096)
        self.url = f"http://{OTHER_HOST}:{self.listener.getsockname()[1]}/health"
        self.requests = 0
        self.is_stopping = False
        self.thread: Optional[threading.Thread] = None

    def __enter__(self) -> "CheckTarget":
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_stopping = True
        if self.thread:
            self.thread.join()
        self.listener.close()

    def serve(self) -> None:
        accepted: dict[int, socket.socket] = {}
        with select.epoll() as poller:
            poller.register(self.listener, select.EPOLLIN)
            while not self.is_stopping:
                for descriptor, _ in poller.poll(0.1):
                    if descriptor in accepted:
                        self.respond(accepted.pop(descriptor))
                    else:
                        connection = self.listener.accept()[0]
                        accepted[connection.fileno()] = connection
                        poller.register(connection, select.EPOLLIN)
        for connection in accepted.values():
            connection.close()

    def respond(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(ConnectionError):
            if connection.recv(4096):
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                self.requests += 1


def checks(cluster: Cluster, sizes: Sizes) -> Figures:
    """Measures two intervals, starting when all checks pass."""
    leader = leader_and_followers(cluster)[0]
    with CheckTarget() as target, Connection(leader) as connection:
        check = {"HTTP": target.url, "Interval": f"{sizes.interval}s"}
        register_all(leader, "agent/service/register",
                     [agent_entry(number, number % SERVICES, check) for number in range(sizes.instances)], OTHER_HOST)
        wait_until("the checks did not pass", lambda: not connection.call("GET", "health/state/critical"))
        passing_index = connection.index
        start, cpu_before, runs_before = time.monotonic(), cluster.cpu_seconds(), target.requests
        time.sleep(2 * sizes.interval)
        seconds, cpu, runs = time.monotonic() - start, cluster.cpu_seconds() - cpu_before, target.requests - runs_before
        memory_mib = total_memory_mib(cluster)
        # A check that was critical in between has a newer index, even if it passes again.
        changed = sum(one["ModifyIndex"] > passing_index for one in connection.call("GET", "health/state/any"))
    name = f"{sizes.instances:,} checks every {sizes.interval} s"
    return {f"{name}: runs per second": runs / seconds, f"{name}: servers' use of a core, %": cpu / seconds * 100,
            f"{name}: memory of three servers, MiB": memory_mib, f"{name}: checks that stopped passing": changed}


PARTS: dict[str, Callable[[Cluster, Sizes], Figures]] = {
    "catalog": functools.partial(registrations, "catalog/register", catalog_entry("@NUMBER@", "@SERVICE@", "@NODE@")),
    "agent": functools.partial(registrations, "agent/service/register",
                               agent_entry("@NUMBER@", "@SERVICE@", {"TTL": "10m", "Status": "passing"})),
    "latency": latency,
    "memory": memory,
    "queries": queries,
    "checks": checks,
}
