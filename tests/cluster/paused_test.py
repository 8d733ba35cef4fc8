"""A member that was paused beyond a time limit reads the input that is waiting, and closes only silent connections."""
import os
import signal
import socket
import ssl
import struct
import time
import unittest

import background
from cluster import PATIENCE, Cluster
from http2_frames import PREFACE, SETTINGS, frame
from stalled_clients import connect, http1_request

load_tests = background.load_tests

TIMEOUT_SECONDS = 2  # the fixed limit of the peer port
OPTIONS = ("--handshake-timeout", f"{TIMEOUT_SECONDS}s")
GET = b"GET /health HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
# One segment: a Message whose union selects `bootstrap`, and an empty Bootstrap.
BOOTSTRAP = struct.pack("<II", 0, 5) + struct.pack("<IHHQIHH", 0, 1, 1, 8, 0, 1, 1) + bytes(16)


def pause(cluster: Cluster) -> None:
    with connect(cluster) as link:  # The response shows that the earlier connections have been accepted.
        link.sendall(GET)
        link.recv(1)
    cluster.kill("n1", signal.SIGSTOP)
    os.waitid(os.P_PID, cluster.servers["n1"].pid, os.WSTOPPED)


def resume_after_timeout(cluster: Cluster) -> None:
    time.sleep(TIMEOUT_SECONDS + 1)  # The length of the pause is the fault under test.
    cluster.kill("n1", signal.SIGCONT)


class Paused(unittest.TestCase):
    def dial(self, port: int) -> socket.socket:
        return self.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE))

    def test_waiting_requests_are_served(self) -> None:
        cluster = self.enterContext(Cluster(members=1, options=OPTIONS))
        requests = {"HTTP/1.1": http1_request("/v3/kv/put", b'{"key":"YQ=="}'), "HTTP/2": PREFACE + frame(SETTINGS, 0, 0),
                    "Cap'n Proto": BOOTSTRAP}
        # The member cannot read this many connections in one turn of its loop.
        links = {protocol: [self.dial(cluster.client_ports["n1"]) for _ in range(40)] for protocol in requests}
        silent = self.dial(cluster.client_ports["n1"])
        pause(cluster)
        for protocol, request in requests.items():
            for link in links[protocol]:
                link.sendall(request)
        resume_after_timeout(cluster)
        self.assertEqual(silent.recv(1), b"")
        for protocol in requests:
            with self.subTest(protocol):
                self.assertTrue(all(link.recv(1) for link in links[protocol]))

    def test_a_waiting_tls_handshake_finishes(self) -> None:
        cluster = self.enterContext(Cluster(members=1, options=OPTIONS, tls=True))
        with connect(cluster) as first:
            context = first.context
        plain = self.dial(cluster.client_ports["n1"])
        link = self.enterContext(context.wrap_socket(plain, server_hostname="127.0.0.1", do_handshake_on_connect=False))
        pause(cluster)
        link.setblocking(False)
        self.assertRaises(ssl.SSLWantReadError, link.do_handshake)
        link.settimeout(PATIENCE)
        resume_after_timeout(cluster)
        link.do_handshake()
        link.sendall(GET)
        self.assertEqual(link.recv(8), b"HTTP/1.1")

    def test_the_peer_port_reads_a_waiting_frame(self) -> None:
        cluster = self.enterContext(Cluster(members=1))
        link = self.dial(cluster.peer_ports["n1"])
        pause(cluster)
        link.sendall(struct.pack("<II", 0, 1000))  # announces a frame that is too large for a handshake
        resume_after_timeout(cluster)
        self.assertRegex(cluster.await_log("n1", "event=peer_connection_closed"), "peer_connection_closed.*4096")


if __name__ == "__main__":
    unittest.main()
