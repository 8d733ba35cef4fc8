"""An overloaded member: reserved connections, the grace period of leases, heartbeats, and idle read buffers."""
import contextlib
import http.client
import json
import re
import resource
import signal
import socket
import time
import unittest

import background
from cluster import AT_NEWEST_LEVEL, FIXED_LEADER, PATIENCE, Cluster, eventually, free_ports
from http2_client import Http2
from memory_pool_test import when_accepted
from memory_test import page
from stalled_clients import connect

load_tests = background.load_tests

WATCH = {"watches": [{"id": "a", "keys": {"range": {"key": "a"}}}], "heartbeatMs": 100}


def next_event(response, name):
    while (line := response.readline()) != f"event: {name}\n".encode():
        assert line, "the stream has ended"
    return json.loads(response.readline().removeprefix(b"data: "))


def next_interval(response):
    """Returns the next interval that a heartbeat announces. Polling would fall behind the heartbeats."""
    heartbeats = (next_event(response, "heartbeat") for _ in range(600))
    return next(filter(None, heartbeats), {}).get("heartbeatMs")


class Overload(unittest.TestCase):
    def start(self, *options, tls=False):
        self.cluster = self.enterContext(Cluster(members=1, options=options, tls=tls))
        self.links = []
        self.link = self.dial()

    def dial(self):
        link = http.client.HTTPConnection(self.cluster.endpoint("n1"), timeout=PATIENCE)
        link.sock = connect(self.cluster)
        self.links.append(link)
        return self.enterContext(contextlib.closing(link))

    def send(self, path, body=None, headers=(), link=None):
        link = link or self.dial()
        link.request("POST" if body else "GET", path, body and json.dumps(body).encode(), dict(headers))
        return self.enterContext(link.getresponse())

    def call(self, method, **body):
        response = self.send("/v1/" + method, body, link=self.link)
        result = json.load(response)
        self.assertEqual(response.status, 200, result)
        return result

    def rejections(self):
        return int(re.search(rb'holdfast_overload_rejections_total{reason="connections"} (\d+)', self.send("/metrics").read())[1])

    def test_streams_and_idle_connections_cannot_take_the_reserve(self):
        self.start("--max-connections", "200")
        lease = self.call("leases/grant", ttlMs=600_000)["lease"]
        self.link.close()  # Only streams fill the member, because it may close an idle connection at any time.
        for _ in range(180):
            eventually(lambda: self.send("/v1/config/watch", {"range": {"key": "a"}}).status == 200, "a stream is admitted")
        streams, rejected = len(self.links), self.rejections()
        poll = {"call": {"wait": {"after": 1}}, "get": {"range": {"key": "a"}}}
        acquire = {"acquire": {"lock": "a", "lease": lease, "queue": True}}
        for method, body in {"streams/watch": WATCH, "config/get": poll, "streams/acquire": acquire, "locks/acquire": acquire}.items():
            response = self.send("/v1/" + method, body)
            self.assertEqual((response.status, response.headers["Retry-After"], response.will_close), (503, "2", True), method)
            self.assertEqual(json.load(response)["error"]["code"], "overloaded")
        self.assertEqual(self.send("/v3/watch", {"create_request": {"key": "YQ=="}}).status, 503)
        self.assertEqual(self.send("/v1/cluster/endpoints", {"known": []}).status, 200)
        for _ in range(40):
            self.assertEqual(json.load(self.send("/v1/leases/keepAlive", {"leases": [lease]}))["ended"], [])
        self.assertEqual(self.rejections(), rejected + 5)

        for link in self.links[streams:]:
            link.close()
        for _ in range(10):  # Streams of claims may use the reserve, and then no new claim is accepted.
            claims = self.send("/v1/streams/watch", {"watches": [{"id": "a", "claims": {"group": 1}}]})
            self.assertEqual(next_event(claims, "claims")["claims"], [])
        self.assertEqual(self.send("/v1/locks/enqueue", acquire).status, 503)

    @background.case
    def test_a_lease_survives_a_stall_of_the_leader(self):
        self.start()
        lease = self.call("leases/grant", ttlMs=6000)["lease"]
        self.cluster.kill("n1", signal.SIGSTOP)
        time.sleep(6.1)
        self.cluster.kill("n1", signal.SIGCONT)
        self.call("config/put", put={"key": "a", "value": "1"})  # an expiry would be proposed by now
        self.assertEqual(self.call("leases/keepAlive", leases=[lease])["ended"], [])

    def test_multiplexed_connections_leave_the_reserve(self):
        self.start("--max-connections", "40")
        links, lease = [], self.call("leases/grant", ttlMs=600_000)["lease"]
        self.link.close()
        for _ in range(38):  # The renewals keep these connections from being closed as idle.
            links.append(self.enterContext(Http2(self.cluster)))
            links[-1].call("leases/keepAlive", {"leases": [lease]})
        self.enterContext(Http2(self.cluster)).incoming.read()  # returns when the member closes the connection
        self.assertEqual(self.send("/metrics").status, 200)
        self.assertIn("lease", links[0].call("leases/grant", {"ttlMs": 1000}))

    @background.case
    def test_a_lease_survives_while_a_follower_drops_connections(self):
        self.cluster = self.enterContext(Cluster(options=("--max-connections", "10", *FIXED_LEADER)))
        leader = self.cluster.leader()
        follower = next(name for name in self.cluster.names if name != leader)
        self.cluster.await_log(follower, AT_NEWEST_LEVEL)
        self.link = self.enterContext(contextlib.closing(http.client.HTTPConnection(self.cluster.endpoint(leader), timeout=PATIENCE)))
        address = ("127.0.0.1", self.cluster.client_ports[follower])
        with contextlib.ExitStack() as stack:
            for _ in range(10):
                stack.enter_context(socket.create_connection(address)).sendall(b"GET /")
            lease = self.call("leases/grant", ttlMs=4000)["lease"]
            granted = time.monotonic()

            def is_overdue():
                # The connection stays open, because it may get the slot of an earlier client that has disconnected.
                stack.enter_context(socket.create_connection(address)).sendall(b"GET /")
                return time.monotonic() > granted + 4.3
            eventually(is_overdue, "the TTL has passed")
            self.assertEqual(self.call("leases/keepAlive", leases=[lease])["ended"], [])
        counted = 'holdfast_overload_rejections_total{reason="connections"} [1-9]'
        eventually(lambda: re.search(counted, when_accepted(lambda: page(self.cluster, follower, "/metrics"))[1]), "refusals are counted")

    def test_a_pause_does_not_count_against_a_lease(self):
        self.start()
        renewed, dead = (self.call("leases/grant", ttlMs=2000)["lease"] for _ in range(2))
        self.cluster.kill("n1", signal.SIGSTOP)
        time.sleep(4.5)
        self.cluster.kill("n1", signal.SIGCONT)
        self.call("config/put", put={"key": "a", "value": "commits after any expiry that the member has proposed"})
        self.assertEqual(self.call("leases/keepAlive", leases=[renewed])["ended"], [])
        eventually(lambda: dead not in [each["lease"] for each in self.call("leases/list", page={})["leases"]],
                   "the lease without renewals has expired")

    @background.case
    def test_a_pause_makes_no_ttl_check_critical(self):
        self.start()
        check = {"Name": "web", "Check": {"CheckID": "ttl", "TTL": "1s", "Status": "passing"}}

        def consul(method, path, body=None):
            self.link.request(method, "/v1/" + path, body and json.dumps(body).encode())
            with self.link.getresponse() as response:
                self.assertEqual(response.status, 200)
                return response.read()

        consul("PUT", "agent/service/register", check)
        self.assertIn(b"passing", consul("GET", "health/checks/web"))  # The member has set its alarm for the check by now.
        self.cluster.kill("n1", signal.SIGSTOP)
        time.sleep(4)
        self.cluster.kill("n1", signal.SIGCONT)
        self.call("config/put", put={"key": "a", "value": "commits after any expiry that the member has proposed"})
        self.assertEqual(json.loads(consul("GET", "health/checks/web"))[0]["Status"], "passing")
        eventually(lambda: b"critical" in consul("GET", "health/checks/web"), "the check without reports is critical")

    def test_connections_without_a_call_keep_no_other_host_out(self):
        pages, = free_ports(1)
        self.start("--max-connections", "200", "--handshake-timeout", "10m", "--pages-listen", f"127.0.0.1:{pages}")
        self.call("config/put", put={"key": "a", "value": "b"})
        for port in (self.cluster.client_ports["n1"], pages):
            for start in (b"", b"GET /livez HTTP/1.1\r\nHost: ", b"\x16\x03\x01\x02\x00"):
                with self.subTest(port=port, start=start), contextlib.ExitStack() as stack:
                    for _ in range(300):
                        with contextlib.suppress(ConnectionError):
                            stack.enter_context(socket.create_connection(("127.0.0.1", port), PATIENCE, ("127.0.0.2", 0))).sendall(start)
                    probe = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)))
                    self.assertEqual(self.send("/livez", link=probe).status, 200)

    def test_a_holder_passes_the_connections_that_wait(self):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.start()
        lease = self.call("leases/grant", ttlMs=60_000)["lease"]
        self.cluster.kill("n1", signal.SIGSTOP)
        links = []
        for number in range(901):
            link = http.client.HTTPConnection(self.cluster.endpoint("n1"), timeout=PATIENCE,
                                              source_address=(f"127.1.{number // 250}.{1 + number % 250}", 0))
            links.append(self.enterContext(contextlib.closing(link)))
            if number < 900:
                link.request("POST", "/v1/config/put", json.dumps({"put": {"key": "a", "value": "b"}}).encode())
        links[-1].request("POST", "/v1/leases/keepAlive", json.dumps({"leases": [lease], "claims": [{}]}).encode())
        self.cluster.kill("n1", signal.SIGCONT)
        *puts, renewal = (json.load(link.getresponse()) for link in links)
        self.assertLess(int(renewal["revision"]), max(int(put["revision"]) for put in puts) - 100)

    def test_a_burst_of_streams_is_queued_instead_of_rejected(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if hard < 4096:
            self.skipTest("needs 4,096 file descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.start()
        for _ in range(2100):
            self.dial()
        self.assertEqual(self.send("/livez").status, 200)  # The member has accepted all earlier connections.
        burst = self.links[1:1001]
        self.cluster.kill("n1", signal.SIGSTOP)
        for link in burst:
            link.request("POST", "/v1/streams/watch", json.dumps(WATCH).encode(), {"Holdfast-Max-Heartbeat-Ms": "5000"})
        self.cluster.kill("n1", signal.SIGCONT)
        streams = [self.enterContext(link.getresponse()) for link in burst]
        self.assertEqual({stream.status for stream in streams}, {200})
        queued = [stream for stream in streams if next_event(stream, "started")["heartbeatMs"] == 5000]
        self.assertTrue(queued)
        queued.pop().close()
        for stream in queued:
            first = next(line for line in stream if line.startswith(b"event: "))
            self.assertEqual(first, b"event: watching\n")
        self.assertEqual(next_interval(queued[0]), 100)

    def test_many_streams_stretch_the_heartbeats_of_clients_that_allow_it(self):
        self.start()
        header = {"Holdfast-Max-Heartbeat-Ms": "300"}
        early = self.send("/v1/streams/watch", WATCH, header)
        self.assertEqual(next_event(early, "started")["heartbeatMs"], 100)
        with Http2(self.cluster) as others:
            for _ in range(10):
                for _ in range(100):
                    others.send("/v1/config/watch", {"range": {"key": "a"}})
                others.call("cluster/revision", {})  # A watch that waits too long for its turn is rejected.
            self.assertEqual(next_interval(early), 300)
            self.assertEqual(next_event(self.send("/v1/streams/watch", WATCH, header), "started")["heartbeatMs"], 300)
            fixed = self.send("/v1/streams/watch", WATCH)
            self.assertEqual((next_event(fixed, "started")["heartbeatMs"], next_event(fixed, "heartbeat")), (100, {}))
        self.assertEqual(next_interval(early), 100)

    @background.case
    def test_a_connection_works_after_its_large_read_buffer_was_freed(self):
        for tls in (False, True):
            with self.subTest(tls=tls):
                self.start(tls=tls)
                self.call("config/put", put={"key": "a", "value": "v" * 60_000})
                time.sleep(2.3)  # the buffer is freed within two seconds
                self.call("config/put", put={"key": "a", "value": "v" * 60_000})


if __name__ == "__main__":
    unittest.main()
