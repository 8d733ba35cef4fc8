"""docs/guides/locks.md says what its commands print: they run here, one after the other, against a new server."""
import os
import re
import subprocess
import time
import unittest

from cluster import BIN, PATIENCE, Running, eventually
from pages_test import DOCS, examples
from single_node import SingleNode

INSIDE = "until holdfast locks {0} | grep -q holder; do sleep 0.05; done; exec holdfast lock {0} --owner {1}-inside -- true"
SCRIPTS = {
    "deploy.sh": 'echo "deploying with token $HOLDFAST_TOKEN"',
    "backup.sh": "echo backing up",
    "long-job.sh": "exec sleep 150",
    "server": "exec sleep 150",
    "then-lock-a.sh": INSIDE.format("a", "bo"),
    "then-lock-b.sh": INSIDE.format("b", "ana"),
    "date": "echo YYYY-MM-DD",  # as the page has it, and the same on both sides of midnight
}
VARYING = re.compile(r'\b(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|YYYY-MM-DD hh:mm:ss) UTC|\b[0-9a-f]{16}\b|\b\d+(\.\d)?s(?=  | left)|(?<="revision":)\d+')


def comparable(lines):
    return [re.sub(r" {2,}", "  ", VARYING.sub("*", line)).rstrip() for line in lines if line.strip()]


class LocksPage(SingleNode):
    def setUp(self):
        for name, text in SCRIPTS.items():
            (self.cluster.dir / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.cluster.dir / name).chmod(0o755)
        self.environment = self.cluster.environment() | {"PATH": f"{BIN}:{self.cluster.dir}:{os.environ['PATH']}", "TZ": "UTC"}

    def start(self, command):
        running = Running(["sh", "-c", f"cd {self.cluster.dir} && exec {command}"], self.environment)
        self.addCleanup(running.close)
        return running

    def start_claim(self, command):
        """Returns when it holds or waits."""
        self.start(command)
        lock, owner = command.split()[2], re.search(r"--owner (\S+)", command).group(1)
        eventually(lambda: f'"owner":"{owner}"' in self.run_cli("locks", lock).out.decode(), command)

    def printed_by(self, command):
        done = subprocess.run(["sh", "-c", command.replace("127.0.0.1:2379", self.cluster.endpoints)], env=self.environment, cwd=self.cluster.dir,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
        return comparable(done.stdout.decode().splitlines())

    def test_every_command_prints_what_the_page_says(self):
        found = examples((DOCS / "guides/locks.md").read_text(encoding="utf-8"))
        self.assertGreater(len(found), 30)
        for command, output in found:
            with self.subTest(command):
                if command.endswith(" &"):
                    self.start_claim(command[:-2])
                    printed = []
                elif "--watch" in command or re.fullmatch(r"holdfast observe \w+", command):
                    running = self.start(command)
                    printed = comparable([running.line() for _ in output])
                else:
                    printed, deadline = self.printed_by(command), time.monotonic() + PATIENCE
                    # What it shows may be about to come: the end of a lease, a command's next lock.
                    while command.startswith("holdfast locks") and printed != comparable(output) and time.monotonic() < deadline:
                        printed = self.printed_by(command)
                self.assertEqual(printed, comparable(output))


if __name__ == "__main__":
    unittest.main()
