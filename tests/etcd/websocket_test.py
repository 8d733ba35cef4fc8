"""The JSON gateway over WebSocket, with Debian's websocket-client. LikeEtcd runs against both etcd and Holdfast."""
import contextlib
import json
import pathlib
import re
import signal
import socket
import unittest

import websocket

from cluster import BIN, PATIENCE, Cluster, eventually
from gateway import encoded
from servers import one_member
from stalled_clients import MIB, connect, metric, over_budget, stalled
from users import INVALID_TOKEN, NO_USER, Users, password_of
from websocket_frames import (CLOSE, CONTINUATION, PING, PONG, TEXT, client_frame, close_code, handshake, partial_websocket, read_close,
                              read_message, unread_websocket, upgrade)


def watch_request(key):
    return json.dumps({"create_request": {"key": encoded(key)}})


class WebSocketTest(unittest.TestCase):
    def use(self, address):
        self.address = address
        self.users = self.enterContext(contextlib.closing(Users([address])))

    def open(self, path, *messages, scheme="ws", **options):
        link = websocket.create_connection(f"{scheme}://{self.address}/v3/{path}", timeout=PATIENCE, http_no_proxy=["127.0.0.1"], **options)
        self.addCleanup(link.shutdown)
        for message in messages:
            link.send(message)
        return link

    def receive(self, link):
        text = link.recv()
        self.assertIsInstance(text, str)
        self.assertNotIn("\n", text)
        return json.loads(text)

    def result(self, link):
        return self.receive(link)["result"]


class LikeEtcd:
    def setUp(self):
        self.use(self.enterContext(one_member(BIN, self.kind)).clients[0])

    def test_each_response_of_a_watch_is_one_text_message(self):
        link = self.open("watch", watch_request("a"))
        self.assertTrue(self.result(link)["created"])
        for value in ("small", "x" * 1_000_000, "small again"):
            self.users.ok("", "kv/put", key="a", value=value)
            self.assertEqual(self.result(link)["events"][0]["kv"]["value"], encoded(value))
        link.send(json.dumps({"cancel_request": {"watch_id": 0}}))
        self.assertTrue(self.result(link)["canceled"])

    def test_requests_may_be_joined_split_binary_or_fragmented(self):
        request = watch_request("a")
        link = self.open("watch", request + request, *request.split(" ", 1))
        link.send_binary(request.encode())
        link.send_frame(websocket.ABNF.create_frame(request[:5], TEXT, fin=0))
        link.send_frame(websocket.ABNF.create_frame(request[5:], CONTINUATION))
        self.assertEqual([self.result(link).get("watch_id", "0") for _ in range(5)], list("01234"))

    def test_the_method_parameter_is_ignored(self):
        for method in ("POST", "GET", "nonsense"):
            self.assertTrue(self.result(self.open(f"watch?method={method}", watch_request("a")))["created"])

    def test_leases_are_renewed_and_elections_observed(self):
        self.users.ok("", "lease/grant", ID=7, TTL=600)
        link = self.open("lease/keepalive", '{"ID":7}', '{"ID":7}')
        self.assertEqual([self.result(link)["TTL"] for _ in range(2)], ["600", "600"])
        self.users.ok("", "election/campaign", name=encoded("job"), lease=7, value="me")
        link = self.open("election/observe", json.dumps({"name": encoded("job")}))
        self.assertEqual(self.result(link)["kv"]["value"], encoded("me"))

    def test_a_unary_method_returns_one_message(self):
        value = encoded("x" * 200_000)
        for key in "ab":
            self.assertIn("header", self.receive(self.open("kv/put", json.dumps({"key": encoded(key), "value": value}))))
        found = self.receive(self.open("kv/range", json.dumps({"key": encoded("a"), "range_end": encoded("c")})))
        self.assertEqual([key["value"] for key in found["kvs"]], [value, value])
        self.assertEqual(self.receive(self.open("kv/put", "{}"))["message"], "etcdserver: key is not provided")

    def test_a_message_that_is_not_json_gets_an_error(self):
        self.assertIn("error", self.receive(self.open("watch", "nonsense")))

    def test_ping_and_close_are_answered(self):
        link = self.open("watch")
        link.ping("hello")
        self.assertEqual(read_message(link.sock), (PONG, b"hello"))
        link.send_close(4000)
        self.assertEqual(close_code(link.sock), 4000)
        self.assertEqual(link.sock.recv(1), b"")


class OnEtcd(LikeEtcd, WebSocketTest):
    kind = "etcd"


