"""Options, HOLDFAST_* variables, unreachable addresses, TLS and logins."""
import socket
import socketserver
import threading

from fault_proxy import FaultProxy
from scenario import Scenario, throughout, until
from with_users import password_of


class Connecting(Scenario):
    def first_error(self, client, **options):
        """An SDK may reject its options when the client is created, or in the first call."""
        request = client.send("connect", **options)
        if "ok" in client.response(request):
            request = client.send("put", key=self.key, value="")
        return client.error(request, "rejected")

    def assert_invalid(self, error, culprit):
        self.assertEqual(error["code"], "invalid_argument", error)
        self.assertIn(culprit, error["message"])

    def serve(self, handler):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def connect_with_variables(self, **variables):
        client = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_TIMEOUT="20s", **variables)
        client.call("connect")
        return client


class Options(Connecting):
    def test_endpoints_and_the_timeout_come_from_variables(self):
        down = FaultProxy(0)
        down.refuse()
        client = self.start(HOLDFAST_ENDPOINTS=f" {down.address}, http://{self.proxy.address}\n", HOLDFAST_TIMEOUT="1m30.5s")
        client.call("connect")
        self.proxy.refuse()
        request = client.send("put", key=self.key, value="")
        throughout(5.5, lambda: client.is_pending(request), "the call outlasts the default timeout")
        self.proxy.heal()
        self.assertEqual(client.result(request)["revision"], self.cluster.entry(self.key)["modRevision"])

    def test_a_bad_option_is_named_in_the_error(self):
        missing = str(self.cluster.dir / "missing.pem")
        self.assert_invalid(self.first_error(self.start(), endpoints=["127.0.0.1:port"]), "127.0.0.1:port")
        self.assert_invalid(self.first_error(self.start(), endpoints=[self.proxy.address], ca=missing), missing)
        client = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_TIMEOUT="soon")
        self.assert_invalid(self.first_error(client), "HOLDFAST_TIMEOUT")
        client = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_NO_DISCOVERY="maybe")
        self.assert_invalid(self.first_error(client), "HOLDFAST_NO_DISCOVERY")

    def test_proxy_variables_are_ignored(self):
        down = FaultProxy(0)
        down.refuse()
        variables = {name: f"http://{down.address}" for name in ("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY")}
        self.connect_with_variables(**variables, no_proxy="", NO_PROXY="").put(self.key, "direct")

    def test_a_redirect_is_not_followed(self):
        member = self.proxy.address.encode()

        class Redirect(socketserver.BaseRequestHandler):
            def handle(self):
                words = self.request.recv(65536).split()
                location = b"http://" + member + (words[1] if words[:1] == [b"POST"] else b"/")
                self.request.sendall(b"HTTP/1.1 307 Temporary Redirect\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n" % location)
        client = self.connect(endpoints=[self.serve(Redirect)], timeout_ms=1000)
        client.rejected(None, "get", key=self.key)


class RefusingAddresses(Scenario):
    def setUp(self):
        """A client that chooses at random tries half of these addresses on average. Pauses between them would add at least 25 s."""
        super().setUp()
        self.refusing = []
        for _ in range(200):
            bound = self.enterContext(socket.socket())
            bound.bind(("127.0.0.1", 0))
            self.refusing.append(f"127.0.0.1:{bound.getsockname()[1]}")

    def test_a_call_does_not_pause_between_addresses(self):
        client = self.connect(endpoints=[*self.refusing, self.proxy.address], discovery=False)
        with self.on_time():
            client.put(self.key, "")

    def test_a_watch_does_not_pause_between_addresses(self):
        client = self.connect_with_spare()
        watch = self.watch(client)
        self.expect_revision(client, watch, self.cluster.write({self.key: "open"}), {self.key: "open"})
        self.switch_to_spare()
        revision = self.connect(endpoints=[self.spare.address]).put(self.key, "moved")
        with self.on_time():
            self.expect_revision(client, watch, revision, {self.key: "moved"})

    def test_a_watch_returns_to_an_address_that_has_failed_without_a_pause(self):
        client = self.connect_with_spare()
        watch = self.watch(client)
        for number in range(4):  # No stream lasts long enough to count as a success.
            self.switch_to_spare()
            self.proxy, self.spare = self.spare, self.proxy
            values = {self.key: str(number)}
            revision = self.cluster.write(values)
            with self.on_time():
                self.expect_revision(client, watch, revision, values)

    def test_a_renewal_does_not_pause_between_addresses(self):
        client = self.connect_with_spare()
        lock = self.hold(client, ttl_ms=15_000)
        self.switch_to_spare()
        until(self.spare.greetings, "the client reaches the spare address")
        self.assertTrue(client.is_safe(lock))

    def switch_to_spare(self):
        self.spare.heal()
        self.proxy.refuse()

    def connect_with_spare(self):
        """Only the spare address will work after the switch. It refuses connections at first, so the client may record a failure."""
        self.spare = FaultProxy(self.cluster.client_ports["n1"])
        self.spare.refuse()
        self.addCleanup(self.spare.refuse)
        return self.connect(endpoints=[self.proxy.address, *self.refusing, self.spare.address], discovery=False)


