"""Backups found new clusters: after a mistake, after a loss, and by the last survivor of a lost majority."""
import contextlib
import os
import re
import shutil
import signal
import sqlite3
import subprocess
import time
import unittest

import background
import bulk
import small_disk
from changing import Changing
from cluster import PATIENCE, eventually
from load import Load

load_tests = background.load_tests

TTL_MS = 60_000


class Source(Changing):
    """A cluster with something of each kind in it, and a backup that was made while it was written to."""

    def __init__(self, members=3):
        super().__init__(members)
        self.backup = self.dir / "backup"

    def fill(self):
        self.ok("put", "colour", "blue")
        self.lease = self.ok("lease", "grant", f"{TTL_MS}ms")["lease"]
        self.ok("put", "session", "mine", "--lease", self.lease)
        self.holder = self.spawn("lock", "deploy", "--owner", "holder", "--", "sleep", "1000")
        self.token = self.holder.json()["token"]
        self.spawn("lock", "deploy", "--owner", "waiter", "--", "true")
        eventually(lambda: self.ok("locks", "deploy")["locks"][0]["queue"], "somebody waits for the lock")
        self.spawn("register", "web", "--id", "web-1", "--address", "h:1").line()

    def save(self):
        return self.ok("snapshot", "save", self.backup)


class Restored(Changing):
    """A new cluster that is founded with a backup. Its servers' own options are put behind the others."""

    def __init__(self, backup, members=1, token="another token"):
        super().__init__(members, token=token)
        self.backup = backup

    def server_words(self, name):
        more = ["--restore", str(self.backup), "--restore-lock-pause", "0"] if name in self.founders else []
        return super().server_words(name) + more


