"""The `consul` command, through a follower."""
import json
import pathlib
import signal
import tempfile
import unittest

from cluster import eventually
from contract import Contract, holdfast_only
from programs import conda_program, consul, start_consul, start_lock


def setUpModule():
    conda_program("consul")


class Command(Contract):
    role = "follower"

    def setUp(self):
        super().setUp()
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def consul(self, *words, **how):
        return consul(self.api, *words, **how)

    def closing(self, running):
        self.addCleanup(running.close)
        return running

    def test_kv(self):
        key = f"{self.name}/a"
        self.consul("kv", "put", "-flags=42", key, "one")
        self.assertEqual(self.consul("kv", "get", key), "one\n")
        self.assertRegex(self.consul("kv", "get", "-detailed", key), r"Flags +42\n")
        index = self.api.entry(key)["ModifyIndex"]
        self.assertIn("CAS failed", self.consul("kv", "put", "-cas", f"-modify-index={index + 1}", key, "two", status=1))
        self.consul("kv", "put", "-cas", f"-modify-index={index}", key, "two")
        self.consul("kv", "put", f"{self.name}/b/c", "-", stdin="three")
        self.assertEqual(self.consul("kv", "get", "-recurse", self.name), f"{key}:two\n{self.name}/b/c:three\n")
        self.assertEqual(self.consul("kv", "get", "-keys", f"{self.name}/"), f"{key}\n{self.name}/b/\n")
        self.consul("kv", "delete", "-recurse", self.name)
        self.assertIn("No key exists", self.consul("kv", "get", key, status=1))

    def test_lock_hands_over_and_cleans_up(self):
        holder = self.closing(start_lock(self.api, self.name, self.dir / "guard"))
        self.assertEqual(holder.line(), "alone")
        self.assertIn("timeout", self.consul("lock", "-timeout=300ms", self.name, "true", status=1))
        waiter = self.closing(start_lock(self.api, self.name, self.dir / "guard", "-name", self.name))
        eventually(lambda: self.name in [session["Name"] for session in self.api.read("session/list")], "the waiter has a session")
        holder.send(signal.SIGTERM)
        self.assertEqual(waiter.line(), "alone")
        holder.end()
        waiter.send(signal.SIGTERM)
        waiter.end()
        self.assertIsNone(self.api.entry(f"{self.name}/.lock"))

    def test_lock_stops_its_child_when_the_session_is_destroyed(self):
        holder = self.closing(start_lock(self.api, self.name, self.dir / "guard", "-verbose"))
        while holder.line() != "alone":
            pass
        self.api.write(f"session/destroy/{self.api.entry(self.name + '/.lock')['Session']}")
        self.assertIn("Lock lost", holder.line())
        holder.end()

    def test_a_semaphore_admits_its_limit(self):
        holders = [self.closing(start_lock(self.api, self.name, self.dir / guard, "-n=2")) for guard in "ab"]
        self.assertEqual([holder.line() for holder in holders], ["alone", "alone"])
        self.assertIn("timeout", self.consul("lock", "-n=2", "-timeout=300ms", self.name, "true", status=1))
        waiter = self.closing(start_lock(self.api, self.name, self.dir / "a", "-n=2"))
        holders[0].send(signal.SIGTERM)
        self.assertEqual(waiter.line(), "alone")
        self.assertEqual(len(json.loads(self.api.value(f"{self.name}/.lock"))["Holders"]), 2)

    def test_watch_runs_its_handler_for_keys_and_services(self):
        self.api.write(f"kv/{self.name}", "1")
        self.api.register(self.name, Check={"TTL": "10m"})
        key, prefix, service, checks = watches = [self.closing(start_consul(self.api, "watch", *words, "cat")) for words in (
            ("-type=key", "-key", self.name), ("-type=keyprefix", "-prefix", self.name),
            ("-type=service", "-service", self.name, "-passingonly=true"), ("-type=checks", "-service", self.name))]
        first = [watch.json() for watch in watches]
        self.assertEqual([first[0]["Value"], len(first[1]), first[2], first[3][0]["Status"]], ["MQ==", 1, [], "critical"])
        self.api.write(f"kv/{self.name}", "2")
        self.api.write(f"agent/check/pass/service:{self.name}")
        self.assertEqual([key.json()["Value"], prefix.json()[0]["Value"], service.json()[0]["Service"]["ID"], checks.json()[0]["Status"]],
                         ["Mg==", "Mg==", self.name, "passing"])

    def test_services_catalog_and_maint(self):
        self.consul("services", "register", "-name", self.name, "-port=80", "-tag=blue", "-meta=rack=7")
        self.assertRegex(self.consul("catalog", "services", "-tags"), f"{self.name} +blue\n")
        self.assertIn(self.api.node_name(), self.consul("catalog", "nodes", "-service", self.name))
        for scope in (("-service", self.name), ()):
            self.consul("maint", "-enable", "-reason=new disk", *scope)
            self.assertRegex(self.consul("maint"), "Reason: +new disk")
            self.assertEqual(self.api.ids(self.name, passing=1), [])
            self.consul("maint", "-disable", *scope)
            self.assertEqual(self.api.ids(self.name, passing=1), [self.name])
        self.consul("services", "deregister", "-id", self.name)
        self.assertNotIn(self.name, self.consul("catalog", "services"))

    @holdfast_only
    def test_members_info_and_peers(self):
        rows = [line.split() for line in self.consul("members").splitlines()[1:]]
        self.assertEqual([(row[0], row[2], row[3], row[6]) for row in rows],
                         [(name, "alive", "server", "dc1") for name in ("n1", "n2", "n3")])
        self.assertIn(f"leader_addr = {self.api.read('status/leader')}\n", self.consul("info"))
        self.assertCountEqual([line.split()[3] for line in self.consul("operator", "raft", "list-peers").splitlines()[1:]],
                              ["leader", "follower", "follower"])


if __name__ == "__main__":
    unittest.main()
