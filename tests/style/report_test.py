#!/usr/bin/env python3
"""The test runners and the report distinguish passed, failed and skipped tests."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

TESTS = pathlib.Path(__file__).resolve().parent.parent


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_script(self, script, *words):
        """Returns: the exit status and the last line. `self.output` has all lines."""
        done = subprocess.run([sys.executable, "-B", TESTS / script, *words], cwd=self.dir, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        self.output = done.stdout
        return done.returncode, done.stdout.rstrip().rpartition("\n")[2]


class Unittest(InDirectory):
    PASSES = "def test_passes(self): self.assertEqual(1, 1)"
    SKIPS = "def test_skips(self): self.skipTest('no\\ntool')"
    LINE = "skipped: a_test.A.test_skips: no tool"

    def run_class(self, *lines):
        (self.dir / "a_test.py").write_text("\n    ".join(["import unittest\nclass A(unittest.TestCase):", *lines]))
        return self.run_script("run_unittest.py", "a_test")

    def test_a_test_is_skipped_only_if_all_cases_are(self):
        self.assertEqual(self.run_class(self.PASSES), (0, "OK"))
        self.assertEqual(self.run_class(self.PASSES, self.SKIPS), (0, self.LINE))
        self.assertEqual(self.run_class(self.SKIPS), (77, self.LINE))

    def test_a_skip_hides_no_failure(self):
        self.assertEqual(self.run_class(self.SKIPS, "def test_fails(self): self.fail()"), (1, self.LINE))
        self.assertEqual(self.run_class(self.SKIPS, "def tearDown(self): raise OSError")[0], 1)

    def test_modules_classes_and_subtests_can_be_skipped(self):
        skip = "raise unittest.SkipTest('no tool')"
        self.assertEqual(self.run_class(skip), (77, "skipped: a_test: no tool"))
        self.assertEqual(self.run_class(self.PASSES, "@classmethod", f"def setUpClass(cls): {skip}"),
                         (77, "skipped: setUpClass (a_test.A): no tool"))
        subtest = ("def test(self):", f"  with self.subTest('one'): {skip}")
        self.assertEqual(self.run_class(*subtest)[0], 77)
        self.assertEqual(self.run_class(*subtest, "  with self.subTest('two'): pass"), (0, "skipped: a_test.A.test [one]: no tool"))

    def test_a_failure_in_a_thread_fails_the_test(self):
        case = "def test(self): import threading; t = threading.Thread(target=self.fail, name='writer'); t.start(); t.join()"
        self.assertEqual(self.run_class(case), (1, "error: writer raised AssertionError(None)"))

    def test_an_empty_or_broken_module_fails(self):
        self.assertEqual(self.run_class("pass"), (1, "error: the test has no cases"))
        self.assertEqual(self.run_class(self.PASSES, "import no_such_module")[0], 1)


class OtherLanguages(InDirectory):
    def check(self, run, passes, fails, skips, case):
        line = f"skipped: {case}: no tool"
        self.assertEqual([run(skips + passes), run(skips), run(skips + fails), run("")],
                         [(0, line), (77, line), (1, line), (1, "error: the test has no cases")])

    def test_node(self):
        def run(cases):
            (self.dir / "a.mjs").write_text('import { test } from "node:test";' + cases)
            return self.run_script("run_suite.py", "node", "a.mjs")
        self.check(run, 'test("a", () => {});', 'test("b", () => { throw new Error(); });', 'test("c", (t) => t.skip("no tool"));', "c")

    def test_go(self):
        """A script replays the output of `go test -v`, so this test needs no Go."""
        def run(output):
            (self.dir / "go").write_text(f"#!/bin/sh\necho '{output}'\nexit {int('FAIL' in output)}")
            (self.dir / "go").chmod(0o755)
            with mock.patch.dict(os.environ, PATH=str(self.dir)):
                return self.run_script("run_suite.py", "go")
        self.check(run, "=== RUN   TestA\n    a_test.go:3: a note\n--- PASS: TestA (0.00s)\n", "--- FAIL: TestB (0.00s)\n",
                   "=== RUN   TestC\n    a_test.go:9: no tool\n--- SKIP: TestC (0.00s)\n", "TestC")

    def test_junit(self):
        def run(cases):
            (self.dir / "TEST-A.xml").write_text(f"<testsuite>{cases}</testsuite>")
            return self.run_script("run_suite.py", "junit", ".")
        self.check(run, "<testcase/>", "<testcase><error/></testcase>",
                   '<testcase classname="A" name="c"><skipped message="no tool"/></testcase>', "A.c")

    def test_a_catch2_case_skips_before_its_first_assertion(self):
        sources = {path: text for path in TESTS.rglob("*.cc") if "SKIP_UNLESS(" in (text := path.read_text())}
        self.assertTrue(sources)
        for path, text in sources.items():
            self.assertEqual(len(re.findall(r"^TEST_CASE\([^{]*\{\s*SKIP_UNLESS\(", text, re.M)), text.count("SKIP_UNLESS("), path)


def shell_test(name, script, properties="SKIP_RETURN_CODE 77"):
    return f'add_test("{name}" /bin/sh -c "{script}")\nset_tests_properties("{name}" PROPERTIES {properties})\n'


class Report(InDirectory):
    """The reports come from the real ctest."""
    PASSES = shell_test("passes", "true")
    SKIPS = shell_test("whole", "echo skipped: one: no tool && exit 77") + shell_test("partial", "echo skipped: two: no root")

    def report(self, tests, *words, expected=""):
        (self.dir / "CTestTestfile.cmake").write_text(tests)
        (self.dir / "expected.txt").write_text(expected)
        subprocess.run(["ctest", "--output-junit", "run.xml"], cwd=self.dir, capture_output=True, check=False)
        return self.run_script("report.py", "--expected", "expected.txt", *words, "run.xml")

    def test_skips_are_listed_with_their_reasons(self):
        self.assertEqual(self.report(self.PASSES + self.SKIPS), (0, "2 passed, 0 failed, 1 skipped"))
        self.assertIn("Skipped tests:\n  whole: one: no tool\n\nSkipped cases of tests that ran:\n  partial: two: no root\n", self.output)

    def test_strict_allows_only_the_expected_skips(self):
        for expected, status in (("", 1), ("whole: *", 1), ("partial: *", 1), ("*: no tool\n\n# A comment\npartial: *: no root", 0)):
            self.assertEqual(self.report(self.SKIPS, "--strict", expected=expected), (status, "1 passed, 0 failed, 1 skipped"))

    def test_strict_rejects_silent_skips_and_truncated_output(self):
        self.assertEqual(self.report(self.PASSES, "--strict")[0], 0)
        for test in (shell_test("a", "exit 77"), shell_test("a", "true", "DISABLED ON"), shell_test("a", "seq 2000")):
            self.assertEqual([self.report(self.PASSES + test, *words)[0] for words in ((), ("--strict",))], [0, 1], test)

    def test_a_test_that_could_not_start_has_failed(self):
        tests = shell_test("setup", "false", "FIXTURES_SETUP f") + shell_test("user", "true", "FIXTURES_REQUIRED f")
        self.assertEqual(self.report(tests + "add_test(missing ./missing)\n"), (1, "0 passed, 3 failed, 0 skipped"))
        self.assertIn("Failed tests:\n  missing\n  setup\n  user\n", self.output)

    def test_the_summary_shows_the_output_of_a_failed_fixture_instead_of_its_users(self):
        users = "".join(shell_test(f"user {number}", "true", "FIXTURES_REQUIRED f") for number in range(4))
        self.report(users + shell_test("setup", "echo the cause && false", "FIXTURES_SETUP f"))
        self.assertIn("From the output of setup:\n  the cause\n", self.output)
        self.assertNotIn("From the output of user", self.output)

    def test_a_skip_line_hides_no_failed_assertion(self):
        script, properties = "echo skipped: a case: no root", 'SKIP_REGULAR_EXPRESSION "skipped: "'
        self.assertEqual(self.report(shell_test("tls: a case", script, properties)), (0, "0 passed, 0 failed, 1 skipped"))
        self.assertIn("  tls: a case: no root\n", self.output)
        self.assertEqual(self.report(shell_test("tls: a case", script + " && echo a.cc:1: FAILED: && false", properties)),
                         (1, "0 passed, 1 failed, 0 skipped"))

    def test_the_summary_names_the_failed_case_of_every_framework(self):
        for line in ("a.cc:1: FAILED:", "FAIL: test_a", "aCase <<< FAILURE!", "--- FAIL: TestA", "not ok 3 - a case"):
            self.report(shell_test("suite", f"echo '{line}' && seq 50 && false"))
            self.assertIn(f"From the output of suite:\n  {line}\n", self.output)

    def test_several_files_are_summed_and_none_may_be_missing(self):
        self.assertEqual(self.report(self.PASSES, "run.xml"), (0, "2 passed, 0 failed, 0 skipped"))
        self.assertEqual(self.report(self.PASSES, "missing.xml"), (1, "1 passed, 0 failed, 0 skipped"))

    def test_a_run_without_tests_fails(self):
        self.assertEqual(self.report(""), (1, "0 passed, 0 failed, 0 skipped"))


if __name__ == "__main__":
    unittest.main()
