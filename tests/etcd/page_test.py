"""Runs the commands of docs/compatibility/etcd.md with Debian's etcdctl. The page's machines are directories on this machine."""
import json
import unittest

import operating_test
from cluster import eventually
from operating_test import Machines, changed, named, steps

PAGE = operating_test.PAGE.parents[1] / "compatibility/etcd.md"


class Operating(unittest.TestCase):
    def setUp(self) -> None:
        self.machines = Machines()
        self.addCleanup(self.machines.close)
        self.first_file = steps(operating_test.DEPLOYING.read_text())[0][1]
        for name in ("n1", "n2", "n3", "n4"):
            self.machines.write_file(name, named(self.first_file, name))
        for name in ("n1", "n2", "n3"):
            self.machines.service(name, "start")
        self.machines.type(None, "etcdctl --endpoints=n1.example:2379 endpoint health")

    def etcdctl(self, words: str, user: str = "root", machine: str = "n1") -> str:
        self.machines.type(None, f"etcdctl --endpoints={machine}.example:2379 --user={user}:PASSWORD {words}")
        return self.machines.last.stdout

    def check_only_administrators_compact(self) -> None:
        revision = json.loads(self.etcdctl("put shop/other value --write-out=json"))["header"]["revision"]
        self.machines.type(None, "sh -c 'etcdctl --endpoints=n1.example:2379 --user=ana:PASSWORD "
                                 f"compaction {revision} 2>&1 | grep \"permission denied\"'")
        self.assertEqual(self.etcdctl(f"get shop/open --rev={revision - 1}"), "shop/open\nyes\n")
        self.assertEqual(self.etcdctl(f"compaction {revision}"), f"compacted revision {revision}\n")

    def check_backup_restores_keys_and_users(self) -> None:
        options = [line for line in named(self.first_file, "n5") if not line.startswith(("name =", "cluster ="))]
        self.machines.write_file("n5", ['name = "n5"', f'restore = "{self.machines.dir / "etcdctl.backup"}"', *options])
        self.machines.service("n5", "start")
        self.assertEqual(self.etcdctl("get shop/open", "ana", "n5"), "shop/open\nyes\n")

    def test_etcdctl_adds_users_and_a_member_and_saves_a_backup(self) -> None:
        for what, content in steps(PAGE.read_text()):
            if what == "file":
                name = content[0].removeprefix("# ")
                self.machines.write_file(name, changed(self.machines.files[name], content[1:]))
            else:
                self.machines.type(what, content)
        eventually(lambda: any(", started, n4, " in line and line.endswith(", false") for line in self.etcdctl("member list").splitlines()),
                   "n4 has become a voter", 60)
        self.check_only_administrators_compact()
        self.check_backup_restores_keys_and_users()


if __name__ == "__main__":
    unittest.main()
