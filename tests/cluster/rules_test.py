"""The rules of keys, through the command and through every protocol."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import threading
import unittest

from cluster import PATIENCE, Cluster, eventually
from with_users import WithUsers


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def send(endpoint, method, path, body=""):
    """Returns the status and the text of the response."""
    with contextlib.closing(http.client.HTTPConnection(endpoint, timeout=PATIENCE)) as link:
        link.request(method, path, body if isinstance(body, str) else json.dumps(body))
        response = link.getresponse()
        return response.status, response.read().decode()


class Protocols(unittest.TestCase):
    """All requests go to a follower, which forwards them."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        leader = cls.cluster.leader()
        cls.endpoint = cls.cluster.endpoint(next(name for name in cls.cluster.names if name != leader))

    def send(self, method, path, body=""):
        return send(self.endpoint, method, path, body)

    def value(self, key):
        return self.send("GET", f"/v1/kv/{key}?raw")[1]

    def session(self, behavior):
        return json.loads(self.send("PUT", "/v1/session/create", {"Behavior": behavior, "LockDelay": "0s"})[1])["ID"]

    def assert_rejected(self, requests, text):
        for method, path, body in requests:
            with self.subTest(path=path, body=body):
                status, response = self.send(method, path, body)
                self.assertEqual(status, 400, response)
                self.assertIn(text, response)
                self.assertNotIn("secret", response)

    def test_a_bad_value_is_rejected(self):
        key, bad = "typed/workers", "secret"
        self.cluster.ok("put", key, "4")
        self.cluster.ok("rule", "set", f"key:{key}", "--type", "int", "--min", "1", "--max", "64")
        etcd_put = {"key": encoded(key), "value": encoded(bad)}
        other = {"key": "typed/other", "value": "1"}
        self.assert_rejected([
            ("POST", "/v1/config/put", {"put": {"key": key, "value": bad}}),
            ("POST", "/v1/config/transact", {"transaction": {"then": [{"put": other}, {"put": {"key": key, "value": "65"}}]}}),
            ("POST", "/v3/kv/put", etcd_put),
            ("POST", "/v3/kv/txn", {"failure": [{"request_txn": {"success": [{"request_put": etcd_put}]}}]}),
            ("PUT", f"/v1/kv/{key}", ""),
            ("PUT", f"/v1/kv/{key}?acquire={self.session('release')}", bad),
            ("PUT", "/v1/txn", [{"KV": {"Verb": "set", "Key": key, "Value": encoded(bad)}}]),
        ], "the rule for key:typed/workers is int from 1 to 64")
        rejected = self.cluster.run("put", key, bad, endpoints=self.endpoint)
        self.assertEqual(rejected.status, 1, rejected)
        self.assertEqual((self.value(key), self.value("typed/other")), ("4", ""))
        self.assertEqual(self.send("PUT", f"/v1/kv/{key}", "64\n")[0], 200)
        self.cluster.ok("del", key)

    def test_a_protected_key_is_neither_deleted_nor_leased(self):
        key = "kept/prod/a"
        self.cluster.ok("put", key, "1")
        self.cluster.ok("rule", "set", "keys:kept/prod/", "--no-delete")
        lease = json.loads(self.send("POST", "/v3/lease/grant", {"TTL": 600})[1])["ID"]
        self.assert_rejected([
            ("POST", "/v1/config/delete", {"delete": {"range": {"key": key}}}),
            ("POST", "/v1/config/delete", {"delete": {"range": {"prefix": "kept"}, "partial": True}}),
            ("POST", "/v3/kv/deleterange", {"key": encoded("k"), "range_end": encoded("\0")}),
            ("POST", "/v3/kv/txn", {"success": [{"request_delete_range": {"key": encoded(key)}}]}),
            ("POST", "/v3/kv/put", {"key": encoded(key), "ignore_value": True, "lease": lease}),
            ("DELETE", "/v1/kv/kept/?recurse", ""),
            ("PUT", f"/v1/kv/{key}?acquire={self.session('delete')}", "1"),
            ("PUT", "/v1/txn", [{"KV": {"Verb": "delete", "Key": key}}]),
        ], "the rule for keys:kept/prod/ is no-delete")
        self.assertEqual(self.cluster.run("del", key).status, 1)
        self.assertEqual(self.value(key), "1")
        self.cluster.ok("put", key, "2")
        self.cluster.ok("del", "kept/test/", "--prefix")
        self.cluster.ok("rule", "remove", "keys:kept/prod/")
        self.assertEqual(self.cluster.ok("del", "kept/", "--prefix")["deleted"], 1)

    def test_a_consul_lock_that_precedes_its_rule_can_be_released(self):
        session = self.session("delete")
        for key in ("released", "deleted", "expired"):
            self.assertEqual(self.send("PUT", f"/v1/kv/held/{key}?acquire={session}", "7")[1].strip(), "true")
        self.cluster.ok("rule", "set", "keys:held/", "--type", "int", "--no-delete")
        self.assertEqual(self.send("PUT", f"/v1/kv/held/released?release={session}", "secret")[1].strip(), "true")
        self.assertEqual(self.send("DELETE", "/v1/kv/held/deleted")[0], 200)
        self.send("PUT", f"/v1/session/destroy/{session}")
        entry, = json.loads(self.send("GET", "/v1/kv/held/?recurse")[1])
        self.assertEqual((entry["Key"], entry["Value"], entry.get("Session")), ("held/released", encoded("7"), None))


