"""Services while members fail."""
import signal
import subprocess
import unittest

from cluster import Cluster, eventually


class Registry(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster()
        self.addCleanup(self.cluster.close)
        self.cluster.__enter__()

    def register(self):
        running = self.cluster.spawn("register", "web", "--id", "one", "--address", "127.0.0.1:80", "--ttl", "5s", "--", "cat", stdin=subprocess.PIPE)
        running.json()
        return running

    def listed(self, *words, **how):
        return [one["id"] for one in self.cluster.ok("resolve", "web", *words, **how)["instances"]]

    def test_what_an_operator_said_holds_under_the_next_leader(self):
        running = self.register()
        self.cluster.ok("maintenance", "web", "one", "on")
        running.send(signal.SIGSTOP)
        self.cluster.kill(self.cluster.leader())
        eventually(lambda: not self.listed(), "the instance is gone with its lease")
        running.send(signal.SIGCONT)
        eventually(self.listed, "it is registered again")
        self.assertEqual(self.listed("--healthy"), [])

    def test_a_deregistered_service_stays_away_under_the_next_leader(self):
        running = self.register()
        running.send(signal.SIGSTOP)
        self.cluster.ok("deregister", "web", "one")
        self.cluster.kill(self.cluster.leader())
        running.send(signal.SIGCONT)
        eventually(lambda: "deregistered" in running.errors(), "its owner is told")
        self.assertEqual(self.listed(), [])
        self.assertIsNone(running.process.poll())

    def test_services_are_resolved_without_a_quorum(self):
        self.register()
        for name in ("n1", "n2"):
            eventually(lambda: self.listed("--serializable", endpoints=self.cluster.endpoint("n3")) == ["one"], "n3 has the instance")
            self.cluster.kill(name)
        self.assertEqual(self.listed("--serializable"), ["one"])


if __name__ == "__main__":
    unittest.main()
