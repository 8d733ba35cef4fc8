"""Partly received requests and unread responses have a budget for the member as a whole."""
import concurrent.futures
import json
import pathlib
import re
import select
import unittest

import bulk
from cluster import PATIENCE, Cluster, eventually, has_sanitizer
from stalled_clients import (MIB, PARTIAL_REQUESTS, connect, http1_request, http2_request, metric, over_budget, stalled, start_http2,
                             unread_http2)

SMALL = ("--max-memory", "256MiB", "--handshake-timeout", "10m")  # 16 MiB for requests, 64 MiB for responses


def memory_bytes(cluster, field):
    status = pathlib.Path(f"/proc/{cluster.servers['n1'].pid}/status").read_text(encoding="ascii")
    return int(re.search(rf"{field}:\s*(\d+)", status)[1]) * 1024


def put(cluster, key, size=MIB):
    return bulk.post(cluster.endpoint("n1"), "config/put", {"put": {"key": key, "value": "v" * size}})[0]


class Buffers(unittest.TestCase):
    def test_partial_requests_are_bounded_in_every_protocol(self):
        for protocol, send in PARTIAL_REQUESTS.items():
            with self.subTest(protocol), Cluster(members=1, options=SMALL) as cluster:
                before = memory_bytes(cluster, "VmHWM")
                with over_budget(cluster, "requests", send, 60):
                    cluster.ok("put", "k", "v")
                if not has_sanitizer():
                    self.assertLess(memory_bytes(cluster, "VmHWM") - before, 100 * MIB)  # 180 MiB were sent
                log = cluster.await_log("n1", "event=client_evicted")
                self.assertRegex(log, r"event=client_evicted address=127\.0\.0\.1:\d+ buffers=requests")

    def test_partial_requests_are_bounded_over_tls(self):
        with Cluster(members=1, options=SMALL, tls=True) as cluster:
            for protocol, send in PARTIAL_REQUESTS.items():
                with self.subTest(protocol), over_budget(cluster, "requests", send, 8):
                    cluster.ok("put", "k", "v")

    def test_partial_headers_and_streams_without_a_body_count(self):
        def open_streams(link):
            start_http2(link)
            link.sendall(b"".join(http2_request(stream, "/etcdserverpb.KV/Put", b"", "application/grpc") for stream in range(1, 10_000, 2)))

        with Cluster(members=1, options=SMALL) as cluster:
            for send, count in ((lambda link: link.sendall(b"GET / HTTP/1.1\r\nX: " + b"x" * 60_000), 400), (open_streams, 3)):
                with over_budget(cluster, "requests", send, count):
                    cluster.ok("put", "k", "v")

    def test_an_announced_frame_reserves_little_address_space(self):
        with Cluster(members=1, options=SMALL) as cluster:
            before = memory_bytes(cluster, "VmSize")
            with stalled(cluster, lambda link: link.sendall(bytes(4) + (500_000).to_bytes(4, "little") + bytes(8192)), 400):
                eventually(lambda: metric(cluster, "buffer_bytes", "requests") == 400 * 8192, "all frames have begun")
                if not has_sanitizer():
                    self.assertLess(memory_bytes(cluster, "VmSize") - before, 400 * MIB)  # 1.6 GB were announced

    def test_an_evicted_http_request_gets_status_503(self):
        with Cluster(members=1, options=SMALL) as cluster, over_budget(cluster, "requests", PARTIAL_REQUESTS["HTTP/1.1"], 6) as links:
            evicted = select.select(links, [], [], PATIENCE)[0][0]
            self.assertRegex(evicted.recv(4096), b"(?s)^HTTP/1.1 503 .*had no effect")

    def test_an_http2_connection_outlives_its_evicted_requests(self):
        def send(link):
            start_http2(link)
            for stream in range(1, 48, 2):
                link.sendall(http2_request(stream, "/v1/config/put", b" " * MIB))

        with Cluster(members=1, options=SMALL) as cluster, over_budget(cluster, "requests", send, 1) as links:
            links[0].sendall(http2_request(101, "/v1/config/put", b'{"put":{"key":"after","value":"eviction"}}', ends=True))
            eventually(lambda: cluster.run("get", "after").status == 0, "a later request on the connection takes effect")

    def test_large_writes_within_the_budget_are_not_evicted(self):
        with Cluster(members=1, options=SMALL) as cluster:
            with concurrent.futures.ThreadPoolExecutor(12) as pool:
                self.assertEqual(set(pool.map(lambda number: put(cluster, f"k{number}"), range(12))), {200})
            with connect(cluster) as link:
                link.sendall(http1_request("/v1/config/put", json.dumps({"put": {"key": "padded"}}).encode().ljust(12 * MIB)))
                self.assertRegex(link.recv(4096), b"^HTTP/1.1 200")
                self.assertEqual(metric(cluster, "buffer_bytes", "requests"), 0)
            self.assertEqual(metric(cluster, "evictions_total", "requests"), 0)

    def test_unread_responses_are_bounded(self):
        def unread_http1(link):
            link.sendall(http1_request("/v3/kv/range", b'{"key":"bGFyZ2U="}') * 20)

        with Cluster(members=1, options=SMALL) as cluster:
            self.assertEqual(put(cluster, "large"), 200)
            for send, count in ((unread_http1, 60), (unread_http2, 3)):
                with over_budget(cluster, "responses", send, count):
                    cluster.ok("put", "k", "v")

    def test_an_error_quotes_only_the_start_of_a_request(self):
        long = "x" + "\u00e9" * 100_000
        with Cluster(members=1) as cluster:
            for body in ({long: 1}, {"put": {"lease": long}}):
                status, response = bulk.post(cluster.endpoint("n1"), "config/put", body)
                self.assertEqual(status, 400)
                self.assertRegex(response["error"]["message"], r"^.{1,200}\u00e9\.\.\..{1,200}$")
            for path in ("/v1/config/put", "/v3/kv/put"):
                with connect(cluster) as link:
                    link.sendall(http1_request(path, b"1" * 100_000))
                    self.assertRegex(link.recv(4096), rb"(?s)^HTTP/1.1 400 .*Content-Length: \d{1,3}\r")


if __name__ == "__main__":
    unittest.main()
