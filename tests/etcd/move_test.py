"""docs/FROM_ETCD.md, every command in its order, with Debian's etcd and etcdctl: its machines are directories on this one."""
import signal
import subprocess
import unittest

import operating_test
from cluster import Running, eventually
from operating_test import Machines, changed, named, steps

PAGE = operating_test.PAGE.with_name("FROM_ETCD.md")
KEYS = 100


class Moving(unittest.TestCase):
    def setUp(self):
        self.machines = Machines()
        self.addCleanup(self.machines.close)
        self.mirror = None
        self.login = []

    def start_etcd(self):
        client, peer = (self.machines.here(f"http://etcd.example:{port}") for port in ("2379", "2380"))
        with open(self.machines.dir / "etcd.log", "wb") as log:
            self.machines.services["etcd"] = subprocess.Popen(
                ["etcd", "--data-dir", self.machines.dir / "etcd", "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def etcdctl(self, machine, *words, stdin=""):
        endpoint = self.machines.here(f"{machine}.example:2379")
        return subprocess.run(["etcdctl", "--dial-timeout=30s", "--command-timeout=30s", f"--endpoints={endpoint}", *self.login, *words],
                              env=self.machines.environment, input=stdin, capture_output=True, text=True, timeout=60,
                              check=True).stdout

    def type(self, machine, command):
        if "make-mirror" in command:
            self.mirror = Running(self.machines.here(command).split(), self.machines.environment)
            self.addCleanup(self.mirror.close)
            eventually(lambda: self.etcdctl("n1", "get", "dir/", "--prefix", "--keys-only").count("dir/") == KEYS, "the mirror has begun", 60)
            self.etcdctl("etcd", "del", "dir/1", "--prefix")
            self.etcdctl("etcd", "put", "dir/2", "changed meanwhile")
            return
        self.machines.type(machine, command)
        if command.endswith("auth enable"):
            self.login = ["--user=root:PASSWORD"]
        if command.endswith("get moved"):
            eventually(lambda: self.etcdctl("n1", "get", "moved") == "moved\nyes\n", "the last key has come", 60)
            self.mirror.send(signal.SIGINT)
            self.assertEqual(self.etcdctl("n1", "get", "", "--prefix"), self.etcdctl("etcd", "get", "", "--prefix"))
        if command.endswith("member list"):
            def is_a_voter():
                lines = self.etcdctl("n1", "member", "list").splitlines()
                return any(", started, n4, " in line and line.endswith(", false") for line in lines)
            eventually(is_a_voter, "n4 has become a voter", 60)

    def test_the_page_moves_a_cluster_and_operates_it(self):
        machines = self.machines
        first = steps(operating_test.PAGE.read_text())[0][1]
        for name in ("n1", "n2", "n3", "n4"):
            machines.write_file(name, named(first, name))
        for name in ("n1", "n2", "n3"):
            machines.service(name, "start")
        self.start_etcd()
        machines.type(None, "etcdctl --endpoints=etcd.example:2379 endpoint health")
        machines.type(None, "etcdctl --endpoints=n1.example:2379 endpoint health")
        puts = "".join(f'put dir/{number} "value {number}"\n' for number in range(KEYS))
        self.etcdctl("etcd", "txn", stdin=f"\n{puts}\n\n")

        found = steps(PAGE.read_text())
        self.assertGreater(len(found), 7)
        for what, content in found:
            if what == "file":
                machines.write_file("n4", changed(machines.files["n4"], content[1:]))
            else:
                self.type(what, content)

        # What etcdctl saved founds a new cluster, with its users.
        options = [line for line in named(first, "n5") if not line.startswith(("n", "["))]
        saved = machines.dir / "etcdctl.backup"
        machines.write_file("n5", ['name = "n5"', f'restore = "{saved}"', *options])
        machines.service("n5", "start")
        machines.type(None, "etcdctl --endpoints=n5.example:2379 --user=ana:PASSWORD get shop/open")
        self.assertEqual(machines.last.stdout, "shop/open\nyes\n")
        self.assertEqual(self.etcdctl("n5", "get", "dir/2"), "dir/2\nchanged meanwhile\n")


if __name__ == "__main__":
    unittest.main()
