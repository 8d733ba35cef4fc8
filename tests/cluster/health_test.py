"""What `holdfast health` and `holdfast status` say of members that do not do their part."""
import signal
import unittest

from cluster import FIXED_LEADER, PATIENCE, Cluster, eventually, free_ports

SHORT_WAIT = ("--timeout", "3s")  # for checks that fail, which wait for members that may be starting


def conditions(member):
    return {condition["name"]: condition["reason"] for condition in member["conditions"]}


class Health(unittest.TestCase):
    def health(self, cluster, *endpoints, options=("--timeout", "10s"), flags=()):
        """The exit status, and the conditions of each endpoint."""
        done = cluster.run("health", *flags, endpoints=",".join(endpoints), options=options)
        return done.status, {one["endpoint"]: conditions(one) for one in done.json["endpoints"]}

    def test_a_probe_of_one_member_does_not_mind_the_others(self):
        with Cluster(options=FIXED_LEADER) as cluster:
            leader = cluster.leader()
            gone, stays = (name for name in cluster.names if name != leader)
            cluster.kill(gone)
            here, there = cluster.endpoint(stays), cluster.endpoint(gone)
            self.assertEqual(self.health(cluster, here), (0, {here: {}}))
            status, found = self.health(cluster, here, there, options=SHORT_WAIT)
            self.assertEqual((status, found[here], list(found[there])), (3, {}, ["unreachable"]))
            self.assertIn("refused", found[there]["unreachable"])

    def test_status_shows_the_running_members_of_a_new_cluster_and_health_waits_for_the_last(self) -> None:
        cluster = Cluster()
        self.addCleanup(cluster.close)
        for name in ("n1", "n2"):
            cluster.start(name)
            cluster.ok("health", "--alive", endpoints=cluster.endpoint(name))
        status = cluster.ok("status")
        members = {member["name"]: member for member in status["members"]}
        self.assertEqual(members["n2"]["endpoint"], cluster.endpoint("n2"))
        self.assertIn("waits_for_founders", conditions(members["n2"]))
        self.assertEqual(list(conditions(members["n3"])), ["unreachable"])
        self.assertIsNone(status["history"])

        waiting = cluster.spawn("health", "--timeout", f"{PATIENCE:g}s")
        cluster.start("n3")
        self.assertEqual(waiting.end(), 0)

    def test_status_points_to_health_while_a_new_cluster_has_no_users(self) -> None:
        cluster = Cluster()
        self.addCleanup(cluster.close)
        password = cluster.dir / "root.password"
        password.write_text("open sesame\n")
        cluster.options = ["--root-password-file", password]
        cluster.start("n1")
        here = cluster.endpoint("n1")
        cluster.ok("health", "--alive", endpoints=here)
        eventually(lambda: b"holdfast health lists" in cluster.run("status", "--timeout", "1s", endpoints=here).err,
                   "status gives the hint")
        self.assertIn("n2, n3", self.health(cluster, here, options=SHORT_WAIT)[1][here]["waits_for_founders"])

    def test_without_a_leader_a_member_is_alive_and_not_healthy(self):
        with Cluster() as cluster:
            stays = cluster.names[0]
            for name in cluster.names[1:]:
                cluster.kill(name)
            here = cluster.endpoint(stays)
            eventually(lambda: "no_leader" in self.health(cluster, here, options=SHORT_WAIT)[1][here], "it knows no leader")
            status, found = self.health(cluster, here, options=SHORT_WAIT)
            self.assertEqual(status, 3)
            self.assertIn("0 of 2 other members", found[here]["no_leader"])
            self.assertEqual(self.health(cluster, here, flags=("--alive",)), (0, {here: {}}))

    def test_a_member_that_stands_still_is_shown_with_what_it_lacks(self):
        with Cluster(options=FIXED_LEADER) as cluster:
            leader = cluster.leader()
            still = next(name for name in cluster.names if name != leader)
            cluster.ok("put", "a", "0")
            cluster.kill(still, signal.SIGSTOP)
            for number in range(5):
                cluster.ok("put", "a", str(number), endpoints=cluster.endpoint(leader))
            done = cluster.ok("status", endpoints=cluster.endpoint(leader), options=("--timeout", "6s"))
            found = {member["name"]: conditions(member) for member in done["members"]}
            self.assertEqual(set(found.pop(still)), {"unreachable", "behind"}, done)
            self.assertEqual(list(found.values()), [{}, {}])
            text = cluster.run("status", endpoints=cluster.endpoint(leader), options=("--timeout", "6s"), text=True).out.decode()
            self.assertRegex(text, rf"(?m)^{still} +- .*unreachable: [^;]+; behind: is missing the last \d+ entries")

    def test_a_member_whom_the_others_cannot_reach_is_cut_off(self):
        with Cluster() as cluster:
            lost = cluster.names[2]
            cluster.kill(lost)
            # It reaches the others, and does not listen where it says: as with a wrong port, or a firewall.
            cluster.options = ["--peer-listen", f"127.0.0.1:{free_ports(1)[0]}"]
            cluster.start(lost)

            def found():
                done = cluster.run("status", endpoints=cluster.endpoint("n1"))
                return next(conditions(member) for member in done.json["members"] if member["name"] == lost)
            eventually(lambda: "n1, n2" in found().get("cut_off", ""), f"{lost} is cut off from both members")


if __name__ == "__main__":
    unittest.main()
