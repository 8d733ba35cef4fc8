"""Runs the test cases that mostly wait at the same time as the other cases of their file.

A file imports `load_tests` and marks such cases, or whole classes, with `@in_background`. Each marked case runs in its own process
with its own class fixtures, so it shares no server. Do not mark a case that keeps the CPU busy, because ctest counts a file as one job.
"""
import multiprocessing
import unittest
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from typing import Any, TypeVar

Marked = TypeVar("Marked")


def in_background(test: Marked) -> Marked:
    setattr(test, "runs_in_background", True)
    return test


def is_marked(case: unittest.TestCase) -> bool:
    return any(hasattr(part, "runs_in_background") for part in (case, getattr(case, case.id().rpartition(".")[2])))


def cases_of(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from cases_of(test) if isinstance(test, unittest.TestSuite) else [test]


def run_case(name: str) -> tuple[list[str], list[str]]:
    """Returns the tracebacks of the case's failures, and its reasons for skipping."""
    result = unittest.defaultTestLoader.loadTestsFromName(name).run(unittest.TestResult())
    return [f"{case}\n{trace}" for case, trace in result.errors + result.failures], [reason for _, reason in result.skipped]


class BackgroundSuite(unittest.TestSuite):
    def run(self, result: Any, debug: bool = False) -> Any:
        marked = [case for case in cases_of(self) if is_marked(case)]
        others = unittest.TestSuite(case for case in cases_of(self) if not is_marked(case))
        with ProcessPoolExecutor(len(marked), multiprocessing.get_context("fork")) as pool:
            reports = pool.map(run_case, [case.id() for case in marked])
            others.run(result, debug)
            for case, (failures, skips) in zip(marked, reports):
                result.startTest(case)
                if failures:
                    result.addFailure(case, (AssertionError, AssertionError("\n".join(failures)), None))
                elif skips:
                    result.addSkip(case, skips[0])
                else:
                    result.addSuccess(case)
                result.stopTest(case)
        return result


def load_tests(loader: unittest.TestLoader, tests: unittest.TestSuite, pattern: str | None) -> unittest.TestSuite:
    """unittest calls this for a whole file. A class or case that is named on the command line runs in the foreground."""
    return BackgroundSuite(tests) if any(map(is_marked, cases_of(tests))) else tests
