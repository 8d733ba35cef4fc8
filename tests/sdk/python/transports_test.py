"""The transports for httpx and requests, with the real libraries and real HTTP servers."""
import asyncio
import http.server
import os
import socket
import ssl
import subprocess
import tempfile
import threading
from unittest import mock

import httpx
import requests

from sdk_case import PATIENCE, SdkCase

import holdfast.httpx
import holdfast.requests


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
        self.send_response({"/redirect": 307, "/busy": 503}.get(self.path, 200))
        self.send_header("Location", "/a%2Fb?c=%26")
        self.send_header("Set-Cookie", "seen=yes")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.wfile.write(b"2\r\nok\r\n" + (b"" if self.server.behavior == "cut" else b"0\r\n\r\n"))

    do_GET = do_POST = do_PUT = respond

    def log_message(self, *_):
        pass


class Scenarios:
    """A subclass provides `error`, and `open()`, which returns a function that sends a request."""

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ))
        for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
            del os.environ[name]
        self.enterContext(mock.patch("holdfast._rotation._MIN_EXCLUSION", 600))
        # The first usable instance is picked, so that a test decides the order of the attempts.
        self.enterContext(mock.patch("holdfast._rotation.Rotation.pick",
                                     lambda rotation: max(rotation.instances, key=rotation._is_usable)))
        self.client = self.connect()
        self.host = "web.service.holdfast"
        self.url = f"http://{self.host}"

    def serve(self, instance=None, behavior="respond", address="127.0.0.1", tls=None, **options):
        class Server(http.server.HTTPServer):
            address_family = socket.AF_INET6 if ":" in address else socket.AF_INET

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
            self.client.register("web", id=instance, address=address, port=server.port, ttl=600, **options)
        return server

    def stream(self):
        yield b"streamed"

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

    def test_failed_instances_are_excluded_but_an_error_status_is_final(self):
        servers = [self.serve("a", "drop"), self.serve("b", "cut"), self.serve("c")]
        send = self.open()
        self.assertRaises(self.error, send, "GET", self.url)
        self.assertEqual(send("GET", self.url + "/busy").status_code, 503)
        self.assertEqual([len(server.received) for server in servers], [1, 1, 1])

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

    def test_https_verifies_the_address_of_the_instance(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=web", "-keyout", "key", "-out", "cert",
                        "-addext", "subjectAltName=IP:127.0.0.1"], cwd=folder, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{folder}/cert", f"{folder}/key")
        wrong, _ = self.serve("a", address="127.0.0.2", tls=tls), self.serve("b", tls=tls)
        self.assertEqual(self.open(ca=f"{folder}/cert")("GET", f"https://{self.host}").text, "ok")
        self.assertEqual(wrong.received, [])

    def test_a_given_resolver_is_used_and_its_errors_are_those_of_the_library(self):
        self.serve("a", tags=["v1"])
        with self.client.resolver("web", tags=["v2"]) as resolver:
            send = self.open(resolvers=[resolver])
            self.assertRaisesRegex(self.error, "no routable instance", send, "GET", self.url)
        self.assertRaisesRegex(self.error, "closed", send, "GET", self.url)


class Requests(Scenarios, SdkCase):
    error = requests.RequestException

    def open(self, ca=None, **options):
        session = self.enterContext(requests.Session())
        session.mount("https://" if ca else "http://", holdfast.requests.Adapter(self.client, **options))
        return lambda method, url, body=None, headers=None: session.request(
            method, url, data=body, headers=headers, timeout=PATIENCE, verify=ca)


# Loading the system's certificates for each client would take most of the tests' time.
HTTPX_OPTIONS = {"timeout": PATIENCE, "follow_redirects": True, "verify": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}


class Httpx(Scenarios, SdkCase):
    error = httpx.TransportError

    def open(self, ca=None, **options):
        base = ca and httpx.HTTPTransport(verify=ssl.create_default_context(cafile=ca))
        mounts = {holdfast.httpx.SERVICES: holdfast.httpx.Transport(self.client, base, **options)}
        session = self.enterContext(httpx.Client(mounts=mounts, **HTTPX_OPTIONS))
        return lambda method, url, body=None, headers=None: session.request(method, url, content=body, headers=headers)


class AsyncHttpx(Scenarios, SdkCase):
    error = httpx.TransportError

    async def stream(self):
        yield b"streamed"

    def open(self, ca=None, **options):
        run, client = self.enterContext(asyncio.Runner()).run, holdfast.aio.Client(self.endpoint, timeout=PATIENCE)
        base = ca and httpx.AsyncHTTPTransport(verify=ssl.create_default_context(cafile=ca))
        mounts = {holdfast.httpx.SERVICES: holdfast.httpx.AsyncTransport(client, base, **options)}
        session = httpx.AsyncClient(mounts=mounts, **HTTPX_OPTIONS)
        self.addCleanup(run, client.close())
        self.addCleanup(run, session.aclose())
        return lambda method, url, body=None, headers=None: run(session.request(method, url, content=body, headers=headers))
