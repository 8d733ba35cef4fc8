"""What a client experiences in a cluster that teams share: revoked credentials, the budget for watches, and quotas."""
import contextlib
import json
import os
import time

from asyncio_split import front_end_cases
from caches_test import Cached
from jwt_issuer import Issuer, Key
from python.fake_member import FakeMember
from scenario import SHORT_TTL_MS, Scenario, encoded, throughout, until
from with_users import password_of, request

REJECTED_LOGIN = "rejected the login"


class Credentials(Cached):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable()

    def setUp(self):
        super().setUp()
        self.cluster.add_user(self.name, f"read,write keys:{self.name} services:{self.name} locks:{self.name}")
        self.password_file = self.cluster.password_file(self.name)

    def connect_with_token(self):
        token_file = self.cluster.issue(self.name)
        client = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_TOKEN_FILE=token_file)
        client.call("connect")
        return client, token_file

    def revoke_tokens(self):
        self.cluster.ok("user", "token", self.name, "--revoke")

    def assert_no_secret(self, client):
        self.cluster.check_no_secret(client.log().encode(), "the log of the adapter")

    def test_a_wrong_password_is_logged_once_per_series(self):
        self.password_file.write_text(password_of("first typo"))
        client = self.connect(user=self.name, password_file=str(self.password_file))
        for series in (1, 2):
            for typo in ("second typo", "third typo"):
                client.rejected("wrong_password", "get", key=self.key)
                self.password_file.write_text(password_of(typo))
            self.assertIn(self.name, self.await_logged(client, REJECTED_LOGIN, times=series))
            self.password_file.write_text(password_of(self.name))
            until(lambda: client.outcome(client.send("get", key=self.key)) == "ok", "the login succeeds")
            self.password_file.write_text(password_of("first typo"))
            self.revoke_tokens()
        self.assert_no_secret(client)

    def test_a_jwt_is_replaced_before_it_expires(self):
        issuer = Issuer(self.cluster, self.name)
        issuer.load()
        self.cluster.ok("user", "subject", self.name, issuer.name, "web")
        padding = "x" * 2000
        self.password_file.write_text(issuer.jwt("web", padding=padding))
        client = self.connect(user=self.name, password_file=str(self.password_file))
        lock, watch = self.hold(client, ttl_ms=SHORT_TTL_MS), self.watch(client)

        def write_jwt(jwt):
            self.cluster.file("next.jwt", jwt).replace(self.password_file)

        def lasting_logins():
            tokens = self.cluster.call("auth/listTokens", user=self.name)["tokens"]
            return [token for token in tokens if int(token["expiresMs"]) / 1000 > expiry + 1]

        # The short JWT is issued only now, so that a slow start cannot use up its time.
        expiry = time.time() + 20
        write_jwt(issuer.jwt("web", exp=expiry))
        self.revoke_tokens()
        client.call("get", key=self.key)
        next_key = Key(self.cluster.dir)
        write_jwt(issuer.jwt("web", key=next_key, padding=padding))
        # Only renewals run now, and no rejection makes them log in, because they outlast their token.
        self.assertIn("unknown or retired", self.await_logged(client, REJECTED_LOGIN))
        client.call("get", key=self.key)  # The rejection has not cost the client its login.
        issuer.load(next_key)
        until(lasting_logins, "the client has logged in with the next JWT")

        until(lambda: time.time() > expiry, "the short JWT has expired")
        self.expect_revision(client, watch, self.cluster.write({self.key: "5"}), {self.key: "5"})
        self.assertTrue(client.is_safe(lock))
        client.release(lock)
        self.assert_no_secret(client)

    def test_a_rejected_login_does_not_stop_the_renewals(self):
        client = self.connect(user=self.name, password_file=str(self.password_file))
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        lease, = self.cluster.lock_leases(self.name)
        self.cluster.await_renewal(lease)
        self.cluster.ok("user", "passwd", self.name, "--password-file", self.cluster.file("changed", password_of("changed")))
        client.rejected("wrong_password", "get", key=self.key)
        throughout(SHORT_TTL_MS / 1000 + 1, lambda: client.is_safe(lock), "the lock stays safe")

    def test_a_slow_login_does_not_stop_the_renewals(self):
        client = self.connect(user=self.name, password_file=str(self.password_file))
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        self.cluster.await_renewal(*self.cluster.lock_leases(self.name))
        self.proxy.withhold_response(password_of(self.name))
        self.revoke_tokens()
        client.send("get", key=self.key)
        throughout(SHORT_TTL_MS / 1000 + 1, lambda: client.is_safe(lock), "the lock stays safe")

    def test_every_kind_of_watch_resumes_after_a_revocation(self):
        client = self.connect(user=self.name, password_file=str(self.password_file))
        (follower, resolver), watch = self.open_both(client), self.watch(client)
        observer = client.open("observe", name=self.name + "/election")
        client.event(observer, "leader")
        self.cluster.acquire(self.name)
        waiter = self.enqueue(client)
        self.await_one_stream()

        self.revoke_tokens()
        self.expect_revision(client, watch, self.cluster.write({self.key: "5"}), {self.key: "5"})
        self.await_copy(client, follower, {self.key: "5"})
        self.cluster.register(self.name, "current", tags=["v2"])
        until(lambda: client.call("pick", handle=resolver)["instance"] == "current", "the resolver has the new instance")
        self.cluster.revoke(self.cluster.lock_leases(self.name)[0])
        client.token(waiter)
        client.open("campaign", name=self.name + "/election", ttl_ms=SHORT_TTL_MS, value="elected")
        until(lambda: client.event(observer, "leader")["value"] == "elected", "the observer reports the leader")
        self.assertEqual(client.logged(REJECTED_LOGIN), [])

    def test_a_revoked_token_stops_the_data_until_its_file_is_replaced(self):
        client, token_file = self.connect_with_token()
        (follower, _), watch = self.open_both(client), self.watch(client)
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        # An ended token renews leases only on a connection that has used the token before.
        self.cluster.await_renewal(*self.cluster.lock_leases(self.name))
        self.await_one_stream()

        self.revoke_tokens()
        revision = self.cluster.write({self.key: "5"})
        self.await_logged(client, REJECTED_LOGIN)
        self.cluster.await_renewal(*self.cluster.lock_leases(self.name))
        throughout(1, lambda: self.settings_file.exists() and self.instances_file.exists(), "the cache files stay")
        self.assertEqual((client.events(watch), client.call("snapshot", handle=follower)["values"]), ([], encoded({self.key: "4"})))
        self.assertTrue(client.is_safe(lock))

        self.cluster.issue(self.name).replace(token_file)
        self.expect_revision(client, watch, revision, {self.key: "5"})
        self.await_copy(client, follower, {self.key: "5"})
        self.await_logged(client, REJECTED_LOGIN)
        self.assert_no_secret(client)

    def test_a_token_that_cannot_be_replaced_deletes_the_cache_files_only_at_a_start(self):
        token = self.cluster.issue(self.name).read_text()
        pipe = self.folder / "token"
        os.mkfifo(pipe)
        client = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_TOKEN_FILE=pipe)
        connected = client.send("connect")
        pipe.write_text(token)
        client.result(connected)
        handles = self.open_both(client)

        self.revoke_tokens()
        self.await_logged(client, REJECTED_LOGIN)
        throughout(1, lambda: self.settings_file.exists() and self.instances_file.exists(), "the cache files stay")
        for handle in handles:
            client.release(handle)
        for start in (self.follow(client), self.resolve(client)):
            client.error(start, "rejected", "invalid_token")
        until(lambda: not self.settings_file.exists() and not self.instances_file.exists(), "the cache files are deleted")
        self.await_logged(client, REJECTED_LOGIN)


