"""A member whose streams, renewals and lock responses a test controls."""
import contextlib
import http.server
import itertools
import json
import threading

QUEUED_AT = 10  # the revision of every response to locks/enqueue


class FakeMember(http.server.ThreadingHTTPServer):
    """`methods` maps a method to a function of the Exchange. The function returns the result, or responds itself."""

    request_queue_size = 128

    def __init__(self, case):
        super().__init__(("127.0.0.1", 0), Exchange)
        self.endpoint = f"127.0.0.1:{self.server_port}"
        self.requests, self.streams, leases = [], [], itertools.count(1)
        self.methods = {
            "leases/grant": lambda exchange: {"lease": next(leases), "ttlMs": exchange.body["ttlMs"], "featureLevel": 14},
            "leases/keepAlive": lambda exchange: {"ttlMs": [600_000] * len(exchange.body["leases"])},
            "locks/enqueue": lambda _: {"token": 0, "revision": QUEUED_AT},
            "streams/watch": Exchange.serve_watches,
        }
        threading.Thread(target=self.serve_forever, args=(0.02,)).start()
        case.addCleanup(self.server_close)
        case.addCleanup(self.shutdown)

    def received(self, method):
        return [body for name, body in self.requests if name == method]


class Exchange(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_POST(self):
        method, self.body = self.path.removeprefix("/v1/"), json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests.append((method, self.body))
        if (result := self.server.methods.get(method, lambda _: {})(self)) is not None:
            self.respond(200, result)

    def respond(self, status, result, headers=""):
        body = json.dumps(result)
        self.wfile.write(f"HTTP/1.1 {status} Status\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}".encode())

    def reject(self, status, code, headers=""):
        self.respond(status, {"error": {"code": code, "message": "injected by the test"}}, headers)

    def start_stream(self):
        """The long interval makes heartbeats unnecessary."""
        self.close_connection = True
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        self.event("started", heartbeatMs=60_000, clusterId=1)

    def event(self, name, **data):
        self.wfile.write(f"event: {name}\ndata: {json.dumps(data)}\n\n".encode())

    def serve_watches(self):
        self.start_stream()
        for watch in self.body["watches"]:
            self.event("watching", id=watch["id"], startRevision=1, seen={"epoch": 1, "clusterId": 1})
        self.event("heartbeat")
        self.server.streams.append(self)
        try:
            self.rfile.read()
        finally:
            self.server.streams.remove(self)
