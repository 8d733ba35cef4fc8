"""Runs the commands of docs/compatibility/etcd.md with Debian's etcd and etcdctl. The page's machines are directories on this machine."""
import base64
import json
import signal
import struct
import subprocess
import time
import unittest
import urllib.request

import operating_test
from cluster import PATIENCE, Running, eventually
from operating_test import Machines, changed, named, steps

PAGE = operating_test.PAGE.parents[1] / "compatibility/etcd.md"
KEYS = 100
# Far above 2^32, so adding 2^32 to Holdfast's revision is not enough to pass it.
OLD_REVISION = 500_000_000_000
COMPACTED = "required revision has been compacted"
RESUMED, CURRENT = 1, 2  # watch ids


def section(title):
    """The steps between a heading of the page and the next heading."""
    found = steps(PAGE.read_text().split(f"# {title}\n")[1].split("\n##")[0])
    assert found, f"the section {title} has no commands"
    return found


def stored_revision(revision):
    """How etcd's database file encodes the first change of a revision."""
    return struct.pack(">QcQ", revision, b"_", 0)


class Moving(unittest.TestCase):
    def setUp(self):
        self.machines = Machines()
        self.addCleanup(self.machines.close)
        self.mirror = None
        self.login = []
        self.first_file = steps(operating_test.DEPLOYING.read_text())[0][1]
        for name in ("n1", "n2", "n3", "n4"):
            self.machines.write_file(name, named(self.first_file, name))
        for name in ("n1", "n2", "n3"):
            self.machines.service(name, "start")
        self.start_old_etcd()
        self.machines.type(None, "etcdctl --endpoints=n1.example:2379 endpoint health")
        puts = "".join(f'put dir/{number} "value {number}"\n' for number in range(KEYS))
        self.etcdctl("etcd", "txn", stdin=f"\n{puts}\n\n")

    def start_etcd(self):
        client, peer = (self.machines.here(f"http://etcd.example:{port}") for port in ("2379", "2380"))
        with open(self.machines.dir / "etcd.log", "wb") as log:
            self.machines.services["etcd"] = subprocess.Popen(
                ["etcd", "--data-dir", self.machines.dir / "etcd", "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.machines.type(None, "etcdctl --endpoints=etcd.example:2379 endpoint health")

    def start_old_etcd(self):
        """etcd 3.4 has no command that raises its revision, so this renumbers the only change in its database file."""
        self.start_etcd()
        self.etcdctl("etcd", "put", "old", "key")
        self.machines.service("etcd", "stop")
        database = self.machines.dir / "etcd/member/snap/db"
        database.write_bytes(database.read_bytes().replace(stored_revision(2), stored_revision(OLD_REVISION)))
        self.start_etcd()
        self.assertEqual(self.revision("etcd"), OLD_REVISION)

    def command_line(self, machine, *words):
        endpoint = self.machines.here(f"{machine}.example:2379")
        return ["etcdctl", "--dial-timeout=30s", "--command-timeout=30s", f"--endpoints={endpoint}", *self.login, *words]

    def etcdctl(self, machine, *words, stdin="", error=None):
        """Returns the output. The command must succeed, or fail with `error` if that is given."""
        done = subprocess.run(self.command_line(machine, *words), env=self.machines.environment, input=stdin, capture_output=True,
                              text=True, timeout=60, check=False)
        self.assertEqual(done.returncode != 0, error is not None, done)
        if error:
            self.assertIn(error, done.stderr)
        return done.stdout

    def read(self, machine, *words):
        return json.loads(self.etcdctl(machine, "get", *words, "--write-out=json"))

    def revision(self, machine):
        return self.read(machine, "old")["header"]["revision"]

    def follow(self, *titles):
        for title in titles:
            for what, content in section(title):
                if what == "file":
                    for name in content[0].removeprefix("# ").split(", "):
                        self.machines.write_file(name, changed(self.machines.files[name], content[1:]))
                else:
                    self.type(what, content)

    def type(self, machine, command):
        if "make-mirror" in command:
            self.mirror = Running(self.machines.here(command).split(), self.machines.environment)
            self.addCleanup(self.mirror.close)
            eventually(lambda: self.read("n1", "dir/", "--prefix").get("count") == KEYS, "the keys are copied", 60)
            self.etcdctl("etcd", "del", "dir/1", "--prefix")
            self.etcdctl("etcd", "put", "dir/2", "changed meanwhile")
            return
        self.machines.type(machine, command)
        if command.endswith("auth enable"):
            self.login = ["--user=root:PASSWORD"]
        if command.endswith("get moved"):
            eventually(lambda: self.etcdctl("n1", "get", "moved") == "moved\nyes\n", "the marker is copied", 60)
            self.mirror.send(signal.SIGINT)
            self.mirror.end()
        if command.endswith("member list"):
            def is_a_voter():
                lines = self.etcdctl("n1", "member", "list").splitlines()
                return any(", started, n4, " in line and line.endswith(", false") for line in lines)
            eventually(is_a_voter, "n4 has become a voter", 60)

    def raise_revision(self):
        began = int(time.time())
        self.follow("Raise the revision")
        self.assertIn(self.revision("n1") // 2**20, range(began, int(time.time()) + 1))

    def check_clients_recover(self):
        """A client that resumes from etcd's last revision gets an error from every member, lists again, and receives new events."""
        self.assertEqual(self.etcdctl("n1", "get", "", "--prefix"), self.etcdctl("etcd", "get", "", "--prefix"))
        last = self.revision("etcd")
        for member in ("n1", "n2", "n3"):
            self.etcdctl(member, "get", "dir/", "--prefix", f"--rev={last}", error=COMPACTED)
            for watched in (["dir/", "--prefix"], ["dir/2"], ["missing"]):
                self.etcdctl(member, "watch", *watched, f"--rev={last + 1}", error=COMPACTED)
        seen = self.read("etcd", "dir/2")["kvs"][0]["mod_revision"]
        self.assertEqual(self.etcdctl("n1", "txn", stdin=f'mod("dir/2") = "{seen}"\n\nput dir/2 stale\n\n\n'), "FAILURE\n")

        listed = self.read("n2", "dir/", "--prefix")["header"]["revision"]
        watch = Running(self.command_line("n2", "watch", "dir/", "--prefix", f"--rev={listed + 1}"), self.machines.environment)
        self.addCleanup(watch.close)
        self.etcdctl("n1", "put", "dir/new", "event")
        self.assertEqual([watch.line() for _ in range(3)], ["PUT", "dir/new", "event"])

    def check_resumed_watch_is_silent(self):
        """Without the restore, a watch that resumes from etcd's revision opens and misses a write that a current watch receives."""
        key = base64.b64encode(b"probe").decode()
        starts = {RESUMED: self.revision("etcd") + 1, CURRENT: 0}
        body = "".join(json.dumps({"create_request": {"key": key, "watch_id": watch, "start_revision": start}})
                       for watch, start in starts.items())
        with urllib.request.urlopen(self.machines.here("http://n1.example:2379/v3/watch"), body.encode(), PATIENCE) as stream:
            def receive():
                message = json.loads(stream.readline())["result"]
                return int(message["watch_id"]), [field for field in ("created", "canceled", "events") if message.get(field)]
            self.assertEqual([receive(), receive()], [(RESUMED, ["created"]), (CURRENT, ["created"])])
            for write in (["put", "probe", "value"], ["del", "probe"]):
                self.etcdctl("n1", *write)
                self.assertEqual(receive(), (CURRENT, ["events"]))

    def check_only_administrators_compact(self):
        before = self.revision("n1")
        self.etcdctl("n1", "put", "shop/other", "value")
        compaction = ["compaction", str(self.revision("n1"))]
        self.etcdctl("n1", "--user=ana:PASSWORD", *compaction, error="permission denied")
        self.assertEqual(self.etcdctl("n1", "get", "dir/new", f"--rev={before}"), "dir/new\nevent\n")
        self.etcdctl("n1", *compaction)
        self.etcdctl("n1", "get", "dir/new", f"--rev={before}", error=COMPACTED)

    def check_backup_restores_keys_and_users(self):
        options = [line for line in named(self.first_file, "n5") if not line.startswith(("name =", "cluster ="))]
        saved = self.machines.dir / "etcdctl.backup"
        self.machines.write_file("n5", ['name = "n5"', f'restore = "{saved}"', *options])
        self.machines.service("n5", "start")
        self.machines.type(None, "etcdctl --endpoints=n5.example:2379 --user=ana:PASSWORD get shop/open")
        self.assertEqual(self.machines.last.stdout, "shop/open\nyes\n")
        self.assertEqual(self.etcdctl("n5", "get", "dir/2"), "dir/2\nchanged meanwhile\n")

    def test_the_page_moves_a_cluster_and_operates_it(self):
        moving = ["Copy the keys", "Switch the clients"]
        operating = ["Migrate users and roles", "Add a member", "Take a backup"]
        followed = [step for title in ("Raise the revision", *moving, *operating) for step in section(title)]
        self.assertEqual(followed, steps(PAGE.read_text()), "the test must run every step of the page, in order")

        self.raise_revision()
        self.follow(*moving)
        oldest = min(entry["create_revision"] for entry in self.read("n1", "", "--prefix")["kvs"])
        self.assertGreater(oldest, self.revision("etcd"))
        self.check_clients_recover()
        self.follow(*operating)
        self.check_only_administrators_compact()
        self.check_backup_restores_keys_and_users()

    def test_clients_are_stuck_without_the_restore_and_a_late_restore_repairs_the_copy(self):
        self.follow("Copy the keys", "Switch the clients")
        self.check_resumed_watch_is_silent()
        with self.assertRaisesRegex(AssertionError, "required revision is a future revision"):
            self.check_clients_recover()
        self.raise_revision()
        self.check_clients_recover()
        self.assertLess(self.read("n1", "dir/2")["kvs"][0]["mod_revision"], OLD_REVISION)


if __name__ == "__main__":
    unittest.main()
