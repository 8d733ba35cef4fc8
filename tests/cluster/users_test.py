"""Users on whole clusters: how a cluster that serves gets them, what they survive, certificates, and guessed passwords."""
import concurrent.futures
import contextlib
import pathlib
import re
import signal
import subprocess
import time
import unittest

from cluster import FIXED_LEADER, PATIENCE, eventually, free_ports
from with_users import WithUsers, basic, bearer, needs_openssl, password_of, request

SHOP = "read,write keys:shop/ services:shop- locks:shop/"
DEBUG = ("--log-level", "debug")


def check_no_secret_is_shown(cluster):
    """In logs, metrics, the members' command lines and their files."""
    for name in cluster.names:
        cluster.check_no_secret(cluster.log(name).encode(), f"the log of {name}")
        with request(cluster.endpoint(name), "/metrics") as answer:
            cluster.check_no_secret(answer.read(), f"the metrics of {name}")
        cluster.check_no_secret(pathlib.Path(f"/proc/{cluster.servers[name].pid}/cmdline").read_bytes(), "a command line")
        databases = list((cluster.dir / name).glob("*.db*"))
        assert databases, f"{name} has no databases"
        for path in databases:
            cluster.check_no_secret(path.read_bytes(), path)


class Moving(unittest.TestCase):
    def test_a_cluster_that_serves_warns_first_and_what_is_held_stays_held(self):
        with WithUsers(options=(*FIXED_LEADER, *DEBUG)) as cluster:
            cluster.add_user("ana", SHOP)
            holder = cluster.spawn("lock", "shop/deploy", "--ttl", "9s", stdin=subprocess.PIPE)
            held = holder.json()
            registered = cluster.spawn("register", "old", "--id", "a", "--address", "h:1", "--ttl", "9s").json()
            watches = {who: cluster.watch_as(who, f"shop/{who}") for who in (None, "ana")}
            claims = {who: cluster.spawn_as(who, "lock", "shop/deploy", "--", "true") for who in (None, "ana")}
            eventually(lambda: len(cluster.lock("shop/deploy")[1]) == 2, "both wait")

            cluster.enable("--warn")
            self.check_warnings(cluster)
            self.assertEqual(len(cluster.lock("shop/deploy")[1]), 2)
            for who, watch in watches.items():
                cluster.ok("put", f"shop/{who}", "warned")
                self.assertEqual(watch.json()["value"], "warned")

            cluster.ok("auth", "enable")
            for who in watches:
                cluster.ok("put", f"shop/{who}", "enabled")
            self.assertEqual(watches["ana"].json()["value"], "enabled", "it had its password before it needed it")
            for running in (watches[None], claims[None]):
                self.assertEqual((running.end(), running.process.stdout.read()), (1, b""), running.errors())
                self.assertIn("holdfast login", running.errors())
            cluster.await_renewal(held["lease"], registered["lease"])
            self.assertEqual([one["token"] for one in cluster.lock("shop/deploy")[0]], [held["token"]])
            self.assertEqual(len(cluster.ok("resolve", "old")["instances"]), 1)

            self.assertIn("did not grant lease", cluster.refusal("ana", "lease", "revoke", registered["lease"]))
            cluster.ok_as("ana", "lease", "revoke", held["lease"])
            self.assertEqual(claims["ana"].end(), 0, claims["ana"].errors())
            self.assertEqual([member["would_refuse"] for member in cluster.ok("status")["members"]], [[], [], []])
            check_no_secret_is_shown(cluster)

    def check_warnings(self, cluster):
        follower = next(name for name in cluster.names if name != cluster.leader())
        for line in ("would deny 127.0.0.1: is not authenticated, and needs .* read key:shop/None for an open watch",
                     "would deny .*: is not authenticated, and needs the permission write .* for lease"):
            silent = eventually(lambda: re.search(line, cluster.run("status", text=True).out.decode()), f"status lists {line}").string
        self.assertNotIn("would deny ana", silent)
        for who in (None, "ana"):
            cluster.ok_as(who, "put", "bank/x", "1", endpoints=cluster.endpoint(follower))
        status = cluster.run("status", text=True).out.decode()
        self.assertIn("authentication: warn", status)
        self.assertRegex(status, r"would deny 127.0.0.1: is not authenticated")
        self.assertRegex(status, r"would deny ana at 127.0.0.1: user ana lacks the permission write key:bank/x")
        for line in ("event=would_refuse .*is not authenticated", "event=would_refuse .*ana at 127.0.0.1.*key:bank/x"):
            eventually(lambda: any(re.search(line, cluster.log(name)) for name in cluster.names), f"a member logs {line}")


