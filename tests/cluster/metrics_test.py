"""What Prometheus finds at /metrics, by its own tool; and the log line of a slow call."""
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest
import urllib.request

from cluster import FIXED_LEADER, Cluster, eventually, free_ports

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
# Counters whose names etcd has chosen; promtool would have them end in _total.
ETCDS_NAMES = re.compile(r"(?m)^(# \w+ )?etcd_server_health_(success|failures) .*\n")


def scrape(cluster, name):
    with urllib.request.urlopen(f"http://{cluster.endpoint(name)}/metrics", timeout=10) as answer:
        return answer.read().decode()


def value(page, series):
    """Of the first series that begins so."""
    found = re.search(rf"(?m)^{re.escape(series)}\S* (\S+)$", page)
    return float(found.group(1)) if found else None


class Metrics(unittest.TestCase):
    def check(self, *words, text=""):
        done = subprocess.run(["promtool", "check", *words], input=text, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_promtool_finds_nothing_and_every_name_in_the_docs_is_there(self):
        with Cluster(options=FIXED_LEADER) as cluster:
            leader = cluster.leader()
            cluster.ok("put", "a", "1", endpoints=cluster.endpoint(leader))
            for series in ("etcd_network_peer_sent_bytes_total", "etcd_network_peer_round_trip_time_seconds_count"):
                eventually(lambda: value(scrape(cluster, leader), series), f"{series} is above zero")
            page = scrape(cluster, leader)
            for name in cluster.names:
                self.assertEqual(self.check("metrics", text=ETCDS_NAMES.sub("", scrape(cluster, name))), "")
            self.assertGreater(value(page, "etcd_disk_wal_fsync_duration_seconds_count"), 0)
            self.assertGreater(value(page, "etcd_server_quota_backend_bytes"), value(page, "etcd_mvcc_db_total_size_in_bytes"))
            there = set(re.findall(r"(?m)^# TYPE (\S+)", page))
            told = set(re.findall(r"`((?:etcd|holdfast|process)_\w+)`", (DOCS / "reference/metrics.md").read_text()))
            asked = set(re.findall(r"\b((?:etcd|holdfast|process)_\w+?)(?:_bucket)?\{", (DOCS / "alerts.yml").read_text()))
            self.assertGreater(len(told), 40)
            self.assertGreater(len(asked), 8)
            while_unwell = {"holdfast_condition", "holdfast_limit_warning"}
            # dashboard_test.py checks these on members with TLS and scheduled backups.
            optional = {"holdfast_certificate_expiry_timestamp_seconds", "holdfast_backup_age_seconds", "holdfast_backup_present",
                        "holdfast_backup_interval_seconds",
                        "holdfast_backup_failures_total"}
            # These need a quota or --metrics-users. tests/rpc/http/sharing_test.cc checks them.
            optional |= {name for name in told if name.startswith(("holdfast_quota_", "holdfast_user_"))}
            self.assertEqual((told | asked) - there, while_unwell | optional)

    def test_promtool_accepts_the_metrics_of_scheduled_backups(self):
        with tempfile.TemporaryDirectory() as backups, Cluster(members=1, options=("--backup-dir", backups)) as cluster:
            eventually(lambda: "holdfast_backup_age_seconds" in scrape(cluster, "n1"), "the member reports its backups")
            self.assertEqual(self.check("metrics", text=ETCDS_NAMES.sub("", scrape(cluster, "n1"))), "")

    def test_the_example_of_alerts_is_one(self):
        self.assertIn("SUCCESS", self.check("rules", str(DOCS / "alerts.yml")))

    def test_the_failure_tolerance_falls_with_each_lost_voter(self):
        with Cluster() as cluster:
            leader = cluster.leader()
            first, second = (name for name in cluster.names if name != leader)
            for lost, tolerance in ((None, 1), (first, 0), (second, -1)):
                if lost:
                    cluster.kill(lost)
                eventually(lambda: value(scrape(cluster, leader), "holdfast_failure_tolerance") == tolerance, f"the tolerance is {tolerance}")

    def test_the_expiry_of_certificates_follows_a_renewal(self):
        port, = free_ports(1)
        with Cluster(members=1, tls=True, options=("--pages-listen", f"127.0.0.1:{port}")) as cluster:
            def days_left(kind):
                with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as answer:
                    page = answer.read().decode()
                series = 'holdfast_certificate_expiry_timestamp_seconds{{port="{}",kind="{}"}}'
                return [round((value(page, series.format(name, kind)) - time.time()) / 86400) for name in ("client", "peer")]
            self.assertEqual(days_left("member"), [365, 365])
            self.assertGreater(min(days_left("ca")), 3600)
            cluster.ok("cert", "member", "n1", "--days", "7", "--dir", cluster.dir / "certs")
            eventually(lambda: days_left("member") == [7, 7], "the metric shows the new certificates")

    def test_a_slow_write_says_what_it_waited_for(self):
        with Cluster(options=("--slow", "1ms", *FIXED_LEADER)) as cluster:
            leader = cluster.leader()
            others = [name for name in cluster.names if name != leader]
            for name in others:
                cluster.kill(name, signal.SIGSTOP)
            put = cluster.spawn("put", "app/a secret", "hidden", endpoints=cluster.endpoint(leader))
            # On a busy machine the leader may have given up by the first look.
            eventually(lambda: value(scrape(cluster, leader), "etcd_server_proposals_pending") == 1 or "method=put" in cluster.log(leader),
                       "the write waits")
            for name in others:
                cluster.kill(name, signal.SIGCONT)
            put.end()
            lines = eventually(lambda: re.findall(r"event=slow method=put .*", cluster.log(leader)), "the slow write is told")
            self.assertRegex(lines[0], r"name=app/a\\x20secret outcome=\w+ total_ms=\d+ waited_ms=\d+ durable_ms=\S+ committed_ms=\S+ applied_ms=\S+")
            self.assertNotIn("hidden", cluster.log(leader))


if __name__ == "__main__":
    unittest.main()
