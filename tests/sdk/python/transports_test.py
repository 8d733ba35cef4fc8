"""The transports for httpx, httpx2 and requests, with the real libraries and real HTTP servers."""
import asyncio
import contextlib
import http.server
import importlib.util
import io
import os
import socket
import ssl
import tempfile
import threading
from unittest import mock

import requests
import urllib3

from sdk_case import PATIENCE, SdkCase, create_certificate

import holdfast.httpx
import holdfast.requests
from holdfast._rotation import Rotation, key_of


class Interrupt(BaseException):
    """Like KeyboardInterrupt, or a timeout of gevent."""


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while "Transfer-Encoding" in self.headers:
            size = int(self.rfile.readline(), 16)
            self.body += self.rfile.read(size + 2)[:size]
            if not size:
                break
        self.server.received.append(self)
        if self.server.behavior == "drop":
            return
        self.send_response({"/redirect": 307, "/busy": 503, "/204": 204}.get(self.path, 200))
        self.send_header("Location", "/a%2Fb?c=%26")
        self.send_header("Set-Cookie", "seen=yes")
        self.send_header(*(("Content-Length", "0") if self.path == "/empty" else ("Transfer-Encoding", "chunked")))
        self.end_headers()
        if self.command == "HEAD" or self.path in ("/204", "/empty"):
            return
        if self.path == "/hang":
            with contextlib.suppress(ConnectionError):
                self.rfile.read(1)  # returns when the caller closes the connection
            return
        self.wfile.write(b"2\r\nok\r\n" + (b"" if self.server.behavior == "cut" else b"0\r\n\r\n"))

    do_GET = do_HEAD = do_POST = do_PUT = respond

    def log_message(self, *_):
        pass


