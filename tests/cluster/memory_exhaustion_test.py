"""A member under a real memory limit survives when its state and all of its clients' budgets fill up together."""
import socket
import unittest

import bulk
import memory_test
from cluster import PATIENCE, eventually
from memory_pool_test import WATCHERS, PoolCase, when_accepted
from response_memory_test import put
from stalled_clients import MIB, PARTIAL_REQUESTS, stalled

THOUSAND_WATCHES = bulk.request_bytes("streams/watch", {"watches": [{"id": str(number), "keys": {"range": {"key": f"idle/{number}"}}}
                                                                    for number in range(1000)]})


class MemoryExhaustion(PoolCase):
    def fill_watches(self):
        self.clients.enter_context(stalled(self.cluster, lambda link: link.sendall(THOUSAND_WATCHES), 13))
        eventually(lambda: self.metric("watch_rejections_total") > 0, "a watch is refused")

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

    def test_clients_arrive_at_a_full_state(self):
        put(self.cluster, "big", 1_000_000)
        memory_test.fill(self.cluster, 110_000, 8)
        self.open_watchers(WATCHERS // 4)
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


if __name__ == "__main__":
    unittest.main()
