"""Debian's etcdctl, unmodified, asks three members of etcd and three of Holdfast, and prints the same: each command, its output, its exit status.

Ids and other numbers that must differ are named or left out by etcdctl.py; what differs on purpose is in differences.py.
"""
import contextlib
import unittest

from cluster import BIN
from etcdctl import Etcdctl
from servers import AGAINST, clusters, scratch, three_members
from side_by_side import SideBySide


class Commands(SideBySide):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.sides = [Etcdctl(stack.enter_context(three_members(BIN, kind))) for kind in ("etcd", AGAINST)]

    def setUp(self):
        """Begins at the same revision on both sides, so that only the test that made one too many fails."""
        super().setUp()
        while (revisions := [side.revision() for side in self.sides])[0] != revisions[1]:
            self.sides[revisions.index(min(revisions))].raw("put", "revision", "")

    def tearDown(self):
        self.assertEqual(*(side.revision() for side in self.sides), "revisions taken")

    # --- Keys ---------------------------------------------------------------------------------------------------------

    def test_keys(self):
        self.same("put a 1", "put a 2 --prev-kv", "put a 3 -w json", "put a/b 'two words'", "put a/c 2 -w fields", "put b 10",
                  "put b --ignore-value", "put nothing --ignore-value", "put b 10 --ignore-lease", "put -- -dash -value", "put ''", "put b")
        self.same("put b", stdin="from its input\n")
        now = self.revision()
        self.same("get a", "get nothing", "get a -w json", "get a -w fields", "get a --hex", "get a -w table",
                  "get a --prefix", "get a --prefix -w json", "get a b", "get a b --limit=1 -w json", "get a --from-key --limit=2",
                  "get '' --prefix --keys-only", "get a --print-value-only", "get ''", "get b a",
                  "get a --prefix --order=DESCEND", "get a --prefix --sort-by=VALUE --order=ASCEND", "get a --prefix --sort-by=MODIFY",
                  "get a --prefix --sort-by=CREATE --limit=1", "get a --prefix --sort-by=VERSION --order=DESCEND", "get a --order=UP",
                  f"get a --rev={now - 8} -w json", f"get a --prefix --rev={now - 6}", f"get a --rev={now + 9}")
        self.same("get b", "get b --consistency=s", "get b --consistency=s -w json", member=1)
        self.same("put b 2", "get b", "get b --prefix --hex", member=-1)
        self.same("del a --prev-kv", "del a", "del a b -w json", "put a 1", "put a/1 1", "del a --prefix --prev-kv", "put b 1",
                  "del b --from-key -w fields", "get '' --prefix")

    def test_transactions(self):
        self.same("put a 1")
        for stdin in ('value("a") = "1"\nmod("a") > "0"\n\nput a 2\nget a\nget nothing\n\nput a 3\n\n',
                      'version("a") = "9"\n\nput a 4\n\nget a\ndel a --prev-kv\n\n',
                      'create("a") = "0"\n\nput a 5 --lease=0\n\n\n',
                      "\n\n\n", "\nput a 1\nput a 2\n\n\n", "\nput a 1 --lease=77\n\n\n", 'value("none") = ""\n\n\nget a\n\n',
                      'value("a") < "9"\n\ndel \'\' --prefix\nget a\n\n\n', "nonsense"):
            with self.subTest(stdin):
                self.same("txn", stdin=stdin)
                self.same("txn -w json", stdin=stdin)

    def test_compaction(self):
        self.same("put a 1", "put a 2", "put a 3", "del a", "put a 4")
        now = self.revision()
        self.same(f"compaction {now - 2}", f"compaction {now - 2}", f"compaction {now - 3}", f"compaction {now + 5}", "compaction", "compaction x",
                  f"get a --rev={now - 2}", f"get a --rev={now - 3}", f"get a --rev={now - 1} -w json", f"compaction {now - 1} --physical")
        # After a get the member that is asked knows what was compacted.
        self.same("get a", f"watch a --rev={now - 3}", f"endpoint hashkv --rev={now - 1}", member=0)

    # --- Watches ------------------------------------------------------------------------------------------------------

    def test_watches(self):
        now = self.revision()
        self.same("put a 1", "put a/b 2", "put a 3", "del a/b", "del a", "put a last")
        for options in ("a", "a --prev-kv", "a --prefix", "a b --prev-kv"):
            with self.subTest(options), self.running(f"watch {options} --rev={now + 1}") as (read, end):
                read("last")
                end()
        with self.running(f"watch a --prev-kv -w json --rev={now + 6}") as (read, _):
            read('"value":"bGFzdA=="')
        with self.running(f"watch a --rev={now + 1} -- sh -c 'echo $ETCD_WATCH_REVISION $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE'") as (read, _):
            read('"PUT" "a" "last"')

    def test_a_watch_is_told_of_what_comes(self):
        """Once it says how far it is, it has begun."""
        with self.running("watch -i", "watch a --prefix --prev-kv\nprogress\n") as (read, end):
            read("progress notify")
            self.same("put a 1", "put a 2", "put b 1", "put a/b 3", "del a --prefix", "put a last")
            read("last")
            end()

    # --- Leases, locks and elections ----------------------------------------------------------------------------------

    def test_leases(self):
        for side in self.sides:
            side.revoke_leases()
        self.same("lease list", "lease grant 600", "lease grant 6000", "get a", "lease list", "lease list -w json", member=1)
        self.same("lease grant 300", "lease grant", "lease grant 9000000001", "lease grant 60 -w json",
                  "put a 1 --lease=LEASE1", "put c 1 --lease=LEASE2", "put a 1 --lease=1234", "get a -w json", "get a -w fields",
                  "put a 2 --ignore-lease", "lease timetolive LEASE2", "lease timetolive LEASE1 --keys -w json", "lease timetolive 1234",
                  "lease timetolive 1234 -w json", "lease keep-alive --once LEASE1", "lease keep-alive --once LEASE1 -w json",
                  "lease keep-alive --once 1234", "lease keep-alive 1234", "lease revoke LEASE1", "lease revoke LEASE1", "lease timetolive LEASE1",
                  "get '' --prefix", "lease revoke LEASE2", "get c")
        self.same("lease grant 600")
        with self.running("lease keep-alive LEASE4") as (read, end):
            read("keepalived")
            end()

    def test_locks(self):
        """The second one waits until the first one is released."""
        self.same("lock door -- sh -c 'echo $ETCD_LOCK_KEY at $ETCD_LOCK_REV'", "lock door -- false", "lock", "lock door nonexistent-program")
        with self.running("lock door") as (read, end):
            read("door/ID")
            self.same("get door --prefix -w fields")
            with self.running("lock door echo mine") as (waiting, _):
                self.same_once("door/ID\n\ndoor/ID", "get door --prefix --keys-only")
                end()
                waiting("mine")
        self.same_once("^exit status 0", "get door --prefix")

    def test_elections(self):
        self.same("elect vote", "elect", "elect -l vote a")
        with self.running("elect vote first") as (first, resign), self.running("elect -l vote") as (listener, stop):
            first("first")
            listener("first")
            with self.running("elect vote second") as (second, resign_second):
                self.same_once("vote/ID\n\nvote/ID", "get vote --prefix --keys-only")
                resign()
                second("second")
                listener("second")
                stop()
                resign_second()  # Otherwise its key would expire during a later test, at a different time on each side.

    # --- The cluster --------------------------------------------------------------------------------------------------

    def test_members(self):
        self.same("member list", "member list -w json", "member list -w table", "member list -w fields")
        self.same("member promote MEMBER1", "member remove 1234", "member remove x", "member promote 1234", "member update 1234 --peer-urls=http://127.0.0.1:1",
                  "member add n3", "member add n3 --peer-urls=nonsense")
        # etcd adds nobody in its first 5 seconds.
        self.same_once("Member ADDED added", "member add n3 --learner --peer-urls=http://127.0.0.1:1")
        self.same("member promote ADDED", "member add n4 --learner --peer-urls=http://PEER0")
        self.same("member list", in_any_order=True)
        self.same("member update ADDED --peer-urls=http://127.0.0.1:2", "member remove ADDED", "member remove ADDED", "member list")

    def test_endpoints(self):
        def leads(member):
            self.same_once(f'("leader":MEMBER{member}.*){{3}}', "endpoint status -w json", member=-1)
        self.both("move-leader MEMBER0", member=-1)
        leads(0)
        self.same("move-leader MEMBER1", member=-1)
        leads(1)
        self.same_once("(HASH1(.|\n)*){3}", "endpoint hashkv", member=-1)
        self.same("endpoint status", "endpoint status -w table", "endpoint status -w fields", "endpoint hashkv -w json", "endpoint hashkv -w table", member=-1)
        self.same("endpoint status --cluster", "endpoint hashkv --cluster", "endpoint health", "endpoint health -w json")
        self.same("endpoint health --cluster", in_any_order=True)
        self.same("move-leader 1234", "move-leader MEMBER1", member=1)
        self.same("move-leader MEMBER1", member=0)

    def test_maintenance(self):
        self.same("alarm list", "alarm disarm", "defrag", "check datascale --load=s --auto-compact --auto-defrag", "version")
        self.same("snapshot save FILE", "snapshot status FILE", "snapshot status FILE -w json")

    def test_a_cluster_without_users(self):
        self.same("user list", "role list", "user list -w json", "role list -w json", "user get joe", "role get reader", "user delete joe", "role delete reader",
                  "user grant-role joe reader", "user revoke-role joe reader", "role grant-permission reader read a", "role revoke-permission reader a",
                  "auth enable", "auth disable", "--user=joe:secret get a")


class DefaultTiming(SideBySide):
    def test_the_minimum_ttl(self) -> None:
        """etcd derives its minimum TTL from the election timeout, which the other tests change."""
        kinds = (clusters.Etcd, clusters.Etcd if AGAINST == "etcd" else clusters.Holdfast)
        self.sides = [Etcdctl(self.enterContext(kind(BIN, scratch(), 1))) for kind in kinds]
        self.same("lease grant 0")


if __name__ == "__main__":
    unittest.main()