class EndedWatches(Scenario):
    """A fake member ends chosen watches, and records each request for a stream."""

    def setUp(self):
        super().setUp()
        if not self.sdk.uses_http:
            self.skipTest("the fake member speaks only HTTP")
        self.member, self.rejected, self.opened = FakeMember(self), set(), []
        self.member.methods["streams/watch"] = self.serve
        self.client = self.connect(endpoints=[self.member.endpoint], discovery=False)

    def serve(self, stream):
        stream.ids = {watch["keys"]["range"]["prefix"]: watch["id"] for watch in stream.body["watches"]}
        self.opened.append((time.monotonic(), list(stream.ids)))
        stream.start_stream()
        for prefix, watch_id in stream.ids.items():
            if prefix in self.rejected:
                self.end(stream, prefix)
            else:
                stream.event("watching", id=watch_id, startRevision=1, seen={"epoch": 1, "clusterId": 1})
        self.member.streams.append(stream)
        try:
            stream.rfile.read()
        finally:
            self.member.streams.remove(stream)

    def end(self, stream, prefix):
        stream.event("ended", id=stream.ids[prefix], error={"code": "overloaded", "message": "injected by the test"})

    def open_watches(self, prefixes, total=None):
        """Returns the stream that carries all these watches, or `total` watches."""
        for prefix in prefixes:
            self.client.open("watch", prefix=prefix, **{"from": 1})
        total = total or len(prefixes)
        return until(lambda: next((one for one in list(self.member.streams) if len(one.ids) == total), None), "one stream")

    def test_rejected_watches_retry_together_with_backoff_and_leave_the_other_watch_open(self):
        rejected = [f"rejected/{number}/" for number in range(15)]
        stream = self.open_watches(["accepted/", *rejected])
        self.rejected.update(rejected)
        self.opened.clear()
        for prefix in rejected:
            self.end(stream, prefix)

        def has_paused_long():
            times = [at for at, prefixes in self.opened if rejected[0] in prefixes]
            return len(times) > 1 and times[-1] - times[-2] > 1.5
        until(has_paused_long, "the pause grows")
        self.assertEqual([prefixes for _, prefixes in self.opened if "accepted/" in prefixes], [])
        self.assertLess(len(self.opened), 45, "the watches do not share their retries")
        self.rejected.clear()
        until(lambda: len({prefix for one in list(self.member.streams) if one is not stream for prefix in one.ids}) >= len(rejected),
              "the watches are open again")

    def test_after_a_rejection_only_a_removed_watch_reopens_the_established_watches(self) -> None:
        removed = self.client.open("watch", prefix="removed/", **{"from": 1})
        self.client.open("watch", prefix="kept/", **{"from": 1})
        stream = self.open_watches(["rejected/"], total=3)
        self.rejected.add("rejected/")
        self.opened.clear()
        self.end(stream, "rejected/")
        until(lambda: self.opened, "the watch is retried")
        self.rejected.clear()
        self.open_watches([f"new/{number}/" for number in range(4)], total=5)
        self.assertIn(stream, self.member.streams)
        self.client.release(removed)
        until(lambda: any(prefixes == ["kept/"] for _, prefixes in self.opened), "the stream is reopened alone")

    def test_a_new_watch_follows_the_established_watches_in_a_request(self):
        self.assertEqual(list(self.open_watches(["old/", "new/"]).ids), ["old/", "new/"])


