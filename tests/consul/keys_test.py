"""The rules for requests, keys, transactions and sessions, at the leader and through a follower."""
import base64
import json
import time
import unittest
import uuid

from cluster import PATIENCE, eventually
from consul_api import decoded, in_background
from contract import AGAINST_CONSUL, Contract, holdfast_only, start_servers

EXPIRIES = {}  # role: the Future of expire_session()


def operation(verb, key, value=None, **fields):
    return {"KV": {"Verb": verb, "Key": key, "Value": value and base64.b64encode(value.encode()).decode(), **fields}}


def expire_session(api, key):
    """Renews a session with a TTL of 10 s once. Returns: the seconds from the renewal until its key is deleted."""
    session = api.session(TTL="10s", Behavior="delete")
    assert api.write(f"kv/{key}", "held", acquire=session)
    index = api.entry(key)["ModifyIndex"]
    time.sleep(2)
    start = time.monotonic()
    api.write(f"session/renew/{session}")
    response = api.get(f"kv/{key}", index=index, wait="50s")
    assert response.status == 404, response
    return time.monotonic() - start


def setUpModule():
    """The sessions expire while the other tests run. They need their own cluster, because an expiry wakes every query on sessions."""
    EXPIRIES.update({role: in_background(expire_session, api, f"expiry/{role}") for role, api in start_servers().items()})


