"""Without a quorum, and with members that hang: what still answers, what says that it cannot."""
import signal
import unittest

import background
from cluster import Cluster, eventually

load_tests = background.load_tests


class Outage(unittest.TestCase):
    @background.case
    def test_without_a_quorum_calls_say_so_and_status_and_serializable_reads_answer(self):
        with Cluster() as cluster:
            cluster.ok("put", "a", "1")
            leader = cluster.leader()
            survivor = next(name for name in cluster.names if name != leader)
            eventually(lambda: cluster.run("get", "a", "--serializable", endpoints=cluster.endpoint(survivor)).status == 0, f"{survivor} has it")
            for name in cluster.names:
                if name != survivor:
                    cluster.kill(name)
            self.assertEqual(cluster.run("put", "b", "2", options=("--timeout", "2s")).status, 3)
            self.assertEqual(cluster.run("get", "a", options=("--timeout", "2s")).status, 3)
            self.assertEqual(cluster.ok("get", "a", "--serializable")["count"], 1)
            done = cluster.run("status", options=("--timeout", "10m"))  # It must not wait for a leader.
            members = {member["name"]: member for member in done.json["members"]}
            self.assertEqual({name: member["conditions"][0]["name"] for name, member in members.items()},
                             {name: "no_leader" if name == survivor else "unreachable" for name in cluster.names})
            # A watchdog that restarts what is not healthy must not end the survivor.
            self.assertEqual({name: member["healthy"] for name, member in members.items()},
                             {name: name == survivor for name in cluster.names})

    def test_members_that_hang_are_told_apart_from_those_that_answer(self):
        with Cluster() as cluster:
            cluster.leader()
            for name in ("n1", "n2"):  # the first that a client asks, too
                cluster.kill(name, signal.SIGSTOP)
            done = cluster.run("status", options=("--timeout", "10s"))
            self.assertEqual(done.status, 0, done)
            silent = {member["name"] for member in done.json["members"]
                      if "unreachable" in [condition["name"] for condition in member["conditions"]]}
            self.assertEqual(silent, {"n1", "n2"})

    @background.case
    def test_a_standby_takes_over_after_an_outage_of_all_members(self):
        with Cluster(members=1) as cluster:
            def wait_for_the_lock(*words, position, options):
                waiter = cluster.spawn("lock", "leader", *words, options=options)
                eventually(lambda: len(cluster.ok("locks", "leader")["locks"][0]["queue"]) == position, f"{words} wait")
                return waiter

            active = cluster.spawn("lock", "leader", "--ttl", "6s", "--", "sleep", "1000")
            active.line()
            standby = wait_for_the_lock("--", "echo", "serving", position=1, options=())
            hurried = wait_for_the_lock("--", "true", position=2, options=("--timeout", "3s"))
            cluster.kill("n1")
            self.assertEqual(active.end(), 1)
            self.assertEqual(hurried.end(), 3)
            eventually(lambda: standby.errors(), "the standby says that nobody answers")
            cluster.start("n1")
            self.assertEqual(standby.line(), "serving")
            self.assertEqual(standby.end(), 0, standby.errors())
            said = standby.errors().splitlines()
            self.assertEqual(len(said), 2, said)
            self.assertIn("no member", said[0])
            self.assertIn("is available again", said[1])


if __name__ == "__main__":
    unittest.main()
