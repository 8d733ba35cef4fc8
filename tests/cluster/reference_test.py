"""The generated parts of the manual, and its tables of events and conditions, match the programs. tests/style checks the log events."""
import pathlib
import re
import sys
import unittest
import urllib.request

from cluster import BIN, Cluster

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "packaging"))
import reference  # noqa: E402
import source_facts  # noqa: E402


def names_in_tables(page: str, title: str, column: int) -> set[str]:
    section = (reference.DOCS / "operating" / page).read_text(encoding="utf-8").partition(f"# {title}\n")[2].partition("\n#")[0]
    return {name for row in section.splitlines() if row.startswith("| ") for name in re.findall(r"`(\w+)`", row.split("|")[column])}


class Reference(unittest.TestCase):
    def test_the_generated_parts_are_current(self) -> None:
        for path, update in reference.pages(BIN).items():
            with self.subTest(path.name):
                text = path.read_text(encoding="utf-8")
                self.assertEqual(text.splitlines(), update(text).splitlines(), f"run packaging/reference.py {BIN}")

    def test_an_edited_row_is_replaced_and_a_missing_section_is_rejected(self) -> None:
        text = (reference.REFERENCE / "options.md").read_text(encoding="utf-8")
        self.assertIn("| `--vacuum` |", reference.with_help(BIN / "holdfastd", text.replace("`--vacuum`", "`--shrink`")))
        with self.assertRaisesRegex(ValueError, "--help has .*DNS"):
            reference.with_help(BIN / "holdfastd", text.replace("<!-- packaging/reference.py: DNS -->", ""))

    def test_a_stale_limit_is_replaced_and_an_unknown_limit_is_rejected(self) -> None:
        self.assertEqual(reference.with_limits("1 to 7 KiB<!--kMaxRequestBytes-->, 2,000<!--kMaxUsers--> users"),
                         "1 to 1.5 MiB<!--kMaxRequestBytes-->, 10,000<!--kMaxUsers--> users")
        self.assertRaisesRegex(ValueError, "kMissing", reference.with_limits, "1<!--kMissing-->")

    def test_a_metric_without_a_table_is_rejected(self) -> None:
        self.assertRaisesRegex(ValueError, "holdfast_keys", reference.with_metrics, "<!-- packaging/reference.py: etcd_* -->\n<!-- end -->")

    def test_each_kind_of_etcd_flag_is_found(self) -> None:
        flags = source_facts.etcd_flags()
        self.assertEqual(flags.renamed["warning-unary-request-duration"], "slow")
        self.assertLessEqual({"enable-v2", "snapshot-count", "discovery-password", "pre-vote"}, set(flags.ignored))
        self.assertEqual(flags.unsupported["proxy"], ["off", "false"])

    def test_the_guarantees_name_invariants_of_the_simulator(self) -> None:
        """tests/style/links.py checks the names of the test files."""
        page = (reference.REFERENCE / "guarantees.md").read_text(encoding="utf-8")
        named = {name for cell in re.findall(r"^\|.*\| (.*) \|$", page, re.M) for name in re.findall(r"\*([a-z' ]+)\*", cell)}
        source = (pathlib.Path(__file__).parents[1] / "sim/invariant.cc").read_text(encoding="utf-8")
        self.assertIn("mutual exclusion", named)
        self.assertEqual(named - set(re.findall(r'return "(.+)";', source)), set())

    def test_the_runbook_lists_the_types_and_causes_of_events(self) -> None:
        schemas = reference.openapi(BIN / "holdfastd")["components"]["schemas"]
        for schema, section, column in (("Events.Type", "Types", 2), ("Events.Cause", "Causes", 1)):
            names = {re.sub(r"(?=[A-Z])", "_", name).lower() for name in schemas[schema]["enum"]}
            self.assertEqual(names_in_tables("runbook.md", section, column), names)

    def test_the_manual_lists_the_conditions(self) -> None:
        """The sources have no list of the names, so the patterns match the places that create a condition."""
        files = ("node/condition.h", "node/condition.cc", "node/memory/memory_quota.cc", "rpc/accounts/limit_warnings.cc",
                 "rpc/methods/member_status.cc", "server/reports/member_reporter.cc", "server/reports/slowness.cc",
                 "client/cpp/calls/cluster_requests.cc", "server/reports/certificate_warnings.cc", "rpc/methods/cluster.cc")
        starts = r'(?:push_back\(|begin\(\),)\s*\{|Condition\{|return \{\{?|' \
                 r'check\(|observe\(\{|unwell\(std::move\(health\), |string_view k\w+ = '
        created = set(re.findall(rf'(?:{starts})\s*"([a-z_]+)"', "".join(map(source_facts.source, files))))
        sections = (("monitoring.md", "Conditions"), ("monitoring.md", "Warnings about limits"), ("runbook.md", "Reports of members"))
        self.assertEqual({name for page, title in sections for name in names_in_tables(page, title, 1)}, created)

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