class Backups(unittest.TestCase):
    def test_revisions_fit_14_digits_unless_a_minimum_is_higher(self):
        with Source(members=1) as source:
            seen = source.ok("put", "colour", "blue")["revision"]
            source.save()
            for minimum, limit in ((0, 10**14), (0, 10**14), (5 * 10**13, 10**14), (3 * 10**15, 2**53)):
                restored = Restored(source.backup)
                restored.options += ["--restore-min-revision", minimum] if minimum else []
                with restored:
                    self.assertEqual(restored.run("get", "colour", text=True, must_succeed=True).out.strip(), b"blue")
                    revision = restored.ok("put", "colour", "green")["revision"]
                self.assertTrue(max(seen, minimum) < revision < limit, (seen, minimum, revision))
                seen = revision

    def test_a_backup_made_under_load_founds_clusters_of_one_and_of_three(self):
        with Source() as source:
            source.fill()
            with Load(source) as load:
                load.await_more()
                before = dict(load.acknowledged)
                saved = source.save()
                load.await_more()
            self.assertEqual(source.ok("snapshot", "show", source.backup)["digest"], saved["digest"])
            self.check_file(source.backup, before)
            last = source.ok("put", "colour", "blue")["revision"]
            token = source.spawn("lock", "other", "--", "true").json()["token"]
            for members in (1, 3):
                began = time.monotonic()
                with Restored(source.backup, members) as restored:
                    self.check_state(restored, source, before, began)
                    self.assertGreater(restored.ok("put", "colour", "green")["revision"], last + 2**32)
                    granted = restored.spawn("lock", "other", "--", "true").json()["token"]
                    self.assertGreater(granted, token + 2**32)

    def check_file(self, path, before):
        """Any SQLite opens it, and its tables lack nothing."""
        with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as file:
            rows = dict(file.execute("select cast(key as text), mod_revision from config"))
            self.assertEqual({key: rows.get(key) for key in before}, before)
            self.assertEqual(file.execute("select count(*) from history").fetchone(), (0,))
            self.assertEqual(file.execute("pragma integrity_check").fetchone(), ("ok",))
        self.assertEqual([each.name for each in path.parent.iterdir() if each.name.startswith(path.name)], [path.name])

    def check_state(self, restored, source, before, began):
        entries = restored.ok("get", "load/", "--prefix")["entries"]
        found = {entry["key"]: entry["mod_revision"] for entry in entries}
        self.assertEqual({key: found.get(key) for key in before}, before)
        self.assertEqual(restored.ok("get", "colour")["entries"][0]["value"], "blue")
        self.assertEqual(restored.ok("resolve", "web")["instances"][0]["id"], "web-1")
        # Alive for its whole time from the first leader on, which there was not before the cluster began.
        remaining = restored.ok("lease", "show", source.lease)["remaining_ms"]
        self.assertGreaterEqual(remaining, TTL_MS - 1000 * (time.monotonic() - began))
        lock = restored.ok("locks", "deploy")["locks"][0]
        self.assertEqual([holder["token"] for holder in lock["holders"]], [source.token])
        self.assertEqual([waiter["owner"] for waiter in lock["queue"]], ["waiter"])
        self.assertEqual(restored.run("lock", "deploy", "--try", "--", "true").status, 1)

    @background.case
    def test_the_same_backup_restored_twice_gives_no_number_twice(self):
        with Source(members=1) as source:
            source.fill()
            source.save()
            numbers = []
            for _ in range(2):
                with Restored(source.backup) as restored:
                    for number in range(3):
                        numbers.append(restored.ok("put", "k", str(number))["revision"])
                        numbers.append(restored.spawn("lock", "other", "--", "true").json()["token"])
                second = int(time.time())
                eventually(lambda: int(time.time()) > second, "the clock has gone on by a second")
            revisions, tokens = numbers[::2], numbers[1::2]
            self.assertEqual(len(set(revisions)), len(revisions))
            self.assertEqual(len(set(tokens)), len(tokens))

    def test_a_restored_cluster_grows_and_restarts_with_the_option_in_place(self):
        with Source(members=1) as source:
            source.ok("put", "colour", "blue")
            source.save()
            with Restored(source.backup, members=2) as restored:
                restored.add_name("n3")
                restored.ok("member", "add", "n3", restored.peer("n3"), "--learner")
                restored.join("n3", "--cluster-token", restored.token)
                restored.await_ready("n3")
                restored.promote("n3")
                eventually(lambda: restored.has("n3", "colour", "blue"), "it was sent the state")
                restored.ok("put", "colour", "green")
                os.remove(source.backup)
                for name in restored.names:
                    self.assertEqual(restored.kill(name, signal.SIGTERM), 0)
                for name in restored.names:
                    restored.start(name)
                for name in restored.names:
                    restored.await_ready(name)
                self.assertIn("event=restore_ignored", restored.log("n1"))
                self.assertEqual(restored.ok("get", "colour")["entries"][0]["value"], "green")

    @background.case
    def test_wiped_members_of_a_restored_cluster_do_not_restore_another_beside_it(self):
        with Source(members=1) as source:
            source.ok("put", "colour", "blue")
            source.save()
            with Restored(source.backup, members=3) as restored:
                restored.ok("put", "colour", "green")
                eventually(lambda: restored.has("n3", "colour", "green"), "n3 has the new value")
                for name in restored.names:
                    self.assertEqual(restored.kill(name, signal.SIGTERM), 0)
                for name in ("n1", "n2"):
                    shutil.rmtree(restored.dir / name)
                for name in ("n3", "n1", "n2"):
                    restored.start(name)
                for name in ("n1", "n2"):
                    self.assertEqual(restored.servers[name].wait(PATIENCE), 1)
                    self.assertIn("event=other_data_on_record", restored.log(name))
                kept = restored.ok("get", "colour", "--serializable", endpoints=restored.endpoint("n3"))
                self.assertEqual(kept["entries"][0]["value"], "green")

    def test_founders_with_different_backups_found_nothing(self):
        with Source(members=1) as source:
            source.ok("put", "colour", "blue")
            source.save()
            first = source.dir / "first"
            source.backup.rename(first)
            source.ok("put", "colour", "green")
            source.save()
            restored = Restored(first, members=2)
            self.addCleanup(restored.close)
            restored.start("n1")
            restored.backup = source.backup
            restored.start("n2")
            eventually(lambda: "if they are restored, the same backup" in restored.log("n1"), "n1 says what is wrong")
            self.assertNotIn("event=ready", restored.log("n1") + restored.log("n2"))
            # The right file mends it.
            restored.kill("n1")
            restored.start("n1")
            restored.await_ready("n1")
            self.assertEqual(restored.ok("get", "colour")["entries"][0]["value"], "green")

    def test_a_start_that_is_killed_while_it_restores_leaves_all_or_nothing(self):
        with Source(members=1) as source:
            for number in range(20):
                bulk.put(source.endpoints, f"k{number}", "x" * 100_000)
            source.save()
            restored = Restored(source.backup)
            self.addCleanup(restored.close)
            data = restored.dir / "n1"

            def steps():
                yield data.exists
                yield (data / "log.db").exists
                yield lambda: list(data.glob("image-*.db"))
                yield lambda: re.search("event=(restored|restore_ignored) ", restored.log("n1"))
                yield lambda: "event=office" in restored.log("n1")
            for step in steps():
                restored.start("n1")
                eventually(step, "the next step is under way")
                restored.kill("n1")
            restored.start("n1")
            restored.await_ready("n1")
            self.assertEqual(restored.ok("get", "k", "--prefix")["count"], 20)
            self.assertEqual(len(list(data.glob("image-*.db"))), 1)


