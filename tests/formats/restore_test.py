"""A backup of any release restores a cluster with all its data."""
import signal
import unittest

import checks
import stored
from cluster import eventually
from opened import Opened


class Restore(checks.StoredDataTest):
    def test_the_restored_cluster_contains_everything(self):
        self.check_archives(self.check_backup, "backup.tar.xz")

    def check_backup(self, archive):
        cluster = Opened(archive, 3)
        cluster.options = ("--restore", cluster.dir / "backup", "--restore-lock-pause", "0")
        with cluster:
            eventually(cluster.has_risen, "the feature level rises")
            self.assertEqual(set(cluster.stop()), {0})
            expected = dict(cluster.expected["tables"])
            [counters] = expected.pop("meta")
            del expected["members"]
            for name in cluster.names:
                found = stored.tables(cluster.data(name))
                self.check_tables(found, expected)
                for counter in ("revision", "last_token"):
                    self.assertGreater(found["meta"][0][counter], counters[counter] + 2 ** 32)

            cluster.restart(signal.SIGTERM)
            self.check_behavior(cluster)


if __name__ == "__main__":
    unittest.main()