class Restored(WithUsers):
    def __init__(self, backup):
        super().__init__(members=1, options=("--restore", backup))


class Lasting(unittest.TestCase):
    def test_users_outlast_failover_new_members_restarts_and_a_restore(self):
        with WithUsers(options=DEBUG) as cluster:
            cluster.add_user("ana", SHOP)
            cluster.enable()
            self.check_failover(cluster)
            login, issued = cluster.log_in("ana"), cluster.issue("ana")
            self.check_new_member(cluster, login)
            check_no_secret_is_shown(cluster)

            for name, number in zip(cluster.names, (signal.SIGTERM, signal.SIGKILL) * 2):
                cluster.kill(name, number)
            for name in cluster.names:
                cluster.start(name)
            for name in cluster.names:
                cluster.await_ready(name)
            self.check_rights(cluster, "ana", login, issued)

            backup = cluster.dir / "backup"
            cluster.ok("snapshot", "save", backup)
            cluster.check_no_secret(backup.read_bytes(), "the backup")
            with Restored(backup) as restored:
                self.check_rights(restored, "ana", issued)
                self.assertEqual(restored.ok_as("root", "user", "list"), cluster.ok("user", "list"))
                self.assertIn("log in again", restored.refusal(login, "get", "shop/x"))

    def check_rights(self, cluster, *whos):
        for who in whos:
            cluster.ok_as(who, "put", "shop/x", "1")
            self.assertIn("lacks the permission", cluster.refusal(who, "get", "bank/x"))
        self.assertIn("authentication required", cluster.refusal(None, "get", "shop/x"))

    def check_failover(self, cluster):
        """The clients' tokens have ended, which they find out at the next member."""
        leader = cluster.leader()
        watch = cluster.watch_as("ana", "shop/x", endpoints=cluster.endpoint(leader))
        holder = cluster.spawn_as("ana", "lock", "shop/deploy", "--ttl", "15s", stdin=subprocess.PIPE, endpoints=cluster.endpoint(leader))
        held = holder.json()
        claim = cluster.spawn_as("ana", "lock", "shop/deploy", "--", "true")
        eventually(lambda: cluster.lock("shop/deploy")[1], "the claim is queued")
        cluster.ok("user", "token", "ana", "--revoke")
        cluster.kill(leader)
        cluster.leader()
        cluster.ok("put", "shop/x", "after")
        self.assertEqual(watch.json()["value"], "after")
        cluster.await_renewal(held["lease"])
        holder.process.stdin.close()
        self.assertEqual((holder.end(), claim.end()), (0, 0), holder.errors() + claim.errors())
        cluster.check_no_secret(cluster.log(leader).encode(), "the log")
        cluster.start(leader)
        cluster.await_ready(leader)

    def check_new_member(self, cluster, login):
        cluster.add_name("n4")
        self.assertIn("administer cluster", cluster.refusal("ana", "member", "add", "n4", cluster.peer("n4"), "--learner"))
        cluster.ok("member", "add", "n4", cluster.peer("n4"), "--learner")
        cluster.join("n4")
        cluster.await_ready("n4")
        self.assertIn("administer cluster", cluster.refusal("ana", "member", "promote", "n4"))
        cluster.promote("n4")
        get = {"get": {"range": {"key": "shop/x"}, "serializable": True}}
        for name in cluster.names:
            self.assertEqual([cluster.post("config/get", get, shown, name)[0] for shown in (bearer(login), basic("ana"), None)], [200, 200, 401])


@needs_openssl
class Joining(unittest.TestCase):
    def test_a_member_that_has_not_caught_up_never_rejects_a_valid_token(self):
        with WithUsers(members=1) as cluster:
            cluster.enable()
            token = cluster.issue("root").read_text().strip()
            cluster.add_name("n2")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner")
            cluster.join("n2")
            deadline = time.monotonic() + PATIENCE
            while time.monotonic() < deadline:  # without a pause, so that the first request precedes the catch-up
                with contextlib.suppress(OSError), request(cluster.endpoint("n2"), "/v3/kv/range", {"key": "YQ=="}, token) as answer:
                    self.assertIn(answer.status, (200, 503), answer.read())
                    if answer.status == 200:
                        return
            self.fail("the new member serves no read")


