"""--snapshot-format etcd: etcd's own tools check and restore a member's snapshots, and etcd's old files stay out of the way."""
import json
import os
import shutil
import unittest

from cluster import eventually
from migration_page import DEADLINE, HAS_ETCDUTL, Site

TOOL = "etcdutl" if HAS_ETCDUTL else "etcdctl"
ETCD, HOLDFAST = "etcd", "holdfastd etcd --snapshot-format etcd"


class Machine(unittest.TestCase):
    """A single member, which is etcd or Holdfast."""

    def setUp(self) -> None:
        self.site = self.enterContext(Site("http"))
        self.data = self.site.dir / "n1/etcd"
        self.snapshot = self.site.dir / "snapshot"

    def stop(self) -> None:
        if "n1" in self.site.processes:
            self.site.stop("n1")

    def launch(self, program: str) -> None:
        site, peer = self.site, self.site.url("n1", 2380)
        self.stop()
        site.start("n1", f"{program} --name n1 --data-dir {self.data} --listen-client-urls {site.url('n1')} --advertise-client-urls "
                   f"{site.url('n1')} --listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster n1={peer} "
                   "--heartbeat-interval=20 --election-timeout=200 --bcrypt-cost=4", site.shells["n1"])

    def start(self, program: str) -> None:
        self.launch(program)
        self.site.await_health(self.site.etcdctl("endpoint health"))

    def refusal(self, program: str) -> str:
        self.launch(program)
        self.assertNotEqual(self.site.processes.pop("n1").wait(DEADLINE), 0)
        return self.log()

    def log(self) -> str:
        return (self.site.dir / "n1.log").read_text()

    def etcdctl(self, *commands: str) -> str:
        return "".join(self.site.ok(self.site.etcdctl(command)) for command in commands)

    def holdfast(self, words: str) -> str:
        return self.site.ok(f"holdfast --endpoints {self.site.url('n1')} {words}")

    def keys(self) -> list[dict]:
        return self.site.read("'' --prefix").get("kvs", [])

    def token(self) -> int:
        return int(self.holdfast("lock --timeout 30s job -- printenv HOLDFAST_TOKEN"))

    def revision(self) -> int:
        return self.site.read("a")["header"]["revision"]

    def save(self) -> None:
        self.etcdctl(f"snapshot save {self.snapshot}")

    def restore(self, names_member: bool = False, only_member: bool = False, members: tuple[str, ...] = ()) -> None:
        self.stop()
        peers = [(name, self.site.url(name, 2380)) for name in members or ("n1",)]
        options = (f"--name {peers[0][0]} --initial-advertise-peer-urls {peers[0][1]} --initial-cluster "
                   + ",".join(map("=".join, peers))) if names_member or members else ""
        restored = self.site.dir / "restored"
        self.site.ok(f"{TOOL} snapshot restore {self.snapshot} --data-dir {restored} {options}")
        self.site.ok(f"rm -rf {self.data / 'member' if only_member else self.data}")
        self.data.mkdir(mode=0o700, exist_ok=True)
        (restored / "member").rename(self.data / "member")
        restored.rmdir()


