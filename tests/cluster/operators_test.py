"""What operators do to members' machines: disks that are wiped, cloned and put back, addresses that change, lists with slips."""
import os
import shutil
import signal
import subprocess
import unittest

import background
from changing import Changing
from cluster import FIXED_LEADER, PATIENCE, Cluster, eventually, free_ports

load_tests = background.load_tests


class Operated(Cluster):
    """Its members' options can differ: `own` has further ones of single members."""

    def __init__(self, members=3, own=None, options=()):
        super().__init__(members, options=options)
        self.own = own or {}

    def server_words(self, name):
        return super().server_words(name) + [str(word) for word in self.own.get(name, ())]

    def stop(self, *names):
        for name in names or self.names:
            assert self.kill(name, signal.SIGTERM) == 0, self.log(name)

    def follower(self):
        leader = self.leader()
        return next(name for name in self.names if name != leader)

    def condition(self, name, member=None):
        """The reason of a condition that `member`, or anybody, has; nothing if there is none."""
        done = self.run("status", options=("--timeout", "2s"))
        for one in done.json["members"] if done.status == 0 else ():
            for condition in one["conditions"]:
                if condition["name"] == name and member in (None, one["name"]):
                    return condition["reason"]
        return None


class Disks(unittest.TestCase):
    @background.case
    def test_two_members_with_empty_disks_found_no_cluster_beside_the_one_that_the_third_has(self):
        with Operated() as cluster:
            cluster.ok("put", "k", "v")
            eventually(lambda: cluster.run("get", "k", "--serializable", endpoints=cluster.endpoint("n3")).status == 0, "n3 has the key")
            cluster.stop()
            for name in ("n1", "n2"):
                shutil.rmtree(cluster.dir / name)
            for name in ("n3", "n1", "n2"):
                cluster.start(name)
            for name in ("n1", "n2"):
                self.assertEqual(cluster.servers[name].wait(PATIENCE), 1)
                self.assertIn("event=other_data_on_record", cluster.log(name))
            self.assertEqual(cluster.run("put", "k", "lost", options=("--timeout", "1s")).status, 3)
            kept = cluster.ok("get", "k", "--serializable", endpoints=cluster.endpoint("n3"))
            self.assertEqual(kept["entries"][0]["value"], "v")

    @background.case
    def test_a_cloned_machine_is_refused_and_the_original_goes_on(self):
        with Operated(options=FIXED_LEADER) as cluster:
            cluster.ok("put", "k", "v")
            original = cluster.follower()
            cluster.stop(original)
            shutil.copytree(cluster.dir / original, cluster.dir / "copy")
            cluster.start(original)
            cluster.await_ready(original)
            cluster.client_ports["copy"], cluster.peer_ports["copy"] = free_ports(2)
            cluster.own["copy"] = ["--name", original]
            cluster.start("copy")
            eventually(lambda: "event=second_copy" in cluster.log(original), f"{original} hears of its copy")
            self.assertEqual(cluster.servers["copy"].wait(2 * PATIENCE), 1)
            self.assertIn("reason=second_copy", cluster.log("copy"))
            self.assertNotIn("event=ready", cluster.log("copy"))
            self.assertNotIn("role=pre_candidate", cluster.log(original).split("event=ready")[1])
            cluster.ok("put", "k", "w", endpoints=cluster.endpoint(original))

    def test_a_member_whose_data_was_put_back_to_a_copy_catches_up(self):
        with Operated() as cluster:
            member = cluster.follower()
            self.put_back(cluster, member, lambda: [cluster.ok("put", f"k{number}", "v") for number in range(20)])
            cluster.start(member)
            eventually(lambda: cluster.run("get", "k19", "--serializable", endpoints=cluster.endpoint(member)).json["entries"], "it has caught up")
            eventually(lambda: not cluster.condition("older_copy"), "it takes part again")
            other = next(name for name in cluster.names if name not in (member, cluster.leader()))
            cluster.kill(other)
            cluster.ok("put", "k", "its vote counts")

    def test_an_older_copy_that_the_others_need_takes_part_only_if_its_operator_says_so(self):
        with Operated() as cluster:
            member = cluster.follower()
            lost = next(name for name in cluster.names if name not in (member, cluster.leader()))
            cluster.ok("put", "k", "before")
            self.put_back(cluster, member, lambda: (cluster.kill(lost), cluster.ok("put", "k", "after")))
            cluster.start(member)
            reason = eventually(lambda: cluster.condition("older_copy", member), "it says what is wrong")
            self.assertIn("--accept-older-copy", reason)
            self.assertNotEqual(cluster.run("put", "other", "x", options=("--timeout", "1s")).status, 0)
            cluster.stop(member)
            cluster.own[member] = ["--accept-older-copy"]
            cluster.start(member)
            cluster.await_ready(member)
            self.assertEqual(cluster.ok("get", "k")["entries"][0]["value"], "after")

    def leave_a_write_only_on_an_absent_member(self, cluster):
        """Sets up the runbook's example: n1 has the write and is down, n2 is rolled back, and n3 missed the write."""
        def write_without_n3():
            cluster.stop("n1")  # The next write needs n2 and n3, so n3 learns of n2's latest start.
            cluster.ok("put", "k", "before", options=("--timeout", "15s"))
            cluster.start("n1")
            cluster.await_ready("n1")
            cluster.ok("put", "k", "before", options=("--timeout", "15s"))
            cluster.stop("n3")
            cluster.ok("put", "k", "after", options=("--timeout", "15s"))
            cluster.kill("n1")
        self.put_back(cluster, "n2", write_without_n3)
        cluster.start("n3")
        cluster.start("n2")
        eventually(lambda: cluster.condition("older_copy", "n2"), "the rollback is detected")

    def test_starting_the_absent_member_keeps_a_write_that_an_older_copy_forgot(self):
        with Operated() as cluster:
            self.leave_a_write_only_on_an_absent_member(cluster)
            cluster.start("n1")
            self.assertEqual(cluster.ok("get", "k", options=("--timeout", "15s"))["entries"][0]["value"], "after")

    def put_back(self, cluster, member, change):
        """Leaves the member stopped, with its data as it was before `change()`."""
        cluster.stop(member)
        shutil.copytree(cluster.dir / member, cluster.dir / "backup")
        cluster.start(member)
        cluster.await_ready(member)
        change()
        cluster.stop(member)
        shutil.rmtree(cluster.dir / member)
        (cluster.dir / "backup").rename(cluster.dir / member)

    def test_nobody_else_can_read_a_data_directory_that_was_made_for_the_member(self):
        cluster = Operated(members=1)
        self.addCleanup(cluster.close)
        directory = cluster.dir / "n1"
        directory.mkdir()
        directory.chmod(0o755)
        cluster.start("n1")
        cluster.await_ready("n1")
        cluster.ok("put", "password", "secret")
        files = [path for path in directory.iterdir() if path.is_file()]
        self.assertTrue(files)
        self.assertEqual([path.name for path in files if os.stat(path).st_mode & 0o077], [])