class Certificates(unittest.TestCase):
    def test_a_certificate_stands_for_a_user_by_its_common_name_or_a_listed_one(self):
        with WithUsers(tls=True) as cluster:
            cluster.add_user("ana", SHOP)
            cluster.ok("user", "add", "web", "--no-password")
            cluster.ok("user", "grant", "web", "ana")
            cluster.ok("user", "cert", "web", "uri:spiffe://shop.example/web", "dns:web.shop.example")
            self.assertEqual(cluster.enable().err, b"", "members know each other")

            def run(certs, *words, **how):
                return cluster.run_as(None, "--certs", certs, *words, **how)
            by_uri = cluster.certificate("by-uri", "URI:spiffe://shop.example/web")
            for certs, user in ((cluster.certs("ana", "client"), "ana"), (by_uri, "web"), (cluster.certificate("by-dns", "DNS:web.shop.example"), "web")):
                self.assertEqual(run(certs, "whoami").json["users"][0]["name"], user)
                for name in cluster.names:
                    self.assertEqual(run(certs, "put", "shop/x", "1", endpoints=cluster.endpoint(name)).status, 0)
                self.assertIn(f"user {user} lacks the permission".encode(), run(certs, "put", "bank/x", "1").err)
            other_kind = cluster.certificate("other-kind", "URI:web.shop.example")
            self.assertIn(b"the certificate is for other-kind, which is not a known user", run(other_kind, "get", "shop/x").err)
            self.assertEqual(run(other_kind, "auth", "status").json, {"auth": "on"})
            self.assertEqual(cluster.ok_as("root", "--certs", by_uri, "whoami")["users"][0]["name"], "root", "a password goes first")

            cluster.ok("user", "cert", "web", "uri:spiffe://shop.example/web", "--remove")
            self.assertEqual(run(by_uri, "get", "shop/x").status, 1)
            self.assertEqual(run(cluster.certs("root", "client"), "user", "passwd", "root", "--password-file", cluster.password_file("ana")).status, 0)


class Strangers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pages = f"127.0.0.1:{free_ports(1)[0]}"
        cls.cluster = cls.enterClassContext(WithUsers(members=1, options=("--pages-listen", cls.pages, *DEBUG)))
        cls.cluster.add_user("ana", SHOP)
        cls.cluster.enable()

    def test_health_and_metrics_need_no_login(self):
        for address in (self.cluster.endpoint("n1"), self.pages):
            for page in ("/health", "/livez", "/readyz", "/version", "/metrics"):
                with request(address, page) as answer:
                    self.assertEqual(answer.status, 200, (address, page))
        self.assertTrue(self.cluster.ok_as(None, "health")["healthy"])

    def test_wrong_passwords_slow_down_and_do_not_lock_out(self):
        cluster = self.cluster

        def log_in(user, password, **how):
            return cluster.post("auth/logIn", {"user": user, "password": password}, **how)
        began = time.monotonic()
        answers = [log_in("ana", password_of(f"guess {number}")) for number in range(6)]
        self.assertGreater(time.monotonic() - began, 0.25 + 0.5, "the fifth and the sixth wait")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            right = pool.submit(log_in, "ana", password_of("ana"))
            self.assertEqual(log_in("root", password_of("root"))[0], 200)
            self.assertEqual(log_in("ana", password_of("ana"), source="127.0.0.2")[0], 200)
            self.assertEqual(right.result()[0], 200)
        self.assertGreater(time.monotonic() - began, 0.25 + 0.5 + 1, "the right one waits like a guess")
        answers.append(log_in(password_of("ana"), "ana"))  # typed in each other's place
        self.assertEqual([answer for answer in answers if answer != answers[0]], [], "nothing tells whether a user exists")
        self.assertEqual(answers[0][0], 401)
        self.assertRegex(cluster.await_log("n1", "in_a_row=4"), r"event=wrong_password .*user=ana host=127.0.0.1 in_a_row=4")
        for broken in ({"user": "ana", "password": [password_of("ana")]}, {"user": "ana", "pasword": password_of("ana")}):
            self.assertEqual(cluster.post("auth/logIn", broken)[0], 400)
        check_no_secret_is_shown(cluster)


if __name__ == "__main__":
    unittest.main()
