"""The commands for clusters that several teams share: top, quotas, and the cleanup of leases, runs and tokens."""
import concurrent.futures
import time
import unittest

from cluster import eventually
from with_users import WithUsers, bearer


class WithTeams(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = WithUsers(members=1)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.enable()

    def team(self, name):
        """Adds a user with its own keys and locks. Returns: the file of a token."""
        self.cluster.add_user(name, f"read,write keys:{name}/ locks:{name}/")
        return self.cluster.issue(name)

    def text(self, *words):
        done = self.cluster.run(*words, text=True)
        self.assertEqual(done.status, 0, done)
        return done.out.decode()

    def watch(self, who, key):
        watch = self.cluster.watch_as(who, key)
        self.addCleanup(watch.close)
        return watch


class Top(WithTeams):
    def test_a_user_is_shown_with_its_address_and_watch(self):
        self.watch(self.team("ana"), "ana/x")
        report = self.cluster.ok("top", "ana")
        self.assertEqual([(row["user"], row["address"], row["watches"]) for row in report["accounts"]], [("ana", "", 1)])
        self.assertEqual([(row["user"], row["address"]) for row in report["addresses"]], [("ana", "127.0.0.1")])
        self.assertEqual(list(report["tokens"][0]), ["id", "user", "address", "last_used", "expires", "ended", "expiring"])
        self.assertRegex(self.text("top"), r"^ACCOUNT +LOAD +RESOURCE (.|\n)*\nana +[\d.]+% +\w+ ")
        self.assertNotIn("127.0.0.1", self.text("top", "ana"))
        self.assertRegex(self.text("top", "--addresses"), r"(?m)^ana +127\.0\.0\.1 ")
        self.assertEqual(len(self.cluster.ok("top", "--limit", "1")["accounts"]), 1)

    def test_an_ordinary_user_sees_only_itself(self):
        self.team("bob")
        self.assertEqual([row["user"] for row in self.cluster.ok_as("bob", "top")["accounts"]], ["bob"])

    def test_a_prefix_is_quoted(self):
        def is_listed():
            self.cluster.post("config/put", {"put": {"key": "\x1b[2J/x", "value": "1"}}, bearer(token))
            return '"\\x1b[2J/' in self.text("top", "eve")
        self.cluster.add_user("eve", "write keys:")
        token = self.cluster.issue("eve")
        eventually(is_listed, "a request is sampled")


class Quotas(WithTeams):
    def test_a_quota_rejects_writes_until_it_only_warns_or_is_removed(self):
        cluster = self.cluster
        scopes = ["keys:shop/", "services:shop-", "locks:shop/"]
        self.assertEqual(self.text("quota", "set", "shop", *scopes, "--memory", "64KiB"), "quota shop set\n")
        cluster.ok("put", "shop/a", "x" * 60_000)
        quota, = cluster.ok("quota", "list")["quotas"]
        self.assertEqual((sorted(quota["scopes"]), quota["bytes"], quota["warn"]), (sorted(scopes), 65536, False))
        self.assertGreater(quota["used_bytes"], 40_000)
        self.assertRegex(self.text("quota", "list"), r"(?m)^shop +[\d.]+ KiB +64 KiB +6\d% +enforce +keys:shop/ ")
        rejected = cluster.run("put", "shop/b", "x" * 60_000)
        self.assertEqual(rejected.status, 3, rejected)
        self.assertIn(b'"shop"', rejected.err)

        cluster.ok("quota", "set", "shop", "keys:shop/", "--memory", "0.05MB", "--warn")
        quota, = cluster.ok("quota", "list")["quotas"]
        self.assertEqual((quota["bytes"], quota["warn"]), (50_000, True))
        cluster.ok("put", "shop/b", "x" * 60_000)
        self.assertEqual(self.text("quota", "remove", "shop"), "quota shop removed\n")
        self.assertEqual(cluster.run("quota", "remove", "shop").status, 1)


class Leases(WithTeams):
    def leases_of(self, owner):
        return [lease["lease"] for lease in self.cluster.ok("lease", "list", "--owner", owner)["leases"]]

    def test_only_the_empty_leases_of_the_owner_are_revoked_without_force(self):
        cluster = self.cluster
        ana, bob = self.team("ana"), self.team("bob")
        with concurrent.futures.ThreadPoolExecutor(16) as pool:  # more leases than one batch
            grants = pool.map(lambda _: cluster.post("leases/grant", {"ttlMs": 3_600_000}, bearer(ana))[0], range(1001))
            self.assertEqual(set(grants), {200})
        used, other = (cluster.ok_as(who, "lease", "grant", "1h")["lease"] for who in (ana, bob))
        cluster.ok_as(ana, "put", "ana/x", "1", "--lease", used)
        self.assertRegex(self.text("lease", "list"), rf"(?m)^{other} .* bob$")

        expected = {"owner": "ana", "revoked": 1001, "in_use": 1, "last_expiry_ms": None}
        self.assertEqual(cluster.ok("lease", "revoke", "--owner", "ana", "--dry-run"), {**expected, "dry_run": True})
        self.assertEqual(cluster.ok_as(ana, "lease", "revoke", "--owner", "ana"), {**expected, "dry_run": False})
        self.assertEqual((self.leases_of("ana"), self.leases_of("bob"), self.leases_of("(none)")), ([used], [other], []))
        cluster.ok_as(ana, "lease", "keep-alive", used, "--once")

        self.assertRegex(self.text("lease", "revoke", "--owner", "ana", "--force"),
                         "1 lease in use: renewals are now refused, and the last lease expires in (59|60)m")
        self.assertEqual(cluster.run_as(ana, "lease", "keep-alive", used, "--once").status, 1)
        self.assertEqual(cluster.ok("get", "ana/x")["count"], 1)

    def test_the_removal_of_a_user_points_to_its_leases(self):
        cluster = self.cluster
        cluster.ok_as(self.team("gone"), "lease", "grant", "1h")
        self.assertIn(b"1 lease; to clean up, run holdfast lease revoke", cluster.run("user", "remove", "gone").err)
        self.assertEqual(self.text("lease", "revoke", "--owner", "(removed users)"), "1 empty lease revoked\n")
        self.team("idle")
        self.assertEqual(cluster.run("user", "remove", "idle").err, b"")


class Runs(WithTeams):
    def run_once(self, lock, *words):
        return self.cluster.run("lock", lock, "--once", "monday", *words, "--", "true").status

    def test_a_forgotten_run_runs_again(self):
        cluster = self.cluster
        self.assertEqual([self.run_once("shop/a"), self.run_once("shop/a"), self.run_once("bank/a", "--keep", "2h")], [0, 1, 0])
        self.assertRegex(self.text("runs"), r"^LOCK +RUN +OWNER +AGE +LEFT\nbank/a +monday .* (119m|2h)\nshop/a +monday .* (29|30)d\n$")
        self.assertEqual([run["lock"] for run in cluster.ok("runs", "shop/")["runs"]], ["shop/a"])
        self.assertEqual(cluster.ok("runs", "--", "forget"), {"runs": []})
        self.assertRegex(self.text("usage"), r"(?m)^MEMORY +RUNS +LOCK\n.* 2 +\(total\)$")

        self.assertEqual(cluster.ok("runs", "forget", "shop/", "--older-than", "1h"), {"forgotten": 0})
        done = cluster.run("runs", "forget", "shop/", text=True)
        self.assertEqual((done.out, done.err), (b"1 run forgotten\n", b"holdfast: forgotten runs can run again\n"))
        self.assertEqual([self.run_once("shop/a"), self.run_once("bank/a")], [0, 1])


class Instances(WithTeams):
    def test_a_prefix_removes_only_its_instances_without_a_lease(self):
        cluster = self.cluster
        for service, instance in (("shop-db", "a"), ("shop-web", "b"), ("shopping", "c")):
            cluster.ok("register", service, "--id", instance, "--address", "127.0.0.1:80", "--no-lease")
        running = cluster.spawn("register", "shop-web", "--id", "leased", "--address", "127.0.0.1:81")
        self.addCleanup(running.close)
        running.json()
        self.assertEqual(self.text("deregister", "--prefix", "shop-", "--dry-run"),
                         "shop-db/a would be deregistered\nshop-web/b would be deregistered\n")
        self.assertEqual(self.text("deregister", "--prefix", "shop-"), "shop-db/a deregistered\nshop-web/b deregistered\n")
        self.assertRegex(self.text("services"), r"^[^\n]*\nshop-web +1\b[^\n]*\nshopping +1\b[^\n]*\n$")
        for words in (("--prefix", ""), ("shop-web",), ("shop-web", "--prefix", "shop-"), ("shopping", "c", "--dry-run")):
            self.assertEqual(cluster.run("deregister", *words).status, 2, words)


class Tokens(WithTeams):
    def test_the_last_use_of_a_token_is_listed(self):
        token = self.team("ana")
        unused, = self.cluster.ok("user", "tokens", "ana")["tokens"]
        self.assertEqual((unused["last_used"], unused["address"]), (None, None))
        self.assertRegex(self.text("user", "tokens", "ana"), r"(?m) - +- +no$")
        self.cluster.ok_as(token, "put", "ana/x", "1")
        used, = self.cluster.ok("user", "tokens", "ana")["tokens"]
        self.assertEqual(used["address"], "127.0.0.1")
        self.assertAlmostEqual(used["last_used"], time.time(), delta=600)

    def test_revoking_an_ended_token_ends_its_watch(self):
        cluster = self.cluster
        token = self.team("bob")
        token_id = cluster.ok("user", "tokens", "bob")["tokens"][0]["id"]
        watch = self.watch(token, "bob/x")
        cluster.ok("user", "passwd", "bob", "--no-password")  # ends the token, but not its watch
        self.assertRegex(self.text("top"), rf"(?m)^{token_id} +bob +127\.0\.0\.1 +ended\n.*reconnects")
        self.assertEqual(cluster.run("user", "token", "bob", "--revoke-id", "0" * 16).status, 1)
        cluster.ok("user", "token", "bob", "--revoke-id", token_id)
        eventually(lambda: token_id not in self.text("top"), "the watch ends")
        cluster.ok("put", "bob/x", "secret")
        self.assertFalse(watch.has_output())

    def test_a_watch_with_a_password_resumes_after_a_revocation(self):
        self.team("eve")
        watch = self.watch("eve", "eve/x")
        self.cluster.ok("user", "token", "eve", "--revoke")
        self.cluster.ok("put", "eve/x", "next")
        self.assertEqual(watch.json()["value"], "next")


if __name__ == "__main__":
    unittest.main()