class Snapshots(Machine):
    def fill(self) -> str:
        """Returns: a lease."""
        self.start(HOLDFAST)
        lease = self.etcdctl("lease grant 600").split()[1]
        (self.site.dir / "keys.json").write_text(json.dumps({f"{number:0300}": "v" * (number % 500) for number in range(3000)}))
        (self.site.dir / "large").write_bytes(os.urandom(1_200_000))
        self.holdfast("import keys.json --prefix many/")
        self.site.ok(f"{self.site.etcdctl('put large')} < large")
        self.etcdctl(f"put leased 1 --lease {lease}", "put again 1", "put again 2", "put last 1", "del last")
        self.holdfast("rule set keys:ports/ --type int")
        return lease

    def test_a_restore_with_etcds_tools_keeps_all_state_and_pauses_locks(self) -> None:
        lease = self.fill()
        keys, rules, revision = self.keys(), self.holdfast("rule list"), self.revision()
        self.save()
        self.assertEqual(json.loads(self.site.ok(f"{TOOL} snapshot status {self.snapshot} -w json"))["revision"], revision)
        for only_member in (False, True):
            self.etcdctl("put later lost")
            revision = self.revision()
            self.restore(only_member=only_member)
            self.assertIn("remove --restore", self.refusal(f"{HOLDFAST} --restore {self.snapshot}"))
            self.start(HOLDFAST)
            self.assertIn("event=locks_paused", self.log())
            self.assertEqual((self.keys(), self.holdfast("rule list")), (keys, rules))
            self.assertGreater(self.revision(), revision)
            self.assertIn("TTL(600s)", self.etcdctl(f"lease timetolive {lease}"))
            self.assertEqual((self.data / "set-aside").exists(), only_member)
        self.etcdctl("put later kept")
        self.start(HOLDFAST)
        self.assertEqual(self.etcdctl("get later"), "later\nkept\n")

    def test_a_rejected_restore_leaves_the_data_in_place(self) -> None:
        self.start(HOLDFAST)
        self.save()
        self.etcdctl("put later kept")
        self.restore(only_member=True, members=("n2", "n3"))
        self.assertIn("does not list this member", self.refusal(HOLDFAST))
        shutil.rmtree(self.data / "member")
        self.start(HOLDFAST)
        self.assertEqual(self.etcdctl("get later"), "later\nkept\n")

    def test_a_restore_with_a_corrected_member_list_replaces_the_first(self) -> None:
        self.start(HOLDFAST)
        self.etcdctl("put saved 1")
        self.save()
        self.restore(members=("n1", "n2"))
        for _ in range(2):  # The second start resumes with the same list.
            self.launch(HOLDFAST)
            eventually(lambda: "names=n2 " in self.log(), "n1 waits for n2", DEADLINE)
        self.restore(only_member=True, members=("n1", "n3"))
        self.launch(HOLDFAST)
        eventually(lambda: "names=n3 " in self.log(), "n1 waits for n3", DEADLINE)
        self.restore(only_member=True, members=("n1",))
        self.start(HOLDFAST)
        self.assertEqual(self.etcdctl("get saved"), "saved\n1\n")

    def test_etcd_runs_from_the_snapshot_and_its_changes_come_back(self) -> None:
        lease = self.fill()
        keys, rules, token = self.keys(), self.holdfast("rule list"), self.token()
        self.save()
        self.restore(names_member=True)
        self.start(ETCD)
        self.assertEqual(self.keys(), keys)
        self.assertIn("TTL(600s)", self.etcdctl(f"lease timetolive {lease}"))
        self.etcdctl("defrag")
        self.save()
        self.assertIn("contains etcd's data", self.refusal(HOLDFAST))
        self.start(f"{HOLDFAST} --restore {self.snapshot}")
        self.assertEqual((self.keys(), self.holdfast("rule list")), (keys, rules))

        self.restore(names_member=True)
        self.start(ETCD)
        self.etcdctl("del many/ --prefix", "put again 3")
        self.etcdctl(f"compaction --physical {self.revision()}")
        keys = self.keys()
        self.save()
        self.start(f"{HOLDFAST} --restore {self.snapshot} --restore-lock-pause 1ms")
        self.assertIn("event=etcd_data_changed", self.log())
        self.assertEqual(self.keys(), keys)
        self.assertGreater(self.token(), token)

    def test_authentication_stays_on_in_etcd_and_passwords_survive_its_changes(self) -> None:
        self.start(ETCD)
        self.etcdctl("put secret 1", "user add root:admin", "user grant-role root root")
        self.save()
        self.start(f"{HOLDFAST} --restore {self.snapshot}")
        self.etcdctl("role add shop", "role grant-permission shop read shop/ --prefix", "user add ana:own", "user grant-role ana shop",
                     "auth enable")
        self.site.clients["ETCDCTL_USER"] = "root:admin"
        role = self.etcdctl("role get shop")
        self.save()
        self.restore(names_member=True)
        self.start(ETCD)
        for user in ("", "ana:own"):
            self.assertNotEqual(self.site.run(self.site.etcdctl("get shop/a"), ETCDCTL_USER=user).returncode, 0)
        self.assertEqual(self.etcdctl("role get shop"), role)
        self.etcdctl("put shop/a 1")
        self.save()
        self.start(f"{HOLDFAST} --restore {self.snapshot}")
        self.assertEqual(self.site.ok(self.site.etcdctl("get shop/a"), ETCDCTL_USER="ana:own"), "shop/a\n1\n")
        self.assertIn("permission denied", self.site.run(self.site.etcdctl("get secret"), ETCDCTL_USER="ana:own").stderr)

    def test_a_snapshot_without_the_option_causes_a_warning(self) -> None:
        self.start("holdfastd etcd")
        self.save()
        self.site.await_condition(lambda: "event=snapshot_not_for_etcd" in self.log(), "the member warns")
        self.site.ok(f"holdfast snapshot show {self.snapshot}")


