"""Watchers of the same keys share the encoding of their events.

The test counts instructions. CPU time would include the kernel's copy for each connection, which varies with the machine.
"""
import contextlib
import socket
import unittest

import bulk
from cluster import BIN
from count import CountedCluster

KEYS = 5000


def read_until(link, marker):
    text = b""
    while marker not in text:
        received = link.recv(1 << 20)
        assert received, "the member closed a connection"
        text = text[-len(marker):] + received


class SharedEncoding(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(CountedCluster(BIN / "holdfastd", loop_only=True, members=1))

    def post(self, method, body):
        status, response = bulk.post(self.cluster.endpoints, method, body)
        self.assertEqual(status, 200, response)

    def count_deletion(self, first_keys):
        """Returns the instructions for deleting all keys, with a watcher from each of these keys to the last key."""
        for first in range(0, KEYS, 100):
            steps = [{"put": {"key": f"k/{key:04}", "value": ""}} for key in range(first, first + 100)]
            self.post("config/transact", {"transaction": {"then": steps}})
        with contextlib.ExitStack() as stack:
            address = ("127.0.0.1", self.cluster.client_ports["n1"])
            links = [stack.enter_context(socket.create_connection(address, timeout=60)) for _ in first_keys]
            for link, key in zip(links, first_keys):
                link.sendall(bulk.request_bytes("config/watch", {"range": {"begin": f"k/{key:04}", "end": "k0"}}))
                read_until(link, b"event: started")
            self.cluster.instructions()
            self.post("config/delete", {"delete": {"range": {"prefix": "k/"}}})
            for link in links:
                read_until(link, b'"nextRevision"')
            return self.cluster.instructions()["n1"]

    def test_ten_times_the_watchers_share_the_encoding_of_a_large_deletion(self):
        limit = 5 * self.count_deletion([0] * 2)
        self.assertLess(self.count_deletion([0] * 20), limit)
        self.assertGreater(self.count_deletion(range(20)), limit, "the limit must detect watchers that share nothing")
