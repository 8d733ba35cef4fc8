#!/usr/bin/env python3
"""Runs Node.js, Go or JUnit tests, and lists the skipped cases last.

    tests/run_suite.py node FILE
    tests/run_suite.py go GO_TEST_ARGUMENT...
    tests/run_suite.py junit REPORT_DIRECTORY      reads the reports of a finished Surefire run

Exit status: 0 if the cases passed, 77 if all were skipped, and 1 if one failed or there are none.
"""
import pathlib
import re
import subprocess
import sys
from xml.etree import ElementTree

from outcome import Outcome


def run(*command: str) -> tuple[bool, str]:
    """Prints the output as it arrives, so that it is visible after a timeout. Returns: whether the command failed, and the output."""
    lines = []
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8", errors="replace") as process:
        assert process.stdout
        for line in process.stdout:
            print(line, end="", flush=True)
            lines.append(line)
    return process.returncode != 0, "".join(lines)


def node_outcome(has_failed: bool, tap: str) -> Outcome:
    passed = sum(map(int, re.findall(r"^# pass (\d+)$", tap, re.M)))
    has_failed = has_failed or bool(re.search(r"^ *not ok \d+ (?!.* # TODO)", tap, re.M))
    return Outcome(has_failed, passed, re.findall(r"^ *(?:not )?ok \d+ - (.*) # (?:SKIP|TODO)(.*)", tap, re.M))


def go_outcome(has_failed: bool, output: str) -> Outcome:
    """The reason for a skip is the last message that the case logged."""
    case, messages = "", {}
    for started, message in re.findall(r"^=== \w+ +(\S+)|^ +\S+\.go:\d+: (.*)", output, re.M):
        case = started or case
        if message:
            messages[case] = message
    skips = [(name, messages.get(name, "")) for name in re.findall(r"^ *--- SKIP: (\S+)", output, re.M)]
    return Outcome(has_failed, len(re.findall(r"^ *--- PASS: ", output, re.M)), skips)


def junit_outcome(directory: pathlib.Path) -> Outcome:
    cases = [case for path in sorted(directory.glob("TEST-*.xml")) for case in ElementTree.parse(path).iter("testcase")]
    failed = sum(child.tag in ("failure", "error") for case in cases for child in case)
    skips = [(f"{case.get('classname')}.{case.get('name')}", skip.get("message") or (skip.text or "").partition("\n")[0])
             for case in cases for skip in case.iter("skipped")]
    return Outcome(failed > 0, len(cases) - failed - len(skips), skips)


def main(words: list[str]) -> int:
    match words:
        case ["node", file]:
            return node_outcome(*run("node", "--test-reporter=tap", file)).report()
        case ["go", *arguments]:
            return go_outcome(*run("go", "test", "-v", *arguments)).report()
        case ["junit", directory]:
            return junit_outcome(pathlib.Path(directory)).report()
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