class OldFiles(Machine):
    def setUp(self) -> None:
        super().setUp()
        self.start(ETCD)
        self.etcdctl("put primary db0")
        self.save()
        self.etcdctl("put primary db1")
        self.start(f"{HOLDFAST} --restore {self.snapshot}")
        self.etcdctl("put primary db2")

    def check_etcd_is_retired(self) -> None:
        self.assertEqual(sorted(path.name for path in self.data.glob("member*")), ["member", "member.etcd"])
        self.assertTrue((self.data / "member.etcd/snap/db").is_file())
        self.assertIn("not a directory", self.refusal(ETCD))
        self.start(HOLDFAST)
        self.assertEqual(self.etcdctl("get primary"), "primary\ndb2\n")
        self.assertNotIn("etcd_data_left", self.log())

    def test_an_outdated_snapshot_causes_a_warning(self) -> None:
        self.assertRegex(self.log(), "event=etcd_snapshot_outdated snapshot_revision=2 etcd_revision=3")

    def test_a_snapshot_from_before_the_migration_is_restored_too(self) -> None:
        self.assertNotIn("event=locks_paused", self.log())
        self.restore()
        self.start(HOLDFAST)
        self.assertEqual(self.etcdctl("get primary"), "primary\ndb0\n")
        self.assertIn("event=locks_paused", self.log())

    def test_numbers_keep_rising_when_a_second_restore_goes_back_before_the_migration(self) -> None:
        self.etcdctl("snapshot save later")
        migrated, self.snapshot = self.snapshot, self.site.dir / "later"
        self.restore()
        self.start(f"{HOLDFAST} --restore-lock-pause 1ms")
        token, revision = self.token(), self.revision()
        self.snapshot = migrated
        self.restore()
        self.start(f"{HOLDFAST} --restore-lock-pause 1ms --restore-min-revision {revision}")
        self.assertGreater(self.revision(), revision)
        self.assertGreater(self.token(), token)

    def test_the_log_directory_of_etcd_does_not_hide_a_restore_or_a_run(self) -> None:
        wal = f"--wal-dir {self.site.dir / 'wal'}"
        self.restore(names_member=True)
        self.start(ETCD)
        self.etcdctl("put primary db3")
        self.stop()
        shutil.move(self.data / "member/wal", self.site.dir / "wal")
        self.site.ok(f"{TOOL} snapshot restore {self.snapshot} --data-dir unused")
        shutil.move(self.site.dir / "unused/member/wal", self.data / "member/wal")
        self.assertIn("contains etcd's data", self.refusal(f"{HOLDFAST} {wal}"))
        self.restore()
        self.start(f"{HOLDFAST} {wal}")
        self.assertEqual(self.etcdctl("get primary"), "primary\ndb0\n")

    def test_etcd_does_not_start_in_the_directory_of_a_new_member(self) -> None:
        self.stop()
        shutil.rmtree(self.data)
        self.start(HOLDFAST)
        self.assertIn("not a directory", self.refusal(ETCD))

    def test_the_next_start_completes_an_interrupted_move(self) -> None:
        crashes = (["mv member member.guard", "mv member.etcd member"], ["mv member.etcd member.guard"], ["mv member member.guard"], [])
        for steps in crashes:
            self.check_etcd_is_retired()
            self.stop()
            for step in ("mv etcd-retired etcd-mark", *steps):
                self.site.ok(f"env -C {self.data} {step}")
            self.start(HOLDFAST)
        self.check_etcd_is_retired()

    def test_a_directory_of_the_previous_release_needs_the_command(self) -> None:
        self.stop()
        (self.data / "member").unlink()
        shutil.move(self.data / "member.etcd", self.data / "member")
        shutil.move(self.data / "etcd-retired", self.data / "etcd-mark")
        self.start(HOLDFAST)
        self.site.await_condition(lambda: f"holdfast etcd retire {self.data}" in self.log(), "the member warns")
        self.assertTrue((self.data / "member").is_dir())
        self.assertIn("no data of Holdfast", self.site.run(f"holdfast etcd retire {self.site.dir}").stderr)
        self.assertIn("member.etcd", self.holdfast(f"etcd retire {self.data}"))
        self.check_etcd_is_retired()


if __name__ == "__main__":
    unittest.main()