class Requests(Contract):
    def test_the_path_is_percent_decoded_and_keeps_a_plus(self):
        self.api.write(f"kv/{self.name}%2Fa+b%20c%C3%A9", "1")
        self.assertEqual(self.api.read(f"kv/{self.name}/?keys"), [f"{self.name}/a+b cé"])

    def test_flags_count_without_a_value_and_unknown_parameters_are_ignored(self):
        self.api.write(f"kv/{self.name}", "1")
        for query in ("consistent", "consistent=", "pretty", "token=&index=", "near=_agent&unknown=1", "dc=dc1", "dc=&ns="):
            self.assertEqual(decoded(self.api.read(f"kv/{self.name}?{query}")[0]), "1", query)
        eventually(lambda: self.api.get(f"kv/{self.name}?stale").status == 200, "a stale read finds the key")

    def test_invalid_parameters_are_rejected_in_plain_text(self):
        for query in ("stale&consistent", "index=x", "index=1&wait=soon", "ns=other"):
            response = self.api.get(f"kv/{self.name}?{query}")
            self.assert_error(response, 400)
            self.assertRegex(response.headers["Content-Type"], "^text/plain")
        self.assert_error(self.api.get(f"kv/{self.name}", dc="elsewhere"), 500, "No path to datacenter")
        self.assert_error(self.api.put("session/create", "{"), 400)

    def test_a_get_never_writes(self):
        self.api.register(self.name)
        for path in (f"agent/service/deregister/{self.name}", "agent/check/pass/x", "session/create", "txn", "catalog/register"):
            response = self.api.get(path)
            self.assert_error(response, 405)
            self.assertIn("PUT", response.headers["Allow"])
        self.assertIn(self.name, self.api.read("agent/services"))

    def test_reads_have_the_index_headers_even_without_a_result(self):
        for path in ("kv/none", "kv/none?recurse", "health/service/none", "health/checks/none", "health/state/warning", "health/node/none",
                     "catalog/services", "catalog/service/none", "catalog/nodes", "catalog/node/none", "session/list"):
            response = self.api.get(path)
            self.assertGreater(response.index, 0, path)
            self.assertEqual(response.headers["X-Consul-KnownLeader"], "true", path)
            self.assertRegex(response.headers["X-Consul-LastContact"], r"^\d+$", path)
            if response.status == 200:
                self.assertRegex(response.headers["Content-Type"], "^application/json", path)

    def test_one_connection_carries_chunked_bodies_and_upgrade_offers(self):
        connection = self.api.connect()
        self.addCleanup(connection.close)
        offer = {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c", "HTTP2-Settings": "AAMAAABk"}
        connection.request("PUT", f"/v1/kv/{self.name}", iter([b"in ", b"chunks"]), offer)
        self.assertIs(json.load(connection.getresponse()), True)
        first_socket = connection.sock
        connection.request("GET", f"/v1/kv/{self.name}?raw")
        self.assertEqual(connection.getresponse().read(), b"in chunks")
        self.assertIs(connection.sock, first_socket)

    def test_the_cluster_describes_itself(self):
        agent = self.api.read("agent/self")
        self.assert_fields(agent["Config"], Datacenter="dc1", Server=True)
        if not AGAINST_CONSUL:
            self.assertGreaterEqual([int(part) for part in agent["Config"]["Version"].split(".")], [1, 8, 0], "Nomad requires 1.8.0")
        self.assertLessEqual({type(value) for value in agent.values()}, {dict, type(None)})
        self.assertEqual({type(value) for section in agent["Stats"].values() for value in section.values()}, {str})
        members, voters = self.api.read("agent/members"), self.api.read("operator/raft/configuration")["Servers"]
        self.assertIn(agent["Config"]["NodeName"], [member["Name"] for member in members])
        self.assertCountEqual([member["Name"] for member in members], [voter["Node"] for voter in voters])
        self.assertEqual([voter["Address"] for voter in voters if voter["Leader"]], [self.api.read("status/leader")])
        self.assertCountEqual(self.api.read("status/peers"), [voter["Address"] for voter in voters])
        self.assertEqual(self.api.read("catalog/datacenters"), ["dc1"])

    def test_events_queries_and_acls_are_empty_or_disabled(self):
        self.assertEqual([self.api.read("event/list"), self.api.get("event/list").index, self.api.read("query")], [[], 1, []])
        self.assert_error(self.api.get("acl/tokens"), 401, "ACL support disabled")


class Keys(Contract):
    def test_an_entry_has_its_value_flags_and_indexes(self):
        self.assertIs(self.api.write(f"kv/{self.name}", b"\0\xff", flags=2**64 - 1), True)
        response = self.api.get(f"kv/{self.name}")
        self.assertEqual(response.json, [{"Key": self.name, "Value": "AP8=", "Flags": 2**64 - 1, "LockIndex": 0,
                                          "CreateIndex": response.index, "ModifyIndex": response.index}])
        self.assertEqual(self.api.get(f"kv/{self.name}?raw").body, b"\0\xff")
        self.api.write(f"kv/{self.name}")
        entry = self.api.entry(self.name)
        self.assert_fields(entry, Value=None, Flags=0, CreateIndex=response.index)
        self.assertGreater(entry["ModifyIndex"], response.index)

    def test_a_missing_key_is_an_empty_404(self):
        for query in ("", "?raw", "?recurse", "?keys"):
            response = self.api.get(f"kv/{self.name}{query}")
            self.assertEqual((response.status, response.body), (404, b""), query)

    def test_a_value_of_512_kib_is_stored(self):
        value = bytes(range(256)) * 2048
        self.api.write(f"kv/{self.name}", value)
        self.assertEqual(self.api.get(f"kv/{self.name}?raw").body, value)

    def test_a_prefix_is_listed_in_order_and_deleted(self):
        name = self.name
        for suffix in ("x", "/c/2", "/b", "/c/1"):
            self.api.write(f"kv/{name}{suffix}", suffix)
        self.assertEqual([decoded(entry) for entry in self.api.read(f"kv/{name}?recurse")], ["/b", "/c/1", "/c/2", "x"])
        self.assertEqual(self.api.read(f"kv/{name}/?keys&separator=/"), [f"{name}/b", f"{name}/c/"])
        self.assertIs(self.api.delete(f"kv/{name}/?recurse").json, True)
        self.assertEqual(self.api.read(f"kv/{name}?keys"), [f"{name}x"])

    def test_cas_guards_puts_and_deletes(self):
        path = f"kv/{self.name}"
        self.assertEqual([self.api.write(path, "0", cas=5), self.api.write(path, "1", cas=0), self.api.write(path, "2", cas=0)],
                         [False, True, False])
        index = self.api.entry(self.name)["ModifyIndex"]
        self.assertEqual([self.api.write(path, "3", cas=index), self.api.write(path, "4", cas=index)], [True, False])
        self.assertIs(self.api.delete(path, cas=index).json, False)
        self.assertEqual(self.api.value(self.name), "3")
        self.assertIs(self.api.delete(path, cas=self.api.entry(self.name)["ModifyIndex"]).json, True)
        self.assertIsNone(self.api.entry(self.name))
        self.assertIs(self.api.delete(path).json, True)

    def test_invalid_writes_are_rejected(self):
        self.assert_error(self.api.put("kv/", "1"), 400)
        self.assert_error(self.api.delete("kv/"), 400)
        self.assert_error(self.api.put(f"kv/{self.name}", "1", cas=0, acquire=self.api.session()), 400)
        self.assertIsNone(self.api.entry(self.name))

    def test_a_blocking_query_wakes_on_creation_change_and_deletion(self):
        key = f"kv/{self.name}/a"
        paths = [key, f"kv/{self.name}/?recurse", f"kv/{self.name}/?keys"]
        self.assertEqual(decoded(self.wakes(paths, lambda: self.api.write(key, "1"))[0].json[0]), "1")
        self.api.write(f"kv/{self.name}/b")
        self.assertEqual(decoded(self.wakes(paths, lambda: self.api.write(key, "2"))[1].json[0]), "2")
        deleted, _, names = self.wakes(paths, lambda: self.api.delete(key))
        self.assertEqual((deleted.status, names.json), (404, [f"{self.name}/b"]))

    def test_a_blocking_query_ignores_other_keys_and_identical_puts(self):
        key = f"kv/{self.name}/a"
        self.api.write(key, "1", flags=7)
        self.does_not_wake([key, f"kv/{self.name}/?recurse"],
                           lambda: (self.api.write(f"kv/{self.name}-other", "1"), self.api.write(key, "1", flags=7)))

    def test_a_query_without_an_index_or_with_an_old_index_does_not_wait(self):
        self.api.write(f"kv/{self.name}", "1")
        index = self.api.entry(self.name)["ModifyIndex"]
        for query in ("", "&index=0", f"&index={index - 1}"):
            self.assertEqual(in_background(self.api.get, f"kv/{self.name}?wait=1m30s{query}").result(PATIENCE).index, index)

    @holdfast_only
    def test_a_query_on_a_missing_key_ignores_other_keys(self):
        index = self.api.get(f"kv/{self.name}").index
        query = in_background(self.api.get, f"kv/{self.name}", index=index, wait="0.6s")
        self.api.write(f"kv/{self.name}-other", "1")
        self.assertEqual((query.result().status, query.result().index), (404, index))
        self.assertGreater(query.result().seconds, 0.55)

    @holdfast_only
    def test_an_index_from_another_cluster_is_answered_immediately(self):
        self.api.write(f"kv/{self.name}", "1")
        response = in_background(self.api.get, f"kv/{self.name}", index=10**12).result(PATIENCE)
        self.assertEqual(response.index, response.json[0]["ModifyIndex"])


class Transactions(Contract):
    def test_operations_see_earlier_operations_and_share_one_index(self):
        a, b, old = (f"{self.name}/{suffix}" for suffix in ("a", "b", "old"))
        self.api.write(f"kv/{old}", "old")
        result = self.api.write("txn", [operation("delete-tree", self.name), operation("check-not-exists", old), operation("set", a, "1"),
                                        operation("set", a, "2", Flags=9), operation("cas", b, "3", Index=0), operation("get", a),
                                        operation("get-tree", self.name)])
        self.assertIsNone(result["Errors"])
        self.assertEqual([(step["KV"]["Key"], step["KV"]["Value"] and decoded(step["KV"])) for step in result["Results"]],
                         [(a, None), (a, None), (b, None), (a, "2"), (a, "2"), (b, "3")])
        entries = self.api.read(f"kv/{self.name}?recurse")
        self.assertEqual([(entry["Key"], entry["Flags"]) for entry in entries], [(a, 9), (b, 0)])
        self.assertEqual(entries[0]["ModifyIndex"], entries[1]["ModifyIndex"])

    def test_a_failure_reports_every_failed_operation_and_writes_nothing(self):
        key, new = f"{self.name}/a", f"{self.name}/new"
        self.api.write(f"kv/{key}", "1")
        stale = self.api.entry(key)["ModifyIndex"] + 1
        response = self.api.put("txn", [operation("set", new, "1"), operation("cas", key, "2", Index=stale), operation("get", key + "x"),
                                        operation("check-index", key, Index=stale), operation("check-not-exists", key),
                                        operation("delete-cas", key, Index=stale)])
        self.assert_error(response, 409, "index is stale")
        result = json.loads(response.body)
        self.assertEqual((result["Results"], [error["OpIndex"] for error in result["Errors"]]), (None, [1, 2, 3, 4, 5]))
        self.assertEqual([self.api.value(key), self.api.entry(new)], ["1", None])

    def test_a_transaction_locks_unlocks_and_deletes(self):
        key, session = self.name, self.api.session()
        self.api.write("txn", [operation("lock", key, "1", Session=session), operation("check-session", key, Session=session)])
        self.assert_fields(self.api.entry(key), Session=session, LockIndex=1)
        for verb in ("lock", "unlock", "check-session"):
            self.assert_error(self.api.put("txn", [operation(verb, key, Session=self.api.session())]), 409)
        index = self.api.write("txn", [operation("unlock", key, "2", Session=session)])["Results"][0]["KV"]["ModifyIndex"]
        self.assert_fields(self.api.entry(key), Session=None, ModifyIndex=index)
        self.api.write("txn", [operation("check-index", key, Index=index), operation("delete-cas", key, Index=index),
                               operation("delete", key)])
        self.assertIsNone(self.api.entry(key))

    def test_the_error_for_a_large_value_makes_terraform_split_its_state(self):
        value = "x" * 1_600_000
        self.assert_error(self.api.put(f"kv/{self.name}", value), 413, "too large")
        self.assert_error(self.api.put("txn", [operation("set", self.name, value)]), 413, "too large")
        # A much larger request is rejected by its header, before the body is sent.
        self.assert_error(self.api.with_headers({"Content-Length": str(100 << 20)}).put("txn"), 413, "too large")

    def test_too_many_operations_are_rejected(self):
        operations = [operation("set", f"{self.name}/{number}", "1") for number in range(129)]
        self.assert_error(self.api.put("txn", operations), 413)
        self.assertEqual(len(self.api.write("txn", operations[:64])["Results"]), 64)

    @holdfast_only
    def test_get_or_empty_accepts_a_missing_key(self):
        step, = self.api.write("txn", [operation("get-or-empty", self.name)])["Results"]
        self.assert_fields(step["KV"], Key=self.name, Value=None)


class Sessions(Contract):
    def info(self, session):
        return self.api.read(f"session/info/{session}")

    def acquire(self, session, value="held"):
        return self.api.write(f"kv/{self.name}", value, acquire=session)

    def test_a_session_has_defaults_and_is_listed_until_it_is_destroyed(self):
        session, node = self.api.write("session/create")["ID"], self.api.node_name()
        self.assertEqual(str(uuid.UUID(session)), session)
        entry, = self.info(session)
        self.assert_fields(entry, ID=session, Name="", Node=node, TTL="", Behavior="release", LockDelay=15 * 10**9,
                           NodeChecks=["serfHealth"])
        for path in ("session/list", f"session/node/{node}"):
            self.assertIn(entry, self.api.read(path))
        self.assertEqual(self.api.write(f"session/renew/{session}"), [entry])
        self.assertEqual([self.api.write(f"session/destroy/{session}") for _ in range(2)], [True, True])
        self.assertEqual(self.info(session), [])
        self.assert_error(self.api.put(f"session/renew/{session}"), 404)
        response = self.api.put(f"kv/{self.name}", acquire=session)
        self.assertEqual(response.status, 500)
        self.assertRegex(response.text, "^invalid session")

    def test_fields_are_read_in_any_letter_case_and_durations_in_any_form(self):
        for delay, nanoseconds in (("0.001s", 10**6), ("1m30s", 90 * 10**9), (5, 5 * 10**9), (2 * 10**9, 2 * 10**9)):
            session = self.api.session(name="mine", ttl="15.0s", lockdelay=delay, BEHAVIOR="delete", checks=[], unknown=1)
            self.assert_fields(self.info(session)[0], Name="mine", TTL="15.0s", LockDelay=nanoseconds, Behavior="delete")
            self.api.write(f"session/destroy/{session}")

    def test_invalid_sessions_are_rejected(self):
        for ttl in ("9s", "25h"):
            self.assert_error(self.api.put("session/create", {"TTL": ttl}), 500, "Invalid Session TTL")
        self.assert_error(self.api.put("session/create", {"Node": self.name}), 500, "Missing node registration")
        self.assert_error(self.api.put("session/create", {"Checks": [self.name]}), 500)
        self.assert_error(self.api.get("session/info/not-a-uuid"), 500)

    def test_one_session_holds_a_key_until_it_releases_the_key(self):
        first, second, path = self.api.session(), self.api.session(), f"kv/{self.name}"
        self.assertEqual([self.acquire(first), self.acquire(second), self.acquire(first, "again")], [True, False, True])
        self.assert_fields(self.api.entry(self.name), Session=first, LockIndex=1)
        self.assertEqual([self.api.write(path, release=second), self.api.write(path, release=first)], [False, True])
        self.assertNotIn("Session", self.api.entry(self.name))
        self.assertTrue(self.acquire(second), "a release has no lock delay")
        self.assert_fields(self.api.entry(self.name), Session=second, LockIndex=2)

    def test_a_plain_put_keeps_the_holder_and_a_delete_ends_the_lock(self):
        first, second = self.api.session(), self.api.session()
        self.acquire(first)
        self.api.write(f"kv/{self.name}", "plain")
        self.assertEqual((self.api.entry(self.name)["Session"], self.api.value(self.name)), (first, "plain"))
        self.api.delete(f"kv/{self.name}")
        self.assertTrue(self.acquire(second))

    def test_a_destroyed_session_releases_or_deletes_all_keys_at_one_index(self):
        for behavior in ("release", "delete"):
            session, prefix = self.api.session(Behavior=behavior), f"kv/{self.name}/{behavior}/"
            for key in "ab":
                self.api.write(prefix + key, key, acquire=session)
            keys, _ = self.wakes([prefix + "?recurse", f"session/info/{session}"], lambda: self.api.write(f"session/destroy/{session}"))
            if behavior == "delete":
                self.assertEqual(keys.status, 404)
            else:
                self.assertEqual([(decoded(entry), entry.get("Session"), entry["ModifyIndex"]) for entry in keys.json],
                                 [(key, None, keys.index) for key in "ab"])

    def test_the_lock_delay_outlives_a_deleted_key_and_then_ends(self):
        successor = self.api.session()
        for delay, seconds in (("0s", 0), ("1s", 1), ("60s", 60)):
            self.name += "x"
            session = self.api.session(LockDelay=delay, Behavior="delete")
            self.acquire(session)
            start = time.monotonic()
            self.api.write(f"session/destroy/{session}")
            if seconds == 1:
                eventually(lambda: self.acquire(successor), "the lock delay ends")
                self.assertGreater(time.monotonic() - start, 0.9)
            else:
                self.assertEqual(self.acquire(successor), seconds == 0)

    def test_a_session_ends_when_its_check_fails_or_is_removed(self):
        for path in ("agent/check/fail", "agent/check/deregister"):
            self.name += "x"
            self.api.write("agent/check/register", {"Name": self.name, "TTL": "10m", "Status": "passing"})
            self.addCleanup(self.api.put, f"agent/check/deregister/{self.name}")
            session = self.api.session(Checks=[self.name])
            self.acquire(session)
            key, = self.wakes([f"kv/{self.name}"], lambda: self.api.write(f"{path}/{self.name}"))
            self.assertEqual((key.json[0].get("Session"), self.info(session)), (None, []))
            self.assert_error(self.api.put("session/create", {"Checks": [self.name]}), 500)

    def test_a_session_ends_with_the_service_of_its_check(self):
        self.api.register(self.name, Check={"TTL": "10m", "Status": "passing"})
        session = self.api.session(ServiceChecks=[{"ID": f"service:{self.name}"}])
        self.wakes([f"session/info/{session}"], lambda: self.api.deregister(self.name))
        self.assertEqual(self.info(session), [])


class RequestsThroughFollower(Requests):
    role = "follower"


class KeysThroughFollower(Keys):
    role = "follower"


class TransactionsThroughFollower(Transactions):
    role = "follower"


class SessionsThroughFollower(Sessions):
    role = "follower"


class TtlExpiry(unittest.TestCase):
    def test_a_session_expires_twice_its_ttl_after_the_last_renewal(self):
        for role, expiry in EXPIRIES.items():
            seconds = expiry.result()
            self.assertTrue(19.5 < seconds < 20 + PATIENCE, f"{seconds} s at the {role}")


if __name__ == "__main__":
    unittest.main()
