"""What goes on when disks are full, or files may grow no further, and what does not."""
import resource
import signal
import subprocess
import unittest

import background
import bulk
import small_disk
from cluster import PATIENCE, STABLE_LEADER, Cluster, eventually

load_tests = background.load_tests

DISK_MEBIBYTES = 48
VALUE = "v" * 100_000


class SmallDisks(Cluster):
    """Each member's data directory is a disk of its own."""

    def __enter__(self):
        for name in self.names:
            if not small_disk.mount(self.dir / name, DISK_MEBIBYTES):
                self.close()
                raise unittest.SkipTest("this system does not let the test mount small disks")
        return super().__enter__()

    def close(self):
        for name in self.names:  # first: a directory on which something is mounted cannot be removed
            small_disk.unmount(self.dir / name)
        super().close()


class FullDisk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not small_disk.take_own_mounts():
            raise unittest.SkipTest("this system does not let the test mount small disks")

    def is_refused(self, cluster, key, value):
        """A put must either succeed, or be rejected for lack of space. Waiting for its timeout fails the test."""
        done = cluster.run("put", key, value, options=("--timeout", "10m"))
        if done.status == 0:
            return False
        self.assertEqual(done.status, 3, done)
        message = done.err.decode()
        self.assertIn("disk space is low on n", message)
        self.assertNotIn("unknown", message)
        self.assertNotIn("may have taken effect", message)
        return True

    def fill(self, cluster):
        """Writes until an update, a small new key and a large new key are rejected in a row. Returns the new key.

        The first rejection need not be final. A checkpoint occupies up to a quarter of the disk with its write-ahead log, and the
        member accepts writes again if it can truncate that file. The history only grows, so this happens only a few times."""
        # About half of the puts that fit need no process of their own.
        put = {"put": {"key": "all/big", "value": VALUE}}
        accepted = [bulk.post(cluster.endpoint("n1"), "config/put", put)[0] for _ in range(120)].count(200)
        recoveries = 0
        for count in range(accepted, 10_000):
            if not self.is_refused(cluster, "all/big", VALUE):
                continue
            self.assertGreater(count, 20)
            key = f"new/{count}"
            if all(self.is_refused(cluster, key, value) for value in ("small", VALUE)):
                return key
            recoveries += 1
            self.assertLess(recoveries, 10, "new keys are accepted while space is low")
        raise AssertionError("the disks are not full after a gigabyte")

    def check_life_goes_on(self, members):
        # After an election, the outcome of a put could be unknown.
        with SmallDisks(members=members, options=STABLE_LEADER) as cluster:
            cluster.ok("put", "all/first", "1")
            holder = cluster.spawn("lock", "job", "--ttl", "6s", stdin=subprocess.PIPE)
            holder.line()
            instance = cluster.spawn("register", "web", "--id", "web-1", "--address", "127.0.0.1:1", "--ttl", "6s")
            eventually(lambda: cluster.run("resolve", "web").out.count(b"web-1"), "the instance is listed")
            waiter = cluster.spawn("lock", "job", "--", "true")
            eventually(lambda: cluster.ok("locks", "job")["locks"][0]["queue"], "somebody waits for the lock")

            refused = self.fill(cluster)
            self.assertEqual(cluster.run("get", refused).json["entries"], [])

            for process in (holder, instance):
                process.send(signal.SIGKILL)
            self.assertEqual(waiter.end(), 0)
            eventually(lambda: not cluster.run("resolve", "web").out.count(b"web-1"), "the dead instance is gone")
            self.assertEqual(cluster.run("lock", "other", "--try", "--", "true").status, 0)
            self.assertEqual(cluster.ok("del", "all/big")["deleted"], 1)

            for name in cluster.names:
                watch = cluster.spawn("watch", "all/", "--prefix", "--from-revision", "1", endpoints=cluster.endpoint(name))
                self.assertEqual(watch.json()["key"], "all/first")
                while watch.json()["type"] != "delete":
                    pass
                self.assertIsNone(cluster.servers[name].poll(), cluster.log(name)[-2000:])

    @background.case
    def test_a_single_member_frees_and_reads(self):
        self.check_life_goes_on(1)

    def test_three_members_free_and_read(self):
        self.check_life_goes_on(3)


class FilesThatMayNotGrow(unittest.TestCase):
    def test_a_leader_whose_files_may_grow_no_further_lives_and_lets_another_one_lead(self):
        with Cluster() as cluster:
            leader = cluster.leader()
            # Enough for the logs that the test reads, not for what it writes.
            resource.prlimit(cluster.servers[leader].pid, resource.RLIMIT_FSIZE, (512 * 1024, resource.RLIM_INFINITY))
            acknowledged = []

            def another_one_leads():
                key = f"k{len(acknowledged)}"
                done = cluster.run("put", key, VALUE, options=("--timeout", "10s"))
                if done.status == 0:
                    acknowledged.append(key)
                return "event=space_low" in cluster.log(leader) and cluster.leader() != leader
            eventually(another_one_leads, "another member leads", 2 * PATIENCE)
            cluster.ok("put", "last", VALUE)
            self.assertIsNone(cluster.servers[leader].poll(), cluster.log(leader)[-2000:])
            kept = cluster.ok("get", "k", "--prefix", "--keys-only", endpoints=cluster.endpoint(leader))
            self.assertLessEqual(set(acknowledged), {entry["key"] for entry in kept["entries"]})


if __name__ == "__main__":
    unittest.main()
