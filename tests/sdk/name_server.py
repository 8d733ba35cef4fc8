"""A DNS server on loopback, and a private mount namespace in which a program uses only that server."""
import contextlib
import os
import pathlib
import socket
import socketserver
import struct
import subprocess
import threading
import time
import unittest

from discovering import dns_name

TYPE_A, SERVFAIL, NXDOMAIN = 1, 2, 3
MOUNT_AND_RUN = 'for file in "$0"/*; do mount --no-mtab --bind "$file" "/etc/${file##*/}" || exit; done; exec "$@"'


class Query(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        query, listener = self.request
        with contextlib.suppress(OSError):  # A delayed response can outlast the server.
            listener.sendto(self.server.respond(query), self.client_address)


class NameServer(socketserver.ThreadingUDPServer):
    """Prefix a command with `launcher` to make it use this server. Each fault lasts until heal()."""

    daemon_threads = True

    def __init__(self, stack: contextlib.ExitStack, directory: pathlib.Path) -> None:
        # resolv.conf cannot set a port, so each test process derives its own loopback address from its 22-bit ID.
        host = socket.inet_ntoa(struct.pack("!I", 0x7F400000 | os.getpid()))
        directory.mkdir()
        (directory / "resolv.conf").write_text(f"nameserver {host}\noptions timeout:30 attempts:1\n")
        (directory / "nsswitch.conf").write_text("hosts: files dns\n")
        (directory / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n::1 localhost\n")
        self.launcher = ["unshare", "--mount", "sh", "-c", MOUNT_AND_RUN, str(directory)]
        try:
            subprocess.run([*self.launcher, "true"], check=True)
            super().__init__((host, 53), Query)
        except (OSError, subprocess.CalledProcessError) as error:
            raise unittest.SkipTest("this system does not allow a private mount namespace and a DNS server on port 53") from error
        self.records: dict[str, list[str]] = {}
        self.responding = threading.Event()
        self.heal()
        threading.Thread(target=self.serve_forever, daemon=True).start()
        stack.callback(self.server_close)
        stack.callback(self.shutdown)

    def heal(self) -> None:
        self.delay, self.is_failing = 0.0, False
        self.lookups = 0  # The queries for the IPv4 addresses of a known name.
        self.responding.set()

    def fail(self) -> None:
        self.is_failing = True

    def stall(self) -> None:
        self.responding.clear()

    def respond(self, query: bytes) -> bytes:
        question = query[12:query.index(b"\0", 12) + 5]
        hosts = {dns_name(name): hosts for name, hosts in self.records.items()}.get(question[:-4].lower())
        code = SERVFAIL if self.is_failing else 0 if hosts else NXDOMAIN
        answers = []
        if hosts is not None and int.from_bytes(question[-4:-2], "big") == TYPE_A:
            self.lookups += 1
            time.sleep(self.delay)
            self.responding.wait()
            if not code:
                answers = [struct.pack("!3HIH", 0xC00C, TYPE_A, 1, 0, 4) + socket.inet_aton(host) for host in hosts]
        return query[:2] + struct.pack("!5H", 0x8180 | code, 1, len(answers), 0, 0) + question + b"".join(answers)
