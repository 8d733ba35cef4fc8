"""Copies of the data directories of a running cluster. tests/sim/membership covers the races."""
import os
import shutil
import signal
import socket
import unittest
from collections.abc import Iterable, Mapping
from typing import TypeVar

import background
from automatic_test import SLOW, Automatic, persist
from cluster import PATIENCE, Cluster, eventually

load_tests = background.load_tests

AnyCluster = TypeVar("AnyCluster", bound=Cluster)


class CopyTest(unittest.TestCase):
    def copy(self, original: Cluster, copy: AnyCluster, names: Iterable[str]) -> AnyCluster:
        """Gives `copy` the peer secret and snapshots of the data directories, without starting it."""
        self.addCleanup(copy.close)
        if (original.dir / "secret").exists():
            shutil.copy(original.dir / "secret", copy.dir)
        for name in names:
            server = original.servers[name]
            is_running = server.poll() is None
            if is_running:
                server.send_signal(signal.SIGSTOP)
                os.waitpid(server.pid, os.WUNTRACED)
            shutil.copytree(original.dir / name, copy.dir / name, symlinks=True)
            if is_running:
                server.send_signal(signal.SIGCONT)
        return copy

    def assert_serves_as_one(self, cluster: Cluster) -> None:
        for name in cluster.names:
            cluster.ok("put", "writer", name, endpoints=cluster.endpoint(name))
            for reader in cluster.names:
                self.assertEqual(cluster.ok("get", "writer", endpoints=cluster.endpoint(reader))["entries"][0]["value"], name)

    def assert_exits_as_copy(self, copy: Cluster, name: str) -> None:
        self.assertEqual(copy.servers[name].wait(SLOW), 1)
        for advice in (f"--force-new-cluster={name}", f"delete the file {copy.dir / name / 'copy'}"):
            self.assertIn(advice, copy.log(name))


