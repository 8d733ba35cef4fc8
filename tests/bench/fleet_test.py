"""holdfast-bench fleet and bench/compare/fleet.py, with a few instances. Times and costs are not judged."""
import argparse
import json
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock

from cluster import BIN

COMPARE = pathlib.Path(__file__).resolve().parents[2] / "bench/compare"
sys.path.insert(0, str(COMPARE))

import large_fleet  # noqa: E402
from builds import build_go, output_of  # noqa: E402
from clusters import Holdfast, HoldfastAsEtcd  # noqa: E402
from cpu_limit import CpuLimit, cpu_seconds_of  # noqa: E402
from fleet_cluster import FleetCluster, wait_until  # noqa: E402
from fleet_load import build_go_fleet, running_fleet  # noqa: E402


def revoke_leases(cluster, observe):
    words = [str(BIN / "holdfast"), "--endpoints", ",".join(cluster.clients), "-o", "json", "lease"]
    for lease in json.loads(output_of([*words, "list"]))["leases"]:
        subprocess.run([*words, "revoke", str(lease["lease"])], capture_output=True, check=False)
    observe()


class Fleet(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start_cluster(self):
        return self.enterContext(FleetCluster(BIN, self.directory, learners=0, tls=False, logins=False))

    def table(self, *options):
        text = output_of([sys.executable, "-B", str(COMPARE / "fleet.py"), "--bin", str(BIN), "--scratch", str(self.directory),
                          "--instances", "7", "--service-size", "2", "--ttl", "60", "--seconds", "0.1", *options])
        self.assertEqual(list(self.directory.iterdir()), [])
        return dict(row.strip("| ").split(" | ") for row in text.splitlines()[2:])

    def test_a_change_reaches_all_instances(self):
        result = self.start_cluster().load("fleet", "--instances", 5, "--total", 1, "--ttl", 60_000, "--call-timeout", 60_000)
        self.assertEqual((result["count"], result["expired"]), (1, 0))
        self.assertGreaterEqual(result["dials"], 10)

    def test_expired_instances_are_counted_and_register_again(self):
        cluster = self.start_cluster()
        options = argparse.Namespace(instances=3, service_size=3, ramp=100, ttl=2, processes=1, go=False)

        def has_leases(count):
            response = cluster.request(0, "/v1/leases/list", {})
            return response and len(json.loads(response)["leases"]) == count

        with running_fleet(cluster, [str(BIN / "holdfast-bench"), "fleet", "--passive"], options) as fleet:
            fleet.wait_until_ready()
            fleet.shards[0].process.send_signal(signal.SIGSTOP)
            wait_until(lambda: has_leases(0), fleet.describe)
            fleet.shards[0].process.send_signal(signal.SIGCONT)
            wait_until(lambda: fleet.total("expired") >= 3 and fleet.total("ready") == 3 and has_leases(3), fleet.describe)

    def test_a_fleet_on_shared_connections_is_measured_and_its_expiries_are_counted(self):
        program = build_go("large_fleet")
        options = argparse.Namespace(clients=2, ttl=4)
        for kind in (Holdfast, HoldfastAsEtcd):
            with self.subTest(kind.name), kind(BIN, self.directory) as cluster:
                self.assertTrue(large_fleet.holds(program, cluster, kind.name, 10, options))
                with unittest.mock.patch.object(large_fleet, "kill_leader", revoke_leases):
                    self.assertFalse(large_fleet.holds(program, cluster, kind.name, 10, options))

    def test_two_processes_recover_from_every_fault(self):
        table = self.table("--processes", "2", "--faults", "kill", "rolling", "full")
        for fault in ("Leader kill", "Rolling restart", "Full restart"):
            self.assertIn(f"{fault}: recovery", table)

    def test_go_clients_log_in_at_a_learner_with_tls(self):
        table = self.table("--go", "--tls", "--logins", "--learners", "1", "--faults")
        self.assertGreaterEqual(float(table["Start: `log_in` per instance"]), 1)
        self.assertEqual(len(table["Connections by member"].split(" / ")), 4)

    def test_a_pause_costs_the_locks_and_a_dead_instance_but_no_live_instance(self):
        for sdk in ("Go", "Python"):
            with self.subTest(sdk):
                table = self.table("--voters", "1", "--ttl", "3", "--faults", "pause", "--holders", "2", "--holder-sdk", sdk, "--dead")
                self.assertEqual((table["Pause: live instances expired"], table["Pause: locks lost"]), ("0", "2 of 2"))
                self.assertIn("Pause: a dead instance is removed after", table)

    def test_etcd_runs_the_same_fleet(self):
        table = self.table("--service", "etcd", "--tls", "--holders", "1", "--cpu-limit", "0.5", "--faults", "kill")
        self.assertEqual((table["Leader kill: live instances expired"], table["Leader kill: locks lost"]), ("0", "0 of 1"))

    def test_every_client_has_its_own_address(self):
        for go, program in ((False, [str(BIN / "holdfast-bench"), "fleet", "--passive"]), (True, [build_go_fleet()])):
            options = argparse.Namespace(instances=4, service_size=2, ramp=100, ttl=60, processes=1, go=go)
            cluster = self.start_cluster()
            with self.subTest(program[0]), running_fleet(cluster, program, options) as fleet:
                fleet.wait_until_ready()
                ports = {f":{int(address.split(':')[1]):04X}" for address in cluster.clients}
                rows = (line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines())
                self.assertEqual(len({row[2][:8] for row in rows if row[1][8:] in ports and row[3] == "01"} - {"0100007F"}), 4)

    def test_a_cpu_limit_throttles_a_busy_process(self):
        with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as busy:
            self.addCleanup(CpuLimit(lambda: busy, 0.05).close)
            start, before = time.monotonic(), cpu_seconds_of(busy.pid)
            wait_until(lambda: cpu_seconds_of(busy.pid) - before > 0.2, lambda: "the process does not run")
            busy.kill()
            self.assertGreater(time.monotonic() - start, 1)


if __name__ == "__main__":
    unittest.main()
