"""How a test that consists of several cases reports its result to ctest and to report.py."""
from typing import NamedTuple

SKIPPED_STATUS = 77


class Outcome(NamedTuple):
    has_failed: bool
    passed: int
    skips: list[tuple[str, str]]  # each skipped case and the reason

    def report(self) -> int:
        """Prints a line for each skipped case. Returns: the test's exit status."""
        for case, reason in self.skips:
            print(f"skipped: {case}: {' '.join(reason.split()) or 'no reason given'}")
        if self.has_failed:
            return 1
        if self.passed:
            return 0
        if self.skips:
            return SKIPPED_STATUS
        print("error: the test has no cases")
        return 1