class Grown(Changing):
    """A cluster of three that began with n1 alone, and a copy of n1's data from then. The others are voters, or learners."""

    def __init__(self, promoted=True):
        super().__init__(members=1)
        self.promoted = promoted

    def __enter__(self):
        super().__enter__()
        self.ok("put", "k", "alone")
        self.stop("n1")
        shutil.copytree(self.dir / "n1", self.dir / "backup")
        self.start("n1")
        self.await_ready("n1")
        for name in ("n2", "n3"):
            self.add_name(name)
            self.ok("member", "add", name, self.peer(name), "--learner")
            self.join(name)
            self.await_ready(name)
            if self.promoted:
                self.promote(name)
        self.ok("put", "k", "with others")
        return self

    def stop(self, name):
        assert self.kill(name, signal.SIGTERM) == 0, self.log(name)

    def put_back(self):
        """Leaves n1 stopped, with the copy."""
        self.stop("n1")
        shutil.rmtree(self.dir / "n1")
        (self.dir / "backup").rename(self.dir / "n1")

    def is_up_to_date(self):
        return self.servers["n1"].poll() is not None or self.has("n1", "k", "with others")

    def await_follower(self):
        """n1 follows the others. If they could not tell it in time that they are there it has led, and ended, and is started
        again. Returns: is that so?"""
        eventually(self.is_up_to_date, "n1 catches up, or has ended", 2 * PATIENCE)
        if self.servers["n1"].poll() is None:
            return False
        assert "event=older_copy_has_led" in self.log("n1"), self.log("n1")
        self.start("n1")
        eventually(self.is_up_to_date, "n1 catches up, or has ended again", 2 * PATIENCE)
        if self.servers["n1"].poll() is None:
            return True
        # What it wrote alone is in its image.
        assert "event=older_copy_has_led" in self.log("n1"), self.log("n1")
        self.ok("member", "remove", "n1")
        self.ok("member", "add", "n1", self.peer("n1"), "--learner")
        self.join("n1", "--rejoin")
        eventually(lambda: self.has("n1", "k", "with others"), "n1 is replaced")
        return True


