#!/usr/bin/env python3
"""Summarizes the files that `ctest --output-junit` wrote, and lists every skipped case with its reason.

A test reports a skipped case by printing the line "skipped: CASE: REASON".
The exit status is 1 if a test failed or there were no tests.
"""
import argparse
import collections
import fnmatch
import pathlib
import re
import sys
from typing import NamedTuple
from xml.etree import ElementTree

EXPECTED_SKIPS = pathlib.Path(__file__).with_name("expected_skips.txt")
FAILURE_OUTPUT = re.compile(r": FAILED:$|^FAILED \(|^SUMMARY: \w+Sanitizer", re.M)
# The first line of a failure in Catch2, unittest, the sanitizers, Surefire, Go and Node.js.
FAILURE_START = re.compile(r": FAILED:$|^(FAIL|ERROR): |ERROR: \w+Sanitizer|<<< (FAILURE|ERROR)!|^ *--- FAIL: |^ *not ok \d")
EXCERPT_LINES = 18
FAILED_FIXTURE = "Failed test dependencies:"
TRUNCATED_OUTPUT = "test output was removed since it exceeds the threshold"


class Test(NamedTuple):
    name: str
    result: str  # passed, failed or skipped
    skips: list[str]  # "TEST: CASE: REASON" for each skipped case
    output: str


def result_of(test: ElementTree.Element, output: str) -> str:
    if test.get("status") == "run":
        return "passed"
    # ctest also writes <skipped> for a test whose program is missing or whose fixture failed.
    cause = "".join(skip.get("message", "") for skip in test.iter("skipped"))
    if test.get("status") == "disabled" or cause.startswith("SKIP_RETURN_CODE"):
        return "skipped"
    # ctest ignores the exit status once SKIP_REGULAR_EXPRESSION matches, even in the text of a failed assertion.
    if cause.startswith("SKIP_REGULAR_EXPRESSION") and not FAILURE_OUTPUT.search(output):
        return "skipped"
    return "failed"


def read_test(test: ElementTree.Element) -> Test:
    name, output = test.get("name", ""), test.findtext("system-out", "")
    result = result_of(test, output)
    skips = re.findall(r"^skipped: (.+)", output, re.M)
    if result == "skipped" and not skips:
        skips.append("no reason given")
    if result == "passed" and TRUNCATED_OUTPUT in output:
        skips.append("ctest truncated the output, which may hide skipped cases: raise --test-output-size-passed")
    own_case = name.partition(": ")[2] + ": "  # A Catch2 test is already named after its only case.
    return Test(name, result, [f"{name}: {skip.removeprefix(own_case)}" for skip in dict.fromkeys(skips)], output)


def unexpected(skips: list[str], expected: pathlib.Path) -> list[str]:
    patterns = [line for line in expected.read_text().splitlines() if line and not line.startswith("#")]
    return [skip for skip in skips if not any(fnmatch.fnmatchcase(skip, pattern) for pattern in patterns)]


def print_list(title: str, lines: list[str]) -> None:
    if lines:
        print(f"{title}:", *sorted(lines), sep="\n  ", end="\n\n")


def print_failures(tests: list[Test]) -> None:
    """Repeats the cause of the first failures, because a CI system may show only the end of a long log."""
    failed = [test for test in tests if test.result == "failed" and not test.output.startswith(FAILED_FIXTURE)]
    for test in failed[:3]:
        lines = [line[:200] for line in test.output.splitlines() if line.strip()]
        start = next((at for at, line in enumerate(lines) if FAILURE_START.search(line)), -EXCERPT_LINES)
        if lines:
            print(f"From the output of {test.name}:", *lines[start:][:EXCERPT_LINES], sep="\n  ", end="\n\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--strict", action="store_true", help="also fail on a skip that is not expected")
    parser.add_argument("--expected", type=pathlib.Path, default=EXPECTED_SKIPS, metavar="FILE",
                        help="the expected skips (default: tests/expected_skips.txt)")
    parser.add_argument("files", nargs="+", metavar="JUNIT_XML")
    arguments = parser.parse_args()

    tests: list[Test] = []
    errors = []
    for file in arguments.files:
        try:
            tests += map(read_test, ElementTree.parse(file).iter("testcase"))
        except (OSError, ElementTree.ParseError) as error:
            errors.append(f"cannot read {file}: {error}")
    if not tests:
        errors.append("no tests were run")
    if arguments.strict:
        skips = [skip for test in tests for skip in test.skips]
        errors += [f"{arguments.expected.name} does not allow this skip: {skip}" for skip in unexpected(skips, arguments.expected)]

    print_list("Skipped tests", [skip for test in tests if test.result == "skipped" for skip in test.skips])
    print_list("Skipped cases of tests that ran", [skip for test in tests if test.result != "skipped" for skip in test.skips])
    print_failures(tests)
    print_list("Failed tests", [test.name for test in tests if test.result == "failed"])
    print_list("Errors", errors)
    counts = collections.Counter(test.result for test in tests)
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if errors or counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
