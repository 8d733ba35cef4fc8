"""Automatic membership with real processes. tests/sim/membership covers the races, and tests/kubernetes the chart."""
import http.client
import os
import shutil
import signal
import subprocess
import unittest

import background
from cluster import PATIENCE, Cluster, eventually, free_ports
from with_users import request

load_tests = background.load_tests

SLOW = 4 * PATIENCE  # for several membership changes in a row


def persist(cluster: Cluster, name: str) -> None:
    """Waits for a checkpoint of the member. A member can apply and serve a write before the write is on its own disk."""
    with request(cluster.endpoint(name), "/v3/maintenance/defragment", {}) as response:
        assert response.status == 200, response.read()


class Automatic(Cluster):
    """Members m0 to m4 with equal options. Member N has the peer address 127.0.0.1N."""

    def __init__(self, size=3, options=()):
        super().__init__(members=1, options=options)
        self.names = [f"m{ordinal}" for ordinal in range(size)]
        everybody = [f"m{ordinal}" for ordinal in range(5)]
        self.client_ports = dict(zip(everybody, free_ports(5)))
        self.peer_port, self.pages_port = free_ports(2)
        (self.dir / "secret").write_bytes(os.urandom(32).hex().encode())
        self.write_count(size, *everybody)

    def write_count(self, count, *names):
        for name in names:
            (self.dir / "new-count").write_text(f"{count}\n")
            (self.dir / "new-count").rename(self.dir / f"{name}.count")

    def peer(self, name):
        return f"127.0.0.1{name[1]}:{self.peer_port}"

    def server_words(self, name):
        return self.member_words(
            name, "--pages-listen", f"127.0.0.1{name[1]}:{self.pages_port}",
            "--member-address", f"127.0.0.1{{n}}:{self.peer_port}", "--member-count-file", self.dir / f"{name}.count",
            "--peer-secret-file", self.dir / "secret", *self.options)

    def page(self, name, path):
        link = http.client.HTTPConnection(f"127.0.0.1{name[1]}", self.pages_port, timeout=PATIENCE)
        try:
            link.request("GET", path)
            response = link.getresponse()
            return response.status, response.read().decode()
        except OSError:
            return None, ""
        finally:
            link.close()

    def await_waiting(self, name, reason):
        eventually(lambda: reason in self.page(name, "/readyz")[1], f"{name} waits: {reason}", SLOW)
        self.assert_alive_but_unready(name)

    def assert_alive_but_unready(self, name):
        assert (self.page(name, "/livez")[0], self.page(name, "/readyz")[0]) == (200, 503)

    def members(self):
        done = self.run("member", "list")
        return {member["name"]: member for member in done.json["members"]} if done.status == 0 else {}

    def await_voters(self, count):
        wanted = {f"m{ordinal}": "voter" for ordinal in range(count)}
        eventually(lambda: {name: member["role"] for name, member in self.members().items()} == wanted
                   and all(self.page(name, "/readyz")[0] == 200 for name in wanted), f"{count} ready voters", SLOW)

    def await_size(self):
        """The first leader takes the size from its file shortly after the bootstrap."""
        eventually(lambda: self.ok("member", "list")["desired_size"], "the leader has recorded a size")

    def resize(self, size):
        self.await_size()
        self.ok("member", "resize", size, options=("--timeout", f"{SLOW:g}s"))

    def wipe(self, *names):
        for name in names:
            self.kill(name)
            shutil.rmtree(self.dir / name)

    def value(self, key, name):
        return self.ok("get", key, endpoints=self.endpoint(name))["entries"][0]["value"]


class Sizes(unittest.TestCase):
    def test_a_cluster_grows_shrinks_and_takes_back_its_removed_members(self):
        with Automatic() as cluster:
            cluster.ok("put", "k", "v")
            cluster.await_size()
            cluster.write_count(5, "m0", "m1", "m3", "m4")
            cluster.start("m3")
            cluster.start("m4")
            cluster.await_waiting("m3", "holdfast member resize 4")
            cluster.resize(5)
            cluster.await_waiting("m3", "not all members have the new number")
            cluster.write_count(5, "m2")
            cluster.await_voters(5)
            self.assertEqual(cluster.ok("status")["failure_tolerance"], 2)
            first_id = cluster.members()["m4"]["id"]

            cluster.ok("leader", "transfer", "m4")
            cluster.resize(3)
            self.assertEqual(list(cluster.members()), ["m0", "m1", "m2"])
            cluster.await_waiting("m4", "the size of the cluster is 3")
            self.assertEqual(cluster.kill("m4", signal.SIGTERM), 0)
            cluster.start("m4")
            cluster.await_waiting("m4", "the size of the cluster is 3")
            self.assertFalse((cluster.dir / "m4" / "set-aside").exists())

            cluster.resize(5)
            cluster.await_voters(5)
            self.assertNotEqual(cluster.members()["m4"]["id"], first_id)
            self.assertTrue((cluster.dir / "m4" / "set-aside" / "log.db").exists())
            self.assertEqual(cluster.value("k", "m4"), "v")

    def test_an_unchanged_size_needs_no_quorum(self):
        with Automatic() as cluster:
            self.assertIn(b"from 1 to 7", cluster.run("member", "resize", 8).err)
            for name in cluster.names:
                cluster.kill(name)
            for size, status in ((3, 0), (5, 3)):
                done = cluster.run("member", "resize", size, "--current-size-file", cluster.dir / "m0.count", options=("--timeout", "1s"))
                self.assertEqual(done.status, status, done)

    def test_a_cluster_without_the_mode_cannot_be_resized(self):
        with Cluster(members=1) as cluster:
            self.assertIn(b"does not use automatic membership", cluster.run("member", "resize", 3).err)


