"""`holdfast events` explains why an instance, a lock, a key or the cluster's leader has gone."""
import json
import re
import signal
import unittest
import urllib.request

from cluster import PATIENCE, Cluster, eventually
from events_test import await_event, events, fields
from single_node import SingleNode
from with_users import WithUsers, request


def post(cluster, method, **body):
    with request(cluster.endpoint("n1"), "/v1/" + method, body) as response:
        return json.load(response)


def get(cluster, member, path):
    with urllib.request.urlopen(f"http://{cluster.endpoint(member)}{path}", timeout=PATIENCE) as response:
        return response.read().decode()


class Programs(SingleNode):
    def register_words(self, service, instance, script):
        return "register", service, "--id", instance, "--address", self.cluster.endpoints, "--no-wait", "--", "sh", "-c", script

    def last(self, *words):
        return fields(events(self.cluster, *words), "type", "cause", "reason")[-1]

    def losses(self):
        return {loss["service"] for loss in post(self.cluster, "events/losses")["services"]}

    def test_a_crash_is_a_loss_until_a_replacement_is_healthy(self):
        for service, script, cause, reason in (("killed", "kill -KILL $$", "failed", "killed by SIGKILL"),
                                               ("exited", "exit 3", "failed", "exit status 3"), ("done", "exit 0", "request", ""),
                                               ("stopped", "kill -TERM $$", "request", "ended by SIGTERM")):
            self.run_cli(*self.register_words(service, "a", script))
            self.assertEqual(self.last("--service", service), ("instance_deregistered", cause, reason))
        self.assertEqual(self.losses(), {"killed", "exited"})
        self.assertRegex(self.run_cli("events", "--service", "killed", text=True).out.decode(), r"failed +- +\S+; killed by SIGKILL\n$")
        self.ok("register", "killed", "--id", "b", "--address", "10.0.0.1:80", "--no-lease")
        self.ok("deregister", "exited", "a")
        self.assertEqual(self.losses(), set())

    def test_a_job_that_fails_is_reported_unless_it_was_asked_to_stop(self):
        self.assertEqual(self.run_cli("lock", "job", "--", "sh", "-c", "exit 3").status, 3)
        self.assertEqual(self.last("--lock", "job"), ("lock_released", "failed", "exit status 3"))
        [past] = self.ok("locks", "job", "--past")["past"]
        self.assertEqual((past["ending"], past["reason"]), ("released", {"kind": "failed", "text": "exit status 3"}))
        self.assertEqual(self.run_cli("lock", "job", "--", "/nonexistent").status, 127)
        self.assertEqual(self.last("--lock", "job"), ("lock_released", "failed", "the command could not be started"))
        self.run_cli("elect", "vote", "me", "--", "sh", "-c", "kill -SEGV $$")
        self.assertEqual(self.last("--lock", "vote"), ("leader_resigned", "failed", "killed by SIGSEGV"))

        for handler, cause, reason in (("exit 1", "request", "stopped on request"), ("kill -ABRT $$", "failed", "killed by SIGABRT")):
            script = f"trap '{handler}' TERM; echo ready; while :; do sleep 0.1; done"
            leader = self.spawn("elect", "vote", "me", "--", "sh", "-c", script, options=())
            self.assertEqual(leader.line().strip(), "ready")
            leader.send(signal.SIGTERM)
            leader.end()
            self.assertEqual(self.last("--lock", "vote"), ("leader_resigned", cause, reason))

    def test_a_busy_writer_has_one_row_among_several_incidents(self):
        for _ in range(3):
            self.ok("put", *(word for number in range(40) for word in (f"busy/{number}", "v")))
            self.run_cli("lock", "between", "--", "false")
        table = self.run_cli("events", "--since", "1h", text=True).out.decode()
        self.assertEqual(re.findall(r"busy/\S+.* (\d+ changes of \d+ keys)", table), ["120 changes of 40 keys"])

    def test_a_long_reason_is_cut_between_two_characters(self):
        lease = post(self.cluster, "leases/grant", ttlMs=600_000)["lease"]
        token = post(self.cluster, "locks/acquire", acquire={"lock": "long", "lease": lease})["token"]
        post(self.cluster, "locks/release", lock="long", token=token, reason={"kind": "failed", "text": "✗" * 100_000})
        self.assertEqual(self.last("--lock", "long"), ("lock_released", "failed", "✗" * 66))

    def test_the_deletion_of_a_leased_key_has_its_cause(self):
        leases = {name: post(self.cluster, "leases/grant", ttlMs=600_000)["lease"] for name in ("revoked", "deleted")}
        for name, lease in leases.items():
            post(self.cluster, "config/put", put={"key": "leased/" + name, "value": "v", "lease": lease})
        post(self.cluster, "leases/revoke", lease=leases["revoked"])
        self.ok("del", "leased/deleted")
        short = post(self.cluster, "leases/grant", ttlMs=2000)["lease"]
        post(self.cluster, "config/put", put={"key": "leased/expired", "value": "v", "lease": short})
        await_event(self.cluster, "key_deleted", "--prefix", "leased/expired")

        def causes():
            return {event["key"]: event["cause"] for event in events(self.cluster, "--prefix", "leased/") if event["type"] == "key_deleted"}
        expected = {"leased/revoked": "lease_revoked", "leased/deleted": "request", "leased/expired": "lease_expired"}
        self.assertEqual(causes(), expected)
        self.cluster.kill("n1", signal.SIGTERM)
        self.cluster.start("n1")
        self.cluster.await_ready("n1")
        self.assertEqual(causes(), expected)

    def test_the_member_keeps_the_traffic_for_the_charts(self):
        def traffic():
            self.ok("put", "traffic", "v")
            found = json.loads(get(self.cluster, "n1", "/metrics/traffic"))
            return found if any(found["requests"]) else None
        found = eventually(traffic, "the history has requests")
        self.assertEqual(len({len(column) for column in found.values()}), 1)
        busy = found["requests"].index(max(found["requests"]))
        self.assertTrue(0 < found["medianMs"][busy] <= found["p99Ms"][busy] and found["commits"][busy] > 0, found)


