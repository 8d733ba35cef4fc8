"""A restored cluster grants no locks until the holders that its backup lacks have stopped."""
import pathlib
import re
import time
import unittest

from cluster import Cluster, eventually


def save_after_lock(source: Cluster, ttl: str) -> pathlib.Path:
    source.run("lock", "job", "--ttl", ttl, "--", "true", must_succeed=True)
    backup: pathlib.Path = source.dir / "backup"
    source.ok("snapshot", "save", backup)
    return backup


def pause_warning(cluster: Cluster) -> str:
    conditions = [condition for member in cluster.ok("status")["members"] for condition in member["conditions"]]
    return "".join(condition["reason"] for condition in conditions if condition["name"] == "locks_paused")


class LockPause(unittest.TestCase):
    def test_the_default_pause_is_capped_and_survives_the_leader(self) -> None:
        with Cluster(members=1) as source, Cluster(options=["--restore", save_after_lock(source, "5m")]) as cluster:
            eventually(lambda: any(re.search("event=lock_pause_too_short.* pause=1m needed=5m", cluster.log(name))
                                   for name in cluster.names), "the leader warns")
            cluster.ok("health")
            cluster.spawn("lock", "job", "--", "true")
            eventually(lambda: cluster.ok("locks")["locks"], "the waiter queues")
            cluster.kill(cluster.leader())
            cluster.ok("put", "colour", "blue")
            self.assertRegex(eventually(lambda: pause_warning(cluster), "status shows the pause"), r"for another (1m|\d+s)")
            self.assertEqual(cluster.ok("locks", "job")["locks"][0]["holders"], [])

    def test_a_waiter_gets_its_lock_after_the_pause(self) -> None:
        with Cluster(members=1) as source:
            restore = ["--restore", save_after_lock(source, "10s"), "--restore-lock-pause", "1500ms"]
            began = time.monotonic()
            with Cluster(members=1, options=restore) as cluster:
                cluster.spawn("lock", "job", "--", "true").json()
                self.assertGreaterEqual(time.monotonic() - began, 1.5)
                cluster.await_log("n1", "no locks are granted")
                self.assertEqual(pause_warning(cluster), "")


if __name__ == "__main__":
    unittest.main()
