"""Divides a file's scenarios into those that test the asyncio front end, and those that test only Python's shared core."""
import os
import unittest
from collections.abc import Callable


def front_end_cases(*chosen: object) -> Callable[..., unittest.TestSuite]:
    """Returns a module's `load_tests`. `chosen` contains classes and methods.

    SDK_PART=front_end loads the chosen scenarios, and SDK_PART=core loads the others. The default is to load both parts."""
    def part_of(case: unittest.TestCase) -> str:
        method = getattr(type(case), case.id().rpartition(".")[2])
        return "front_end" if type(case) in chosen or method in chosen else "core"

    def load_tests(loader: unittest.TestLoader, classes: unittest.TestSuite, pattern: str | None) -> unittest.TestSuite:
        part = os.environ.get("SDK_PART")
        return unittest.TestSuite(case for cases in classes for case in cases if not part or part_of(case) == part)
    return load_tests
