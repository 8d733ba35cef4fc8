"""docs/reference/http.md: its curl commands print what it says, and its Python program runs, against a new server."""
import os
import pathlib
import re
import signal
import sys
import unittest

from cluster import Cluster, Running
from pages_test import examples
from single_node import SingleNode

PROGRAM = re.compile(r"```python\n(.*?)```", re.S)
PAGE = pathlib.Path(__file__).parents[2] / "docs" / "reference/http.md"
# Times, ids of clusters and epochs are other ones each time.
VARYING = re.compile(r'"?\b\d{10,}\b"?')


def comparable(lines):
    return [VARYING.sub("*", line) for line in lines if line]


class HttpPage(SingleNode):
    def setUp(self):
        self.page = PAGE.read_text(encoding="utf-8").replace("127.0.0.1:2379", self.cluster.endpoints)
        self.environment = os.environ | {"LC_ALL": "C.UTF-8"}

    def test_every_command_prints_what_the_page_says(self):
        found = examples(self.page.split("## Event streams\n")[0])
        self.assertGreater(len(found), 8)
        for command, output in found:
            with self.subTest(command):
                running = Running(["sh", "-c", f"exec {command}"], self.environment)
                self.addCleanup(running.close)
                printed = []
                while len(printed) < len(output):  # a watch goes on
                    printed += [line for line in [running.line()] if line]
                self.assertEqual(comparable(printed), comparable(output))


class PythonExample(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(members=1))
        page = PAGE.read_text(encoding="utf-8").replace("127.0.0.1:2379", self.cluster.endpoints)
        self.program = Running([sys.executable, "-c", PROGRAM.search(page).group(1)], os.environ)
        self.addCleanup(self.program.close)
        self.assertEqual(self.program.line(), "app/color = green")

    def restart_while_paused(self, how, *commands):
        """The program is paused, so it misses the commands and finds them only by resuming."""
        self.program.send(signal.SIGSTOP)
        self.cluster.kill("n1", how)
        self.cluster.start("n1")
        self.cluster.await_ready("n1")
        for command in commands:
            self.cluster.ok(*command.split())
        self.program.send(signal.SIGCONT)

    def test_it_prints_each_change_once_across_restarts(self):
        for how in (signal.SIGTERM, signal.SIGKILL):
            self.cluster.ok("put", "app/size", "1")
            self.assertEqual(self.program.line(), "app/size = 1")
            self.restart_while_paused(how, "put app/size 2", "put other 3", "del app/size")
            self.assertEqual([self.program.line(), self.program.line()], ["app/size = 2", "app/size was deleted"])

    def test_it_reads_the_keys_again_after_a_compaction(self):
        self.restart_while_paused(signal.SIGKILL, "put app/color red", "compact", "put app/color blue", "compact")
        self.assertEqual(self.program.line(), "app/color = blue")
        self.cluster.ok("put", "app/size", "1")
        self.assertEqual(self.program.line(), "app/size = 1")


if __name__ == "__main__":
    unittest.main()