class LoneCopies(unittest.TestCase):
    def test_a_copy_from_when_a_member_was_alone_does_not_lead_beside_the_others(self):
        with Grown() as cluster:
            holder = cluster.spawn("lock", "job", "--owner", "holder", endpoints=cluster.endpoint("n2"), stdin=subprocess.PIPE)
            token = holder.json()["token"]
            cluster.put_back()
            cluster.start("n1")
            tried = cluster.run("lock", "job", "--try", endpoints=cluster.endpoint("n1"), options=("--timeout", "4s"))
            had_led = cluster.await_follower()
            self.assertTrue(had_led or tried.status != 0, tried)
            lock = cluster.ok("locks", "job")["locks"][0]
            self.assertEqual([one["token"] for one in lock["holders"]], [token])
            self.assertIsNone(holder.process.poll())

    @background.case
    def test_a_lone_copy_that_nobody_could_tell_ends_when_the_others_come_and_brings_them_nothing(self):
        with Grown() as cluster:
            cluster.put_back()
            for name in ("n2", "n3"):
                cluster.kill(name)
            cluster.start("n1")
            cluster.await_ready("n1")
            cluster.ok("put", "written", "alone", endpoints=cluster.endpoint("n1"))
            for name in ("n2", "n3"):
                cluster.start(name)
            self.assertEqual(cluster.servers["n1"].wait(2 * PATIENCE), 1)
            self.assertIn("event=older_copy_has_led", cluster.log("n1"))
            for name in ("n2", "n3"):
                cluster.await_ready(name)
            cluster.start("n1")
            cluster.await_follower()
            for name in cluster.names:
                self.assertEqual(cluster.run("get", "written", "--serializable", endpoints=cluster.endpoint(name)).status, 1)
            cluster.ok("put", "written", "by all")

    @background.case
    def test_learners_of_an_only_voter_with_older_data_go_on_with_the_one_that_status_names(self):
        with Grown(promoted=False) as cluster:
            eventually(lambda: cluster.has("n2", "k", "with others"), "n2 has it")
            cluster.stop("n2")
            cluster.ok("put", "k", "newest")
            eventually(lambda: cluster.has("n3", "k", "newest"), "n3 has it")
            cluster.put_back()
            cluster.start("n2")

            def what_helps():
                if cluster.servers["n1"].poll() is not None:  # not started yet, or it had led before it was told
                    cluster.start("n1")
                status = cluster.run("status", endpoints=cluster.endpoint("n2"), options=("--timeout", "2s"))
                members = {one["name"]: one for one in status.json["members"]} if status.status == 0 else {"n1": {"conditions": []}}
                return next((one["reason"] for one in members["n1"]["conditions"] if one["name"] == "older_copy"), None)
            eventually(lambda: "start n3 with --force-new-cluster" in (what_helps() or ""), "status names n3", 2 * PATIENCE)
            self.assertNotEqual(cluster.run("put", "k", "nobody leads", options=("--timeout", "1s")).status, 0)
            for name in cluster.names:
                cluster.kill(name)
            cluster.join("n3", "--force-new-cluster")
            cluster.await_ready("n3")
            self.assertEqual(cluster.ok("get", "k", endpoints=cluster.endpoint("n3"))["entries"][0]["value"], "newest")


