"""Requests that wait: their limits on an HTTP/2 connection, their memory, and how they end."""
import contextlib
import http.client
import json
import pathlib
import re
import resource
import signal
import socket
import unittest

from bulk import grant_leases
from cluster import BIN, eventually, has_sanitizer
from faults import Faulty
from http2_client import Http2
from stalled_clients import connect, http1_request

MAX_WAITING_REQUESTS = 9000
POLLS = 2000


class Waiting(unittest.TestCase):
    def setUp(self):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.cluster = self.enterContext(Faulty(members=1))
        self.client = self.enterContext(Http2(self.cluster))
        self.process = pathlib.Path(f"/proc/{self.cluster.servers['n1'].pid}")
        self.client.call("leases/grant", {"lease": 1, "ttlMs": 600_000})
        self.client.call("locks/acquire", {"acquire": {"lock": "job", "lease": 1}})
        revision = self.put("blue")
        digest = self.client.call("locks/inspect", {"lock": "job", "holdersOnly": True})["digest"]
        self.polls = {
            "/v1/config/get": {"call": {"wait": {"after": revision, "maxMs": 300_000}}, "get": {"range": {"key": "color"}}},
            "/v1/locks/inspect": {"call": {"timeoutMs": 600_000}, "lock": "job", "holdersOnly": True, "seen": digest, "waitMs": 300_000}}

    def put(self, value):
        response = self.client.call("config/put", {"put": {"key": "color", "value": value}})
        self.assertNotIn("error", response)
        return response["revision"]

    def renew(self):
        self.assertEqual(self.client.call("leases/keepAlive", {"leases": [1]})["ended"], [])

    def park(self, path):
        link = self.enterContext(connect(self.cluster))
        link.sendall(http1_request(path, json.dumps(self.polls[path]).encode()))
        return link

    def response_of(self, link):
        with contextlib.closing(http.client.HTTPResponse(link)) as response:
            response.begin()
            return json.load(response)

    def resident_kib(self):
        return int(re.search(r"VmRSS:\s+(\d+)", (self.process / "status").read_text())[1])

    def descriptors(self):
        return len(list((self.process / "fd").iterdir()))

    def test_waiting_requests_do_not_delay_other_requests(self):
        leases = range(2, 502)
        grant_leases(self.cluster.endpoint("n1"), leases)
        known = self.client.call("cluster/endpoints", {})["endpoints"]
        kinds = {path: [body] * len(leases) for path, body in self.polls.items()} | {
            "/v1/cluster/endpoints": [{"known": known}] * len(leases),
            "/v1/locks/acquire": [{"acquire": {"lock": "job", "lease": lease, "queue": True}} for lease in leases],
            "/v1/config/watch": [{"range": {"key": "color"}}] * len(leases),
            "/v3/lock/lock": [{"name": "am9i", "lease": lease} for lease in leases]}
        # A request gives up its turn after 1 s. With the clock stopped, waiting requests that kept their turns would block the read.
        self.cluster.freeze_time()
        waiting = set()
        for path, bodies in kinds.items():
            with self.subTest(path):
                waiting.update(self.client.send(path, body) for body in bodies)
                self.assertEqual(self.client.call("config/get", {"get": {"range": {"key": "color"}, "serializable": True}})["count"], 1)
        self.assertLessEqual(len(waiting & self.client.ended), 1)  # the holder of etcd's lock

    def test_a_connection_at_its_limit_on_waiting_requests_still_renews(self):
        path = "/v1/config/get"
        body = json.dumps(self.polls[path]).encode()
        for padded, limit in ((body, MAX_WAITING_REQUESTS), (body.ljust(1 << 19), 4)):
            with self.subTest(limit):
                waiting = []
                while len(waiting) < limit:
                    waiting += [self.client.send(path, padded) for _ in range(min(limit, 1000))]
                    self.renew()
                # A small request can overtake a large one whose body is still being read.
                brief = self.polls[path] | {"call": {"wait": self.polls[path]["call"]["wait"] | {"maxMs": 10}}}
                eventually(lambda: "error" in self.client.call("config/get", brief), "the connection is at its limit")
                error = self.client.call("config/get", body)["error"]
                self.assertEqual(error["code"], "overloaded")
                self.assertIn(f"{MAX_WAITING_REQUESTS} waiting requests", error["message"])
                self.renew()
                self.client.cancel(waiting.pop())
                waiting.append(self.client.send(path, body))
                self.renew()
                self.assertFalse(self.client.ended.intersection(waiting))
                for stream in waiting:
                    self.client.cancel(stream)

    def test_the_next_page_of_a_blocking_read_does_not_wait(self):
        self.client.call("config/put", {"put": {"key": "colors", "value": "2"}})
        page = self.client.call("config/get", {"call": {"wait": {"after": 1}}, "get": {"range": {"prefix": "color"}, "limit": 1}})
        self.assertNotIn("wait", page["next"]["call"])
        self.assertEqual(self.client.call("config/get", page["next"])["entries"][0]["key"], "colors")

    def test_a_poll_ends_after_its_client_disconnects(self):
        before = self.descriptors()
        links = [self.park(path) for path in self.polls]
        eventually(lambda: self.descriptors() >= before + len(links), "the connections are accepted")
        for link in links:
            link.shutdown(socket.SHUT_WR)
        self.assertEqual([link.recv(1) for link in links], [b""] * len(links))

    def test_polls_get_a_response_when_the_member_stops(self):
        links = [self.park(path) for path in self.polls]
        streams = [self.client.send(path, body) for path, body in self.polls.items()]
        self.cluster.ok("get", "color")
        self.renew()
        self.cluster.servers["n1"].send_signal(signal.SIGTERM)
        for get, inspect in ([self.response_of(link) for link in links], [self.client.json(stream) for stream in streams]):
            self.assertEqual(get["error"]["code"], "stopping")
            self.assertEqual(inspect["locks"][0]["lock"], "job")

    def test_every_woken_poll_gets_its_response_while_others_are_cancelled(self):
        streams = []
        while len(streams) < POLLS:
            streams += [self.client.send("/v1/config/get", self.polls["/v1/config/get"]) for _ in range(100)]
            self.renew()  # Otherwise the put waits behind all polls for its turn, which has a time limit.
        self.put("green")
        for stream in streams[::2]:
            self.client.cancel(stream)
        self.assertEqual({self.client.json(stream)["entries"][0]["value"] for stream in streams[1::2]}, {"green"})

    @unittest.skipIf(has_sanitizer(), "a sanitizer adds memory to every allocation")
    def test_a_parked_poll_takes_its_documented_memory(self):
        # KJ 1.x allocates at least 1 KiB for each chain of promises.
        kib = 16 if b"libkj-async-0." in (BIN / "holdfastd").read_bytes() else 22
        for path in self.polls:
            with self.subTest(path):
                before = self.resident_kib()
                for _ in range(POLLS):
                    self.park(path)
                self.cluster.ok("get", "color")
                self.assertLess((self.resident_kib() - before) / POLLS, kib + 2)  # the margin is for memory that does not grow per poll
