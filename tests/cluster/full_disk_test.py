"""What goes on when disks are full, or files may grow no further, and what does not."""
import contextlib
import http.client
import itertools
import json
import resource
import shutil
import signal
import subprocess
import unittest
from collections.abc import Iterable

import background
import bulk
import small_disk
from cluster import AT_NEWEST_LEVEL, PATIENCE, STABLE_LEADER, Cluster, eventually
from large_values_test import checkpoint, damage_replaced_value, restart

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


class WithMounts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not small_disk.take_own_mounts():
            raise unittest.SkipTest("this system does not let the test mount small disks")


class FullDisk(WithMounts):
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


def put_all(cluster: Cluster, keys: Iterable[str], size: int, lease: int = 0) -> bool:
    """Returns False when a write is rejected for lack of disk space."""
    rest = iter(keys)
    while batch := list(itertools.islice(rest, min(1000, 200_000 // size))):
        puts = [{"put": {"key": key, "value": "v" * size, "lease": lease}} for key in batch]
        status, response = bulk.post(cluster.endpoint("n1"), "config/transact", {"transaction": {"then": puts}})
        if status != 200:
            assert response["error"]["code"] == "disk_full", response
            return False
    return True


def cache_keys(count: int) -> Iterable[str]:
    return (f"cache/{number:07}" for number in range(count))


def free_mebibytes(cluster: Cluster, name: str) -> int:
    return shutil.disk_usage(cluster.dir / name).free >> 20


def etcd_status(cluster: Cluster, method: str, **body: object) -> int:
    with contextlib.closing(http.client.HTTPConnection(cluster.endpoint("n1"), timeout=PATIENCE)) as link:
        link.request("POST", "/v3/" + method, json.dumps(body))
        return link.getresponse().status


def take_every_byte(cluster: Cluster) -> None:
    with (cluster.dir / "n1" / "filler").open("ab", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(bytes(1 << 20))


class Cleanup(WithMounts):
    """The runbook's remedy for a full disk: delete keys, and compact."""

    def start(self, members: int = 1) -> Cluster:
        cluster = self.enterContext(SmallDisks(members=members, options=("--checkpoint-interval", "1s", *STABLE_LEADER)))
        cluster.await_log("n1", AT_NEWEST_LEVEL)
        cluster.ok("put", "color", "blue")
        return cluster

    def fill_by_another_program(self, cluster: Cluster, free_bytes: int, lease: int = 0) -> None:
        """Small entries displace the large ones from the log first, so that the member cannot free the disk by itself."""
        self.assertTrue(put_all(cluster, cache_keys(12_000), 600, lease))
        bulk.post_all(cluster.endpoint("n1"), "config/put", [{"put": {"key": "size", "value": "small"}}] * 120)
        checkpoint(cluster)
        eventually(lambda: sum(file.stat().st_blocks * 512 for file in cluster.dir.glob("n1/log.db*")) < 2 << 20, "the log shrinks")
        small_disk.fill(cluster.dir / "n1", 14 << 20, free_bytes)

    def check_recovery(self, cluster: Cluster, mebibytes: int) -> None:
        eventually(lambda: all(free_mebibytes(cluster, name) >= mebibytes for name in cluster.names), "the space is free", 2 * PATIENCE)
        eventually(lambda: cluster.run("put", "size", "large").status == 0, "writes resume")
        restart(cluster, signal.SIGKILL)
        entries = cluster.ok("get", "c", "--prefix", endpoints=cluster.endpoint("n1"))["entries"]
        self.assertEqual([(entry["key"], entry["value"]) for entry in entries], [("color", "blue")])

    def check_current_keys(self, members: int, size: int) -> None:
        cluster = self.start(members)
        self.assertFalse(put_all(cluster, cache_keys(1_000_000), size))
        cluster.ok("del", "cache/", "--prefix")
        cluster.ok("compact")
        self.check_recovery(cluster, DISK_MEBIBYTES // 2)

    def test_many_small_keys_have_filled_the_disk(self) -> None:
        self.check_current_keys(1, 50)

    def test_large_values_have_filled_all_disks(self) -> None:
        self.check_current_keys(3, 20_000)

    @background.case
    def test_history_has_filled_the_disk_and_the_member_is_killed_after_each_step(self) -> None:
        cluster = self.start()
        self.assertTrue(put_all(cluster, cache_keys(12_000), 600))
        self.assertFalse(put_all(cluster, itertools.cycle(("app/a", "app/b")), 100_000))
        for words in (("del", "cache/", "--prefix"), ("compact",)):
            cluster.ok(*words)
            restart(cluster, signal.SIGKILL)
        self.check_recovery(cluster, DISK_MEBIBYTES // 2)

    @background.case
    def test_another_program_has_taken_every_byte_and_a_backup_fails_quickly(self) -> None:
        cluster = self.start()
        self.fill_by_another_program(cluster, 0)
        cluster.await_log("n1", "event=space_low")
        cluster.ok("del", "cache/", "--prefix")
        for _ in range(3):  # more than a member makes at a time
            self.assertIn(b"not enough disk space", cluster.run("snapshot", "save", cluster.dir / "backup").err)
        cluster.ok("compact")
        self.check_recovery(cluster, 6)
        eventually(lambda: cluster.run("snapshot", "save", cluster.dir / "backup").status == 0, "a backup succeeds")

    @background.case
    def test_the_end_of_a_lease_with_many_keys_does_not_fit_on_one_of_three_disks(self) -> None:
        cluster = self.start(3)
        bulk.grant_leases(cluster.endpoint("n1"), [7])
        self.fill_by_another_program(cluster, 7 << 20, lease=7)
        cluster.ok("lease", "revoke", 7)
        cluster.await_log("n1", "event=space_low")
        cluster.ok("compact")
        cluster.await_log("n1", "event=space_back")
        self.check_recovery(cluster, 6)

    @background.case
    def test_the_log_gives_way_without_a_compaction(self) -> None:
        cluster = self.start()
        self.assertTrue(put_all(cluster, cache_keys(100), 100_000))
        checkpoint(cluster)
        small_disk.fill(cluster.dir / "n1", 9 << 20, 2 << 20)
        eventually(lambda: cluster.run("lock", "job", "--", "true").status == 0 and free_mebibytes(cluster, "n1") >= 10, "the log shrinks")
        eventually(lambda: cluster.run("put", "size", "large").status == 0, "writes resume")

    @background.case
    def test_the_only_full_member_receives_the_delete(self) -> None:
        cluster = self.start(3)
        self.fill_by_another_program(cluster, 2 << 20)
        cluster.await_log("n1", "event=space_low")
        eventually(lambda: cluster.run("put", "size", "medium").status == 0, "a member with space leads")
        cluster.ok("del", "cache/", "--prefix")
        cluster.ok("compact")
        self.check_recovery(cluster, 8)

    @background.case
    def test_a_backup_leaves_a_full_member_that_cannot_catch_up(self) -> None:
        cluster = self.start(3)
        self.fill_by_another_program(cluster, 2 << 20)
        cluster.await_log("n1", "event=space_low")
        eventually(lambda: cluster.run("put", "size", "medium").status == 0, "a member with space leads")
        bulk.put(cluster.endpoint("n2"), "large", "v" * 1_000_000)
        cluster.ok("snapshot", "save", cluster.dir / "backup", endpoints=f"{cluster.endpoint('n1')},{cluster.endpoint('n2')}")

    def test_the_remedy_of_etcd_compacts_at_the_revision_of_the_delete(self) -> None:
        cluster = self.start()
        self.fill_by_another_program(cluster, 2 << 20)
        cluster.await_log("n1", "event=space_low")
        revision = cluster.ok("del", "cache/", "--prefix")["revision"]
        self.assertEqual(etcd_status(cluster, "maintenance/defragment"), 429)
        self.assertEqual(etcd_status(cluster, "kv/compaction", revision=revision), 200)
        self.assertEqual(etcd_status(cluster, "maintenance/defragment"), 200)
        self.check_recovery(cluster, 8)

    @background.case
    def test_another_program_takes_every_byte_before_and_after_a_crash(self) -> None:
        cluster = self.start()
        self.fill_by_another_program(cluster, 0)
        restart(cluster, signal.SIGKILL)
        take_every_byte(cluster)
        cluster.ok("del", "cache/", "--prefix")
        cluster.ok("compact")
        self.check_recovery(cluster, 6)

    @background.case
    def test_a_member_that_has_lost_its_reserve_names_the_remedy_and_recovers(self) -> None:
        cluster = self.start()

        def asks_for_space() -> bool:
            take_every_byte(cluster)
            cluster.run("del", "k" * 4000, options=("--timeout", "1s"))
            return b"remove other files" in cluster.run("health").out
        eventually(asks_for_space, "the reserve is used up")
        (cluster.dir / "n1" / "filler").unlink()
        self.check_recovery(cluster, 6)


class Repair(WithMounts):
    @background.case
    def test_a_damaged_member_keeps_working_until_a_second_checkpoint_fits(self) -> None:
        with SmallDisks(options=STABLE_LEADER) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            self.assertTrue(put_all(cluster, cache_keys(80), 100_000))
            old = damage_replaced_value(cluster)
            small_disk.fill(cluster.dir / "n1", 7 << 20, 10 << 20)
            restart(cluster)
            cluster.run("get", "color", "--revision", old, "--serializable", endpoints=cluster.endpoint("n1"))
            cluster.await_log("n1", "event=repair_postponed")
            cluster.ok("put", "color", "green")
            self.assertEqual(cluster.ok("get", "color", endpoints=cluster.endpoint("n1"))["entries"][0]["value"], "green")
            self.assertNotIn("event=repair_begun", cluster.log("n1"))
            (cluster.dir / "n1" / "filler").unlink()
            cluster.await_log("n1", "event=repair_finished")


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
