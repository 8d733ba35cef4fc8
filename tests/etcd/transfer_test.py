"""holdfast etcd compare and holdfast etcd copy-to, between one etcd member and one Holdfast member."""
import base64
import contextlib
import json
import socket
import subprocess
import threading
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from cluster import BIN, free_ports
from servers import Etcd, one_member, scratch

MIB = 2**20


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def call(address: str, path: str, token: str = "", **request: Any) -> Any:
    post = urllib.request.Request(f"http://{address}/v3/{path}", json.dumps(request).encode(), {"Authorization": token} if token else {})
    with urllib.request.urlopen(post, timeout=60) as response:
        return json.load(response)


def put(address: str, entries: dict[bytes, bytes], lease: int = 0) -> None:
    puts = [{"request_put": {"key": encoded(key), "value": encoded(value), "lease": lease}} for key, value in entries.items()]
    for first in range(0, len(puts), 128):
        call(address, "kv/txn", success=puts[first:first + 128])


def relay(listener: socket.socket, address: str, limit: int, interrupt: Callable[[], object] | None) -> None:
    """Forwards one connection. After `limit` bytes from the client, calls `interrupt`, or else breaks the connection."""
    host, port = address.split(":")
    with listener.accept()[0] as client, socket.create_connection((host, int(port))) as server:
        def respond() -> None:
            with contextlib.suppress(OSError):
                while data := server.recv(65536):
                    client.sendall(data)
        responses = threading.Thread(target=respond)
        responses.start()
        while limit > 0 and (data := client.recv(min(limit, 65536))):
            server.sendall(data)
            limit -= len(data)
        if interrupt:
            interrupt()
            with contextlib.suppress(ConnectionResetError):
                while data := client.recv(65536):
                    server.sendall(data)
        server.shutdown(socket.SHUT_RDWR)
        responses.join()


class JwtEtcd(Etcd):
    def command(self, node: int) -> list[str]:
        key = self.path / "jwt.key"
        key.write_text("a signing key")
        return [*super().command(node), "--auth-token", f"jwt,sign-method=HS256,priv-key={key}"]


