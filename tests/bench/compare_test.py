"""bench/compare: the tables, and one short run of each program. Nothing here judges how fast it was."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from cluster import BIN

COMPARE = pathlib.Path(__file__).resolve().parents[2] / "bench/compare"
sys.path.insert(0, str(COMPARE))

import chart  # noqa: E402
import clusters  # noqa: E402
import compare  # noqa: E402
import cpu_time  # noqa: E402
import growth  # noqa: E402
import builds  # noqa: E402


class SmallRequests(clusters.Etcd):
    def command(self, node):
        return [*super().command(node), "--max-request-bytes", "1000"]


def run(program, *words, cwd=None):
    """Returns: what it printed, as an object. The servers' data must be gone afterwards."""
    with tempfile.TemporaryDirectory() as scratch:
        command = [sys.executable, "-B", str(COMPARE / program), "--bin", str(BIN), "--scratch", scratch, "--json", *words]
        done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=170, check=False)
        assert done.returncode == 0, done
        assert not list(pathlib.Path(scratch).iterdir())
    return json.loads(done.stdout)


class Tables(unittest.TestCase):
    def test_a_ratio_above_one_is_better_for_every_figure(self):
        def measured(rates, latency, cpu):
            return {name: {"rate": rates, "p99_us": [latency], "cpu_s_per_100k": [cpu]} for name in compare.ALL_LOADS}
        text = compare.table({"holdfast": measured([100, 900, 300], 50, 2.0), "etcd": measured([150], 200, 5.0)})
        self.assertIn("| writes, 1 in flight: per second | 300 | 150 | 2.0 |", text)
        self.assertIn("| writes, 1 in flight: p99 us | 50 | 200 | 4.0 |", text)
        self.assertIn("| writes, 1 in flight: servers' CPU s for 100,000 | 2.00 | 5.00 | 2.5 |", text)

    def test_cpu_times_are_compared_with_the_baseline_and_with_the_native_api(self):
        baseline = dict.fromkeys(cpu_time.LOADS, [50])
        text = cpu_time.table({"build": baseline | {"native put": [90, 40, 10]}, "baseline": baseline})
        self.assertIn("| native put, us | 40.0 | 50.0 | 0.80 |", text)
        self.assertIn("| HTTP put relative to native | 1.25 | 1.00 | 1.25 |", text)
        self.assertIn("| native put, us | 50.0 |\n", cpu_time.table({"build": baseline}))

    def test_growth_has_a_row_for_each_number_of_keys(self):
        rounds = [{"writes_per_second": rate, "memory_mib": 10.0} for rate in (100, 5000, 2000)]
        self.assertIn("| 1,000 | 2,000 | 10.0 |", growth.table({1000: rounds}))


def bars(svg):
    return ElementTree.fromstring(svg).findall("{*}rect[@class='bar']")


def labels(svg):
    return [text.text for text in ElementTree.fromstring(svg).findall("{*}text")]


