"""Pages of the manual say what their commands print: they run here, one after the other, against a new server."""
import os
import pathlib
import re
import subprocess
import unittest

from cluster import BIN, Running
from single_node import SingleNode

DOCS = pathlib.Path(__file__).parents[2] / "docs"
FENCED = re.compile(r"```.*?```", re.S)
# What is another one each time.
VARYING = re.compile(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC +[\d.]+[smhd]\b|\b[0-9a-f]{16}\b")


def examples(page):
    """The commands of its indented blocks, as "$ COMMAND" begins them, each with the lines that follow. Returns: [(command, output)]."""
    found = []
    lines = [line[4:] for line in FENCED.sub("", page).splitlines() if line.startswith("    ")]
    while lines:
        command = lines.pop(0)
        assert command.startswith("$ "), f"{command} belongs to no command"
        here = re.search(r"<<'(\w+)'", command)
        while here and not command.endswith("\n" + here.group(1)):
            command += "\n" + lines.pop(0)
        output = []
        while lines and not lines[0].startswith("$ "):
            output.append(lines.pop(0))
        found.append((command[2:], output))
    return found


def comparable(lines):
    """Without empty lines, what varies, and the width of columns, which depends on it."""
    return [re.sub(r" {2,}", "  ", VARYING.sub("*", line)).rstrip() for line in lines if line.strip()]


class KeysPage(SingleNode):
    page = "guides/keys.md"

    def test_every_command_prints_what_the_page_says(self):
        environment = self.cluster.environment() | {"PATH": f"{BIN}:{os.environ['PATH']}", "TZ": "UTC"}
        found = examples((DOCS / self.page).read_text(encoding="utf-8"))
        self.assertGreater(len(found), 10)
        for command, output in found:
            with self.subTest(command):
                if " watch " in command:  # ends with its reader
                    running = Running(["sh", "-c", f"exec {command}"], environment)
                    self.addCleanup(running.close)
                    printed = [running.line() for _ in output]
                else:
                    done = subprocess.run(["sh", "-c", command], env=environment, cwd=self.cluster.dir, stdin=subprocess.DEVNULL,
                                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
                    printed = done.stdout.decode().splitlines()
                self.assertEqual(comparable(printed), comparable(output))


class UsersPage(KeysPage):
    page = "operating/users-and-audit.md"


if __name__ == "__main__":
    unittest.main()