class Transfer(unittest.TestCase):
    def setUp(self) -> None:
        self.etcd = self.enterContext(one_member(BIN, "etcd")).clients[0]
        self.cluster = self.enterContext(one_member(BIN, "holdfast"))
        self.holdfast = self.cluster.clients[0]

    def run_command(self, command: str, *options: str | bytes, status: int = 0, url: str = "") -> subprocess.CompletedProcess[str]:
        done = subprocess.run([BIN / "holdfast", "--endpoints", self.holdfast, "etcd", command, url or f"http://{self.etcd}", *options],
                              env={}, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, status, done)
        return done

    def report(self, command: str, *options: str | bytes, status: int = 0) -> Any:
        return json.loads(self.run_command(command, "-o", "json", *options, status=status).stdout)

    def relayed(self, limit: int, interrupt: Callable[[], object] | None = None) -> str:
        """Returns the address of a relay to etcd."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        thread = threading.Thread(target=relay, args=(listener, self.etcd, limit, interrupt))
        thread.start()
        self.addCleanup(thread.join)
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def enable_authentication(self) -> None:
        call(self.etcd, "auth/user/add", name="root", password="secret")
        call(self.etcd, "auth/user/grant", user="root", role="root")
        call(self.etcd, "auth/enable")

    def test_compare_lists_every_kind_of_difference(self) -> None:
        for address, side in ((self.etcd, b"etcd"), (self.holdfast, b"holdfast")):
            call(address, "lease/grant", ID=7, TTL=600)
            put(address, {b"\0": b"", b"a/same": b"\xff\0", b"a/value": side, b"a/" + side: b"x", b"\xff\xff" + side: b"x"})
            put(address, {b"b/same": b"x", b"b/lease": b"x", b"b/" + side: b"x"}, lease=7)
        put(self.holdfast, {b"b/lease": b"x"})

        def kinds(*options: str | bytes) -> list[tuple[str, str]]:
            return [(one.get("key") or one["key_base64"], one["kind"]) for one in self.report("compare", *options, status=1)["differences"]]
        first = [("a/etcd", "only_in_etcd"), ("a/holdfast", "only_in_holdfast"), ("a/value", "value")]
        leased = [("b/etcd", "only_in_etcd"), ("b/holdfast", "only_in_holdfast")]
        last = [(encoded(b"\xff\xffetcd"), "only_in_etcd"), (encoded(b"\xff\xffholdfast"), "only_in_holdfast")]
        self.assertEqual(kinds(), [*first, *leased, ("b/lease", "lease"), *last])
        self.assertEqual(kinds("--ignore-leased"), [*first, ("b/lease", "lease"), *last])
        self.assertEqual(kinds("--prefix", "a/"), first)
        self.assertEqual(kinds("--prefix", b"\xff"), last)
        report = self.report("compare", "--limit", "1", status=1)
        self.assertEqual((report["etcd"], report["different"], report["more"]), ({"revision": 3, "keys": 8}, 8, True))
        self.assertEqual(report["differences"], [{"key": "a/etcd", "kind": "only_in_etcd", "holdfast": None,
                                                  "etcd": {"bytes": 1, "mod_revision": 2, "lease": ""}}])
        self.assertRegex(self.run_command("compare", status=1).stdout, r"\nb/lease +different lease +1 B, lease 0+7 +1 B\n")
        self.assertIn("no differences", self.run_command("compare", "--prefix", "a/same").stdout)
        self.assertIn("no key starts with typo", self.run_command("compare", "--prefix", "typo").stderr)

    def test_an_interrupted_copy_continues_and_stays_within_etcds_limits(self) -> None:
        # After the small keys, the next page that compare requests from etcd exceeds the limit of a response.
        put(self.holdfast, {b"a/\xff%04d" % number: b"\0%d" % number for number in range(2000)})
        for number in range(26):
            put(self.holdfast, {b"b/%d" % number: bytes([number]) * (14 * MIB // 10)})
        call(self.holdfast, "lease/grant", ID=7, TTL=600)
        put(self.holdfast, {b"leased": b"x"}, lease=7)
        broken = self.run_command("copy-to", status=3, url=self.relayed(2 * MIB))
        self.assertIn("the copy stopped after 2001 keys; run the command again", broken.stderr)
        report = self.report("copy-to")
        self.assertEqual((report["copied"], report["present"], report["leased"]), (25, 2001, 1))
        report = self.report("compare", "--ignore-leased")
        self.assertEqual((report["etcd"]["keys"], report["holdfast"]["keys"], report["ignored"]), (2026, 2027, 1))
        self.assertEqual(call(self.etcd, "kv/range", key=encoded(b"a/\xff1999"))["kvs"][0]["value"], encoded(b"\x001999"))

    def test_a_copy_logs_in_again_when_etcd_discards_its_token(self) -> None:
        put(self.holdfast, {b"%04d" % number: b"x" * 1000 for number in range(1000)})
        self.enable_authentication()
        token = call(self.etcd, "auth/authenticate", name="root", password="secret")["token"]
        password = self.cluster.path / "password"
        password.write_text("secret")
        login = ("--etcd-user", "root", "--etcd-password-file", str(password))
        # Setting a password discards all of the user's tokens.
        url = self.relayed(200_000, lambda: call(self.etcd, "auth/user/changepw", token, name="root", password="secret"))
        self.run_command("copy-to", *login, url=url)
        self.assertEqual(self.report("compare", *login)["etcd"]["keys"], 1000)
        with self.assertRaisesRegex(urllib.error.HTTPError, "401"):
            call(self.etcd, "kv/range", token, key=encoded(b"0000"))

    def test_a_copy_logs_in_again_when_a_new_user_outdates_its_jwt(self) -> None:
        etcd = self.enterContext(JwtEtcd(BIN, scratch(), 1))
        self.etcd = etcd.clients[0]
        put(self.holdfast, {b"%04d" % number: b"x" * 1000 for number in range(1000)})
        self.enable_authentication()
        token = call(self.etcd, "auth/authenticate", name="root", password="secret")["token"]
        password = self.cluster.path / "password"
        password.write_text("secret")
        login = ("--etcd-user", "root", "--etcd-password-file", str(password))
        url = self.relayed(200_000, lambda: call(self.etcd, "auth/user/add", token, name="another", password="secret"))
        self.run_command("copy-to", *login, url=url)
        self.assertEqual(self.report("compare", *login)["etcd"]["keys"], 1000)
        with self.assertRaises(urllib.error.HTTPError) as rejection:
            call(self.etcd, "kv/range", token, key=encoded(b"0000"))
        self.assertIn(b"revision of auth store is old", rejection.exception.read())

    def test_a_copy_writes_nothing_into_an_etcd_with_other_keys(self) -> None:
        put(self.holdfast, {b"a%d" % number: b"x" for number in range(200)} | {b"y": b"Holdfast"})
        for key, reason in ((b"z", "its key z does not exist in Holdfast"), (b"y", "its key y is different in Holdfast")):
            put(self.etcd, {key: b"etcd"})
            self.assertIn(reason, self.run_command("copy-to", status=1).stderr)
        self.assertEqual(call(self.etcd, "kv/range", key=encoded(b"a0"))["header"]["revision"], "3")
        self.assertEqual(self.report("copy-to", "--prefix", "a")["copied"], 200)

    def test_wrong_addresses_and_credentials_are_explained(self) -> None:
        def error(*options: str, status: int, url: str = "") -> str:
            return self.run_command("compare", *options, status=status, url=url).stderr
        self.assertIn("URL is the address of this Holdfast cluster", error(status=1, url=self.holdfast))
        self.assertIn("cannot connect to etcd", error(status=3, url=f"127.0.0.1:{free_ports(1)[0]}"))
        self.assertIn("TLS", error(status=3, url=f"https://{self.etcd}"))
        self.assertIn("one etcd member", error(status=2, url=f"{self.etcd},{self.etcd}"))
        self.assertIn("starts with https://", error("--etcd-ca", "ca.crt", status=2))
        self.assertIn("--etcd-password-file", error("--etcd-user", "root", status=2))
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.assertIn("no response within 200ms", error("--timeout", "200ms", status=3, url=f"127.0.0.1:{silent.getsockname()[1]}"))

        password = self.cluster.path / "password"
        password.write_bytes(b"secret\r\n")
        login = ("--etcd-user", "root", "--etcd-password-file", str(password))
        self.run_command("compare", *login)
        self.enable_authentication()
        self.run_command("compare", *login)
        self.assertIn("use --etcd-user", error(status=1))
        password.write_text("wrong")
        self.assertIn("authentication failed", error(*login, status=1))


if __name__ == "__main__":
    unittest.main()