class Charts(unittest.TestCase):
    def test_bars_share_one_scale_and_each_system_keeps_its_color(self):
        svg = chart.bar_chart("a < b", {"get": {"a": 4000, "b": 1000}, "put & get": {"b": 2000}})
        self.assertEqual([float(bar.get("width")) / chart.LONGEST_BAR for bar in bars(svg)], [1, 0.25, 0.5])
        self.assertEqual([chart.COLORS.index(bar.get("fill")) for bar in bars(svg)], [0, 1, 1])
        self.assertEqual(labels(svg), ["a < b", "a", "b", "get", "4,000", "1,000", "put & get", "2,000"])

    def test_the_chart_and_its_table_show_rounded_medians_of_every_service(self):
        loads = {name: {"rate": [100, 90_000, 12_345], "p99_us": [2500], "cpu_s_per_100k": [4.0]} for name in compare.LOADS}
        measured = dict.fromkeys(clusters.KINDS, loads)
        self.assertEqual(labels(compare.chart(measured)).count("12,300"), len(measured) * len(loads))
        self.assertIn("| Writes per second, 1 in flight | 12,300 |", compare.summary(measured))
        self.assertIn("| p99 write latency in ms, 64 in flight | 2.5 |", compare.summary(measured))

    def test_the_manual_has_the_same_rates_in_its_chart_and_its_table(self):
        docs = COMPARE.parents[1] / "docs"
        section = (docs / "reference/performance.md").read_text().split("\n## Request rates\n")[1].split("\n## ")[0]
        rows = [line for line in section.splitlines() if " per second, " in line and line[0] == "|"]
        rates = [cell.strip() for row in rows for cell in row.split("|")[2:] if cell.strip()]
        self.assertEqual(len(rows), len(compare.LOADS))
        self.assertEqual([label for label in labels((docs / "images/etcd-comparison.svg").read_text()) if label[0].isdigit()], rates)

    def test_a_missing_directory_is_rejected_before_the_first_round(self):
        done = subprocess.run([sys.executable, "-B", COMPARE / "compare.py", "--chart", COMPARE / "missing/chart.svg"],
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("writable directory", done.stderr)


class Runs(unittest.TestCase):
    def check(self, service, *options, cwd=None):
        measured = run("compare.py", "--services", service, "--rounds", "1", "--seconds", "0.2", *options, cwd=cwd)
        (title, loads), = measured.items()
        self.assertEqual(title, builds.find_etcd(None).title if service == "etcd" else service)
        self.assertEqual(list(loads), compare.ALL_LOADS)
        for name, figures in loads.items():
            self.assertGreater(figures["rate"][0], 0, name)

    def test_a_comparison_measures_every_load(self):
        with tempfile.TemporaryDirectory() as directory:
            self.check("holdfast", "--chart", "chart.svg", cwd=directory)
            self.assertEqual(len(bars(pathlib.Path(directory, "chart.svg").read_text())), len(compare.LOADS))

    def test_a_comparison_measures_every_load_with_tls(self):
        self.check("holdfast-tls")

    def test_a_comparison_measures_every_load_of_the_etcd_at_a_relative_path(self):
        with tempfile.TemporaryDirectory() as directory:
            wrapper, calls = pathlib.Path(directory, "other-etcd"), pathlib.Path(directory, "calls")
            wrapper.write_text(f'#!/bin/sh\necho "$1 $2" >> "{calls}"\nexec "{builds.build_go("etcd")}" "$@"\n')
            wrapper.chmod(0o755)
            self.check("etcd", "--etcd", "./other-etcd", cwd=directory)
            self.assertLessEqual({"--name n0", "--name n1", "--name n2"}, set(calls.read_text().splitlines()))

    def test_the_baseline_needs_only_a_server(self):
        with tempfile.TemporaryDirectory() as directory:
            wrapper = pathlib.Path(directory, "holdfastd")
            wrapper.write_text(f'#!/bin/sh\necho >> "$0.calls"\nexec "{BIN}/holdfastd" "$@"\n')
            wrapper.chmod(0o755)
            times = run("compare.py", "--cpu", "--baseline", ".", "--rounds", "1", "--seconds", "0.2", cwd=directory)
            self.assertEqual(wrapper.with_suffix(".calls").read_text(), "\n" * 3)
        for build in ("build", "baseline"):
            self.assertEqual([len(times[build][load]) for load in cpu_time.LOADS], [1] * 5)

    def test_a_wrong_etcd_program_is_rejected_before_the_first_round(self):
        for program, message in [(COMPARE / "missing", "is not an executable file"), (COMPARE, "is not an executable file"),
                                 (BIN / "holdfastd", "--version did not print an etcd version")]:
            with self.subTest(program):
                done = subprocess.run([sys.executable, "-B", COMPARE / "compare.py", "--bin", BIN, "--etcd", program],
                                      capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertTrue(done.stderr.startswith(f"compare.py: {program} {message}: "), done.stderr)

    def test_calls_that_etcd_refuses_are_errors(self):
        program = builds.build_go("etcd")
        with tempfile.TemporaryDirectory() as scratch, SmallRequests(BIN, pathlib.Path(scratch), program=program) as etcd:
            options = ("put", "--connections", 2, "--in-flight", 4, "--total", 50, "--value-size")
            self.assertEqual(etcd.load(*options, 100)["count"], 50)
            with self.assertRaisesRegex(clusters.Failed, "50 errors, the first: gRPC status 3: .*too large"):
                etcd.load(*options, 2000)

    def test_growth_measures_writes_and_memory_for_each_number_of_keys(self):
        measured = run("growth.py", "--keys", "10,200", "--rounds", "1", "--seconds", "0.2", "--rest", "0")
        self.assertEqual(list(measured), ["10", "200"])
        for (figures,) in measured.values():
            self.assertGreater(figures["writes_per_second"], 0)
            self.assertGreater(figures["memory_mib"], 0)


if __name__ == "__main__":
    unittest.main()