class SmallMembers(Scenario):
    server_options = ("--max-memory", "128MiB")

    def exhaust_budget(self, stack, member="n1"):
        """Opens watches from the client's address until the member rejects one."""
        body = {"watches": [{"id": str(number), "service": {"service": "s"}} for number in range(1000)]}
        while True:
            stream = stack.enter_context(request(self.cluster.endpoint(member), "/v1/streams/watch", body))
            results = (line for line in stream if line.startswith((b"event: watching", b"event: ended")))
            for _ in body["watches"]:
                if b"ended" in next(results):
                    self.assertEqual(json.loads(stream.readline().removeprefix(b"data:"))["error"]["code"], "overloaded")
                    return


class WatchBudget(SmallMembers):
    def test_a_watch_opens_when_the_budget_allows_it_and_a_lock_stays_held(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        with contextlib.ExitStack() as stack:
            self.exhaust_budget(stack)
            watch = client.send("watch", prefix=self.prefix)
            self.cluster.await_renewal(*self.cluster.lock_leases(self.name))
            self.assertTrue(client.is_pending(watch))
        client.result(watch)
        self.expect_revision(client, watch, client.put(self.key, "value"), {self.key: "value"})
        self.assertTrue(client.is_safe(lock))
        self.assertEqual(client.logged("cluster is unavailable"), [])


class FullMembers(SmallMembers):
    size = 3

    def test_rejected_watches_find_the_only_member_with_capacity(self) -> None:
        client = self.connect(endpoints=[self.proxy.address])
        established = self.watch(client)
        self.await_one_stream()
        with contextlib.ExitStack() as stack:
            for member in ("n1", "n2"):
                self.exhaust_budget(stack, member)
            # A small watch can fit into the remainder of a budget.
            prefix = self.prefix + "x" * 900 + "/"
            follower = client.open("follow", prefix=prefix)
            values = {prefix + "key": "1"}
            self.expect_revision(client, established, self.cluster.write(values), values)
            self.await_copy(client, follower, values)
            resolvers = [client.open("resolver", service=f"{self.name}-{number}") for number in range(4)]
            self.cluster.register(self.name + "-3", "web")
            until(lambda: client.outcome(client.send("pick", handle=resolvers[-1])) == "ok", "the resolver has the instance")
        self.assertEqual(client.logged("cluster is unavailable"), [])


class Quotas(Scenario):
    def fill_quota(self):
        scopes = [{"kind": kind, "begin": self.name, "end": self.name + "~"} for kind in ("keys", "services")]
        self.filler = {f"{self.key}/{number}": "x" * 8000 for number in range(80)}  # Exceeds the allowance for registrations too.
        self.cluster.write(self.filler)
        self.cluster.call("cluster/setQuota", name="shop", scopes=scopes, bytes=65_536)
        self.addCleanup(self.cluster.call, "cluster/removeQuota", name="shop", tolerate=["key_not_found"])

    def test_a_rejected_write_names_the_quota(self):
        client = self.connect()
        self.fill_quota()
        error = client.rejected("disk_full", "put", key=self.prefix + "new", value="00")
        if self.sdk.uses_http:  # The errors of the C++ library have no reason.
            self.assertEqual(error["reason"], "quota_exceeded")
        self.assertIn("shop", error["message"])

    def test_a_lost_registration_returns_when_the_quota_allows_it(self):
        client = self.connect()
        client.open("register", service=self.name, instance="web", address="127.0.0.1", port=8080, ttl_ms=SHORT_TTL_MS)
        self.fill_quota()
        self.cluster.revoke(self.cluster.instances(self.name)["web"]["lease"])
        self.await_logged(client, "shop")
        self.cluster.write(dict.fromkeys(self.filler))
        until(lambda: self.cluster.instances(self.name), "the instance is registered again")


class Runs(Scenario):
    def test_a_lock_and_run_once_set_the_retention_of_their_runs(self):
        client = self.connect()
        client.release(self.hold(client, once="monday", keep_ms=3_600_000))
        run = client.send("run_once", name=self.name, run="tuesday", ttl_ms=SHORT_TTL_MS, keep_ms=7_200_000)
        client.event(run, "started")
        client.call("finish", handle=run)
        client.result(run)
        runs = self.cluster.call("locks/runs", prefix=self.name)["runs"]
        self.assertEqual({one["once"]: round(int(one["remainingMs"]) / 3_600_000) for one in runs}, {"monday": 1, "tuesday": 2})

    def test_an_invalid_retention_is_rejected(self):
        client = self.connect()
        short = 0 if self.sdk.uses_http else 999  # In C++, zero selects the default.
        for options in ({"once": "monday", "keep_ms": short}, {"once": "monday", "keep_ms": 31 * 86_400_000}, {"keep_ms": 1000}):
            client.error(self.lock(client, **options), "rejected", "invalid_argument")


load_tests = front_end_cases(Runs)
