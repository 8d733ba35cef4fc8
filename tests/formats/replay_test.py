"""A log entry has the effect that it had in the release that wrote it. Otherwise members with different checkpoints would diverge."""
import lzma
import subprocess
import unittest

import checks
from cluster import BIN


class Replay(checks.StoredDataTest):
    def test_every_command_gives_the_digest_that_the_release_computed(self):
        self.check_archives(self.check_log, "commands.xz")

    def check_log(self, archive):
        recorded = lzma.decompress(archive.read_bytes())
        self.assertTrue(recorded)
        replayed = subprocess.run([BIN / "command_log", "replay"], input=recorded, stdout=subprocess.PIPE, check=True).stdout
        for index, (found, expected) in enumerate(zip(replayed.splitlines(), recorded.splitlines(), strict=True), 1):
            self.assertEqual(found, expected, f"entry {index}")


if __name__ == "__main__":
    unittest.main()