class Tls(Connecting):
    tls = True

    def setUp(self):
        super().setUp()
        self.certs = self.cluster.certs("client", "client")

    def test_calls_and_streams_use_the_client_certificate(self):
        client = self.connect(certs=str(self.certs))
        follower = client.open("follow", prefix=self.prefix)
        client.release(client.open("lock", name=self.name, ttl_ms=10_000))
        client.put(self.key, "encrypted")
        self.await_copy(client, follower, {self.key: "encrypted"})
        self.assertEqual(self.cluster.ok("get", self.key)["entries"][0]["value"], "encrypted")

    def test_a_client_without_a_lease_starts_on_a_slow_link(self) -> None:
        """No renewal measures the link, and the handshake exceeds the usual limits of connections and streams."""
        self.proxy.slow_down(round_trip=2.2)
        client = self.connect(certs=str(self.certs), discovery=False, timeout_ms=60_000)
        follower = client.open("follow", prefix=self.prefix)
        self.cluster.ok("put", self.key, "slow")
        self.await_copy(client, follower, {self.key: "slow"})

    def test_certificates_come_from_variables(self):
        self.connect_with_variables(HOLDFAST_CERTS=self.certs).put(self.key, "directory")
        files = {f"HOLDFAST_{name.upper()}": self.certs / f"{name}.pem" for name in ("ca", "cert", "key")}
        self.connect_with_variables(**files).put(self.key, "files")

    def assert_no_access(self, **options):
        self.first_error(self.start(), **{"endpoints": [self.proxy.address], "timeout_ms": 1500} | options)
        self.assertEqual(self.cluster.run("get", self.key).status, 1, "the key was written")

    def test_a_member_that_another_ca_signed_is_not_trusted(self):
        other = self.cluster.dir / "other"
        self.assertEqual(self.cluster.run("cert", "client", "client", "--dir", other, text=True).status, 0)
        self.assert_no_access(certs=str(self.certs), ca=str(other / "client/ca.pem"))

    def test_a_certificate_for_another_address_is_not_trusted(self):
        alias = FaultProxy(self.cluster.client_ports["n1"], host="127.0.0.2")
        self.addCleanup(alias.refuse)
        self.assert_no_access(certs=str(self.certs), endpoints=[alias.address])

    def test_the_client_pauses_once_every_address_has_failed(self):
        """A failed handshake precedes the request like a refused connection, but can be counted."""
        attempts = []
        endpoints = [self.serve(lambda *_: attempts.append(1)) for _ in range(2)]
        self.assert_no_access(certs=str(self.certs), endpoints=endpoints, discovery=False)
        self.assertLess(len(attempts), 100)

    def test_a_client_without_a_certificate_is_rejected(self):
        self.assert_no_access(ca=str(self.certs / "ca.pem"))


class Logins(Connecting):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable()

    def setUp(self):
        super().setUp()
        self.user = self.name
        self.cluster.add_user(self.user, f"read,write keys:{self.name} locks:{self.name}")
        self.password_file = self.cluster.password_file(self.user)

    def assert_no_secret(self, client):
        self.cluster.check_no_secret((client.log() + str(client.responses)).encode(), "the output of the adapter")

    def test_a_rotated_password_interrupts_neither_writes_nor_locks_nor_watches(self):
        client = self.connect(user=self.user, password_file=str(self.password_file))
        watch, lock = self.watch(client), self.hold(client, ttl_ms=9000)
        self.expect_revision(client, watch, client.put(self.key, "before"), {self.key: "before"})
        rotated = self.cluster.file("rotated", "\ufeff" + password_of("rotated") + "\r\n")
        self.cluster.ok("user", "passwd", self.user, "--password-file", rotated)
        rotated.replace(self.password_file)
        self.proxy.disconnect()  # An open connection could continue with the revoked login.
        self.cluster.await_renewal(*self.cluster.lock_leases(self.name))
        self.assertTrue(client.is_safe(lock))
        self.expect_revision(client, watch, client.put(self.key, "after"), {self.key: "after"})
        self.assertEqual(self.cluster.entry(self.key)["changedBy"], self.user)
        client.release(lock)
        self.assert_no_secret(client)

    def test_a_wrong_password_and_a_missing_permission_are_rejected(self):
        client, wrong = self.start(), self.cluster.file("wrong", password_of("nobody"))
        error = self.first_error(client, endpoints=[self.proxy.address], timeout_ms=20_000, user=self.user, password_file=str(wrong))
        self.assertEqual(error["code"], "wrong_password")
        self.assert_no_secret(client)
        client = self.connect_with_variables(HOLDFAST_USER=self.user, HOLDFAST_PASSWORD_FILE=self.password_file)
        client.put(self.key, "allowed")
        client.rejected("permission_denied", "put", key="forbidden", value="")

    def test_a_token_file_is_read_again_after_a_rejection(self):
        token_file = self.cluster.issue(self.user)
        client = self.connect_with_variables(HOLDFAST_TOKEN_FILE=token_file)
        client.put(self.key, "first token")
        self.cluster.ok("user", "token", self.user, "--revoke")
        self.cluster.issue(self.user).replace(token_file)
        client.put(self.key, "second token")
        self.assertEqual(self.cluster.entry(self.key)["changedBy"], self.user)
        self.assert_no_secret(client)
