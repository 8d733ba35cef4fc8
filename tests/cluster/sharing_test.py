"""One team leaks a resource, and another team keeps working."""
import contextlib
import http.client
import json
import unittest

import bulk
from cluster import PATIENCE, eventually
from with_users import WithUsers, basic, bearer, password_of


class Shared(WithUsers):
    """The team "batch" leaks, and the team "shop" must not notice."""

    def add_teams(self):
        for team in ("batch", "shop"):
            self.add_user(team, f"read,write keys:{team}/ locks:{team}/ services:{team}-")
        self.enable()
        self.tokens = {team: self.issue(team) for team in ("batch", "shop")}

    def conditions(self):
        return {condition["name"] for member in self.run("status").json["members"] for condition in member["conditions"]}


class Sharing(unittest.TestCase):
    def start(self, *options, members=1):
        self.cluster = self.enterContext(Shared(members=members, options=options))
        self.cluster.add_teams()

    def dial(self, member="n1"):
        return self.enterContext(contextlib.closing(http.client.HTTPConnection(self.cluster.endpoint(member), timeout=PATIENCE)))

    def send(self, team, method, link=None, **body):
        link = link or self.dial()
        link.request("POST", "/v1/" + method, json.dumps(body), {"Authorization": bearer(self.cluster.tokens[team])})
        return self.enterContext(link.getresponse())

    def ask(self, team, method, link=None, **body):
        if link:
            return json.load(self.send(team, method, link, **body))
        return self.cluster.post(method, body, bearer(self.cluster.tokens[team]))[1]

    def watch(self, team, count, member="n1"):
        """Returns the codes of the watches that were rejected."""
        watches = [{"id": str(number), "keys": {"range": {"key": f"{team}/{number}"}}} for number in range(count)]
        stream, rejected = self.send(team, "streams/watch", self.dial(member), watches=watches), []
        while count:
            line = stream.readline()
            self.assertTrue(line, "the stream has ended")
            count -= line in (b"event: watching\n", b"event: ended\n")
            if line == b"event: ended\n":
                rejected.append(json.loads(stream.readline().removeprefix(b"data: "))["error"]["code"])
        return rejected

    def accounts(self):
        return self.cluster.post("cluster/clients", {}, basic("root"))[1]["accounts"]

    def await_condition(self, name):
        eventually(lambda: name in self.cluster.conditions(), f"status shows {name}")

    def test_leaked_watches_leave_room_for_another_team(self):
        self.start("--max-memory", "64MiB")
        rejected = next(filter(None, (self.watch("batch", 1000) for _ in range(20))))
        self.assertEqual(set(rejected), {"overloaded"})
        self.assertEqual(self.watch("shop", 100), [])
        self.await_condition("many_watches")
        self.assertEqual((self.accounts()[0]["user"], self.accounts()[0]["resource"]), ("batch", "watches"))

    def test_only_idle_connections_of_the_largest_account_are_closed(self):
        self.start("--max-connections", "100")
        other, renewing = self.dial(), self.dial()
        self.ask("shop", "config/put", other, put={"key": "shop/a", "value": "1"})
        lease = self.ask("batch", "leases/grant", renewing, ttlMs=600_000)["lease"]
        self.ask("batch", "leases/keepAlive", renewing, leases=[lease])
        stream = self.send("batch", "config/watch", range={"key": "batch/a"})
        for _ in range(86):
            self.ask("batch", "config/get", self.dial(), get={"range": {"key": "batch/a"}})
        self.cluster.await_log("n1", "event=idle_connections_closed account=batch")
        # http.client does not reconnect, so these requests fail on a closed connection.
        self.assertEqual(self.ask("batch", "leases/keepAlive", renewing, leases=[lease])["ended"], [])
        self.assertIn("revision", self.ask("shop", "config/put", other, put={"key": "shop/a", "value": "2"}))
        self.ask("batch", "config/put", put={"key": "batch/a", "value": "still watched"})
        self.assertTrue(any(b"still watched" in line for line in stream))

    def test_rejected_connections_that_stay_open_block_no_other_team(self):
        self.start("--max-connections", "200")
        for _ in range(260):
            link = self.enterContext(bulk.connect(self.cluster.endpoint("n1")))
            link.sendall(bulk.request_bytes("config/watch", {"range": {"key": "batch/a"}}, bearer(self.cluster.tokens["batch"])))
            if link.recv(12) != b"HTTP/1.1 200":
                eventually(lambda: self.is_reset(link), "the member frees the rejected connection", 2)
        self.assertIn("revision", self.ask("shop", "config/put", put={"key": "shop/a", "value": "1"}))

    @staticmethod
    def is_reset(link):
        try:
            link.sendall(b"\n")
        except OSError:
            return True
        return False

    def test_a_revocation_ends_a_blocking_query(self):
        self.start()
        revision = self.cluster.ok("put", "batch/a", "1")["revision"]
        link = self.dial()
        link.request("GET", f"/v1/kv/batch/a?index={revision}&wait=10m", None, {"Authorization": bearer(self.cluster.tokens["batch"])})
        eventually(lambda: any(row["user"] == "batch" for row in self.accounts()), "the query has arrived")
        self.cluster.ok("user", "token", "batch", "--revoke")
        self.assertEqual(self.enterContext(link.getresponse()).status, 403)

    def test_consuls_checks_count_toward_the_quota_of_their_service(self):
        self.start()

        def register(node):
            checks = [{"CheckID": str(number), "Name": "check", "ServiceID": "web"} for number in range(60)]
            link = self.dial()
            link.request("PUT", "/v1/catalog/register", json.dumps(
                {"Node": node, "Address": "127.0.0.1", "Service": {"ID": "web", "Service": "batch-web"}, "Checks": checks}),
                {"Authorization": bearer(self.cluster.tokens["batch"])})
            return self.enterContext(link.getresponse()).read()

        def used_bytes():
            return self.cluster.ok("quota", "list")["quotas"][0]["used_bytes"]
        self.assertEqual(register("first").strip(), b"true")
        self.cluster.ok("quota", "set", "batch", "services:batch-", "--memory", "200KiB")
        scanned = used_bytes()
        self.assertGreater(scanned, 60 * 2000)
        register("other")
        self.assertEqual(used_bytes(), 2 * scanned)
        register("third")
        self.assertIn(b"quota", register("final"))
        self.assertEqual(self.cluster.ok("usage")["services"]["bytes"], used_bytes())

    def test_leaked_leases_leave_room_and_are_revoked_by_owner(self):
        self.start("--max-memory", "64MiB")
        used = self.ask("batch", "leases/grant", ttlMs=3_600_000)["lease"]
        self.ask("batch", "locks/acquire", acquire={"lock": "batch/held", "lease": used})
        grant = bulk.request_bytes("leases/grant", {"ttlMs": 3_600_000}, bearer(self.cluster.tokens["batch"]))
        eventually(lambda: b"disk_full" in bulk.pipeline(self.cluster.endpoint("n1"), [grant] * 5000), "new leases are rejected", 60)
        lease = self.ask("shop", "leases/grant", ttlMs=3_600_000)["lease"]
        self.assertIn("token", self.ask("shop", "locks/acquire", acquire={"lock": "shop/job", "lease": lease}))
        self.assertEqual(self.cluster.post("auth/logIn", {"user": "batch", "password": password_of("batch")})[0], 200)
        self.assertEqual(self.accounts()[0]["user"], "batch")
        self.cluster.ok("lease", "revoke", "--owner", "batch")
        self.assertEqual(self.ask("batch", "leases/keepAlive", leases=[used])["ended"], [])
        self.assertIn("lease", self.ask("batch", "leases/grant", ttlMs=3_600_000))

    def test_the_report_and_a_quota_cover_all_members(self):
        self.start(members=3)
        for member in self.cluster.names:
            eventually(lambda: "error" not in self.ask("batch", "config/get", self.dial(member), get={"range": {"key": "batch/a"}}),
                       "the member knows the token")
            self.watch("batch", 10, member)
        self.assertEqual([int(row["watches"]) for row in self.accounts() if row["user"] == "batch"], [30])
        self.cluster.ok("quota", "set", "batch", "keys:batch/", "--memory", "100KiB")
        self.cluster.ok("put", "batch/large", "v" * 90_000)
        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()  # The election must not use up the timeout of the next command.
        self.assertIn('quota "batch"', self.cluster.run_as("batch", "put", "batch/more", "v" * 90_000).err.decode())
        self.cluster.ok_as("shop", "put", "shop/more", "v" * 90_000)
        self.assertEqual(len(self.cluster.ok("top")["missing"]), 1)

    def test_a_revocation_ends_a_watch_whose_token_has_already_ended(self):
        self.start()
        stream = self.send("batch", "config/watch", range={"key": "batch/secret"})
        self.cluster.ok("user", "passwd", "batch", "--password-file", self.cluster.file("new", "another password\n"))
        self.await_condition("ended_credentials")
        self.cluster.ok("put", "batch/secret", "old secret")
        self.assertTrue(any(b"old secret" in line for line in stream))
        self.cluster.ok("user", "token", "batch", "--revoke")
        self.cluster.ok("put", "batch/secret", "new secret")
        rest = stream.read()
        self.assertIn(b"invalid_token", rest)
        self.assertNotIn(b"new secret", rest)

    def test_a_writer_that_erases_the_history_is_reported(self):
        self.start("--history-size", "1MiB")
        self.assertNotIn("short_history", self.cluster.conditions())
        # The second write exceeds the limit, so the compaction leaves an empty history.
        revision = [self.ask("batch", "config/put", put={"key": "batch/large", "value": "v" * 400_000}) for _ in range(2)][0]["revision"]
        eventually(lambda: "error" in self.ask("batch", "config/get", get={"range": {"key": "batch/large"}, "revision": revision}),
                   "the history is compacted")
        self.await_condition("short_history")


if __name__ == "__main__":
    unittest.main()
