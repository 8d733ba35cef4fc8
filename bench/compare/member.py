"""A client for one member, which creates large states quickly through /v1/."""
import concurrent.futures
import http.client
import json
import re
import socket
import struct
import subprocess
import time
from typing import Any, Iterable, Optional

from clusters import Cluster, Failed

Json = dict[str, Any]
CONNECTIONS = 128
PIPELINE_DEPTH = 50
TIMEOUT_SECONDS = 120.0


class Member:
    """The first member of a cluster. Its methods raise Failed on an unexpected response."""

    def __init__(self, cluster: Cluster) -> None:
        self.endpoint = cluster.clients[0]
        self.program = cluster.bin_dir / "holdfast"
        self.token = ""  # an administrator's, once authentication is enabled

    def send(self, path: str, body: Json, link: Optional[socket.socket] = None) -> socket.socket:
        """Sends a request without reading the response. Opens a new connection unless one is given."""
        host, port = self.endpoint.rsplit(":", 1)
        link = link or socket.create_connection((host, int(port)), TIMEOUT_SECONDS)
        text = json.dumps(body)
        link.sendall(f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        return link

    def request(self, path: str, body: Optional[bytes] = None, token: str = "") -> tuple[int, bytes]:
        link = http.client.HTTPConnection(self.endpoint, timeout=TIMEOUT_SECONDS)
        try:
            link.request("POST" if body else "GET", path, body, {"Authorization": f"Bearer {token}"} if token else {})
            response = link.getresponse()
            return response.status, response.read()
        finally:
            link.close()

    def post(self, method: str, body: Json, token: str = "", status: int = 200) -> Json:
        received, text = self.request(f"/v1/{method}", json.dumps(body).encode(), token)
        if received != status:
            raise Failed(f"{method} returned status {received}: {text[:300]!r}")
        response: Json = json.loads(text)
        return response

    def post_all(self, method: str, bodies: Iterable[Json], statuses: tuple[int, ...] = (200,)) -> set[int]:
        """Pipelines the requests over many connections. Returns the statuses that occurred."""
        def send_share(share: list[Json]) -> set[int]:
            seen: set[int] = set()
            link = None
            for start in range(0, len(share), PIPELINE_DEPTH):
                batch, received = share[start:start + PIPELINE_DEPTH], b""
                for body in batch:
                    link = self.send(f"/v1/{method}", body, link)
                while link and (received.count(b"HTTP/1.1 ") < len(batch) or not received.endswith(b"}\n")):
                    received += receive(link)
                seen.update(map(int, re.findall(rb"HTTP/1.1 (\d+)", received)))
                if not seen.issubset(statuses):
                    raise Failed(f"{method} returned status {sorted(seen)}: {received[-300:]!r}")
            if link:
                link.close()
            return seen

        requests = list(bodies)
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            return set().union(*pool.map(send_share, [requests[first::CONNECTIONS] for first in range(CONNECTIONS)]))

    def read_pages(self, method: str, body: Json) -> None:
        request: Optional[Json] = body | {"page": {}}
        while request:
            request = self.post(method, request).get("next")

    def run(self, *words: str, succeeds: bool = True) -> None:
        """Runs the command `holdfast`."""
        done = subprocess.run([str(self.program), "--endpoints", self.endpoint, *words], stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True, check=False)
        if (done.returncode == 0) != succeeds:
            raise Failed(f"holdfast {' '.join(words)} exited with {done.returncode}: {done.stderr.strip()[-300:]}")

    def grant_leases(self, count: int) -> None:
        """Their IDs are 1 to `count`."""
        self.post_all("leases/grant", ({"ttlMs": 3_600_000, "lease": lease + 1} for lease in range(count)))

    def register(self, service: str, count: int, pairs: int = 0, lease: object = 0) -> None:
        metadata = [{"key": f"key-{pair}", "value": "v" * 48} for pair in range(pairs)]
        self.post_all("registry/register", (
            {"service": service, "withoutLease": not lease,
             "instance": {"id": f"i-{number:06}", "address": "127.0.0.1", "port": 1 + number, "lease": lease, "metadata": metadata}}
            for number in range(count)))

    def acquire(self, claims: Iterable[tuple[str, int]]) -> None:
        """Each claim is a lock and a lease."""
        self.post_all("locks/acquire", ({"acquire": {"lock": lock, "lease": lease}} for lock, lease in claims))

    def enqueue(self, claims: list[tuple[str, int]]) -> None:
        """Leaves a waiter for each claim. A claim outlives its connection."""
        for start in range(0, len(claims), 500):
            links = [self.send("/v1/locks/acquire", {"acquire": {"lock": lock, "lease": lease, "queue": True}})
                     for lock, lease in claims[start:start + 500]]
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while self.waiters() < start + len(links):
                if time.monotonic() > deadline:
                    raise Failed("the waiters were not queued in time")
                time.sleep(0.01)
            for link in links:
                link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # frees the port immediately
                link.close()

    def waiters(self) -> float:
        return float(re.findall(rb"(?m)^holdfast_lock_waiters (\S+)", self.request("/metrics")[1])[0])

    def issue_token(self, user: str) -> str:
        return str(self.post("auth/issueToken", {"user": user, "ttlMs": 3_600_000})["token"])

    def enable_authentication(self) -> None:
        self.post("auth/change", {"action": "addUser", "name": "root", "password": "benchmark"})
        self.post("auth/change", {"action": "grantRoles", "name": "root", "items": ["root"]})
        self.token = self.issue_token("root")
        self.post("auth/change", {"action": "enable"})


def receive(link: socket.socket) -> bytes:
    received = link.recv(1 << 20)
    if not received:
        raise Failed("the member closed a connection")
    return received