class Scenarios:
    """A subclass provides the library's error types, and `open()`, which returns a function that sends a request.

    `open()` also sets `begin`, which returns a response after its header, and `read` and `close` for such a response.
    """

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ))
        for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
            del os.environ[name]
        self.enterContext(mock.patch("holdfast._rotation._MIN_EXCLUSION", 600))
        # The first usable instance is picked, so that a test decides the order of the attempts.
        self.enterContext(mock.patch.object(Rotation, "pick", lambda rotation, tried: min(
            rotation.instances, key=lambda one: (key_of(one) in tried, rotation.history(one).is_excluded()))))
        self.recorded = self.enterContext(mock.patch.object(Rotation, "record", autospec=True, side_effect=Rotation.record))
        self.opened = self.enterContext(mock.patch.object(Rotation, "open_call", autospec=True, side_effect=Rotation.open_call))
        self.addCleanup(lambda: self.assertEqual(self.open_calls(), [], "a call has stayed open"))
        self.client = self.connect()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.ca = f"{self.folder}/ca"
        self.host = "web.service.holdfast"
        self.url = f"http://{self.host}"

    def serve(self, instance=None, behavior="respond", address="127.0.0.1", tls=None, host=None, **options):
        class Server(http.server.HTTPServer):
            address_family = socket.AF_INET6 if ":" in address else socket.AF_INET

            def verify_request(self, request, _):
                return behavior != "reset"

        server = self.enterContext(Server((address, 0), Handler, bind_and_activate=False))
        server.socket.bind((address, 0))
        server.behavior, server.received, server.port = behavior, [], server.socket.getsockname()[1]
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        if behavior != "refuse":
            server.server_activate()
            threading.Thread(target=server.serve_forever, args=(0.02,)).start()
            self.addCleanup(server.shutdown)
        if instance:
            self.client.register("web", id=instance, address=host or address, port=server.port, ttl=600, **options)
        return server

    def serve_tls(self, instance, name, **options):
        """Adds the certificate to the file `self.ca`. The server's `names` has the SNI of each handshake."""
        cert, key = create_certificate(self.folder, name)
        with open(cert) as source, open(self.ca, "a") as bundle:
            bundle.write(source.read())
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cert, key)
        tls.sni_callback = lambda _socket, sni, _context: server.names.append(sni)
        server = self.serve(instance, tls=tls, **options)
        server.names = []
        return server

    def outcomes(self):
        outcomes = [f"{call.args[1].id} {call.args[2]}" for call in self.recorded.call_args_list]
        self.recorded.reset_mock()
        return outcomes

    def open_calls(self) -> list[str]:
        """Returns the instance of each open call. A new rotation shares its histories with the previous rotation."""
        rotations = {call.args[0] for call in self.opened.call_args_list}
        histories = {rotation.history(one): one.id for rotation in rotations for one in rotation.instances}
        return [name for history, name in histories.items() for _ in range(len(history.open_calls))]

    def stream(self, error=None):
        yield b"streamed"
        if error:
            raise error

    def test_only_the_current_attempt_is_open(self) -> None:
        self.serve("a", "refuse")
        server, seen = self.serve("b"), []
        server.verify_request = lambda *_: seen.append(self.open_calls()) or True
        self.assertEqual(self.open()("GET", self.url).text, "ok")
        self.assertEqual(seen, [["b"]])

    def test_a_call_stays_open_until_its_body_ends_or_is_closed(self) -> None:
        self.serve("a")
        self.open()
        for path, finish in (("/", self.read), ("/hang", self.close)):
            response = self.begin("GET", self.url + path, PATIENCE)
            self.assertEqual((self.open_calls(), self.outcomes()), (["a"], []))
            finish(response)
            self.assertEqual((self.open_calls(), self.outcomes()), ([], ["a success"]))

    def test_a_response_without_a_body_or_with_an_error_closes_its_call(self) -> None:
        self.serve("a")
        self.open()
        for method, path, outcome in (("HEAD", "/", "success"), ("GET", "/204", "success"), ("GET", "/empty", "success"),
                                      ("GET", "/busy", "failure")):
            response = self.begin(method, self.url + path, PATIENCE)
            self.assertEqual((self.open_calls(), self.outcomes()), ([], ["a " + outcome]), path)
            self.close(response)

    def test_a_timeout_in_the_body_is_a_failure_also_after_the_call_has_expired(self) -> None:
        self.serve("a")
        self.open()
        response = self.begin("GET", self.url + "/hang", 1)
        with mock.patch("holdfast._rotation.now", return_value=holdfast._clock.now() + 10):
            self.assertEqual(self.open_calls(), [])
        self.assertRaises(self.error, self.read, response)
        self.close(response)
        self.assertEqual(self.outcomes(), ["a failure"])

    def test_an_interrupted_request_closes_its_call(self) -> None:
        self.serve("a").handle_error = lambda *_: None
        self.assertRaises(Interrupt, self.open(), "POST", self.url, self.stream(Interrupt()))
        self.assertEqual((self.opened.call_count, self.open_calls()), (1, []))

    def test_a_request_that_was_never_sent_moves_on_with_its_body(self):
        self.serve("a", "refuse")
        good = self.serve("b")
        for body in (b"plain", self.stream()):
            self.assertEqual(self.open()("POST", self.url + ":1", body).text, "ok")
        self.assertEqual([one.body for one in good.received], [b"plain", b"streamed"])

    def test_a_sent_request_is_repeated_only_if_that_is_safe(self):
        bad, key = self.serve("a", "drop"), {"Idempotency-Key": "1"}
        send = self.open()
        for method, body, headers, attempts in [("GET", None, {}, 3), ("POST", b"x", key, 3), ("POST", b"x", {}, 1),
                                                ("PUT", b"x", {}, 1), ("POST", self.stream(), key, 1)]:
            bad.received.clear()
            self.assertRaises(self.error, send, method, self.url, body, headers)
            self.assertEqual(len(bad.received), attempts, (method, body, headers))

    def test_each_attempt_has_one_outcome(self):
        self.serve("a", "refuse")
        dropping, cutting = self.serve("b", "drop"), self.serve("c", "cut")
        send = self.open()
        self.assertRaises(self.error, send, "GET", self.url)
        self.assertEqual(self.outcomes(), ["a unreachable", "b failure", "c failure"])
        dropping.behavior = "respond"
        self.assertEqual([send("GET", self.url + path).status_code for path in ("/busy", "/")], [503, 200])
        self.assertEqual((self.outcomes(), len(cutting.received)), (["b failure", "b success"], 1))

    def test_an_error_of_the_request_body_has_no_outcome(self):
        self.serve("a").handle_error = lambda *_: None
        body = self.stream(self.broken("the source failed"))
        self.assertRaisesRegex(self.error, "the source failed", self.open(), "POST", self.url, body)
        self.assertEqual(self.outcomes(), [])

    def test_a_redirect_keeps_the_name_and_only_other_hosts_use_the_proxy(self):
        good, proxy = self.serve("a"), self.serve()
        os.environ["http_proxy"] = f"http://user:secret@127.0.0.1:{proxy.port}"
        send = self.open()
        self.assertEqual(str(send("POST", self.url + "/redirect", b"x").url), self.url + "/a%2Fb?c=%26")
        last = good.received[-1]
        self.assertEqual([last.path, last.body, *map(last.headers.get, ("Host", "Cookie", "Proxy-Authorization"))],
                         ["/a%2Fb?c=%26", b"x", self.host, "seen=yes", None])
        send("GET", other := f"http://127.0.0.1:{good.port}/")
        self.assertEqual([one.path for one in proxy.received], [other])

    def test_an_instance_can_have_an_ipv6_address(self):
        try:
            self.serve("a", address="::1")
        except OSError:
            self.skipTest("this machine has no IPv6 loopback address")
        self.assertEqual(self.open()("GET", self.url).text, "ok")

    def test_a_failed_handshake_is_a_failure_and_any_request_moves_on(self):
        wrong = self.serve_tls("a", "IP:127.0.0.2")
        self.serve("b", "reset")
        good = self.serve_tls("c", "DNS:" + self.host)
        self.assertEqual(self.open(ca=self.ca)("POST", f"https://{self.host}", self.stream()).text, "ok")
        self.assertEqual(self.outcomes(), ["a failure", "b failure", "c success"])
        self.assertEqual((wrong.received, good.received[0].body, good.names), ([], b"streamed", [self.host]))

    def test_a_certificate_for_the_address_costs_one_more_handshake_once(self):
        server = self.serve_tls("a", "IP:127.0.0.1")
        send = self.open(ca=self.ca)
        for _ in range(2):
            self.assertEqual(send("POST", f"https://{self.host}", self.stream()).text, "ok")
        self.assertEqual((server.names, self.outcomes()), ([self.host, None, None], ["a success"] * 2))
        self.assertRaises(self.tls_error, self.open(ca=self.ca, require_service_name=True), "GET", f"https://{self.host}")
        self.assertEqual(len(server.received), 2)

    def test_a_host_name_is_verified_first_and_can_contain_an_underscore(self):
        real = socket.getaddrinfo
        self.enterContext(mock.patch("socket.getaddrinfo", lambda _host, *rest, **options: real("127.0.0.1", *rest, **options)))
        for name, handshakes in (("web_1.test", ["web_1.test"]), (self.host, ["web_1.test", self.host])):
            server = self.serve_tls("a", "DNS:" + name, host="web_1.test")
            self.assertEqual(self.open(ca=self.ca)("GET", f"https://{self.host}").text, "ok")
            self.assertEqual(server.names, handshakes)

    def test_a_given_resolver_is_used_and_its_errors_are_those_of_the_library(self):
        self.serve("a", tags=["v1"])
        with self.client.resolver("web", tags=["v2"]) as resolver:
            send = self.open(resolvers=[resolver])
            self.assertRaisesRegex(self.error, "no routable instance", send, "GET", self.url)
        self.assertRaisesRegex(self.error, "closed", send, "GET", self.url)


