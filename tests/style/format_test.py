"""scripts/format, in small repositories."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
OLD = "int  old;\n" + "".join(f"int line{number};\n" for number in range(10))


class Format(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "tree"
        self.write("scripts/format", (TREE / "scripts/format").read_text())
        self.write("base/a.cc", OLD)
        self.git("init")
        self.commit()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *words):
        command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *words]
        return subprocess.run(command, cwd=self.root, check=True, capture_output=True, text=True).stdout

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "change")

    def format(self, *options, status=0):
        done = subprocess.run([sys.executable, self.root / "scripts/format", *options], capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def test_only_changed_lines_are_checked_and_formatted(self):
        self.format("--check")
        self.write("base/a.cc", OLD + "int  added;\n")
        self.assertIn("base/a.cc:12: not formatted", self.format("--check", status=1))
        self.commit()
        self.format("--check", status=1)
        self.format("--check", "--base", "HEAD")
        self.format()
        self.assertEqual((self.root / "base/a.cc").read_text(), OLD + "int added;\n")
        self.format("--check")

    def test_a_new_file_is_checked_but_not_added(self):
        self.write("base/new file.h", "int  a;\n")
        self.assertIn("base/new file.h:1:", self.format("--check", status=1))
        self.assertEqual(self.git("ls-files", "--others"), "base/new file.h\n")

    def test_a_moved_file_keeps_its_old_lines(self):
        (self.root / "base").rename(self.root / "core")
        self.format("--check")
        self.write("core/a.cc", OLD + "int  added;\n")
        self.assertIn("core/a.cc:12:", self.format("--check", status=1))
        self.commit()
        self.assertIn("core/a.cc:12:", self.format("--check", status=1))

    def test_a_shallow_clone_checks_the_changes_since_its_oldest_commit(self):
        self.write("base/b.cc", OLD)
        self.commit()
        self.git("clone", "--depth=1", self.root.as_uri(), "../shallow")
        self.root = self.root.with_name("shallow")
        self.assertIn("oldest commit", self.format("--check"))
        self.write("base/b.cc", OLD + "int  added;\n")
        self.assertIn("base/b.cc:12:", self.format("--check", status=1))

    def test_an_exported_tree_is_skipped(self):
        shutil.rmtree(self.root / ".git")
        self.assertRegex(self.format("--check", status=77), "^skipped: ")

    def test_a_failure_of_the_tool_and_an_unknown_base_are_errors(self):
        self.write("base/b.cc", "int a;\n")
        self.write(".clang-format", "NoSuchOption: 1\n")
        self.assertIn("NoSuchOption", self.format("--check", status=1))
        self.assertIn("no commit typo", self.format("--base", "typo", status=2))