class Addresses(unittest.TestCase):
    def move(self, cluster, *names):
        for name in names:
            cluster.client_ports[name], cluster.peer_ports[name] = free_ports(2)

    def test_members_that_have_all_moved_find_each_other_by_the_new_list(self):
        with Operated() as cluster:
            cluster.ok("put", "k", "v")
            cluster.stop()
            self.move(cluster, *cluster.names)
            for name in cluster.names:
                cluster.start(name)
            for name in cluster.names:
                cluster.await_ready(name)
            self.assertEqual(cluster.ok("get", "k")["entries"][0]["value"], "v")

    def test_a_member_that_has_moved_is_found_and_its_address_comes_on_record(self):
        with Operated() as cluster:
            moved = cluster.follower()
            cluster.stop(moved)
            self.move(cluster, moved)
            cluster.start(moved)
            cluster.await_ready(moved)

            def address():
                members = cluster.ok("member", "list")["members"]
                return next(member["peer"] for member in members if member["name"] == moved)
            eventually(lambda: address() == f"127.0.0.1:{cluster.peer_ports[moved]}", "the new address is on record")
            cluster.kill(next(name for name in cluster.names if name not in (moved, cluster.leader())))
            cluster.ok("put", "k", "v")

    def test_a_slip_in_a_new_members_list_is_mended_by_starting_it_with_the_right_one(self):
        cluster = Operated()
        self.addCleanup(cluster.close)
        wrong = f"n1=127.0.0.1:{free_ports(1)[0]},n2=127.0.0.1:{cluster.peer_ports['n2']},n3=127.0.0.1:{cluster.peer_ports['n3']}"
        cluster.own["n3"] = ["--cluster", wrong]
        for name in cluster.names:
            cluster.start(name)
        for name in ("n1", "n2"):
            eventually(lambda: "event=waiting_for_founders" in cluster.log(name), f"{name} says for whom it waits")
        self.assertIn("n3", eventually(lambda: cluster.condition("waits_for_founders", "n1"), "status reports the wait"))
        cluster.servers["n3"].terminate()
        cluster.servers["n3"].wait(PATIENCE)
        del cluster.own["n3"]
        cluster.start("n3")
        for name in cluster.names:
            cluster.await_ready(name)

    @background.case
    def test_a_name_that_two_new_machines_have_is_noticed_and_mended(self):
        cluster = Operated(own={"n3": ["--name", "n2"]})
        self.addCleanup(cluster.close)
        cluster.start("n1")
        cluster.start("n2")
        eventually(lambda: "event=peer_connected peer=n2" in cluster.log("n1"), "n2 is there")
        cluster.start("n3")
        eventually(lambda: "event=second_copy" in cluster.log("n2"), "n2 hears of the other one")
        self.assertEqual(cluster.servers["n3"].wait(2 * PATIENCE), 1)
        cluster.own.clear()
        cluster.start("n3")
        for name in cluster.names:
            cluster.await_ready(name)

    def test_calls_are_passed_on_though_the_advertised_addresses_lead_to_the_members_from_outside_only(self):
        outside = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
        with Operated(own={name: ["--advertise", address] for name, address in outside.items()}, options=FIXED_LEADER) as cluster:
            for name in cluster.names:
                done = cluster.run("put", name, "v", endpoints=cluster.endpoint(name), options=("--timeout", "5s"))
                self.assertEqual(done.status, 0, done)


if __name__ == "__main__":
    unittest.main()