class BlockingScenarios(Scenarios):
    def interrupt_read(self, waited, interrupt):
        """Reads a hung body. After `waited` seconds, `interrupt(response)` runs inside the read of the socket."""
        def hooked(receive):
            def call(*arguments):
                if threading.current_thread() is threading.main_thread():
                    clock.return_value = waited
                    interrupt(response)
                return receive(*arguments)
            return call

        with mock.patch("holdfast._routing.monotonic", return_value=0) as clock:
            response = self.begin("GET", self.url + "/hang", PATIENCE)
            hooks = {name: hooked(getattr(socket.socket, name)) for name in ("recv", "recv_into")}
            with contextlib.closing(response), mock.patch.multiple(socket.socket, **hooks):
                self.read(response)

    def test_an_interrupted_read_is_a_failure_only_if_the_body_has_stalled(self) -> None:
        self.serve("a")
        self.open()
        for waited, outcomes in ((0.1, ["a failure"]), (0.099, [])):
            self.assertRaises(Interrupt, self.interrupt_read, waited, mock.Mock(side_effect=Interrupt))
            self.assertEqual((self.open_calls(), self.outcomes()), ([], outcomes))


class Requests(BlockingScenarios, SdkCase):
    error, broken, tls_error = requests.RequestException, ConnectionResetError, requests.exceptions.SSLError

    def test_a_shutdown_is_a_cancellation_and_not_a_broken_connection(self) -> None:
        self.serve("a")
        self.open()
        for waited, outcomes in ((0.1, ["a failure"]), (0.099, [])):
            self.assertRaises(self.error, self.interrupt_read, waited, lambda response: response.raw.shutdown())
            self.assertEqual(self.outcomes(), outcomes)

    def test_a_file_is_sent_and_an_unread_response_is_a_success(self):
        server, session = self.serve("a"), self.enterContext(requests.Session())
        session.mount("http://", holdfast.requests.Adapter(self.client))
        session.post(self.url, data=io.BytesIO(b"x" * 100_000), stream=True, timeout=PATIENCE).close()
        self.assertEqual((server.received[0].body, self.outcomes()), (b"x" * 100_000, ["a success"]))

    def test_a_raw_body_and_an_abandoned_iterator_have_an_outcome(self) -> None:
        self.serve("a")
        self.open()
        with self.begin("GET", self.url, PATIENCE) as response:
            self.assertEqual((response.raw.read(), self.outcomes()), (b"ok", ["a success"]))
        with self.begin("GET", self.url + "/hang", 1) as response:
            self.assertRaises(urllib3.exceptions.ReadTimeoutError, response.raw.read)
        self.assertEqual(self.outcomes(), ["a failure"])
        with self.begin("GET", self.url, PATIENCE) as response:
            next(chunks := response.iter_content())
        self.assertEqual(self.outcomes(), ["a success"])
        chunks.close()

    def test_an_earlier_error_of_the_caller_does_not_make_a_request_repeatable(self):
        server = self.serve("a", "drop")
        try:
            raise requests.ConnectTimeout()
        except requests.ConnectTimeout:
            self.assertRaises(self.error, self.open(), "POST", self.url, b"x")
        self.assertEqual(len(server.received), 1)

    def open(self, ca=None, **options):
        session = self.enterContext(requests.Session())
        session.mount("https://" if ca else "http://", holdfast.requests.Adapter(self.client, **options))
        self.begin = lambda method, url, timeout: session.request(method, url, timeout=timeout, stream=True)
        self.read, self.close = lambda response: response.content, requests.Response.close
        return lambda method, url, body=None, headers=None: session.request(
            method, url, data=body, headers=headers, timeout=PATIENCE, verify=ca)