class SmallDisks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not small_disk.take_own_mounts():
            raise unittest.SkipTest("this system does not let the test mount small disks")

    def mount(self, cluster, mebibytes):
        self.addCleanup(cluster.close)
        if not small_disk.mount(cluster.dir / "n1", mebibytes):
            self.skipTest("this system does not let the test mount small disks")
        self.addCleanup(small_disk.unmount, cluster.dir / "n1")

    @background.case
    def test_without_room_for_a_backup_there_is_none_and_the_member_serves(self):
        source = Source(members=1)
        source.options += ["--checkpoint-interval", "1s"]
        self.mount(source, 64)
        with source:
            for number in range(100):
                bulk.put(source.endpoints, f"k{number}", "x" * 100_000)
            # A backup must leave 8 MiB free, and this one needs 10 MiB.
            small_disk.fill(source.dir / "n1", checkpoint_bytes=10_000_000, free_bytes=12 << 20)
            done = source.run("snapshot", "save", source.backup)
            self.assertNotEqual(done.status, 0)
            self.assertIn("space", done.err.decode())
            self.assertFalse(source.backup.exists())
            source.ok("put", "k", "v")
            eventually(lambda: not list((source.dir / "n1").glob("backup-*")), "nothing is left of it")

    def test_without_room_for_its_state_a_founder_leaves_nothing(self):
        with Source(members=1) as source:
            for number in range(100):
                bulk.put(source.endpoints, f"k{number}", "x" * 100_000)
            source.save()
            restored = Restored(source.backup)
            self.mount(restored, 8)
            restored.start("n1")
            self.assertEqual(restored.servers["n1"].wait(PATIENCE), 1)
            self.assertIn("not enough disk space for", restored.log("n1"))
            self.assertEqual(list((restored.dir / "n1").iterdir()), [])


class Survivor(Changing):
    """A cluster of which one is left."""

    def __init__(self, members=3):
        super().__init__(members)
        self.forced = set()

    def server_words(self, name):
        return super().server_words(name) + (["--force-new-cluster"] if name in self.forced else [])

    def lose_majority(self):
        """Returns: the one that is left, stopped by force."""
        self.kill("n3")
        # A follower can apply a write before its log is on disk. Without n3, this write needs the disk of n1.
        self.ok("put", "synced", "1")
        self.kill("n2")
        self.kill("n1")
        self.forced.add("n1")


