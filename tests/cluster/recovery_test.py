"""What happens when all members share their options, start late, or swap their addresses."""
import shutil
import signal
import subprocess
import unittest

import background
from changing import Changing
from cluster import AT_NEWEST_LEVEL, PATIENCE, eventually
from small_disk import take_own_mounts

load_tests = background.load_tests


class Shared(Changing):
    def start_with(self, name, *more):
        options, self.options = self.options, [*self.options, *more]
        self.start(name)
        self.options = options

    def stop_all(self):
        self.ok("put", "k", "v")
        eventually(lambda: all(self.has(name, "k", "v") for name in self.names), "all members have the key")
        for name in self.names:
            self.kill(name)

    def failure(self, name):
        assert self.servers[name].wait(PATIENCE) != 0
        return self.log(name)


class ForcedRecovery(unittest.TestCase):
    def test_only_the_named_survivor_starts(self):
        with Shared() as cluster:
            cluster.stop_all()
            cluster.start_with("n1", "--force-new-cluster=n-1")
            self.assertIn("no member of that name", cluster.failure("n1"))
            cluster.start_with("n3", "--force-new-cluster=n1")
            self.assertIn("--force-new-cluster names n1", cluster.failure("n3"))
            cluster.start_with("n1", "--force-new-cluster=n1")
            cluster.await_ready("n1")
            cluster.start_with("n2", "--force-new-cluster=n1")
            self.assertIn("--force-new-cluster names n1", cluster.failure("n2"))
            cluster.start("n2")
            self.assertIn("n1 has replaced this cluster", cluster.failure("n2"))
            cluster.start_with("n3", "--force-new-cluster")
            self.assertIn("n1 belongs to a new cluster", cluster.failure("n3"))
            self.assertEqual(cluster.parts(), {"n1": "voter"})

    def test_a_survivor_with_the_disk_of_another_cluster_disables_no_member(self):
        with Shared() as cluster:
            cluster.stop_all()
            shutil.rmtree(cluster.dir / "n1")
            with Changing(members=1, options=("--cluster-token", cluster.token)) as other:
                other.ok("put", "k", "other")
                other.kill("n1")
                shutil.copytree(other.dir / "n1", cluster.dir / "n1")
            cluster.start_with("n1", "--force-new-cluster=n1")
            cluster.await_ready("n1")
            cluster.start_with("n2", "--force-new-cluster=n1")
            self.assertIn("with its data from this cluster", cluster.failure("n2"))
            self.assertFalse((cluster.dir / "n2" / "unusable").exists())

    def test_a_member_refuses_while_a_quorum_may_exist(self):
        with Shared() as cluster:
            cluster.stop_all()
            cluster.start("n2")
            cluster.await_log("n2", "event=starting")
            cluster.start_with("n1", "--force-new-cluster")
            self.assertIn("form a quorum", cluster.failure("n1"))
            cluster.kill("n2", signal.SIGSTOP)
            cluster.start_with("n1", "--force-new-cluster=n1")
            self.assertIn("does not respond", cluster.failure("n1"))
            cluster.kill("n2", signal.SIGCONT)
            cluster.start("n1")
            cluster.await_ready("n1")
            self.assertEqual(len(cluster.parts()), 3)

    def test_members_that_force_together_make_at_most_one_cluster(self):
        with Shared() as cluster:
            cluster.stop_all()
            for name in cluster.names:
                cluster.start_with(name, "--force-new-cluster")
            eventually(lambda: all(cluster.servers[name].poll() is not None or "event=ready" in cluster.log(name)
                                   for name in cluster.names), "each member has started or refused", 2 * PATIENCE)
            self.assertLessEqual(sum("event=new_cluster_forced" in cluster.log(name) for name in cluster.names), 1)


class Members(unittest.TestCase):
    @background.case
    def test_the_leader_promotes_a_late_voter_but_no_learner(self):
        with Shared() as cluster:
            cluster.await_log(cluster.leader(), AT_NEWEST_LEVEL)
            for name, more in (("n4", ["--learner"]), ("n5", [])):
                cluster.add_name(name)
                added = cluster.run("member", "add", name, cluster.peer(name), *more, options=("--timeout", "4s"))
                self.assertEqual(added.json["role"], "learner")
            self.assertIn(b"the leader will promote it", added.err)
            cluster.join("n4")
            cluster.await_ready("n4")
            cluster.join("n5", "--peer-listen", f"0.0.0.0:{cluster.peer_ports['n5']}")
            eventually(lambda: cluster.parts()["n5"] == "voter", "n5 votes")
            self.assertEqual(cluster.parts()["n4"], "learner")
            self.assertEqual(cluster.ok("member", "promote", "n5")["role"], "voter")

    @background.case
    def test_a_member_survives_peers_that_have_swapped_their_addresses(self):
        with Shared() as cluster:
            cluster.stop_all()
            cluster.start("n1")
            for name, other in (("n2", "n3"), ("n3", "n2")):
                cluster.start_with(name, "--peer-listen", cluster.peer(other))
            # A refusal is logged every 10 s, and a majority's refusal would end the member after 2 s.
            eventually(lambda: cluster.log("n1").count("reason=wrong_member") > 2, "n1 keeps trying", 3 * PATIENCE)
            self.assertIsNone(cluster.servers["n1"].poll())

    def test_status_shows_the_failure_tolerance(self):
        with Shared() as cluster:
            for name, tolerance in ((None, 1), ("n3", 0), ("n2", -1)):
                if name:
                    cluster.kill(name)
                eventually(lambda wanted=tolerance: cluster.ok("status")["failure_tolerance"] == wanted, f"a tolerance of {tolerance}")


class LateDns(unittest.TestCase):
    @background.case
    def test_the_wiped_first_member_serves_nothing_while_its_name_does_not_resolve(self):
        if not take_own_mounts():
            self.skipTest("this system does not allow private namespaces")
        cluster = Changing(members=1)
        hosts, records = cluster.dir / "hosts", "127.0.0.1 localhost n1.test\n"
        hosts.write_text(records)
        (cluster.dir / "nsswitch.conf").write_text("hosts: files\n")
        for name in ("hosts", "nsswitch.conf"):
            subprocess.run(["mount", "--no-mtab", "--bind", cluster.dir / name, f"/etc/{name}"], check=True)
            self.addCleanup(subprocess.run, ["umount", "--no-mtab", f"/etc/{name}"], check=True)
        cluster.options = ["--peer-advertise", f"n1.test:{cluster.peer_ports['n1']}"]
        with cluster:
            own_options, cluster.options = cluster.options, []
            for name in ("n2", "n3"):
                cluster.add_name(name)
                cluster.ok("member", "add", name, cluster.peer(name), "--learner")
                cluster.join(name)
                cluster.promote(name)
            cluster.kill("n1")
            shutil.rmtree(cluster.dir / "n1")
            hosts.write_text("127.0.0.1 localhost\n")
            cluster.options = own_options
            cluster.start("n1")
            eventually(lambda: cluster.log("n1").count("event=member_waiting") > 1, "n1 has waited for 10 s", 2 * PATIENCE)
            hosts.write_text(records)
            self.assertEqual(cluster.servers["n1"].wait(PATIENCE), 1)
            self.assertIn("event=other_data_on_record", cluster.log("n1"))
            self.assertNotIn("role=leader", cluster.log("n1"))


if __name__ == "__main__":
    unittest.main()
