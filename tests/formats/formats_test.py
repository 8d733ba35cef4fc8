"""What earlier releases have stored opens, whole, and goes on."""
import signal
import unittest

import checks
import stored
from cluster import BIN, eventually
from opened import Opened

FIRST_RELEASE = 4  # its feature level


class SingleNode(Opened):
    def __init__(self, archive, *options):
        super().__init__(archive, 1, *options)

    def data(self, name):
        return self.dir / "data"

    def server_words(self, name):
        # Without a name: the directory has one.
        return [str(word) for word in (BIN / "holdfastd", "--data-dir", self.data(name), "--listen", self.endpoint(name),
                                       "--peer-listen", self.peer(name), *self.options)]


class Formats(checks.StoredDataTest):
    def test_what_a_release_stored_opens_whole_and_goes_on(self):
        self.check_archives(self.check_archive, "joined.tar.xz", "killed.tar.xz", "stopped.tar.xz")

    def check_archive(self, archive):
        with SingleNode(archive) as cluster:
            data, level = cluster.data("n1"), cluster.expected["feature_level"]
            eventually(cluster.has_risen, "the feature level rises")
            self.check_changes(cluster)
            self.check_stored(cluster)
            # The first release kept the whole history, and so does its cluster until it is told otherwise.
            self.assertEqual(stored.meta(data)["history_limited"], int(level > FIRST_RELEASE))

            cluster.restart(signal.SIGTERM)
            self.check_behavior(cluster)


if __name__ == "__main__":
    unittest.main()