class Policies(unittest.TestCase):
    def test_users_see_only_the_changes_that_concern_them(self):
        with WithUsers(members=1) as cluster:
            for team in ("shop", "bank"):
                cluster.add_user(team, f"read,write keys:{team}/")
            cluster.enable()
            for team in ("shop", "bank"):
                cluster.ok("quota", "set", team, f"keys:{team}/", "--memory", "1MiB")
                cluster.ok("rule", "set", f"keys:{team}/", "--type", "int")
            seen = fields(cluster.ok_as(cluster.issue("shop"), "events", "--kind", "policy")["events"], "type", "name", "detail")
            self.assertLessEqual({("user_changed", "shop", "added"), ("role_changed", "shop", "granted read,write keys:shop/"),
                                  ("auth_changed", "", "on"), ("quota_changed", "shop", "limit 1 MiB for keys:shop/"),
                                  ("rule_changed", "keys:shop/", "int")}, set(seen))
            self.assertNotRegex(str(seen), "bank|root")
            everything = events(cluster, "--kind", "policy")
            self.assertEqual(fields(everything[-1:], "type", "name", "user"), [("rule_changed", "keys:bank/", "root")])
            cluster.check_no_secret(json.dumps(everything).encode(), "the events")


class Leaders(unittest.TestCase):
    def await_reason(self, cluster, event_type, pattern):
        """A loaded machine can cause further elections, so any event may match."""
        def find():
            running = ",".join(cluster.endpoint(name) for name in cluster.names if name not in self.down)
            done = cluster.run("events", "--kind", "cluster", endpoints=running)
            listed = done.json["events"] if done.status == 0 else []
            return next((event for event in listed
                         if event["type"] == event_type and re.search(pattern, f"{event['name']}: {event['reason']}")), None)
        return eventually(find, f"{event_type} matches {pattern}")

    def test_a_transfer_a_shutdown_and_a_crash_differ(self):
        self.down = set()
        with Cluster(3) as cluster:
            first = cluster.leader()
            second = next(name for name in cluster.names if name != first)
            cluster.ok("leader", "transfer", second)
            event = self.await_reason(cluster, "cluster_leader_elected", f"{second}: {first} transferred the leadership on request")
            self.assertEqual(event["cause"], "operator")

            for number, reason in ((signal.SIGTERM, "because it was shutting down"), (signal.SIGKILL, "no leader for about")):
                leader = cluster.leader()
                self.down = {leader}
                cluster.kill(leader, number)
                self.await_reason(cluster, "cluster_leader_elected", reason)
                self.await_reason(cluster, "member_unreachable", f"^{leader}: ")
                cluster.start(leader)
                self.down = set()
                self.assertRegex(self.await_reason(cluster, "member_returned", f"^{leader}: ")["detail"], r"^after \d")

    def test_a_job_that_an_outage_ends_has_lost_its_lock(self):
        self.down = set()
        with Cluster(3) as cluster:
            job = cluster.spawn("--timeout", "30s", "lock", "nightly", "--ttl", "6s", "--", "sleep", "600")
            job.json()
            leader = cluster.leader()
            followers = [name for name in cluster.names if name != leader]
            for name in followers:
                cluster.kill(name, signal.SIGSTOP)
            self.assertEqual(job.end(), 1)
            cluster.await_log(leader, "warn event=quorum_lost")
            for name in followers:
                cluster.kill(name, signal.SIGCONT)
            self.await_reason(cluster, "cluster_leader_elected", "lost its quorum; no leader for about")
            [event] = await_event(cluster, "lock_lost", "--lock", "nightly")
            self.assertEqual(event["cause"], "lost_contact")
            self.assertEqual(cluster.ok("locks", "nightly", "--past")["past"][0]["ending"], "lost")
            eventually(lambda: any("\nholdfast_locks_lost_total 1\n" in get(cluster, name, "/metrics") for name in cluster.names),
                       "the loss is counted")
            cluster.await_log(leader, "event=quorum_restored")
