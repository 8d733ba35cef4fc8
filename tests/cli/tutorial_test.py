"""Runs the commands of docs/start/tutorial.md in one shell, as a reader would, and compares their output with the page."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest

import pages_test
from cluster import BIN, PATIENCE, Running, eventually, free_ports

PAGE_PORTS = ("2379", "2380", "8081", "8082")
LEASE_TTL_SECONDS = 10
END_OF_OUTPUT = "-- end of output --"
# Read-only commands whose output depends on a background process or on the expiry of a lease.
POLLED = re.compile(r"holdfast (health|resolve|locks)\b|cat ")
JOB_NOTICE = re.compile(r"bash: line \d+: +\d+ (Killed|Terminated)\b|Terminated$")
# A time without an age after it, and the age of a lock in the column before its masked lease ID.
VARYING = re.compile(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC|\b[\d.]+s(?=  \*$)")


def comparable(lines):
    """Masks IDs, times and ages, and drops the shell's notices about background jobs."""
    lines = [line for line in pages_test.comparable(lines) if not JOB_NOTICE.match(line)]
    return [VARYING.sub("*", line) for line in lines]


class Tutorial(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="holdfast-test.")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.ports = dict(zip(PAGE_PORTS, map(str, free_ports(len(PAGE_PORTS)))))
        environment = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")} | {
            "HOLDFAST_ENDPOINTS": self.with_free_ports("127.0.0.1:2379"),
            "HOLDFAST_LISTEN": self.with_free_ports("127.0.0.1:2379"),
            "HOLDFAST_PEER_LISTEN": self.with_free_ports("127.0.0.1:2380"),
            "PATH": f"{BIN}:{os.environ['PATH']}",
            "XDG_STATE_HOME": str(self.directory / "state"),
            "TZ": "UTC",
            "LC_ALL": "C",
            "no_proxy": "127.0.0.1",
        }
        self.shell = Running(["bash"], environment, stdin=subprocess.PIPE)
        self.addCleanup(self.stop_shell)
        self.run_in_shell(f"cd '{self.directory}'; trap 'kill $(jobs -p); wait' EXIT")

    def stop_shell(self):
        """After a failure, jobs are still running. They share the shell's process group and pass SIGTERM on to their commands."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGTERM)
        try:
            self.shell.end()
        finally:
            self.shell.close()

    def with_free_ports(self, text):
        return re.sub(rf"\b({'|'.join(PAGE_PORTS)})\b", lambda port: self.ports[port.group()], text)

    def run_in_shell(self, command):
        """Returns: the lines that the command wrote to standard output and standard error."""
        self.shell.process.stdin.write(f"{{ {command}\n}} </dev/null 2>&1; echo; echo '{END_OF_OUTPUT}'\n".encode())
        self.shell.process.stdin.flush()
        return comparable(list(iter(lambda: self.shell.line(2 * PATIENCE), END_OF_OUTPUT)))

    def test_every_command_prints_the_output_on_the_page(self):
        page = (pages_test.DOCS / "start/tutorial.md").read_text(encoding="utf-8")
        examples = pages_test.examples(self.with_free_ports(page).replace("\\\n", ""))
        self.assertGreater(len(examples), 25)
        for command, output in examples:
            if command == "kill $job_a":  # The lock is listed before its command starts. An earlier signal would print a message.
                eventually(lambda: self.run_in_shell("pgrep -P $(pgrep -P $job_a)"), "the guard has started the first job")
            expected, deadline = comparable(output), time.monotonic() + LEASE_TTL_SECONDS + PATIENCE
            printed = self.run_in_shell(command)
            while printed != expected and POLLED.match(command) and time.monotonic() < deadline:
                time.sleep(0.05)
                printed = self.run_in_shell(command)
            self.assertEqual(printed, expected, command)

        # The page signals the first job, but does not wait for its exit.
        eventually(lambda: not self.run_in_shell("jobs -rp"), "the tutorial stops every process that it starts")
        self.assertEqual(list(self.directory.iterdir()), [], "the tutorial deletes its files")


if __name__ == "__main__":
    unittest.main()