class Disks(unittest.TestCase):
    @background.case
    def test_the_wiped_first_member_of_a_grown_cluster_waits_for_its_peers(self):
        with Automatic(size=1) as cluster:
            cluster.ok("put", "k", "v")
            cluster.resize(3)
            cluster.names = ["m0", "m1", "m2"]
            cluster.write_count(3, *cluster.names)
            cluster.start("m1")
            cluster.start("m2")
            cluster.await_voters(3)
            cluster.kill("m1")
            cluster.kill("m2")
            cluster.wipe("m0")
            cluster.start("m0")
            cluster.await_waiting("m0", "no response from m1")
            cluster.start("m1")
            cluster.await_waiting("m0", "m1 has data, but no leader responds")
            cluster.start("m2")
            cluster.await_voters(3)
            self.assertEqual(cluster.value("k", "m0"), "v")

    @background.case
    def test_a_number_that_is_too_low_is_reported_and_causes_no_second_cluster(self):
        with Automatic() as cluster:
            cluster.ok("put", "k", "v")
            cluster.write_count(1, "m0")
            cluster.await_log("m0", "event=member_count_invalid")
            cluster.wipe("m0")
            cluster.start("m0")
            cluster.await_voters(3)
            self.assertEqual(cluster.value("k", "m0"), "v")

    @background.case
    def test_the_disk_of_an_earlier_cluster_is_not_touched(self):
        with Automatic() as cluster:
            first = cluster.ok("status")["cluster_id"]
            cluster.kill("m2")
            (cluster.dir / "m2").rename(cluster.dir / "old")
            cluster.wipe("m0", "m1")
            for name in cluster.names:
                cluster.start(name)
            cluster.await_voters(3)
            self.assertNotEqual(cluster.ok("status")["cluster_id"], first)
            cluster.wipe("m2")
            (cluster.dir / "old").rename(cluster.dir / "m2")
            cluster.start("m2")
            # Refusals are logged every 10 s, so this is much longer than a replacement would take.
            eventually(lambda: cluster.log("m2").count("event=refused_by_peer") > 2, "m2 is refused repeatedly", SLOW)
            cluster.assert_alive_but_unready("m2")
            self.assertFalse((cluster.dir / "m2" / "set-aside").exists())

    @background.case
    def test_a_restore_applies_only_if_all_members_are_empty(self):
        with Automatic() as cluster:
            cluster.ok("put", "k", "saved")
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            cluster.ok("put", "k", "newer")
            cluster.options += ["--restore", cluster.dir / "backup"]
            for wiped, value in ((["m0"], "newer"), (cluster.names, "saved")):
                cluster.wipe(*wiped)
                for name in wiped:
                    cluster.start(name)
                cluster.await_voters(3)
                self.assertEqual(cluster.value("k", "m0"), value)

    def test_empty_members_join_the_named_survivor(self):
        with Automatic() as cluster:
            cluster.ok("put", "k", "v")
            self.assertEqual(cluster.value("k", "m1"), "v")
            persist(cluster, "m1")
            cluster.kill("m1")
            cluster.kill("m2")
            cluster.wipe("m0")
            cluster.options.append("--force-new-cluster=m1")
            for name in ("m0", "m2"):
                cluster.start(name)
            cluster.await_waiting("m2", "--force-new-cluster names m1")
            cluster.start("m1")
            eventually(lambda: (cluster.dir / "m2" / "unusable").exists(), "m2 marks its data", SLOW)
            cluster.wipe("m2")
            cluster.start("m2")
            cluster.await_voters(3)
            cluster.kill("m0")  # Its data is new, so it can restart while the option is set.
            cluster.start("m0")
            cluster.await_voters(3)
            self.assertEqual(cluster.value("k", "m0"), "v")

            # In a second recovery with the same survivor, the other members must not revive their cluster.
            for name in cluster.names:
                cluster.kill(name)
            option = cluster.options.pop()
            cluster.start("m1")
            eventually(lambda: not (cluster.dir / "m1" / "forced").exists(), "m1 starts without the option", SLOW)
            cluster.kill("m1")
            cluster.options.append(option)
            for name in ("m0", "m2"):
                cluster.start(name)
                cluster.await_waiting(name, "--force-new-cluster names m1")
            cluster.start("m1")
            eventually(lambda: all((cluster.dir / name / "unusable").exists() for name in ("m0", "m2")), "both mark their data", SLOW)


class Options(unittest.TestCase):
    def test_invalid_options_name_the_fix(self):
        cluster = Automatic()
        self.addCleanup(cluster.close)
        words = cluster.server_words("m0")
        (cluster.dir / "nine").write_text("9")
        for more, message in {
                ("--name", "first"): "ends with an ordinal", ("--member-address", "127.0.0.1:1"): "must contain {n}",
                ("--peer-secret", "optional"): "needs a required --peer-secret-file", ("--join", "127.0.0.1:1"): "--join",
                ("--member-count-file", str(cluster.dir / "nine")): "a number from 1 to 7"}.items():
            done = subprocess.run([*words, *more], capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 2, done)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()
