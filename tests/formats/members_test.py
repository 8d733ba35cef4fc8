"""Three killed members of a release start with this version, and keep every acknowledged write."""
import itertools
import shutil
import signal
import unittest

import checks
import small_disk
import stored
from cluster import PATIENCE, eventually
from faults import Faulty
from opened import Opened

ARCHIVE = "members.tar.xz"
ELECTIONS = ("--election-timeout", "200ms", "--heartbeat-interval", "50ms")
DISK_MEBIBYTES = 64
FIRST_LEVEL_OF_BACKUPS = 5
OLDEST_SERVED_LEVEL = 14


def without_defaults(tables):
    """A member adds a column only when it writes a row of that table, so the members' files can differ in empty columns."""
    return {name: [{column: value for column, value in row.items() if value} for row in rows] for name, rows in tables.items()}


class Members(Opened, Faulty):
    def __init__(self, archive):
        super().__init__(archive, 3)
        self.initial_members = ",".join(f"{name}={self.peer(name)}" for name in self.names)

    def server_words(self, name):
        return self.member_words(name, "--cluster", self.initial_members, "--cluster-token", self.token, *self.options)


class Unstarted(Members):
    def __enter__(self):
        self.unpack()
        return self

    def has_exited(self):
        return any(server.poll() is not None for server in self.servers.values())

    def try_migration(self):
        """Returns whether all members reached the new level and stopped cleanly. If one member exits, the others are killed."""
        self.start_all()
        eventually(lambda: self.has_exited() or self.has_risen(), "a member exits, or the level rises")
        return set(self.stop(signal.SIGKILL if self.has_exited() else signal.SIGTERM)) == {0}


class OnSmallDisks(Unstarted):
    def unpack(self):
        for name in self.names:
            assert small_disk.mount(self.data(name), DISK_MEBIBYTES)
        super().unpack()

    def leave_free(self, size):
        """Also deletes the reserve, with which a member would not notice the full disk."""
        for name in self.names:
            (self.data(name) / "reserve").unlink(missing_ok=True)
            filler = self.data(name) / "filler"
            filler.unlink(missing_ok=True)
            filler.write_bytes(bytes(max(0, shutil.disk_usage(filler.parent).free - size)))

    def close(self):
        for name in self.names:
            small_disk.unmount(self.data(name))
        super().close()


class KilledMembers(checks.StoredDataTest):
    def check_members(self, cluster):
        """Stops the members. They agree on the leader's unacknowledged writes, which they may commit or discard."""
        eventually(cluster.has_risen, "the feature level rises")
        self.check_changes(cluster)
        self.assertEqual(set(cluster.stop()), {0})
        first, *others = (stored.tables(cluster.data(name)) for name in cluster.names)
        for found in others:
            self.assertEqual(without_defaults(found), without_defaults(first))

        extra = [row for row in first["config"] if row["key"].startswith(stored.UNACKNOWLEDGED)]
        has_leader = cluster.expected["leader"] in cluster.names
        self.assertIn(len(extra), (0, stored.UNACKNOWLEDGED_WRITES) if has_leader else (0,))
        first["config"] = [row for row in first["config"] if row not in extra]
        for counter in ("revision", "config_revision"):
            first["meta"][0][counter] -= len(extra)
        expected = cluster.expected["tables"]
        self.check_tables(first, expected | {"members": [row for row in expected["members"] if row["name"] in cluster.names]})

    def test_all_members_start(self):
        def check(archive):
            with Members(archive) as cluster:
                self.check_members(cluster)
                cluster.restart(signal.SIGTERM)
                self.check_behavior(cluster)
        self.check_archives(check, ARCHIVE)

    def test_any_member_can_be_lost(self):
        def check(archive):
            for lost in ("n1", "n2", "n3"):
                cluster = Members(archive)
                cluster.names.remove(lost)
                with cluster:
                    self.check_changes(cluster)
                    cluster.ok("member", "remove", lost)
                    self.check_members(cluster)
        self.check_archives(check, ARCHIVE)

    def test_without_a_quorum_a_member_serves_only_its_status_and_a_backup(self):
        def check(archive):
            with Unstarted(archive) as cluster:
                if cluster.expected["feature_level"] >= OLDEST_SERVED_LEVEL:
                    return
                cluster.start("n1")
                alone = {"endpoints": cluster.endpoint("n1"), "options": ("--timeout", "1s")}
                eventually(lambda: "migrating" in cluster.run("status", **alone).out.decode(), "status names the migration")
                refused = cluster.run("get", "", "--prefix", "--serializable", **alone)
                self.assertEqual((refused.status, "stop all members" in refused.err.decode()), (3, True), refused)
                cluster.ok("snapshot", "save", "--serializable", cluster.dir / "rescued", endpoints=cluster.endpoint("n1"))
                self.assertEqual(cluster.ok("snapshot", "show", cluster.dir / "rescued")["feature_level"],
                                 max(cluster.expected["feature_level"], FIRST_LEVEL_OF_BACKUPS))
        self.check_archives(check, ARCHIVE)

    def test_the_level_of_older_data_cannot_be_held(self):
        def check(archive):
            with Unstarted(archive) as cluster:
                if cluster.expected["feature_level"] >= OLDEST_SERVED_LEVEL:
                    return
                cluster.options = ("--hold-feature-level",)
                cluster.start("n1")
                self.assertNotEqual(cluster.servers["n1"].wait(PATIENCE), 0)
                self.assertIn(f"cannot keep this data at feature level {cluster.expected['feature_level']}", cluster.log("n1"))
        self.check_archives(check, ARCHIVE)

    def test_the_members_can_crash_at_every_sync(self):
        def check(archive):
            with Unstarted(archive) as cluster:
                cluster.options = ELECTIONS
                # Each start gets one sync further, until all members have written a checkpoint at the new level.
                for sync in itertools.count(1):
                    self.assertLess(sync, 100, "the members make no progress")
                    cluster.set_field("fatal_sync", sync, ())
                    if cluster.try_migration():
                        break
                    self.assertLessEqual({server.returncode for server in cluster.servers.values()}, {0, -signal.SIGKILL})
                self.assertGreater(sync, 3)
                cluster.set_field("fatal_sync", 0, ())
                cluster.restart(signal.SIGKILL)
                self.check_members(cluster)
        self.check_archives(check, ARCHIVE)

    def test_the_disks_can_be_full_at_every_step(self):
        if not small_disk.take_own_mounts():
            self.skipTest("this system does not let the test mount small disks")

        def check(archive):
            with OnSmallDisks(archive) as cluster:
                cluster.options = ELECTIONS
                for free in itertools.count(0, 32 * 1024):
                    self.assertLess(free, 1024 * 1024, "the members make no progress")
                    cluster.leave_free(free)
                    if cluster.try_migration():
                        break
                    self.assertIn("no space", "".join(map(cluster.log, cluster.names)))
                self.assertGreater(free, 0, "no member ran out of space")
                cluster.leave_free(DISK_MEBIBYTES * 1024 * 1024)
                cluster.restart(signal.SIGKILL)
                self.check_members(cluster)
        self.check_archives(check, ARCHIVE)


if __name__ == "__main__":
    unittest.main()