class Static(CopyTest):
    def test_a_proven_copy_stays_away_until_it_is_made_the_real_member(self) -> None:
        with Cluster() as original:
            self.assert_serves_as_one(original)
            name = next(name for name in original.names if name != original.leader())
            copy = self.copy(original, Cluster(), [name])
            copy.start(name)
            self.assert_exits_as_copy(copy, name)
            self.assertIn("event=proven_copy", copy.log(name))
            self.assertNotIn("event=peer_connected", copy.log(name))
            self.assert_serves_as_one(original)

            original.kill(name)
            copy.start(name)
            self.assert_exits_as_copy(copy, name)
            self.assertNotIn("event=starting", copy.log(name))

            (copy.dir / name / "copy").unlink()
            copy.start(name)
            original.client_ports[name] = copy.client_ports[name]
            copy.await_ready(name)
            self.assert_serves_as_one(original)

    def test_the_old_machine_of_a_moved_member_stays_away_until_the_operator_returns_to_it(self) -> None:
        with Cluster() as old:
            self.assert_serves_as_one(old)
            name = next(name for name in old.names if name != old.leader())
            old.kill(name, signal.SIGTERM)
            new = self.copy(old, Cluster(), [name])
            new.start(name)
            new.await_ready(name)
            eventually(lambda: new.log(name).count("event=peer_connected") >= 2, "both peers have accepted the new machine")
            old.start(name)
            self.assert_exits_as_copy(old, name)

            new.kill(name)
            old.start(name)
            self.assert_exits_as_copy(old, name)
            self.assertNotIn("event=starting", old.log(name))

            (old.dir / name / "copy").unlink()
            old.start(name)
            old.await_ready(name)
            self.assert_serves_as_one(old)
            new.start(name)
            self.assert_exits_as_copy(new, name)
            self.assert_serves_as_one(old)

    def test_a_proven_copy_becomes_a_separate_cluster(self) -> None:
        with Cluster() as original:
            self.assert_serves_as_one(original)
            persist(original, "n1")
            copy = self.copy(original, Cluster(), ["n1"])
            copy.start("n1")
            self.assert_exits_as_copy(copy, "n1")
            copy.options.append("--force-new-cluster=n1")
            for _ in range(2):  # The mark must not apply to the new cluster's data.
                copy.start("n1")
                copy.await_ready("n1")
                self.assertEqual(copy.ok("get", "writer")["entries"][0]["value"], "n3")
                self.assertNotEqual(copy.ok("status")["cluster_id"], original.ok("status")["cluster_id"])
                copy.kill("n1", signal.SIGTERM)
            self.assert_serves_as_one(original)

    def test_a_copied_cluster_with_its_own_addresses_leaves_the_original_alone(self) -> None:
        with Cluster() as original:
            self.assert_serves_as_one(original)
            copy = self.copy(original, Cluster(), original.names)
            for name in copy.names:
                copy.start(name)
            for name in copy.names:
                original.await_log(name, "event=second_copy")
            self.assert_serves_as_one(original)
            endpoints = {member["endpoint"] for member in original.ok("member", "list")["members"]}
            self.assertEqual(endpoints, set(original.endpoints.split(",")))

    @background.case
    def test_a_copied_cluster_advertises_no_original_and_keeps_its_backups(self) -> None:
        original = Cluster()
        backups = original.dir / "backups"
        original.options += ["--backup-dir", backups, "--backup-interval", "1s", "--backup-keep", "1"]
        with original:
            self.assert_serves_as_one(original)
            for name in original.names:
                original.await_log(name, "event=backup_saved")
            for name in original.names:
                original.kill(name, signal.SIGTERM)
            kept = set(backups.glob("*.backup"))
            copy = self.copy(original, Cluster(options=original.options), ["n1", "n2"])
            for name in ("n1", "n2"):
                copy.start(name)
            eventually(lambda: copy.log("n1").count("event=backup_saved") >= 2, "the copy has rotated its backups", SLOW)
            self.assertLess(kept, set(backups.glob("*.backup")))
            endpoints = {member["endpoint"] for member in copy.ok("member", "list")["members"]}
            self.assertIn(copy.endpoint("n1"), endpoints)
            self.assertNotIn(original.endpoint("n3"), endpoints)
            self.assertEqual(copy.run("member", "can-stop", "n1").json["verdict"], "needed")

    @background.case
    def test_a_member_rejoins_although_its_old_connections_look_open(self) -> None:
        with Cluster() as cluster:
            name = next(name for name in cluster.names if name != cluster.leader())
            # A stopped process keeps its connections open, as a machine without power appears to do.
            cluster.kill(name, signal.SIGSTOP)
            rebooted = Cluster()
            self.addCleanup(rebooted.close)
            os.waitpid(cluster.servers[name].pid, os.WUNTRACED)
            shutil.copytree(cluster.dir / name, rebooted.dir / name)
            rebooted.start(name)
            rebooted.await_ready(name)
            self.assertFalse((rebooted.dir / name / "copy").exists())