class LostMajority(unittest.TestCase):
    @background.case
    def test_the_last_survivor_founds_a_new_cluster_with_what_it_has(self):
        with Survivor() as cluster:
            cluster.ok("put", "colour", "blue")
            holder = cluster.spawn("lock", "deploy", stdin=subprocess.PIPE)
            token = holder.json()["token"]
            watch = cluster.spawn("watch", "colour", endpoints=cluster.endpoint("n1"))
            eventually(lambda: cluster.ok("put", "colour", "green") and watch.has_output(), "the watch has begun")
            eventually(lambda: cluster.has("n1", "colour", "green"), "n1 has it")
            before = cluster.ok("member", "list")["cluster_id"]
            last = cluster.ok("put", "other", "x")["revision"]
            cluster.lose_majority()
            holder.close()  # A running holder may give up during the outage, and release the lock in the new cluster.
            cluster.start("n1")
            cluster.await_ready("n1")
            self.assertIn("event=new_cluster_forced", cluster.log("n1"))
            alone = cluster.endpoint("n1")
            members = cluster.ok("member", "list", endpoints=alone)
            self.assertNotEqual(members["cluster_id"], before)
            self.assertEqual([member["name"] for member in members["members"]], ["n1"])
            self.assertEqual(cluster.ok("get", "colour", endpoints=alone)["entries"][0]["value"], "green")
            self.assertEqual(cluster.ok("locks", endpoints=alone)["locks"][0]["holders"][0]["token"], token)
            self.assertGreater(cluster.ok("put", "colour", "red", endpoints=alone)["revision"], last + 2**32)
            self.assertTrue((cluster.dir / "n1" / "set-aside" / "log.db").exists())
            while watch.process.poll() is None and watch.has_output():
                watch.process.stdout.read1()
            self.assertEqual(watch.end(), 1)
            self.assertIn("cluster", watch.errors())

            # Those that were lost come back: they are of another cluster.
            cluster.start("n2")
            eventually(lambda: "belongs to cluster" in cluster.log("n2") + cluster.log("n1"), "n2 is refused")
            self.assertEqual(cluster.ok("get", "colour", endpoints=alone)["entries"][0]["value"], "red")
            cluster.kill("n2")
            self.check_option_that_stays(cluster, members["cluster_id"])

    def check_option_that_stays(self, cluster, cluster_id):
        """It has founded one cluster, and founds no other when that one has grown."""
        shutil.rmtree(cluster.dir / "n2")
        cluster.names = ["n1", "n2"]
        cluster.founders = ["n1"]
        cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner", endpoints=cluster.endpoint("n1"))
        cluster.join("n2")
        cluster.await_ready("n2")
        cluster.promote("n2")
        cluster.kill("n1")
        cluster.start("n1")
        cluster.await_ready("n1")
        self.assertIn("event=force_new_cluster_ignored", cluster.log("n1"))
        members = cluster.ok("member", "list")
        self.assertEqual((members["cluster_id"], len(members["members"])), (cluster_id, 2))

        # After a start without it, it counts again.
        cluster.forced.clear()
        cluster.kill("n1")
        cluster.start("n1")
        cluster.await_ready("n1")
        cluster.kill("n2")
        cluster.kill("n1")
        cluster.forced.add("n1")
        cluster.start("n1")
        cluster.await_ready("n1")
        alone = cluster.ok("member", "list", endpoints=cluster.endpoint("n1"))
        self.assertNotEqual(alone["cluster_id"], cluster_id)
        self.assertEqual(len(alone["members"]), 1)
        self.assertEqual(cluster.ok("get", "colour", endpoints=cluster.endpoint("n1"))["entries"][0]["value"], "red")

    def test_a_member_that_joined_can_be_the_survivor_and_keeps_its_options(self):
        with Survivor(members=1) as cluster:
            cluster.add_name("n2")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner")
            cluster.join("n2")
            cluster.await_ready("n2")
            cluster.promote("n2")
            cluster.ok("put", "colour", "blue")
            eventually(lambda: cluster.has("n2", "colour", "blue"), "n2 has it")
            cluster.kill("n1")
            alone = cluster.endpoint("n2")
            backup = cluster.dir / "backup"
            self.assertEqual(cluster.run("snapshot", "save", backup, endpoints=alone, options=("--timeout", "1s")).status, 3)
            cluster.ok("snapshot", "save", backup, "--serializable", endpoints=alone)
            cluster.kill("n2", signal.SIGTERM)
            cluster.join("n2", "--force-new-cluster")
            cluster.await_ready("n2")
            self.assertEqual([member["name"] for member in cluster.ok("member", "list", endpoints=alone)["members"]], ["n2"])
            self.assertEqual(cluster.ok("get", "colour", endpoints=alone)["entries"][0]["value"], "blue")

    def test_a_crash_at_any_step_leaves_the_old_member_or_the_new_cluster(self):
        with Survivor() as cluster:
            for number in range(20):
                cluster.ok("put", f"k{number}", "x" * 100_000)
            eventually(lambda: cluster.has("n1", "k19", "x" * 100_000), "n1 has all")
            cluster.lose_majority()
            data = cluster.dir / "n1"

            def is_over():
                return re.search("event=(restored|force_new_cluster_ignored) ", cluster.log("n1"))
            for step in ((data / "new-cluster.db").exists, (data / "forced").exists, (data / "set-aside").exists, is_over):
                cluster.start("n1")
                eventually(lambda: step() or is_over(), "the next step is under way")
                cluster.kill("n1")
            # Whatever was begun is finished without the option, too.
            cluster.forced.clear()
            cluster.start("n1")
            cluster.await_ready("n1")
            self.assertEqual(cluster.ok("get", "k", "--prefix", endpoints=cluster.endpoint("n1"))["count"], 20)
            self.assertFalse((data / "new-cluster.db").exists())
            self.assertFalse((data / "forced").exists())

    def test_there_must_be_something_to_go_on_with(self):
        cluster = Survivor()
        self.addCleanup(cluster.close)
        cluster.forced.add("n1")
        cluster.start("n1")
        self.assertEqual(cluster.servers["n1"].wait(PATIENCE), 2)
        self.assertIn("has none", cluster.log("n1"))
        self.assertFalse((cluster.dir / "n1").exists())


if __name__ == "__main__":
    unittest.main()
