"""docs/HTTP.md: its curl commands print what it says, and its Python program runs, against a new server."""
import os
import pathlib
import re
import subprocess
import sys
import unittest

from cluster import Running
from pages_test import examples
from single_node import SingleNode

PROGRAM = re.compile(r"```python\n(.*?)```", re.S)
BLOCK = re.compile(r"```.*?```", re.S)
PAGE = pathlib.Path(__file__).parents[2] / "docs" / "HTTP.md"
# Times, ids of clusters and epochs are other ones each time.
VARYING = re.compile(r'"?\b\d{10,}\b"?')


def comparable(lines):
    return [VARYING.sub("*", line) for line in lines if line]


class HttpPage(SingleNode):
    def setUp(self):
        self.page = PAGE.read_text(encoding="utf-8").replace("127.0.0.1:2379", self.cluster.endpoints)
        self.environment = os.environ | {"LC_ALL": "C.UTF-8"}

    def test_every_command_prints_what_the_page_says(self):
        found = examples(BLOCK.sub("", self.page))
        self.assertGreater(len(found), 8)
        for command, output in found:
            with self.subTest(command):
                running = Running(["sh", "-c", f"exec {command}"], self.environment)
                self.addCleanup(running.close)
                printed = []
                while len(printed) < len(output):  # a watch goes on
                    printed += [line for line in [running.line()] if line]
                self.assertEqual(comparable(printed), comparable(output))

    def test_the_program_runs(self):
        program = PROGRAM.search(self.page).group(1)
        running = Running([sys.executable, "-u", "-c", program], self.environment)
        self.addCleanup(running.close)
        self.assertEqual(running.line(), "app/color = green")


if __name__ == "__main__":
    unittest.main()
