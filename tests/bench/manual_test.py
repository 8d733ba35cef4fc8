"""The benchmark programs accept the command lines that the performance page prints. No benchmark runs."""
import contextlib
import os
import pathlib
import re
import runpy
import shlex
import socket
import subprocess
import sys
import unittest
from unittest import mock

from cluster import BIN

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "bench/compare"))

PAGE = (TREE / "docs/reference/performance.md").read_text()
BLOCKS = re.findall(r"(?m)^    (\S.*)$", PAGE)
COMMANDS = [shlex.split(line) for line in BLOCKS + re.findall(r"`((?:bench/compare/|holdfast-bench )[^`]*)`", PAGE)]
UNREACHABLE = 3  # the exit status of holdfast-bench after it has accepted its options


class Accepted(Exception):
    pass


class Manual(unittest.TestCase):
    def commands(self, prefix: str) -> list[list[str]]:
        found = [words for words in COMMANDS if words[0].startswith(prefix)]
        self.assertTrue(found, prefix)
        return found

    def test_the_comparisons_accept_their_options(self) -> None:
        # Each program calls exit_on_sigterm() between checking its options and starting its first cluster.
        self.enterContext(mock.patch("clusters.exit_on_sigterm", side_effect=Accepted))
        self.enterContext(contextlib.chdir(TREE))
        for words in self.commands("bench/compare/"):
            with self.subTest(shlex.join(words)), mock.patch("sys.argv", words):
                self.assertTrue(os.access(words[0], os.X_OK))
                self.assertRaises(Accepted, runpy.run_path, words[0], run_name="__main__")

    def test_the_load_generator_accepts_its_options(self) -> None:
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for words in self.commands("holdfast-bench"):
            with self.subTest(shlex.join(words)):
                done = subprocess.run([BIN / words[0], *words[1:], "--endpoints", f"127.0.0.1:{closed.getsockname()[1]}",
                                       "--call-timeout", "100"], capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 0 if "--help" in words else UNREACHABLE, done.stderr)

    def test_the_scripts_exist(self) -> None:
        scripts = [word for words in COMMANDS for word in words if word.startswith(("tests/", "scripts/"))]
        self.assertTrue(scripts)
        self.assertEqual([script for script in scripts if not (TREE / script).is_file()], [])


if __name__ == "__main__":
    unittest.main()