# Loading the system's certificates for each client would take most of the tests' time.
HTTPX_OPTIONS = {"timeout": PATIENCE, "follow_redirects": True, "verify": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}


class HttpxScenarios(Scenarios):
    """A subclass sets `httpx` to the module httpx or httpx2."""

    def setUp(self) -> None:
        super().setUp()
        self.error, self.broken, self.tls_error = self.httpx.TransportError, self.httpx.ReadError, self.httpx.ConnectError


class SyncHttpxScenarios(HttpxScenarios, BlockingScenarios):
    def test_another_base_receives_the_address_and_cannot_require_the_name(self):
        port, base = self.serve("a").port, self.httpx.MockTransport(lambda request: self.httpx.Response(200, text=str(request.url)))
        with self.httpx.Client(transport=holdfast.httpx.Transport(self.client, base)) as session:
            self.assertEqual(session.get(f"https://{self.host}/x").text, f"https://127.0.0.1:{port}/x")
        self.assertEqual(self.outcomes(), ["a success"])
        self.assertRaisesRegex(holdfast.InvalidArgumentError, "HTTPTransport", holdfast.httpx.Transport, self.client, base,
                               require_service_name=True)

    def open(self, ca=None, **options):
        base = ca and self.httpx.HTTPTransport(verify=ssl.create_default_context(cafile=ca))
        mounts = {holdfast.httpx.SERVICES: holdfast.httpx.Transport(self.client, base, **options)}
        session = self.enterContext(self.httpx.Client(mounts=mounts, **HTTPX_OPTIONS))
        self.begin = lambda method, url, timeout: session.send(session.build_request(method, url, timeout=timeout), stream=True)
        self.read, self.close = self.httpx.Response.read, self.httpx.Response.close
        return lambda method, url, body=None, headers=None: session.request(method, url, content=body, headers=headers)


