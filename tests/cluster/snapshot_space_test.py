"""A member waits while the leader's snapshot does not fit on its disk, and then catches up."""
import shutil
import signal
import unittest

import background
import bulk
import small_disk
from changing import Changing
from cluster import AT_NEWEST_LEVEL, PATIENCE, STABLE_LEADER, eventually
from full_disk_test import SmallDisks, WithMounts, cache_keys, put_all

load_tests = background.load_tests


class SnapshotSpace(WithMounts):
    @background.case
    def test_a_new_member_catches_up_when_a_compaction_has_shrunk_the_snapshot(self) -> None:
        with Changing(options=("--log-level", "debug", "--checkpoint-interval", "1s", *STABLE_LEADER)) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            self.assertTrue(put_all(cluster, cache_keys(120), 100_000))
            cluster.ok("put", "color", "blue")
            cluster.load(500)
            eventually(lambda: all(cluster.image(name) >= 500 for name in cluster.founders), "the logs are compacted")
            cluster.add_name("n4")
            self.assertTrue(small_disk.mount(cluster.dir / "n4", 12))
            try:
                cluster.ok("member", "add", "n4", cluster.peer("n4"), "--learner")
                cluster.join("n4", "--cluster-token", cluster.token)
                cluster.await_log("n4", "event=snapshot_refused")
                member = bulk.post(cluster.endpoint("n4"), "cluster/self", {})[1]["member"]
                reasons = {condition["name"]: condition["reason"] for condition in member["conditions"]}
                self.assertRegex(reasons["short_of_space"], r"snapshot does not fit .* free \d MiB")
                self.assertNotIn("event=snapshot_receiving", cluster.log("n4"))

                cluster.ok("del", "cache/", "--prefix", endpoints=cluster.endpoint("n1"))
                cluster.ok("compact", endpoints=cluster.endpoint("n1"))
                eventually(lambda: "event=snapshot_installed" in cluster.log("n4"), "the snapshot fits", 4 * PATIENCE)
                eventually(lambda: cluster.has("n4", "color", "blue"), "the new member has the state")
            finally:
                small_disk.unmount(cluster.dir / "n4")

    @background.case
    def test_a_member_that_cannot_load_its_checkpoint_is_repaired_when_space_is_freed(self) -> None:
        with SmallDisks(options=STABLE_LEADER) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            self.assertTrue(put_all(cluster, cache_keys(120), 100_000))
            cluster.ok("put", "color", "blue")
            cluster.ok("get", "color", endpoints=cluster.endpoint("n1"))
            cluster.kill("n1", signal.SIGTERM)
            data = cluster.dir / "n1"
            with open(data / "state.db", "r+b") as file:
                file.write(bytes(4096))
            (data / "filler").write_bytes(bytes(shutil.disk_usage(data).free - (8 << 20)))
            cluster.start("n1")
            cluster.await_log("n1", "event=repair_postponed")
            (data / "filler").unlink()
            eventually(lambda: "event=repair_finished" in cluster.log("n1"), "the next attempt succeeds", 3 * PATIENCE)
            self.assertEqual(cluster.ok("get", "color", endpoints=cluster.endpoint("n1"))["entries"][0]["value"], "blue")


if __name__ == "__main__":
    unittest.main()
