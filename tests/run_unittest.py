#!/usr/bin/env python3
"""Runs Python tests from the current directory, and lists the skipped cases last.

    tests/run_unittest.py MODULE[.CLASS[.METHOD]]...

Exit status: 0 if the cases passed, 77 if all were skipped, and 1 if one failed or there are none.
"""
import faulthandler
import os
import sys
import threading
import unittest
from typing import Any

from outcome import Outcome


class CountingResult(unittest.TextTestResult):
    """Counts successes directly, because testsRun omits the cases of a skipped class and ignores subtests."""
    passed = 0

    def stopTestRun(self) -> None:
        super().stopTestRun()
        print(f"CPU time, including child processes: {sum(os.times()[:4]):.1f} s")

    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        self.passed += 1

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        super().addSubTest(test, subtest, err)
        self.passed += err is None


def record_thread_failures() -> list[str]:
    """unittest ignores an exception that ends a thread. Daemon threads are exempt, because they may outlive their servers."""
    failures: list[str] = []

    def record(failure: threading.ExceptHookArgs) -> None:
        print_traceback(failure)
        if failure.thread and not failure.thread.daemon:
            failures.append(f"{failure.thread.name} raised {failure.exc_value!r}")
    print_traceback, threading.excepthook = threading.excepthook, record
    return failures


def main(names: list[str]) -> int:
    if not names or names[0].startswith("-"):
        print(__doc__, file=sys.stderr)
        return 2
    # Replaces this script's folder, whose subfolders would be importable under names such as `consul` and `rpc`.
    sys.path[0] = os.getcwd()
    faulthandler.enable()
    thread_failures = record_thread_failures()
    suite = unittest.TestSuite()
    skips = []
    for name in names:
        try:
            suite.addTest(unittest.defaultTestLoader.loadTestsFromName(name))
        except unittest.SkipTest as reason:
            skips.append((name, str(reason)))
    result = unittest.TextTestRunner(sys.stdout, verbosity=2, resultclass=CountingResult, warnings="default").run(suite)
    assert isinstance(result, CountingResult)
    skips += [(case.id(), reason) for case, reason in result.skipped]
    skips += [(case.id(), "marked as an expected failure") for case, _ in result.expectedFailures]
    for failure in thread_failures:
        print(f"error: {failure}")
    return Outcome(bool(thread_failures) or not result.wasSuccessful(), result.passed, skips).report()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
