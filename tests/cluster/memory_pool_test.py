"""A member under a real memory limit survives when its state and all of its clients' budgets fill up together."""
import contextlib
import re
import resource
import socket
import unittest

import bulk
import memory_test
from cluster import PATIENCE, eventually
from response_memory_test import open_stalled, put, record, small_member
from stalled_clients import MIB, PARTIAL_REQUESTS, stalled

WATCHERS = 2000
THOUSAND_WATCHES = bulk.request_bytes("streams/watch", {"watches": [{"id": str(number), "keys": {"range": {"key": f"idle/{number}"}}}
                                                                    for number in range(1000)]})


def when_accepted(request):
    """A member at its connection limit closes new connections."""
    def attempt():
        with contextlib.suppress(ConnectionError):
            return [request()]
    return eventually(attempt, "the member accepts a connection", 4 * PATIENCE)[0]


@memory_test.needs_prlimit
class MemoryPool(unittest.TestCase):
    def setUp(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if most < 2 * WATCHERS:
            self.skipTest("too few file descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.cluster = self.enterContext(small_member())
        self.clients = self.enterContext(contextlib.ExitStack())
        self.watch = record(self.cluster, "watch", "big")

    def metric(self, name):
        _, page = when_accepted(lambda: memory_test.page(self.cluster, "n1", "/metrics"))
        return float(re.search(rf"(?m)^holdfast_{name} (\S+)", page)[1])

    def open_watchers(self, count=WATCHERS):
        """Opens Cap'n Proto watchers that read nothing. The member may refuse them."""
        for _ in range(count):
            with contextlib.suppress(ConnectionError):
                open_stalled(self.cluster, self.clients, lambda link: link.sendall(self.watch)).recv(1)

    def fill_watches(self):
        self.clients.enter_context(stalled(self.cluster, lambda link: link.sendall(THOUSAND_WATCHES), 13))
        eventually(lambda: self.metric("watch_rejections_total") > 0, "a watch is refused")

    def await_eviction(self, kind):
        eventually(lambda: self.metric(f'client_evictions_total{{kind="{kind}"}}') > 0, f"{kind} are evicted", 4 * PATIENCE)

    def fill_buffers_and_delete_the_keys(self):
        def has_evicted_requests():
            self.clients.enter_context(stalled(self.cluster, PARTIAL_REQUESTS["HTTP/1.1"], 8))
            return self.metric('client_evictions_total{kind="requests"}') > 0
        eventually(has_evicted_requests, "requests are evicted")
        when_accepted(lambda: put(self.cluster, "big", 1_000_000))
        self.await_eviction("responses")
        # A connection in the reserve is closed after a few seconds, which can leave the outcome unknown.
        eventually(lambda: self.cluster.run("del", "/", "--prefix").status == 0, "the keys are deleted", 4 * PATIENCE)
        self.clients.close()
        self.cluster.ok("compact")
        eventually(lambda: self.metric('client_buffer_limit_bytes{kind="responses"}') == 64 * MIB, "the limits recover")
        self.cluster.ok("put", "k", "v")

    def test_stalled_watchers_of_a_large_value(self):
        self.open_watchers()
        eventually(lambda: self.metric("watches") == WATCHERS, "all watches are open")
        put(self.cluster, "big", 1_000_000)
        self.await_eviction("responses")
        eventually(lambda: self.metric("watches") < 100, "the other watchers are evicted", 4 * PATIENCE)
        self.cluster.ok("put", "k", "v")

    def test_clients_arrive_at_a_full_state(self):
        put(self.cluster, "big", 1_000_000)
        memory_test.fill(self.cluster, 110_000, 8)
        self.open_watchers(WATCHERS // 2)
        self.fill_watches()
        self.open_watchers()
        self.assertLess(self.metric("client_connection_limit"), WATCHERS)
        self.fill_buffers_and_delete_the_keys()

    def test_the_state_reaches_its_quota_at_the_expense_of_the_largest_account(self):
        put(self.cluster, "big", 1_000_000)
        self.open_watchers()
        self.fill_watches()
        other = self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.client_ports["n1"]), PATIENCE, ("127.0.0.2", 0)))
        other.sendall(bulk.request_bytes("config/watch", {"range": {"key": "k"}}))
        when_accepted(lambda: memory_test.fill(self.cluster, 90_000, 8))
        self.assertIn("event=connections_shed", self.cluster.log("n1"))
        self.fill_buffers_and_delete_the_keys()
        with other.makefile("rb") as events:
            self.assertTrue(any(b'"key":"k"' in line for line in events))

    def test_a_large_delete_takes_its_memory_from_the_clients(self):
        memory_test.fill(self.cluster, 110_000, 8)
        self.open_watchers(1200)
        self.assertNotIn("event=connections_shed", self.cluster.log("n1"))
        self.cluster.ok("--timeout", "60s", "del", "/", "--prefix")
        self.assertIn("event=connections_shed", self.cluster.log("n1"))


if __name__ == "__main__":
    unittest.main()
