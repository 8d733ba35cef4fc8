"""A member without capacity for a watch delays the watch, or sends etcd's Go client to another member."""
import contextlib
import http.client
import json
import re
import socket
import socketserver
import subprocess
import threading
import unittest
import urllib.request

from cluster import PATIENCE, STABLE_LEADER, Cluster, Running, eventually
from etcdctl import ENVIRONMENT, PATIENTLY
from with_users import request

LONG_KEY = "k" * 1000  # Its watch does not fit into the remainder of a full budget.


def relay(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


class Balancer(socketserver.ThreadingTCPServer):
    """Sends each new connection to the current `port`."""

    daemon_threads = True
    port = 0

    def finish_request(self, client: socket.socket, _: object) -> None:
        with socket.create_connection(("127.0.0.1", self.port)) as member:
            threading.Thread(target=relay, args=(member, client), daemon=True).start()
            relay(client, member)


class FullMember(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(2, options=(*STABLE_LEADER, "--max-memory", "64MiB")))
        self.fillers = self.enterContext(contextlib.ExitStack())

    def fill(self, member: str) -> None:
        body = {"watches": [{"id": str(number), "service": {"service": "s"}} for number in range(1000)]}
        while True:
            stream = self.fillers.enter_context(request(self.cluster.endpoint(member), "/v1/streams/watch", body))
            results = (line for line in stream if line.startswith((b"event: watching", b"event: ended")))
            if b"event: ended\n" in [next(results) for _ in body["watches"]]:
                return

    def metric(self, pattern: str, member: str = "n1") -> float:
        with urllib.request.urlopen(f"http://{self.cluster.endpoint(member)}/metrics", timeout=PATIENCE) as page:
            return sum(map(float, re.findall(rf"^{pattern}.* (\S+)$", page.read().decode(), re.MULTILINE)))

    def streams(self) -> float:
        return self.metric(r'grpc_server_started_total.*grpc_method="Watch"')

    def connect(self, endpoint: str) -> None:
        """Opens a stream with one established watch."""
        self.client = Running(["etcdctl", *PATIENTLY, "--endpoints", endpoint, "watch", "-i"], ENVIRONMENT, subprocess.PIPE)
        self.cluster.background.append(self.client)
        self.watch("established")
        self.expect_change("established")

    def watch(self, key: str) -> None:
        self.client.process.stdin.write(f"watch --rev 1 {key}\n".encode())
        self.client.process.stdin.flush()

    def expect_change(self, key: str) -> None:
        self.cluster.ok("put", key, "value")
        self.assertEqual([self.client.line() for _ in range(3)], ["PUT", key, "value"])

    def test_a_stream_moves_to_a_member_with_capacity_behind_a_load_balancer(self) -> None:
        balancer = self.enterContext(Balancer(("127.0.0.1", 0), socketserver.BaseRequestHandler))
        balancer.port = self.cluster.client_ports["n1"]
        threading.Thread(target=balancer.serve_forever, daemon=True).start()
        self.addCleanup(balancer.shutdown)
        self.connect(f"127.0.0.1:{balancer.server_address[1]}")
        self.fill("n1")
        balancer.port = self.cluster.client_ports["n2"]
        self.watch(LONG_KEY)
        self.expect_change(LONG_KEY)
        self.assertEqual(self.streams(), 2, "the first redirect keeps the connection")
        self.watch(LONG_KEY + "2")
        self.expect_change(LONG_KEY + "2")
        self.assertEqual(self.streams(), 2, "the second redirect reaches the other member")
        self.expect_change("established")
        self.assertGreater(self.metric("holdfast_watch_memory_bytes", "n2"), 0)

    def test_a_stream_that_returns_keeps_its_established_watch(self) -> None:
        self.connect(self.cluster.endpoint("n1"))
        self.fill("n1")
        self.watch(LONG_KEY)
        eventually(lambda: self.streams() == 2, "the stream returns")
        self.expect_change("established")

    def test_a_stream_stays_while_all_members_are_full(self) -> None:
        self.connect(self.cluster.endpoint("n1"))
        self.fill("n1")
        self.fill("n2")
        before = self.metric("holdfast_watch_rejections_total")
        self.watch(LONG_KEY)
        eventually(lambda: self.metric("holdfast_watch_rejections_total") >= before + 3, "the member retries the watch")
        self.expect_change("established")
        self.assertEqual(self.streams(), 1)
        self.fillers.close()
        self.expect_change(LONG_KEY)

    def test_the_gateway_reports_unavailable_and_closes_the_connection(self) -> None:
        self.fill("n1")
        link = self.enterContext(contextlib.closing(http.client.HTTPConnection(self.cluster.endpoint("n1"), timeout=PATIENCE)))
        link.request("POST", "/v3/watch", json.dumps({"create_request": {"key": LONG_KEY}}))
        response = link.getresponse()
        self.assertEqual((response.status, response.will_close), (503, True))
        self.assertIn("--max-memory", json.load(response)["error"]["message"])


if __name__ == "__main__":
    unittest.main()