class AsyncHttpxScenarios(HttpxScenarios):
    def setUp(self) -> None:
        super().setUp()
        self.tls_error = (self.tls_error, ssl.SSLError)

    async def stream(self, error=None):
        yield b"streamed"
        if error:
            raise error

    def test_a_cancellation_is_a_failure_unless_the_request_waits_for_the_pool(self):
        async def trace(event, _):
            if event.endswith("receive_response_headers.started"):
                is_sent.set()

        async def run():
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                base = self.httpx.AsyncHTTPTransport(limits=self.httpx.Limits(max_connections=1))
                async with self.httpx.AsyncClient(transport=holdfast.httpx.AsyncTransport(client, base), timeout=PATIENCE) as session:
                    hanging = asyncio.create_task(session.get(self.url, extensions={"trace": trace}))
                    await asyncio.wait_for(is_sent.wait(), PATIENCE)
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(session.get(self.url), 0.05)
                    self.assertEqual(self.outcomes(), [])
                    hanging.cancel()
                    await asyncio.wait([hanging])

        is_sent = asyncio.Event()
        self.serve("a", "refuse").server_activate()  # The kernel accepts connections, but no thread responds.
        asyncio.run(run())
        self.assertEqual(self.outcomes(), ["a failure"])

    def test_a_cancelled_read_is_a_failure_only_if_the_body_has_stalled(self):
        async def run(content_type, before, waited):
            async def body():
                clock.return_value = before
                yield b"part"
                clock.return_value = before + waited
                asyncio.current_task().cancel()
                await asyncio.Event().wait()

            clock.return_value = 0
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                base = self.httpx.MockTransport(lambda _: self.httpx.Response(200, headers={"content-type": content_type}, content=body()))
                async with self.httpx.AsyncClient(transport=holdfast.httpx.AsyncTransport(client, base)) as session:
                    with self.assertRaises(asyncio.CancelledError):
                        await asyncio.create_task(session.get(self.url))

        self.serve("a")
        clock = self.enterContext(mock.patch("holdfast._routing.monotonic"))
        for *case, outcomes in (("text/plain", 0, 0.1, ["a failure"]), ("text/plain", 0, 0.099, []),
                                ("text/plain", 2, 2.001, ["a failure"]), ("text/plain", 2, 2, []),
                                ("Text/Event-Stream; charset=utf-8", 0, 60, [])):
            asyncio.run(run(*case))
            self.assertEqual((self.open_calls(), self.outcomes()), ([], outcomes), case)

    def open(self, ca=None, **options):
        loop, client = asyncio.new_event_loop(), holdfast.aio.Client(self.endpoint, timeout=PATIENCE)
        run = loop.run_until_complete
        self.addCleanup(loop.close)
        self.addCleanup(lambda: run(loop.shutdown_asyncgens()))
        base = ca and self.httpx.AsyncHTTPTransport(verify=ssl.create_default_context(cafile=ca))
        mounts = {holdfast.httpx.SERVICES: holdfast.httpx.AsyncTransport(client, base, **options)}
        session = self.httpx.AsyncClient(mounts=mounts, **HTTPX_OPTIONS)
        self.addCleanup(run, client.close())
        self.addCleanup(run, session.aclose())
        self.begin = lambda method, url, timeout: run(session.send(session.build_request(method, url, timeout=timeout), stream=True))
        self.read, self.close = lambda response: run(response.aread()), lambda response: run(response.aclose())
        return lambda method, url, body=None, headers=None: run(session.request(method, url, content=body, headers=headers))


# Each set of pinned libraries has httpx, httpx2 or both.
if importlib.util.find_spec("httpx"):
    class Httpx(SyncHttpxScenarios, SdkCase):
        httpx = importlib.import_module("httpx")

    class AsyncHttpx(AsyncHttpxScenarios, SdkCase):
        httpx = Httpx.httpx

if importlib.util.find_spec("httpx2"):
    class Httpx2(SyncHttpxScenarios, SdkCase):
        httpx = importlib.import_module("httpx2")

    class AsyncHttpx2(AsyncHttpxScenarios, SdkCase):
        httpx = Httpx2.httpx

if importlib.util.find_spec("httpx") and importlib.util.find_spec("httpx2"):
    class BothLibraries(SdkCase):
        def test_a_base_of_the_other_library_is_rejected(self) -> None:
            with Httpx2.httpx.Client(transport=holdfast.httpx.Transport(self.connect(), Httpx.httpx.HTTPTransport())) as session:
                self.assertRaisesRegex(holdfast.InvalidArgumentError, "base transport of httpx2", session.get,
                                       "http://web.service.holdfast")

        def test_either_library_works_alone_or_as_an_alias(self) -> None:
            for prelude, library in [("sys.modules['httpx2'] = None", "httpx"), ("sys.modules['httpx'] = None", "httpx2"),
                                     ("import httpx2; httpx2.alias_httpx()", "httpx")]:
                with self.subTest(prelude):
                    self.assertEqual(self.run_program(f"""
                        {prelude}
                        import holdfast.httpx, {library} as httpx
                        with holdfast.Client() as client, httpx.Client(transport=holdfast.httpx.Transport(client)) as session:
                            host, port = os.environ["HOLDFAST_ENDPOINTS"].split(":")
                            client.register("member", id="a", address=host, port=int(port))
                            print(session.get("http://member.service.holdfast/health").status_code)
                    """), "200\n")
