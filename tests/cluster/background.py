"""Runs the cases that mostly wait, for example for a lease to expire, alongside the other cases of their file.

    load_tests = background.load_tests

    class Leases(unittest.TestCase):
        @background.case
        def test_a_lease_expires(self): ...

Each of these cases runs in its own process, so it shares no signal handlers, mounts or class fixtures. ctest counts a file as
one slot, so do not mark a case that keeps the CPU busy. A case or class that is selected by name runs in the foreground.
"""
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Iterator
from typing import TypeVar

RUNNER = pathlib.Path(__file__).resolve().parents[1] / "run_unittest.py"
SKIPPED = 77

Method = TypeVar("Method", bound=Callable[..., None])


def case(method: Method) -> Method:
    setattr(method, "runs_in_background", True)
    return method


class Process(unittest.TestCase):
    """Reports the result of a case that runs in another process."""

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name

    def id(self) -> str:
        return self.name

    def __str__(self) -> str:
        return self.name

    def start(self) -> None:
        self.output = tempfile.TemporaryFile("w+", errors="replace")
        self.process = subprocess.Popen([sys.executable, RUNNER, self.name], stdin=subprocess.DEVNULL, stdout=self.output,
                                        stderr=subprocess.STDOUT)

    def runTest(self) -> None:
        status = self.process.wait()
        with self.output:
            self.output.seek(0)
            text = self.output.read()
        skips = [line.split(": ", 2)[2] for line in text.splitlines() if line.startswith("skipped: ")]
        if status not in (0, SKIPPED):
            # A report may show only the first lines, so the traceback goes before the members' logs.
            logs, _, failure = text.partition(unittest.TextTestResult.separator1)
            self.fail(f"exit status {status}{failure}\n{logs}")
        if skips:
            self.skipTest(skips[0])


class Suite(unittest.TestSuite):
    def run(self, result: unittest.TestResult, debug: bool = False) -> unittest.TestResult:
        for test in self:
            if isinstance(test, Process):
                test.start()
        return super().run(result, debug)


def cases(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from cases(test) if isinstance(test, unittest.TestSuite) else [test]


def load_tests(loader: unittest.TestLoader, tests: unittest.TestSuite, pattern: str | None) -> unittest.TestSuite:
    foreground: list[unittest.TestCase] = []
    processes: list[unittest.TestCase] = []
    for test in cases(tests):
        # The runner cannot import the cases of a file that runs as a script.
        if test.__module__ != "__main__" and hasattr(getattr(test, test.id().rpartition(".")[2]), "runs_in_background"):
            processes.append(Process(test.id()))
        else:
            foreground.append(test)
    return Suite(foreground + processes)
