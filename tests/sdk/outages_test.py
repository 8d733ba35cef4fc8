"""Outcomes, deadlines, health reports and logs while no member is reachable."""
import contextlib
import http.server
import json
import threading
from collections.abc import Iterator

from asyncio_split import front_end_cases
from driver import Driver
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until


class Outages(Scenario):
    def assert_failed(self, client: Driver, request: int) -> None:
        response = client.response(request)
        self.assertIn(response.get("error", {}).get("kind"), ("rejected", "unknown"), response)

    def test_a_wait_limit_includes_the_lease_grant_and_excludes_the_cleanup(self) -> None:
        client = self.connect(timeout_ms=120_000)
        client.put(self.key, "opens the session")
        self.cluster.acquire(self.name)
        self.proxy.stall_after(self.name)
        with self.on_time():
            self.assert_failed(client, self.lock(client, wait_ms=1500))
        self.proxy.stall()
        with self.on_time():
            self.assertIn(client.error(self.lock(client, wait_ms=300), "rejected")["code"], ("wait_timed_out", "unavailable"))
        self.proxy.heal()

    def test_a_try_lock_and_queued_calls_have_one_deadline(self) -> None:
        client = self.connect(timeout_ms=2000)
        until(lambda: "ok" in client.response(client.send("get", key=self.key)), "the client connects")
        self.proxy.stall_after(self.name)
        with self.on_time():
            self.assert_failed(client, self.lock(client, **{"try": True}))
        self.proxy.stall()
        with self.on_time():
            requests = [client.send("put", key=self.key, value="") for _ in range(20)]  # These wait for the session.
            requests += [client.send("get", key=self.key) for _ in range(20)]
            locks = [self.lock(client, name=self.key, **{"try": True}) for _ in range(10)]
            for request in requests:
                client.error(request, "rejected", "unavailable")
            for lock in locks:
                client.error(lock, "rejected")
        self.proxy.disconnect()
        self.proxy.heal()
        until(lambda: not self.cluster.tokens(self.name), "the grant that the client never received is undone")

    def test_a_run_whose_grant_and_lease_are_lost_is_unknown(self) -> None:
        client = self.connect()
        self.proxy.stall_after(self.name)
        lock = self.lock(client, once="monday")
        holder, = until(lambda: self.cluster.lock_state(self.name)["holders"], "the run is granted")
        self.proxy.refuse()
        self.cluster.revoke(holder["lease"])
        self.proxy.heal()
        client.error(lock, "unknown")

    def test_a_run_whose_grant_is_lost_and_unlocked_is_unknown(self) -> None:
        client = self.connect()
        for run, options in (("monday", {}), ("tuesday", {"try": True})):
            self.rename()
            self.proxy.stall_after(run)
            lock = self.lock(client, once=run, **options)
            until(lambda: self.cluster.tokens(self.name), "the run is granted")
            self.proxy.refuse()
            self.cluster.call("locks/unlock", lock=self.name, atOnce=True, tolerate=["not_holder", "lock_not_found"])
            self.proxy.heal()
            client.error(lock, "unknown")

            # A lost rejection is not a lost grant.
            self.proxy.stall_after(run)
            lock = self.lock(client, once=run, **options)
            until(lambda: self.proxy.stall_marker is None, "the request is sent")
            self.proxy.refuse()
            self.proxy.heal()
            client.error(lock, "rejected", "lock_held")

    def test_an_outage_is_logged_once_and_the_latest_health_is_sent_afterward(self) -> None:
        client = self.connect(timeout_ms=6000)
        follower = client.open("follow", prefix=self.prefix)
        registration = client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=LONG_TTL_MS)
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        self.proxy.refuse()
        for health in ("warning", "critical"):
            with self.on_time():
                self.assert_failed(client, client.send("set_health", handle=registration, health=health))
        client.event(lock, "interrupted")
        self.await_logged(client, "cluster is unavailable")
        self.assertEqual(client.logged("cluster is available again"), [])

        self.cluster.write({self.key: "after"})
        self.proxy.heal()
        until(lambda: self.cluster.instances(self.name)["one"]["health"] == "critical", "the failed health report is sent")
        self.await_copy(client, follower, {self.key: "after"})
        client.error(client.send("release", handle=lock), "lost")
        throughout(0.5, lambda: self.cluster.instances(self.name)["one"]["health"] == "critical", "the latest health stays")
        self.await_logged(client, "cluster is available again")
        self.await_logged(client, "cluster is unavailable")
        self.assertIn(self.name, self.await_logged(client, "lost the lock"))
        self.assertEqual(client.logged("lost the registration"), [])


class FixedError(http.server.BaseHTTPRequestHandler):
    """Records each request, and responds with the server's error."""

    def do_POST(self) -> None:
        self.server.requests.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        body = json.dumps({"error": {"code": self.server.code, "message": "injected by the test"}}).encode()
        self.wfile.write(b"HTTP/1.1 %d Error\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
                         % (self.server.status, len(body), body))
        self.close_connection = False


class Rejections(Scenario):
    def setUp(self) -> None:
        if not self.sdk.uses_http:
            self.skipTest("the injected errors need HTTP")
        super().setUp()

    @contextlib.contextmanager
    def failing_with(self, status: int, code: str) -> Iterator[list[dict]]:
        """Replaces the member with a server that fails every request. Yields the requests."""
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), FixedError) as server:
            server.socket.listen(128)
            server.status, server.code, server.requests = status, code, []
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.proxy.redirect(server.server_port)
            try:
                yield server.requests
            finally:
                self.proxy.redirect(self.cluster.client_ports["n1"])
                server.shutdown()

    def test_only_the_state_machine_settles_a_write_whose_response_is_lost(self) -> None:
        client = self.connect(discovery=False)
        for code, kind in (("invalid_argument", "unknown"), ("not_enabled", "unknown"), ("code_of_a_later_release", "unknown"),
                           ("revision_mismatch", "rejected")):
            with self.subTest(code=code):
                self.rename()
                self.proxy.stall_after(self.key)
                request = client.send("put", key=self.key, value="", expected=0)
                until(lambda: self.cluster.entry(self.key), "the put is applied")
                with self.failing_with(400, code):
                    client.error(request, kind)

    def test_the_last_attempt_before_the_deadline_has_a_positive_timeout(self) -> None:
        client = self.connect(discovery=False, timeout_ms=1500)
        until(lambda: "ok" in client.response(client.send("put", key=self.key, value="")), "the client opens its session")
        with self.failing_with(504, "unknown") as requests:
            def sent_timeouts() -> list[int]:
                for request in [client.send("put", key=self.key, value="") for _ in range(10)]:
                    client.response(request)
                return [int(request["call"]["timeoutMs"]) for request in requests if "put" in request]
            self.assertGreaterEqual(min(until(sent_timeouts, "the client sends a put")), 1)


load_tests = front_end_cases(Outages.test_a_wait_limit_includes_the_lease_grant_and_excludes_the_cleanup)