class OnHoldfast(LikeEtcd, WebSocketTest):
    kind = "holdfast"

    def test_the_token_is_read_from_the_subprotocol_or_the_authorization_header(self):
        self.users.ok("", "auth/user/add", name="root", password=password_of("root"))
        self.users.ok("", "auth/user/grant", user="root", role="root")
        self.users.ok("", "auth/enable")
        token = self.receive(self.open("auth/authenticate", json.dumps({"name": "root", "password": password_of("root")})))["token"]
        self.assertRegex(token, r"^[\w.~+-]+$", "a browser must accept the token as a subprotocol")

        def outcome(**options):
            return self.receive(self.open("kv/range", '{"key":"YQ=="}', **options)).get("message", "ok")
        self.assertEqual(outcome(header=[f"Authorization: {token}"]), "ok")
        self.assertEqual(outcome(subprotocols=["Bearer", "wrong"]), INVALID_TOKEN)
        self.assertEqual(outcome(cookie=f"token={token}"), NO_USER)
        self.assertEqual(outcome(), NO_USER)
        self.assertIn(NO_USER, json.dumps(self.receive(self.open("watch", watch_request("a")))))
        link = self.open("watch", watch_request("a"), subprotocols=["Bearer", token])
        self.assertEqual(link.getheaders()["sec-websocket-protocol"], "Bearer")
        self.assertNotIn("canceled", self.result(link))

    def test_closing_cancels_a_waiting_lock_request(self):
        for lease in (1, 2):
            self.users.ok("", "lease/grant", ID=lease, TTL=600)
        self.users.ok("", "lock/lock", name=encoded("job"), lease=1)

        def contenders():
            return self.users.ok("", "kv/range", key="job/", range_end="job0")["count"]
        link = self.open("lock/lock", json.dumps({"name": encoded("job"), "lease": 2}))
        eventually(lambda: contenders() == "2", "the request waits")
        link.send_close()
        self.assertEqual(close_code(link.sock), 1000)
        eventually(lambda: contenders() == "1", "the request leaves the queue")


class Guards(WebSocketTest):
    def start(self, **options):
        self.cluster = self.enterContext(Cluster(members=1, options=("--max-memory", "256MiB"), **options))
        self.use(self.cluster.endpoint("n1"))

    def link(self):
        return self.enterContext(connect(self.cluster))

    def peak_memory(self):
        status = pathlib.Path(f"/proc/{self.cluster.servers['n1'].pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024

    def test_other_origins_are_rejected_on_connections_with_a_certificate(self):
        self.start(tls=True)
        certs = self.cluster.certs("client", "client")
        tls = {"scheme": "wss", "sslopt": {"ca_certs": certs / "ca.pem", "certfile": certs / "cert.pem", "keyfile": certs / "key.pem"}}
        self.assertTrue(self.result(self.open("watch", watch_request("a"), origin=f"https://{self.address}", **tls))["created"])
        with self.assertRaisesRegex(websocket.WebSocketBadStatusException, "403"):
            self.open("watch", origin="https://other.example", **tls)

    def test_invalid_handshakes_are_rejected(self):
        self.start()
        watch = handshake("/v3/watch")
        for request, status in ((handshake("/v3/watch", version=8), 400), (watch.replace(b"-Key", b"-Other"), 400),
                                (watch + client_frame(TEXT, b"{}"), 400), (watch.replace(b"Upgrade: websocket", b"X: y"), 405),
                                (handshake("/v3/nothing"), 404), (handshake("/v1/streams/watch"), 405)):
            with self.subTest(request=request):
                link = self.link()
                link.sendall(request)
                self.assertEqual(int(link.recv(4096).split()[1]), status)

    def test_invalid_and_oversized_frames_close_the_websocket(self):
        self.start()
        first = client_frame(TEXT, final=False)
        for frames, code, reason in (
                (client_frame(TEXT, length=2**64 - 1), 1009, r"limit of \d+ bytes"),
                (first + client_frame(CONTINUATION, bytes(MIB), final=False) * 13, 1009, r"limit of \d+ bytes"),
                (first + client_frame(CONTINUATION, final=False) * 50_000, 1009, "limit of 4096 fragments"),
                (first + first, 1002, "out of order"), (client_frame(CONTINUATION), 1002, "out of order"),
                (client_frame(PING, bytes(126)), 1002, "control frame"), (client_frame(CLOSE, final=False), 1002, "control frame"),
                (client_frame(3), 1002, "opcode"), (client_frame(0x40 | TEXT), 1002, "extensions"), (b"\x81\x00", 1002, "mask")):
            with self.subTest(frames=frames[:20]), upgrade(connect(self.cluster), "/v3/watch") as link:
                with contextlib.suppress(ConnectionError):
                    link.sendall(frames)
                close = read_close(link)
                self.assertEqual(close[0], code)
                self.assertRegex(close[1], reason)

    def test_partial_messages_count_towards_the_request_budget(self):
        self.start()
        with over_budget(self.cluster, "requests", partial_websocket, 6):
            pass

    def test_a_client_that_does_not_read_uses_little_memory(self):
        self.start()
        self.users.ok("", "kv/put", key="large", value="x" * MIB)
        before = self.peak_memory()
        with stalled(self.cluster, unread_websocket, 1) as (link,):
            eventually(lambda: metric(self.cluster, "buffer_bytes", "responses") > 0, "the responses back up")
            link.sendall(client_frame(PING, bytes(125)) * 400_000)
            link.settimeout(1)
            with self.assertRaises(socket.timeout):
                link.sendall(client_frame(TEXT, b'{"progress_request":{}}' + b" " * 1000) * 60_000)
            self.assertLess(self.peak_memory() - before, 32 * MIB)
        eventually(lambda: metric(self.cluster, "buffer_bytes", "responses") == 0, "the buffers are released")

    def test_a_stopping_member_closes_its_websockets(self):
        self.start()
        watch, silent = self.open("watch", watch_request("a")), self.open("kv/put")
        self.assertTrue(self.result(watch)["created"])
        self.assertEqual(self.cluster.kill("n1", signal.SIGTERM), 0)
        self.assertEqual(self.receive(watch)["error"]["http_code"], 503)
        self.assertEqual([close_code(watch.sock), close_code(silent.sock)], [1001, 1001])


if __name__ == "__main__":
    unittest.main()
