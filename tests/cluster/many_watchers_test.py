"""Many watchers and large responses neither block the event loop nor multiply the member's memory."""
import base64
import contextlib
import http.client
import json
import pathlib
import re
import select
import socket
import threading
import unittest
import urllib.request

import bulk
from cluster import Cluster, eventually

KEY_WATCHES = {"/v1/config/watch": ({"range": {"prefix": "k/"}}, b"event: started", b'"nextRevision"'),
               "/v3/watch": ({"create_request": {"key": base64.b64encode(b"k/").decode(), "range_end": base64.b64encode(b"k0").decode()}},
                             b'"created":true', b"]}}\n")}
RESUMING_WATCHES = {"/v1/config/watch": {"range": {"prefix": "k/"}, "startRevision": 1},
                    "/v3/watch": {"create_request": {**KEY_WATCHES["/v3/watch"][0]["create_request"], "start_revision": 1}}}


class Member:
    """A cluster of one, and the connections that a test opens to it."""

    def __init__(self, stack):
        self.stack = stack
        cluster = stack.enter_context(Cluster(members=1))
        self.endpoint = cluster.endpoints
        self.process = pathlib.Path(f"/proc/{cluster.servers['n1'].pid}")

    def loop_ms(self):
        """The CPU time of the event loop."""
        return int((self.process / "task" / self.process.name / "schedstat").read_text().split()[0]) / 1e6

    def memory_mib(self):
        return int((self.process / "statm").read_text().split()[1]) / 256

    def stored_history_bytes(self):
        with urllib.request.urlopen(f"http://{self.endpoint}/metrics", timeout=60) as page:
            return float(re.search(r'(?m)^holdfast_disk_bytes\{kind="history"\} (\S+)', page.read().decode())[1])

    def send(self, count, path, body=None):
        """Opens connections that each send the request. Their small buffers leave unread responses in the member."""
        text = json.dumps(body) if body else ""
        host, port = self.endpoint.rsplit(":", 1)
        links = [self.stack.enter_context(socket.socket()) for _ in range(count)]
        for link in links:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
            link.connect((host, int(port)))
            link.sendall(f"{'POST' if body else 'GET'} {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        return links

    def wait_until_idle(self):
        readings = [-1.0]

        def is_idle():
            readings.append(self.loop_ms())
            return len(readings) > 4 and readings[-1] - readings[-4] < 3
        eventually(is_idle, "the member is idle")

    def longest_wait_ms(self, work):
        """Returns the most CPU time that the loop spent during one get, and the CPU time of the work."""
        waits, done = [0.0], threading.Event()

        def get():
            with contextlib.closing(http.client.HTTPConnection(self.endpoint, timeout=60)) as link:
                while not done.wait(0.005):
                    link.request("POST", "/v1/config/get", json.dumps({"get": {"range": {"key": "a"}}}).encode())
                    # A reading counts only if the response is still missing afterwards, so a stall of this thread adds nothing.
                    before = reading = self.loop_ms()
                    while not select.select([link.sock], [], [], 0.005)[0]:
                        waits.append(reading - before)
                        reading = self.loop_ms()
                    link.getresponse().read()

        getter, before = threading.Thread(target=get), self.loop_ms()
        getter.start()
        try:
            work()
        finally:
            done.set()
            getter.join()
        return max(waits), self.loop_ms() - before


def read_until(links, marker):
    tails = dict.fromkeys(links, b"")
    while tails:
        ready = select.select(list(tails), [], [], 60)[0]
        assert ready, f"{len(tails)} connections did not receive {marker}"
        for link in ready:
            received = link.recv(1 << 20)
            assert received, "the member closed a connection"
            text = tails.pop(link) + received
            if marker not in text:
                tails[link] = text[-len(marker):]


class ManyWatchers(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.member = Member(stack)

    def assert_gets_are_served_during(self, work):
        longest, total = self.member.longest_wait_ms(work)
        self.assertLess(longest, max(total / 3, 80), f"the work took {total:.0f} ms")

    def test_gets_are_served_while_watchers_receive_a_list_and_its_expiry(self):
        bulk.grant_leases(self.member.endpoint, [1])
        bulk.register(self.member.endpoint, "web", 1000, lease=1)

        def watch():
            links = self.member.send(150, "/v1/registry/watch", {"service": "web"})
            read_until(links, b'"complete":true')
            bulk.post(self.member.endpoint, "leases/revoke", {"lease": 1})
            read_until(links, b'"complete":true')
        self.assert_gets_are_served_during(watch)

    def test_gets_are_served_while_large_lists_are_encoded(self):
        bulk.register(self.member.endpoint, "web", 1000, pairs=16)
        self.assert_gets_are_served_during(
            lambda: read_until(self.member.send(30, "/v1/registry/resolve", {"service": "web"}), b"}\n"))
        self.assert_gets_are_served_during(lambda: read_until(self.member.send(30, "/prometheus/sd"), b"]\n"))

    def test_service_watchers_that_do_not_read_hold_little_memory(self):
        bulk.register(self.member.endpoint, "web", 3000, pairs=16)
        before = self.member.memory_mib()
        links = self.member.send(100, "/v1/registry/watch", {"service": "web"})
        self.member.wait_until_idle()
        self.assertLess(self.member.memory_mib() - before, 70)
        read_until(links[:1], b'"complete":true')

    def test_key_watchers_that_do_not_read_share_a_large_value(self):
        for path, (request, started, received) in KEY_WATCHES.items():
            with self.subTest(path):
                links = self.member.send(50, path, request)
                read_until(links, started)
                before = self.member.memory_mib()
                self.put_large_values(5)
                self.member.wait_until_idle()
                self.assertLess(self.member.memory_mib() - before, 90)
                read_until(links[:1], received)

    def put_large_values(self, count):
        for _ in range(count):
            bulk.put(self.member.endpoint, "k/large", "v" * 1_400_000)

    def test_key_watchers_that_resume_one_by_one_and_do_not_read_share_a_large_value(self):
        self.put_large_values(4)
        before = self.member.memory_mib()
        for _ in range(40):
            self.member.send(1, "/v1/config/watch", RESUMING_WATCHES["/v1/config/watch"])
            self.member.wait_until_idle()
        self.assertLess(self.member.memory_mib() - before, 60)

    def test_key_watchers_that_do_not_read_share_the_large_values_of_the_checkpoint(self):
        self.put_large_values(12)
        eventually(lambda: self.member.stored_history_bytes() > 6 * 1_400_000, "a checkpoint has the first values")
        for path, request in RESUMING_WATCHES.items():
            with self.subTest(path):
                before = self.member.memory_mib()
                links = self.member.send(120, path, request)
                self.member.wait_until_idle()
                self.assertLess(self.member.memory_mib() - before, 90)
                read_until(links[:1], KEY_WATCHES[path][2])


if __name__ == "__main__":
    unittest.main()