class Patterns(CopyTest):
    def test_copies_with_the_original_pattern_exit(self) -> None:
        with Automatic() as original:
            original.await_size()
            self.assert_serves_as_one(original)
            persist(original, "m0")
            copy = self.copy(original, Automatic(options=["--member-address", f"127.0.0.1{{n}}:{original.peer_port}"]), original.names)
            for name in copy.names:
                copy.start(name)
            for name in copy.names:
                self.assert_exits_as_copy(copy, name)
            self.assert_serves_as_one(original)

            # The advice in the message.
            copy.options = ["--force-new-cluster=m0"]
            copy.wipe("m1", "m2")
            for name in copy.names:
                copy.start(name)
            copy.await_voters(3)
            self.assertEqual(copy.value("writer", "m2"), "m2")

    def test_copies_with_their_own_pattern_are_a_separate_cluster_that_advertises_no_old_address(self) -> None:
        with Automatic() as original:
            original.await_size()
            self.assert_serves_as_one(original)
            copy = self.copy(original, Automatic(), original.names)
            for name in ("m0", "m1"):
                copy.start(name)
            for name in ("m0", "m1"):
                copy.await_ready(name)
            copy.ok("put", "drill", "x")
            for words in (("member", "list"), ("status",)):
                text = copy.run(*words).out.decode()
                self.assertIn(copy.endpoint("m0"), text)
                for port in (original.peer_port, *original.client_ports.values()):
                    self.assertNotIn(f':{port}"', text)
            copy.start("m2")
            copy.await_voters(3)
            self.assert_serves_as_one(copy)
            self.assert_serves_as_one(original)
            self.assertEqual(original.run("get", "drill").json["entries"], [])
            for name in original.names:
                self.assertNotIn("event=peer_refused", original.log(name))

    def test_a_read_replica_refuses_a_copy_until_it_is_told_that_its_cluster_has_moved(self) -> None:
        with Automatic() as original:
            original.await_size()
            replica = Cluster(members=1, options=["--peer-secret-file", original.dir / "secret", "--join", original.endpoints])
            self.addCleanup(replica.close)
            original.ok("member", "add", "n1", f"127.0.0.1:{replica.peer_ports['n1']}", "--learner")
            replica.start("n1")
            replica.await_ready("n1")
            original.ok("put", "owner", "original")
            replica.ok("--no-discovery", "get", "owner")
            replica.kill("n1", signal.SIGTERM)
            for name in original.names:
                original.kill(name, signal.SIGTERM)

            copy = self.copy(original, Automatic(), original.names)
            for name in copy.names:
                copy.start(name)
            copy.ok("put", "owner", "copy")
            replica.start("n1")
            for name in copy.names:
                copy.await_log(name, "other_pattern")
            self.assertNotIn("event=peer_connected", replica.log("n1"))
            self.assert_serves_as_one(copy)

            replica.kill("n1", signal.SIGTERM)
            voters = [f"m{ordinal}=127.0.0.1{ordinal}:{copy.peer_port}" for ordinal in range(3)]
            replica.options[2:] = ["--cluster", ",".join([*voters, f"n1=127.0.0.1:{replica.peer_ports['n1']}"])]
            replica.start("n1")
            replica.await_ready("n1")
            self.assertEqual(replica.ok("--no-discovery", "get", "owner")["entries"][0]["value"], "copy")

    def test_a_stopped_cluster_moves_to_another_pattern(self) -> None:
        with Automatic() as old:
            old.await_size()
            self.assert_serves_as_one(old)
            for name in old.names:
                old.kill(name, signal.SIGTERM)
            new = self.copy(old, Automatic(), old.names)
            for name in new.names:
                new.start(name)
            new.await_voters(3)
            self.assertEqual(new.value("writer", "m0"), "m2")

    @background.case
    def test_a_copy_does_not_rotate_the_backups_of_its_original(self) -> None:
        original = Automatic(size=1)
        backups = original.dir / "backups"
        original.options += ["--backup-dir", backups, "--backup-interval", "1s", "--backup-keep", "1"]
        with original:
            original.await_log("m0", "event=backup_saved")
            original.kill("m0", signal.SIGTERM)
            kept = set(backups.glob("*.backup"))
            self.assertTrue(kept)
            copy = self.copy(original, Automatic(size=1, options=original.options), ["m0"])
            copy.start("m0")
            eventually(lambda: copy.log("m0").count("event=backup_saved") >= 2, "the copy has rotated its backups", SLOW)
            self.assertLess(kept, set(backups.glob("*.backup")))

    def test_a_static_cluster_is_converted_while_its_members_change_their_addresses(self) -> None:
        converted = Automatic()
        self.addCleanup(converted.close)
        static = Cluster(options=["--peer-secret-file", converted.dir / "secret"])
        static.client_ports = converted.client_ports
        static.peer_ports = dict(zip(converted.names, static.peer_ports.values(), strict=True))
        static.names = converted.names
        with static:
            self.assert_serves_as_one(static)
            for name in sorted(static.names, key=static.leader().__eq__):
                static.kill(name, signal.SIGTERM)
                shutil.copytree(static.dir / name, converted.dir / name, symlinks=True)
                converted.start(name)
                converted.await_ready(name)
                self.assert_serves_as_one(converted)
            converted.await_size()


class Notifying(Automatic):
    def server_environment(self, name: str) -> Mapping[str, str]:
        return os.environ | {"NOTIFY_SOCKET": str(self.dir / "notify")}


class ServiceManager(unittest.TestCase):
    @background.case
    def test_a_member_that_waits_for_admission_reports_its_status_and_readiness(self) -> None:
        cluster = Notifying()
        self.addCleanup(cluster.close)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(cluster.dir / "notify"))
            manager.settimeout(PATIENCE)
            cluster.start("m0")
            self.assertRegex(manager.recv(4096).decode(), r"^STATUS=waiting: .*no response from m1")
            eventually(lambda: manager.recv(4096) == b"READY=1", "m0 reports that it has started")


if __name__ == "__main__":
    unittest.main()