class Command(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WithUsers(members=1))
        cls.cluster.enable()

    def text(self, *words, status=0):
        done = self.cluster.run("rule", *words, text=True)
        self.assertEqual(done.status, status, done)
        return (done.out + done.err).decode()

    def test_existing_violations_are_reported_without_their_values(self):
        self.cluster.ok("put", "old/a", "secret", "old/b", "5", "old/c", "99")
        output = self.text("set", "keys:old/", "--type", "int", "--max", "64")
        self.assertIn("2 existing keys violate", output)
        self.assertIn('key "old/c" is above the maximum', output)
        self.assertNotIn("secret", output)
        self.assertIn("2 existing keys violate", self.text("check", "keys:old", status=1))
        self.assertEqual(self.text("check", "key:old/b"), "no key violates a rule\n")
        self.assertIn("replaces the previous rule: int of at most 64", self.text("set", "keys:old/", "--allow", "a", "--allow", "b"))
        self.assertRegex(self.text("list", "key:old/x"), r"^SCOPE +RULE\nkeys:old/ +enum a\|b\n$")

    def test_a_probable_mistake_causes_a_warning(self):
        self.assertIn("for a prefix, use keys:star/\n", self.text("set", "keys:star/*", "--type", "int"))
        self.assertIn("for a prefix, use keys:one/\n", self.text("set", "key:one/", "--type", "int"))
        self.assertNotIn("warning", self.text("set", "keys:both/", "--type", "int"))
        self.assertIn("must also satisfy the rule for keys:both/", self.text("set", "key:both/a", "--allow", "x"))

    def test_a_wrong_command_line_names_the_fix(self):
        for words, expected in {("shop/", "--no-delete"): "keys:PREFIX", ("locks:shop/", "--no-delete"): "keys:PREFIX",
                                ("key:a",): "--type", ("key:a", "--min", "1"): "need the type int",
                                ("key:a", "--type", "integer"): "int, number", ("key:a", "--type", "enum"): "allowed values",
                                ("key:a", "--type", "duration", "--max", "1 minute"): "such as 500ms"}.items():
            with self.subTest(words):
                self.assertIn(expected, self.text("set", *words, status=2))

    def test_an_administrator_of_a_scope_who_cannot_read_it_is_warned(self):
        self.cluster.add_user("owner", "administer keys:team/")
        done = self.cluster.run_as("owner", "rule", "set", "key:team/a", "--type", "bool")
        self.assertEqual((done.status, done.json["violations"]), (0, None), done)
        self.assertIn(b"were not checked", done.err)
        self.assertEqual(self.cluster.run_as("owner", "rule", "set", "keys:", "--no-delete").status, 1)


class Durability(unittest.TestCase):
    def test_no_bad_value_follows_the_rule_while_the_leader_fails(self):
        stop = threading.Event()

        def write(endpoint):
            while not stop.is_set():
                with contextlib.suppress(OSError, http.client.HTTPException):
                    send(endpoint, "PUT", "/v1/kv/race", "bad")
        with Cluster() as cluster, concurrent.futures.ThreadPoolExecutor(6) as pool:
            try:
                writers = [pool.submit(write, cluster.endpoint(name)) for name in cluster.names * 2]
                eventually(lambda: cluster.run("get", "race").status == 0, "the writers have started")
                cluster.ok("rule", "set", "key:race", "--type", "int")
                cluster.ok("put", "race", "1")
                leader = cluster.leader()
                cluster.kill(leader)
                eventually(lambda: cluster.run("put", "other", "1").status == 0, "a new leader accepts writes")
            finally:
                stop.set()
            for writer in writers:
                writer.result()
            self.assertEqual(cluster.run("get", "race", text=True).out.strip(), b"1")

    def test_rules_survive_a_restart_and_a_restore(self):
        with Cluster(members=1) as cluster:
            cluster.ok("rule", "set", "keys:", "--no-delete")
            cluster.ok("rule", "set", "key:level", "--allow", "info", "--allow", "")
            rules = cluster.ok("rule", "list")
            cluster.ok("snapshot", "save", cluster.dir / "rules.backup")
            cluster.kill("n1")
            cluster.start("n1")
            cluster.await_ready("n1")
            with Cluster(members=1, options=("--restore", cluster.dir / "rules.backup")) as restored:
                for each in (cluster, restored):
                    self.assertEqual(each.ok("rule", "list"), rules)
                    self.assertEqual(each.run("put", "level", "loud").status, 1)


if __name__ == "__main__":
    unittest.main()
