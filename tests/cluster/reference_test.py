"""docs/reference lists the commands, options and metrics that the programs have. tests/style checks the log events."""
import pathlib
import re
import sys
import unittest
import urllib.request

from cluster import BIN, Cluster

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "packaging"))
import reference  # noqa: E402


class Reference(unittest.TestCase):
    def test_the_commands_and_options_are_current(self) -> None:
        for name, path in reference.PAGES.items():
            with self.subTest(name):
                text = path.read_text(encoding="utf-8")
                self.assertEqual(text.splitlines(), reference.updated(BIN / name, text).splitlines(),
                                 f"run packaging/reference.py {BIN}")

    def test_an_edited_row_is_replaced_and_a_missing_section_is_rejected(self) -> None:
        text = reference.PAGES["holdfastd"].read_text(encoding="utf-8")
        self.assertIn("| `--vacuum` |", reference.updated(BIN / "holdfastd", text.replace("`--vacuum`", "`--shrink`")))
        with self.assertRaisesRegex(ValueError, "--help has .*DNS"):
            reference.updated(BIN / "holdfastd", text.replace("<!-- packaging/reference.py: DNS -->", ""))

    def test_the_guarantees_name_invariants_of_the_simulator(self) -> None:
        """tests/style/links.py checks the names of the test files."""
        page = (reference.REFERENCE / "guarantees.md").read_text(encoding="utf-8")
        named = {name for cell in re.findall(r"^\|.*\| (.*) \|$", page, re.M) for name in re.findall(r"\*([a-z' ]+)\*", cell)}
        source = (pathlib.Path(__file__).parents[1] / "sim/invariant.cc").read_text(encoding="utf-8")
        self.assertIn("mutual exclusion", named)
        self.assertEqual(named - set(re.findall(r'return "(.+)";', source)), set())

    def test_every_exported_metric_is_listed(self) -> None:
        """metrics_test.py checks the opposite direction."""
        cluster = Cluster()
        cluster.options = ["--backup-dir", cluster.dir / "backups"]
        with cluster:
            cluster.ok("put", "a", "1")
            exported = set()
            for name in cluster.names:
                with urllib.request.urlopen(f"http://{cluster.endpoint(name)}/metrics", timeout=10) as response:
                    exported |= set(re.findall(r"^# TYPE (\S+)", response.read().decode(), re.M))
        self.assertIn("holdfast_keys", exported)
        listed = re.findall(r"`(\w+)`", (reference.REFERENCE / "metrics.md").read_text(encoding="utf-8"))
        self.assertEqual(exported - set(listed), set())


if __name__ == "__main__":
    unittest.main()
