"""A failover, a rolling restart and a paused holder, with the default election timeout, TTL and call timeout.

ctest runs this file alone, so a busy machine is no reason to pass an option here. The cases check order and outcomes, not durations.
"""
import signal
import unittest
from typing import Any

import background
from cluster import PATIENCE, Cluster, Done, Running, eventually
from load import Load, stored

load_tests = background.load_tests


class Defaults(Cluster):
    def run(self, *words: object, **how: Any) -> Done:
        """Keeps ok() from lengthening the call timeout."""
        return super().run(*words, **how | {"must_succeed": False})

    def claims(self, lock: str) -> tuple[list[int], list[str]]:
        """Returns the tokens of the holders and the owners of the waiters."""
        locks = self.ok("locks", lock)["locks"]
        return [one["token"] for each in locks for one in each["holders"]], [one["owner"] for each in locks for one in each["queue"]]

    def enqueue(self, lock: str, owner: str, *command: str) -> Running:
        waiter = self.spawn("lock", lock, "--owner", owner, "--", *command)
        eventually(lambda: owner in self.claims(lock)[1], f"{owner} waits for {lock}")
        return waiter

    def fenced_put(self, lock: str, token: int, key: str, value: str) -> int:
        """Returns the exit status, which is 1 if the token does not hold the lock."""
        file = self.dir / "fenced.txn"
        file.write_text(f"if lock {lock} held with {token}\nthen\nput {key} {value}\n")
        return self.run("txn", file).status

    def await_one_ttl(self) -> None:
        """Waits until a killed client loses its lock. By then, every older lease has either been renewed or has expired."""
        killed = self.spawn("lock", "abandoned")
        killed.line()
        killed.close()
        self.spawn("lock", "abandoned", "--", "true").line(2 * PATIENCE)


class LeaderChanges(unittest.TestCase):
    def setUp(self) -> None:
        cluster = self.cluster = self.enterContext(Defaults())
        self.leader = cluster.leader()
        cluster.names.sort(key=lambda name: name != self.leader)  # The clients connect to the leader first.
        self.holder = cluster.spawn("lock", "deploy", "--", "sleep", "1000")
        self.token = self.holder.json()["token"]
        self.waiters = [cluster.enqueue("deploy", owner, "true") for owner in ("first", "second")]
        self.lease = cluster.spawn("register", "web", "--id", "old", "--address", "127.0.0.1:1").json()["lease"]
        self.service_watch = cluster.spawn("resolve", "web", "--watch")
        self.service_watch.line()
        self.key_watch = cluster.spawn("watch", "load/", "--prefix", "--from-revision", "1")

    @background.case
    def test_kill_9_of_the_leader(self) -> None:
        cluster = self.cluster
        with Load(cluster, options=()) as load:
            load.await_more()
            cluster.kill(self.leader)
            cluster.ok("put", "first", "call after the crash")
            load.await_more()
        self.check_clients(load)
        cluster.start(self.leader)
        cluster.await_ready(self.leader)
        eventually(lambda: stored(cluster, cluster.endpoint(self.leader), ["--serializable"]) == stored(cluster),
                   "the former leader has caught up")

    @background.case
    def test_a_rolling_restart(self) -> None:
        cluster = self.cluster
        with Load(cluster, options=()) as load:
            load.await_more()
            remaining = list(cluster.names)
            while remaining:
                leader = cluster.leader()
                name = leader if leader in remaining else remaining[0]  # This order causes the most leader changes.
                remaining.remove(name)
                self.assertEqual(cluster.kill(name, signal.SIGTERM), 0)
                load.await_more()
                cluster.start(name)
                cluster.await_ready(name)
            load.await_more()
        self.assertEqual(load.unknown, set(), "no call has failed")
        self.check_clients(load)

    def check_clients(self, load: Load) -> None:
        self.cluster.await_one_ttl()
        self.check_writes(load)
        self.check_key_watch()
        self.check_registration()
        self.check_lock()

    def check_writes(self, load: Load) -> None:
        known = {key: revision for key, revision in stored(self.cluster).items() if key not in load.unknown}
        self.assertEqual(known, load.acknowledged, "every acknowledged write is stored at its revision")

    def check_key_watch(self) -> None:
        self.cluster.ok("put", "load/last", "x")
        writes = sorted((revision, key) for key, revision in stored(self.cluster).items())
        events = [self.key_watch.json() for _ in writes]
        self.assertEqual([(event["mod_revision"], event["key"]) for event in events], writes, "each write is reported once, in order")

    def check_registration(self) -> None:
        instances = self.cluster.ok("resolve", "web")["instances"]
        self.assertEqual([(one["id"], one["lease"]) for one in instances], [("old", self.lease)], "the instance has kept its lease")
        self.cluster.ok("register", "web", "--id", "new", "--address", "127.0.0.1:2", "--no-lease")
        listed: list[str] = []
        while "new" not in listed:
            listed = [one["id"] for one in self.service_watch.json()["instances"]]
            self.assertIn("old", listed, "the watch has always listed the instance")

    def check_lock(self) -> None:
        self.assertEqual(self.cluster.claims("deploy"), ([self.token], ["first", "second"]))
        self.holder.send(signal.SIGTERM)
        self.assertEqual(self.holder.end(), 128 + signal.SIGTERM, f"the holder has not given up its lock: {self.holder.errors()}")
        first, second = (waiter.json()["token"] for waiter in self.waiters)
        self.assertTrue(self.token < first < second, f"the tokens {self.token}, {first} and {second} rise in the order of the queue")


class PausedHolder(unittest.TestCase):
    @background.case
    def test_its_fenced_write_is_rejected_after_the_grant_to_its_successor(self) -> None:
        with Defaults() as cluster:
            holder = cluster.spawn("lock", "deploy")  # Without a command, the holder is a single process.
            old = holder.json()["token"]
            successor = cluster.enqueue("deploy", "successor", "sleep", "1000")
            holder.send(signal.SIGSTOP)
            self.assertEqual(cluster.fenced_put("deploy", old, "release", "paused"), 0, "the lock is held until its lease expires")
            self.assertFalse(successor.has_output(), "the successor still waits")

            new = successor.json(2 * PATIENCE)["token"]
            self.assertGreater(new, old)
            self.assertEqual(cluster.fenced_put("deploy", old, "release", "stale"), 1, "the old token is rejected")
            self.assertEqual(cluster.fenced_put("deploy", new, "release", "successor"), 0, "the new token is accepted")

            holder.send(signal.SIGCONT)
            self.assertEqual(holder.end(), 1, "the holder reports the loss")
            self.assertEqual(cluster.claims("deploy"), ([new], []), "the former holder has not released its successor's lock")
            [entry] = cluster.ok("get", "release")["entries"]
            self.assertEqual((entry["value"], entry["version"]), ("successor", 2), "the rejected write had no effect")


if __name__ == "__main__":
    unittest.main()
