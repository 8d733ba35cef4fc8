"""Elections, delays and unlocks while members fail."""
import subprocess
import unittest

import background
from cluster import PATIENCE, Cluster, eventually

load_tests = background.load_tests


class Failing(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(members=3)
        self.cluster.__enter__()
        self.addCleanup(self.cluster.close)

    def lock(self, name):
        return (self.cluster.ok("locks", name)["locks"] or [{"holders": [], "queue": []}])[0]

    def claim(self, owner, command, name, *words):
        running = self.cluster.spawn(command, name, "--owner", owner, *words, stdin=subprocess.PIPE)
        eventually(lambda: f"'{owner}'" in str(self.lock(name)), f"{owner} at {name}")
        return running

    @background.case
    def test_ages_runs_unlocks_and_observers_outlast_the_leader(self):
        self.cluster.ok("lock", "job", "--once", "monday", "--", "true")
        first = self.claim("a", "elect", "shop", "one")
        self.claim("b", "elect", "shop", "two")
        observer = self.cluster.spawn("observe", "shop")
        self.assertEqual(observer.json()["leader"]["value"], "one")
        self.claim("stuck", "lock", "disk", "--ttl", "5s", "--lock-delay", "1s")
        waiter = self.claim("next", "lock", "disk")
        self.cluster.ok("unlock", "disk")
        age = self.lock("shop")["holders"][0]["held_ms"]
        self.cluster.kill(self.cluster.leader())
        self.assertIn("token", waiter.json())
        self.assertGreater(self.lock("shop")["holders"][0]["held_ms"], age)
        self.assertEqual(self.cluster.run("lock", "job", "--once", "monday", "--busy-status", "9", "--", "true").status, 9)
        self.assertEqual(self.cluster.ok("resign", "shop")["leader"]["value"], "two")
        self.assertEqual((first.end(), observer.json()["leader"]["value"]), (0, "two"))

    @background.case
    def test_a_leader_change_neither_extends_nor_ends_a_minimum_hold(self):
        self.cluster.ok("lock", "job", "--at-least", "1h", "--", "true")
        waiter = self.claim("next", "lock", "job")
        eventually(lambda: self.lock("job")["at_least_ms"] < 3_597_000, "3 s of the minimum hold time have passed")
        remaining = self.lock("job")["at_least_ms"]
        self.cluster.ok("lock", "brief", "--at-least", "2s", "--", "true")
        self.cluster.kill(self.cluster.leader())
        self.cluster.ok("put", "leader", "new")
        self.assertLessEqual(self.lock("job")["at_least_ms"], remaining)
        self.cluster.ok("lock", "brief", "--", "true")
        self.assertFalse(waiter.has_output())

    def test_every_member_shows_the_queue_and_its_changes(self):
        holder = self.claim("a", "lock", "job")
        watches = [self.cluster.spawn("locks", "job", "--watch", endpoints=self.cluster.endpoint(name)) for name in ("n1", "n2", "n3")]
        self.assertEqual([watch.json()["locks"][0]["holders"][0]["owner"] for watch in watches], ["a"] * 3)
        holder.process.stdin.close()
        self.assertEqual([watch.json() for watch in watches], [{"locks": []}] * 3)

    @background.case
    def test_a_standby_stands_by_through_an_outage_that_is_longer_than_its_timeout(self):
        leader = self.claim("a", "elect", "shop", "one", "--ttl", "6s", "--", "sleep", "60")
        standby = self.claim("b", "elect", "shop", "two", "--ttl", "6s", "--timeout", "3s")
        for name in ("n1", "n2", "n3"):
            self.cluster.kill(name)
        self.assertEqual(leader.end(), 1)
        eventually(lambda: "still waiting" in standby.errors(), "the standby's word on the outage")
        for name in ("n1", "n2", "n3"):
            self.cluster.start(name)
        self.assertEqual(standby.json(2 * PATIENCE)["lock"], "shop")


if __name__ == "__main__":
    unittest.main()
