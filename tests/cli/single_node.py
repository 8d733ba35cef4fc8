"""One server for all tests of a file: each test uses keys and names of its own."""
import time
import unittest

from cluster import Cluster, eventually


class SingleNode(unittest.TestCase):
    server_options = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(members=1, options=cls.server_options)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.close)

    def run_cli(self, *words, **how):
        return self.cluster.run(*words, **how)

    def ok(self, *words, **how):
        done = self.cluster.run(*words, must_succeed=True, **how)
        self.assertEqual(done.status, 0, done)
        return done.json

    def spawn(self, *words, **how):
        running = self.cluster.spawn(*words, **how)
        self.addCleanup(running.close)
        return running

    def outlast(self, seconds):
        """Returns when a lease that is granted now with this TTL has expired. Polls only once the expiry is due."""
        lease = self.ok("lease", "grant", f"{seconds}s")["lease"]
        time.sleep(seconds)
        eventually(lambda: self.run_cli("lease", "show", lease).status == 1, "the lease expires")

    def assert_keys(self, found, *names):
        self.assertEqual(list(found), list(names))

    def assert_refused(self, done, status, *words):
        """It ended with this status and one line on stderr that holds all the words."""
        self.assertEqual(done.status, status, done)
        message = done.err.decode()
        self.assertEqual(message.count("\n"), 1, done)
        for word in ("holdfast: ", *words):
            self.assertIn(word, message)
