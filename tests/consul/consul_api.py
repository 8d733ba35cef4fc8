"""A plain HTTP client for Consul's API, and clusters to test it against.

A client's source address selects its node: 127.0.0.1 is the member's own host, and 127.0.0.2 and above are other hosts.
"""
import base64
import concurrent.futures
import http.client
import http.server
import json
import ssl
import threading
import time
import unittest
import urllib.parse

from cluster import PATIENCE, eventually, free_ports
from with_users import WithUsers


class Response:
    def __init__(self, request, status, headers, body, seconds):
        self.request, self.status, self.headers, self.body, self.seconds = request, status, headers, body, seconds

    @property
    def text(self):
        return self.body.decode()

    @property
    def json(self):
        """The body of a successful response. An empty body is None."""
        assert self.status == 200, self
        return json.loads(self.body) if self.body else None

    @property
    def index(self):
        assert "X-Consul-Index" in self.headers, self
        return int(self.headers["X-Consul-Index"])

    def __repr__(self):
        return f"{self.request}: status {self.status}, body {self.body[:2000]!r}"


def in_background(function, *arguments, **keywords):
    """Runs the function in a new thread. Returns: a Future."""
    future = concurrent.futures.Future()

    def run():
        try:
            future.set_result(function(*arguments, **keywords))
        except BaseException as error:
            future.set_exception(error)
    threading.Thread(target=run, daemon=True).start()
    return future


def decoded(entry):
    """The value of a key's entry, as text."""
    return base64.b64decode(entry["Value"] or "").decode()


class Api:
    """Sends each request on a new connection from the address `source`. Paths are relative to /v1/.

    Keyword arguments become query parameters. A body that is not text or bytes is sent as JSON."""

    def __init__(self, endpoint, source="127.0.0.1", headers=None, context=None):
        self.endpoint, self.source, self.headers, self.context = endpoint, source, headers or {}, context

    def at(self, source):
        """The same client on another host."""
        return Api(self.endpoint, source, self.headers, self.context)

    def with_headers(self, headers):
        return Api(self.endpoint, self.source, self.headers | headers, self.context)

    def connect(self, timeout=8 * PATIENCE):
        options = {"timeout": timeout, "source_address": (self.source, 0)}
        if self.context:
            return http.client.HTTPSConnection(self.endpoint, context=self.context, **options)
        return http.client.HTTPConnection(self.endpoint, **options)

    def request(self, method, path, body=None, /, **query):
        if query:
            path += ("&" if "?" in path else "?") + urllib.parse.urlencode(query, doseq=True)
        if not isinstance(body, (bytes, type(None))):
            body = (body if isinstance(body, str) else json.dumps(body)).encode()
        connection, start = self.connect(), time.monotonic()
        try:
            connection.request(method, "/v1/" + path, body, self.headers)
            response = connection.getresponse()
            return Response(f"{method} {path}", response.status, response.headers, response.read(), time.monotonic() - start)
        finally:
            connection.close()

    def get(self, path, /, **query):
        return self.request("GET", path, **query)

    def put(self, path, body=None, /, **query):
        return self.request("PUT", path, body, **query)

    def delete(self, path, /, **query):
        return self.request("DELETE", path, **query)

    # The methods below require the status 200, and return the decoded body.

    def read(self, path, /, **query):
        return self.get(path, **query).json

    def write(self, path, body=None, /, **query):
        return self.put(path, body, **query).json

    def register(self, name, **fields):
        self.write("agent/service/register", {"Name": name, **fields})

    def deregister(self, service_id):
        self.write(f"agent/service/deregister/{service_id}")

    def instances(self, service, **query):
        return self.read(f"health/service/{service}", **query)

    def ids(self, service, **query):
        """The sorted IDs of the listed instances."""
        return sorted(entry["Service"]["ID"] for entry in self.instances(service, **query))

    def check(self, check_id):
        """A check of this client's node, or None."""
        return self.read("agent/checks").get(check_id)

    def await_check(self, check_id, status, output="", limit=PATIENCE):
        """Waits until the check has the status and its output contains `output`. Returns: the check."""
        deadline = time.monotonic() + limit
        while not ((check := self.check(check_id)) and check["Status"] == status and output in check["Output"]):
            assert time.monotonic() < deadline, f"not {status} with the output {output!r} within {limit:g} s: {check}"
            time.sleep(0.1)
        return check

    def entry(self, key):
        """The entry of a key, or None."""
        response = self.get(f"kv/{key}")
        return None if response.status == 404 else response.json[0]

    def value(self, key):
        entry = self.entry(key)
        return entry and decoded(entry)

    def session(self, **fields):
        """Creates a session. Returns: its ID."""
        return self.write("session/create", fields)["ID"]

    def node_name(self):
        return self.read("agent/self")["Config"]["NodeName"]


class ConsulCluster(WithUsers):
    """A cluster that is ready for Consul's writes once it is entered."""

    def __enter__(self):
        super().__enter__()
        try:
            for name in self.names:
                self.await_writable(name)
        except BaseException:
            self.show_logs()
            self.close()
            raise
        return self

    def await_writable(self, name):
        eventually(lambda: self.api(name).put("agent/service/deregister/no-such-service").status == 200, f"{name} accepts Consul's writes")

    def api(self, member="n1", source="127.0.0.1", headers=None):
        context = None
        if self.tls:
            certs = self.certs("client", "client")
            context = ssl.create_default_context(cafile=certs / "ca.pem")
            context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
        return Api(self.endpoint(member), source, headers, context)

    def follower(self):
        leader = self.leader()
        return next(name for name in self.names if name != leader and self.servers[name].poll() is None)


class ClusterTest(unittest.TestCase):
    """The tests of a class share one cluster. `api` is a client of n1 on the member's own host."""
    members = 1
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ConsulCluster(cls.members, options=cls.options))
        cls.api = cls.cluster.api()


class Target(http.server.ThreadingHTTPServer):
    """An instance for checks and proxies to call. It responds to every GET with `status` and `body`. Use it in `with`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.requests.append((self.path, self.headers))
            self.send_response(self.server.status)
            self.send_header("Content-Type", "text/plain")
            self.send_header("Content-Length", str(len(self.server.body)))
            self.end_headers()
            self.wfile.write(self.server.body)

        def log_message(self, *_):
            pass

    def __init__(self, host="127.0.0.1", body=b"", port=0):
        super().__init__((host, port or free_ports(1)[0]), self.Handler)
        self.status, self.body, self.requests = 200, body, []
        self.host, self.port = self.server_address
        self.address = f"{self.host}:{self.port}"
        self.url = f"http://{self.address}/health"
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def handle_error(self, *_):
        """A TCP check disconnects without sending a request."""

    def stop(self):
        self.shutdown()
        self.server_close()

    def __exit__(self, *_):
        self.stop()
