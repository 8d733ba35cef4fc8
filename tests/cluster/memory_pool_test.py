"""The clients of a member under a real memory limit give way when the memory runs short."""
import contextlib
import re
import resource
import unittest

import memory_test
from cluster import PATIENCE, eventually
from response_memory_test import open_stalled, put, record, small_member

WATCHERS = 2000


def when_accepted(request):
    """A member at its connection limit closes new connections."""
    def attempt():
        with contextlib.suppress(ConnectionError):
            return [request()]
    return eventually(attempt, "the member accepts a connection", 4 * PATIENCE)[0]


@memory_test.needs_prlimit
class PoolCase(unittest.TestCase):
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

    def await_eviction(self, kind):
        eventually(lambda: self.metric(f'client_evictions_total{{kind="{kind}"}}') > 0, f"{kind} are evicted", 4 * PATIENCE)


class MemoryPool(PoolCase):
    def test_stalled_watchers_of_a_large_value(self):
        self.open_watchers(1500)
        eventually(lambda: self.metric("watches") == 1500, "all watches are open")
        put(self.cluster, "big", 1_000_000)
        self.await_eviction("responses")
        eventually(lambda: self.metric("watches") < 100, "the other watchers are evicted", 4 * PATIENCE)
        self.cluster.ok("put", "k", "v")

    def test_a_large_delete_closes_no_connection(self):
        memory_test.fill(self.cluster, 110_000, 8)
        self.open_watchers(WATCHERS // 3)
        self.cluster.ok("--timeout", "60s", "del", "/", "--prefix")
        self.assertNotIn("event=connections_shed", self.cluster.log("n1"))


if __name__ == "__main__":
    unittest.main()
