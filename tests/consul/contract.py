"""The base of the tests that hold for Consul too. With AGAINST=consul in the environment, they run against a real Consul."""
import functools
import os
import time
import unittest
import uuid

from cluster import PATIENCE, STABLE_LEADER, eventually
from consul_api import ConsulCluster, in_background
from programs import real_consul

AGAINST_CONSUL = os.environ.get("AGAINST") == "consul"
holdfast_only = unittest.skipIf(AGAINST_CONSUL, "Consul behaves differently")


def start_servers():
    """Starts a cluster that runs until the last test of the file. Returns: a client for each role. The real Consul has one server."""
    if AGAINST_CONSUL:
        return dict.fromkeys(("leader", "follower"), unittest.enterModuleContext(real_consul()))
    cluster = unittest.enterModuleContext(ConsulCluster(options=STABLE_LEADER))
    return {"leader": cluster.api(cluster.leader()), "follower": cluster.api(cluster.follower())}


@functools.cache
def servers():
    """Returns: the clients of the cluster that all tests of a file share."""
    unittest.addModuleCleanup(servers.cache_clear)
    return start_servers()


class Contract(unittest.TestCase):
    """`name` is unique to the test, so it can name keys and services in the shared cluster."""
    role = "leader"

    def setUp(self):
        self.api = servers()[self.role]
        self.name = "t" + uuid.uuid4().hex[:10]

    def assert_error(self, response, status, text=""):
        self.assertEqual(response.status, status, response)
        self.assertIn(text, response.text)

    def assert_fields(self, found, **expected):
        self.assertEqual({name: found.get(name) for name in expected}, expected)

    def settle(self, condition):
        """Consul's agent copies its services and checks to the catalog in the background. Holdfast must not need this wait."""
        if AGAINST_CONSUL:
            eventually(condition, "the agent updates the catalog")
        self.assertTrue(condition())

    def wakes(self, paths, change):
        """Asserts that `change()` ends a blocking query on each path with a higher index. Returns: the responses."""
        indexes = [self.api.get(path).index for path in paths]
        queries = [in_background(self.api.get, path, index=index, wait="50s") for path, index in zip(paths, indexes)]
        time.sleep(0.1)
        self.assertEqual([query.result() for query in queries if query.done()], [])
        change()
        responses = [query.result(PATIENCE) for query in queries]
        for response, index in zip(responses, indexes):
            self.assertGreater(response.index, index, response)
        return responses

    def does_not_wake(self, paths, change):
        """Asserts that a blocking query on each path waits to its end despite `change()`, and that its index stays the same."""
        indexes = [self.api.get(path).index for path in paths]
        queries = [in_background(self.api.get, path, index=index, wait="600ms") for path, index in zip(paths, indexes)]
        time.sleep(0.1)
        change()
        for path, query, index in zip(paths, queries, indexes):
            response = query.result(PATIENCE)
            self.assertEqual([response.index, self.api.get(path).index], [index, index], response)
            self.assertGreater(response.seconds, 0.55, response)
