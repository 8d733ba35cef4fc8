"""scripts/test and scripts/deps, with stand-ins for apt, systemd, CMake and ctest."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
REAL_PROGRAMS = "awk bash cat chmod cp dirname echo env fold git grep mkdir mktemp nproc rm sed sha256sum sort tail tee touch xargs".split()
STAND_INS = {
    "id": "echo 0",
    "c++": "echo 99",
    "cmake": '[ "$1" != --version ] || echo cmake version 99',
    "mvn": 'echo "${MAVEN_VERSION-Apache Maven 99.0.0}"',
    "go": 'echo "${GO_VERSION-go1.99.1}"',
    "javac": 'echo "${JAVA_VERSION-javac 99.0.1}"',
    "node": 'echo "${NODE_VERSION-v99.1.0}"',
    "python3": f'[ "$1" = --version ] || exec {sys.executable} "$@"; echo "${{PYTHON_VERSION-Python 3.99.0}}"',
    "systemctl": "",
    "apt-cache": r"printf '%s:\n  Candidate: 99\n' ${@:2}",
    "dpkg-query": '[ -e "$DPKG_ROOT/installed/${!#}" ] && echo installed',
    "apt-get": """[[ $* == *" install "* ]] || exit 0
        "$DPKG_ROOT/usr/sbin/policy-rc.d"; echo "policy $?" >>"$DPKG_ROOT/calls"
        for word; do touch "$DPKG_ROOT/installed/$word"; done; exit "${APT_STATUS:-0}" """,
    "ctest": """[ "$1" != --help ] || { echo "  -V,--verbose  -j <jobs>"; exit; }
        mkdir -p build/release/Testing
        [[ $* != *"--label-regex ^(${AT_LABEL:-})"* ]] || eval "$ACTION"
        [ -z "$RESULT" ] || echo "<testsuite>$RESULT</testsuite>" >build/release/Testing/results.xml; exit "${CTEST_STATUS:-0}" """,
}
PASSED = '<testcase name="a" status="run"/>'
SKIPPED = '<testcase name="b" status="notrun"><skipped message="SKIP_RETURN_CODE=77"/><system-out>skipped: c: why</system-out></testcase>'


class Scripts(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("bin", "installed", "tests/go", "usr/sbin"):
            (self.root / folder).mkdir(parents=True)
        shutil.copytree(TREE / "scripts", self.root / "scripts")
        shutil.copytree(TREE / "cmake", self.root / "cmake")
        for name in ("labels.txt", "report.py", "expected_skips.txt"):
            shutil.copy(TREE / "tests" / name, self.root / "tests" / name)
        for name in REAL_PROGRAMS:
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        for name, body in STAND_INS.items():
            (self.root / "bin" / name).write_text(f'#!/bin/bash\necho {name} "$*" >>"$DPKG_ROOT/calls"\n{body}\n')
            (self.root / "bin" / name).chmod(0o755)

    def script(self, command, status=0, **variables):
        (self.root / "calls").write_text("")
        environment = {"PATH": self.root / "bin", "DPKG_ROOT": self.root, "RESULT": PASSED} | variables
        done = subprocess.run(f"scripts/{command}".split(), cwd=self.root, env=environment, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def calls(self, program):
        return re.findall(f"^{program} (.*)", (self.root / "calls").read_text(), re.M)

    def installed(self):
        return {path.name for path in (self.root / "installed").iterdir()}

    def test_a_label_installs_and_builds_only_what_it_needs(self):
        self.script("test -L raft")
        self.assertRegex(self.calls("cmake")[-1], "--target test_raft$")
        self.assertEqual(self.installed() & {"catch2", "curl", "npm", "nginx"}, {"catch2"})

    def test_the_main_tier_needs_no_other_toolchain_or_server(self):
        self.script("deps")
        self.assertNotIn("catch2", self.installed())
        self.script("test")
        self.assertNotRegex(" ".join(self.installed()), r"g\+\+|cmake|nodejs|golang|jdk|chromium|nginx|etcd")

    def skip_installation(self):
        """scripts/deps is slow with the stand-ins, and a run in steps calls it many times."""
        (self.root / "scripts/deps").write_text("#!/bin/sh\n")

    def runs_of(self, label):
        """How often the last script selected the label."""
        selections = [re.search(r"--label-(regex|exclude) (\S+)|$", call).groups() for call in self.calls("ctest --preset")]
        return sum(not kind or bool(re.search(pattern, label)) == (kind == "regex") for kind, pattern in selections)

    def test_the_tiers_complement_each_other(self):
        self.skip_installation()
        labels = ("lint", "raft", "sdk", "not_in_the_table", "sdk_matrix")
        for options, runs in (("--tier lint", "10000"), ("", "01000"), ("--tier ci", "00110"), ("--tier slow", "00001"),
                              ("--extended", "10111"), ("--all", "11111")):
            for ctest_options in ("", "-R vote"):
                self.script(f"test {options} {ctest_options}")
                self.assertEqual("".join(str(self.runs_of(label)) for label in labels), runs, (options, ctest_options))

    def test_the_linters_compile_nothing(self):
        self.script("test --tier lint")
        self.assertRegex(self.calls("cmake")[-1], "--target build.ninja$")

    def commit(self):
        (self.root / ".gitignore").write_text("/build\n/calls\n/installed\n")
        for command in ("init", "add .", "-c user.name=a -c user.email=a@example.org commit -m first"):
            subprocess.run(["git", *command.split()], cwd=self.root, check=True, capture_output=True)

    def interrupt_all(self, options=""):
        self.script(f"test --all {options}", -9, AT_LABEL="package", ACTION="kill -9 $PPID")

    def test_an_interrupted_run_resumes_and_a_complete_run_starts_again(self):
        self.skip_installation()
        self.commit()
        (self.root / "link").symlink_to("tests")
        self.interrupt_all("-j2")
        resumed = self.script("test --all -j2")
        self.assertEqual([self.runs_of(label) for label in ("raft", "sdk", "package", "upgrade")], [0, 0, 1, 1])
        self.assertEqual(self.script("test --all -j2").splitlines()[-1], resumed.splitlines()[-1], "both totals count every step")
        self.assertEqual(self.runs_of("raft"), 1)

    def test_a_run_does_not_resume_after_a_change_or_outside_a_checkout(self):
        self.skip_installation()
        self.interrupt_all()
        self.interrupt_all()
        self.assertEqual(self.runs_of("raft"), 1)
        self.commit()
        self.interrupt_all()
        for name, text in (("tests/expected_skips.txt", ""), ("untracked", "a"), ("untracked", "b")):
            (self.root / name).write_text(text)
            self.interrupt_all()
            self.assertEqual(self.runs_of("raft"), 1, name)
        self.script("test --all", HOLDFAST_STRICT="1")
        self.assertEqual(self.runs_of("raft"), 1)

    def test_a_failed_step_does_not_stop_the_others_and_runs_again(self):
        self.skip_installation()
        self.commit()
        self.script("test --all", 1, AT_LABEL="package", ACTION="CTEST_STATUS=8")
        self.assertEqual(self.runs_of("upgrade"), 1)
        self.script("test --all")
        self.assertEqual((self.runs_of("package"), len(self.calls("ctest"))), (1, 1))

    def test_an_unknown_label_fails_before_anything_is_installed(self):
        self.assertRegex(self.script("test -L typo", 2), 'no test label matches "typo".* raft ')
        self.assertEqual(self.installed(), set())

    def test_help_and_wrong_arguments_install_and_build_nothing(self):
        for command in ("quickstart --help", "build --help", "test --help", "test-presets --help"):
            self.assertIn(f"scripts/{command.split()[0]}", self.script(command))
            self.assertEqual(self.calls("cmake") + self.calls("apt-get"), [])
        for command in ("quickstart typo", "build -j1", "test typo", "test --typo", "test -R", "test --tier typo", "test -L",
                        "test --tier lint --tier main", "test-presets asan typo"):
            self.assertIn(command.split()[-1], self.script(command, 2))
            self.assertEqual(self.calls("cmake") + self.calls("apt-get"), [])
        self.assertIn("JOBS", self.script("test-presets asan", 2, JOBS="many"))

    def test_a_label_and_the_options_of_ctest_may_be_written_in_any_form(self):
        for command in ("test -Lraft -R vote", "test --label-regex=raft -V -R vote"):
            self.script(command)
            self.assertRegex(self.calls("cmake")[-1], "--target test_raft$")
            self.assertIn("-R vote", self.calls("ctest")[-1])

    def test_cdpath_does_not_select_another_clone(self):
        (self.root / "other/scripts").mkdir(parents=True)
        self.script("test -L raft", CDPATH=self.root / "other")

    def test_an_old_cmake_in_path_is_named_before_anything_is_installed(self):
        (self.root / "bin/cmake").write_text("#!/bin/sh\necho cmake version 3.18.4\n")
        for command in ("deps", "quickstart", "test"):
            self.assertRegex(self.script(command, 1), "(?s)CMake 3.18.4 is too old.*bin/cmake.*scripts/toolchain")
            self.assertEqual(self.calls("apt-get"), [])

    def test_an_old_go_is_named_before_anything_is_installed_or_built(self):
        for options in ("--all", "--tier ci", "-L ^sdk$"):
            for version, name in (("go1.19.8", "Go 1.19.8"), ("go1.9", "Go 1.9"), ("", "no Go")):
                self.assertRegex(self.script(f"test {options}", 1, GO_VERSION=version), f"sdk.* need Go 1.* PATH has {name}\\.")
                self.assertEqual((self.installed(), self.calls("cmake")), (set(), []))
        for options in ("", "-L ^cli$"):
            self.script(f"test {options}", GO_VERSION="")

    def test_all_old_toolchains_are_named_at_once(self):
        old = {"JAVA_VERSION": "javac 17.0.2", "NODE_VERSION": "", "PYTHON_VERSION": "Python 3.9.2", "MAVEN_VERSION": "Apache Maven 3.9.9"}
        said = self.script("test -L ^sdk$", 1, **old)
        for name in ("Java 17.0.2", "Maven 3.9.9", "no Node.js", "Python 3.9.2"):
            self.assertIn(f"but PATH has {name}.", said)
        self.assertNotIn("Go", said)
        self.script("test", **old)

    def test_a_preset_reports_the_totals_of_ctest(self):
        self.skip_installation()
        (self.root / "build/dev").mkdir(parents=True)
        for name in ("find", "wc"):
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        for summary, totals in (("100% tests passed out of 8", "tests=8 failed=0"),
                                ("75% tests passed, 2 tests failed out of 8", "tests=8 failed=2")):
            self.assertIn(totals, self.script("test-presets dev", LABELS="^raft$", AT_LABEL="raft", ACTION=f"echo {summary}"))

    def test_a_failure_is_not_retried(self):
        self.script("test -L raft", 1, CTEST_STATUS="8", RESULT='<testcase name="a" status="fail"/>')
        self.assertEqual(len(self.calls("ctest")), 1)

    def test_the_results_of_an_earlier_run_do_not_count(self):
        self.script("test -L raft")
        self.assertIn("no tests were run", self.script("test -L raft", 1, RESULT=""))

    def test_an_unexpected_skip_fails_only_a_strict_run(self):
        self.assertIn("b: c: why", self.script("test -L raft", RESULT=PASSED + SKIPPED))
        self.script("test -L raft", 1, RESULT=PASSED + SKIPPED, HOLDFAST_STRICT="1")

    def test_only_newly_installed_services_are_disabled(self):
        (self.root / "installed/nginx").touch()
        self.assertIn("disabled the newly installed service etcd", self.script("deps --tests"))
        self.assertEqual(self.calls("systemctl"), [f"disable {name}" for name in ("etcd", "haproxy", "patroni", "prometheus")])
        self.assertEqual(self.calls("policy"), ["101"])
        self.assertEqual(list((self.root / "usr/sbin").iterdir()), [])
        self.assertEqual(self.script("deps --tests"), "")

    def test_a_failed_installation_disables_its_services_too(self):
        self.script("deps --with etcd-server", 1, APT_STATUS="100")
        self.assertEqual(self.calls("systemctl"), ["disable etcd"])

    def test_without_apt_the_libraries_are_listed_and_cmake_runs(self):
        (self.root / "bin/apt-get").unlink()
        self.assertIn("libcapnp-dev", self.script("test -L raft"))
        self.assertIn("--preset release", self.calls("cmake"))
