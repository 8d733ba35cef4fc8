"""A run book with `auth enable`: Debian's etcdctl prints the same for etcd and for Holdfast, refusals and exit statuses included.

Each side is one member: etcd's members may each have other rights for a moment, and other tokens.
"""
import contextlib
import unittest

from cluster import BIN
from etcdctl import Etcdctl
from servers import AGAINST, one_member
from side_by_side import SideBySide
from users import Users, password_of


class RunBook(SideBySide):
    def setUp(self):
        super().setUp()
        self.sides = [Etcdctl(self.enterContext(one_member(BIN, kind))) for kind in ("etcd", AGAINST)]

    def by(self, user, *commands, **how):
        self.same(*(f"--user={user}:{password_of(user)} {command}" for command in commands), **how)

    def enable(self):
        """ana reads and writes shop/, reads shared/ and writes inbox/."""
        for side in self.sides:
            with contextlib.closing(Users(side.clients)) as users:
                users.enable()
                users.add("ana", READWRITE="shop/", READ="shared/", WRITE="inbox/")

    def test_users_and_roles_are_made_changed_and_removed(self):
        self.same("user add ana:one", "user add ana:two", "user add :secret", "user add web --no-password -w json",
                  "role add shop", "role add shop", "role add ''", "role add audit -w json",
                  "user grant-role ana shop", "user grant-role ana shop", "user grant-role ana audit -w json", "user grant-role ana none",
                  "user grant-role nobody shop", "user list", "role list -w json", "user get ana", "user get web -w json",
                  "role grant-permission shop readwrite shop/ --prefix", "role grant-permission shop read a c",
                  "role grant-permission shop write x --from-key", "role grant-permission shop read one -w json",
                  "role grant-permission shop write one", "role grant-permission audit read '' --prefix", "role grant-permission none read a",
                  "role get shop", "role get shop -w json", "role get audit -w fields", "user get ana --detail",
                  "role revoke-permission shop shop/", "role revoke-permission shop a b", "role revoke-permission shop shop/ --prefix",
                  "role revoke-permission shop x --from-key", "role revoke-permission shop one", "role revoke-permission audit '' --prefix",
                  "user get ana --detail", "user revoke-role ana audit", "user revoke-role ana audit", "role delete shop", "user get ana",
                  "user delete ana", "user delete ana", "user list")

    def test_authentication_is_enabled_and_disabled(self):
        self.same("auth enable", f"user add root:{password_of('root')}", "user add ana:old", "auth enable",
                  "get a", "put a 1", "user list", "auth disable", "--user=root:wrong get a", "--user=nobody:secret get a")
        self.by("root", "put a 1", "auth enable", "user get root", "role list", "role get root", "user delete root", "role delete root",
                "user revoke-role root root")
        self.by("root", "user passwd ana --interactive=false", stdin=password_of("ana") + "\n")
        self.same("--user=ana:old user get ana")
        self.by("ana", "user get ana", "user get root", "role get root", "user list", "role list", "user add eve:secret", "role add mine",
                "user grant-role ana root", "user delete ana", "auth disable")
        self.by("ana", "user passwd ana --interactive=false", stdin="new\n")
        self.by("root", "auth disable", "get a")
        self.same("get a", "user delete root")

    def test_a_user_reads_and_writes_what_its_roles_allow(self):
        self.enable()
        self.by("root", "put shared/a 1", "put other 1")
        self.by("ana", "role get ana", "put shop/a 1", "put shop/a 2 --prev-kv", "get shop/ --prefix -w json", "get shop --prefix", "get shared/a",
                "get shared/a --consistency=s", "put shared/a 2", "del shared/a", "put inbox/a 1", "put inbox/a 2 --prev-kv", "get inbox/a",
                "del inbox/a --prev-kv", "del inbox/ --prefix", "get other --consistency=s", "get shop/ --from-key", "get '' --prefix", "endpoint health")
        for stdin in ('value("shared/a") = "1"\n\nput shop/b 1\nget shared/a\n\nput inbox/b 1\n\n', 'value("other") = "1"\n\n\n\n',
                      "\nput shop/b 2\n\nput other 2\n\n", 'value("shared/a") = "9"\n\nget other\n\nget shop/a\n\n'):
            with self.subTest(stdin):
                self.by("ana", "txn", stdin=stdin)

    def test_a_user_watches_what_it_may_read(self):
        self.enable()
        self.by("root", "put shared/a first")
        self.by("ana", "watch inbox/ --prefix", "watch shared --prefix --rev=1")
        self.same("watch shared/a")
        with self.running(f"--user=ana:{password_of('ana')} watch shared/ --prefix --rev=1") as (read, end):
            read("first")
            self.by("root", "put other 1", "user passwd ana --interactive=false", "put shared/b last", stdin="new\n")
            read("last")
            end()

    def test_leases_locks_and_elections_need_the_right_to_their_keys(self):
        self.enable()
        self.by("root", "lease grant 600", "put other 1 --lease=LEASE1")
        self.by("ana", "lease grant 600", "put shop/a 1 --lease=LEASE2", "lease keep-alive --once LEASE2", "lease timetolive LEASE2 --keys",
                "put shop/b 1 --lease=LEASE1", "lease revoke LEASE1", "lease revoke LEASE2", "get shop/a",
                "lock shop/door echo mine", "lock shared/door echo mine", "lock inbox/door echo mine", "elect shared/vote ana")
        with self.running(f"--user=ana:{password_of('ana')} elect shop/vote ana") as (read, end):
            read("ana")
            end()

    def test_the_cluster_is_operated_by_root(self):
        self.enable()
        self.same("member list", "endpoint status", "member remove MEMBER0")
        self.by("ana", "member list", "endpoint status", "alarm list", "defrag", "endpoint hashkv", "snapshot save FILE", "member remove MEMBER0",
                "member add n1 --peer-urls=http://127.0.0.1:1", "move-leader MEMBER0")
        self.by("root", "put a 1", "compaction 2", "defrag", "endpoint hashkv", "alarm disarm", "snapshot save FILE")


if __name__ == "__main__":
    unittest.main()
