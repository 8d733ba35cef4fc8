"""Debian's HAProxy before three members, configured as in docs/operating/deploying.md: etcd's clients and pages go through one port."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import threading
import unittest

import grpc

from cluster import Cluster, eventually, free_ports
from etcdctl import ENVIRONMENT, PATIENTLY
from kubernetes import PATIENCE_SECONDS, keys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/deploying.md"
HAPROXY = shutil.which("haproxy", path="/usr/sbin:" + os.environ["PATH"])
READERS = 4


class LoadBalancer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(members=3, tls=True))
        cls.front = f"127.0.0.1:{free_ports(1)[0]}"
        cls.certs = cls.cluster.certs("client", "client")
        directory = cls.cluster.dir / "haproxy"
        directory.mkdir()
        for name in ("balancer", "client"):
            of = cls.cluster.certs(name, "client" if name == "client" else "member")
            (directory / f"{name}.pem").write_bytes((of / "cert.pem").read_bytes() + (of / "key.pem").read_bytes())
        shutil.copy(cls.certs / "ca.pem", directory)
        cls.admin = directory / "admin"
        text, = (block for block in re.findall(r"```haproxy\n(.*?)```", PAGE.read_text(), re.DOTALL) if "mode http" in block)
        text = text.replace(":2379 ssl", f"{cls.front} ssl")
        for name in cls.cluster.names:
            text = text.replace(f"{name}.example:2379", cls.cluster.endpoint(name))
        (directory / "haproxy.cfg").write_text(f"global\n    maxconn 100\n    stats socket {cls.admin}\n{text}")
        with open(directory / "log", "wb") as log:
            cls.process = subprocess.Popen([HAPROXY, "-db", "-f", "haproxy.cfg"], cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cls.addClassCleanup(cls.process.wait)
        cls.addClassCleanup(cls.process.kill)
        eventually(cls.admin.exists, f"HAProxy starts: {(directory / 'log').read_text()}")

    def members_with(self, status: str) -> set[str]:
        with socket.socket(socket.AF_UNIX) as admin:
            if admin.connect_ex(str(self.admin)):  # HAProxy creates the socket before it listens.
                return set()
            admin.sendall(b"show stat\n")
            lines = admin.makefile().read().splitlines()
        columns = lines[0].removeprefix("# ").split(",")
        servers = [dict(zip(columns, line.split(","))) for line in lines[1:] if line]
        return {server["svname"] for server in servers if server["status"] == status} & set(self.cluster.names)

    def setUp(self):
        eventually(lambda: self.members_with("UP") == set(self.cluster.names), "all members pass HAProxy's checks")

    def curl(self, path, *words):
        files = ["--cacert", self.certs / "ca.pem"]
        done = subprocess.run(["curl", "--silent", "--show-error", "--fail", "--max-time", "30", *files, *words, f"https://{self.front}{path}"],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.stderr, "")
        return done.stdout

    def test_clients_and_pages_share_the_port(self):
        asked = ["etcdctl", *PATIENTLY, f"--endpoints=https://{self.front}", f"--cacert={self.certs}/ca.pem"]
        done = subprocess.run([*asked, "put", "a", "1"], env=ENVIRONMENT, capture_output=True, text=True, check=False)
        self.assertEqual((done.stdout, done.stderr), ("OK\n", ""))
        for version in ("--http1.1", "--http2"):
            self.assertEqual(json.loads(self.curl("/health", version))["health"], "true")
            self.assertIn("etcd_server_has_leader 1", self.curl("/metrics", version))
            found = json.loads(self.curl("/v1/config/get", version, "--data", '{"get": {"range": {"key": "a"}}}'))
            self.assertEqual(found["entries"][0]["value"], "1")

    def test_a_killed_member_costs_no_read(self):
        credentials = grpc.ssl_channel_credentials((self.certs / "ca.pem").read_bytes())
        channel = grpc.secure_channel(self.front, credentials)
        self.addCleanup(channel.close)
        read = channel.unary_unary("/etcdserverpb.KV/Range", keys.RangeRequest.SerializeToString, keys.RangeResponse.FromString)
        is_over, failures, done = threading.Event(), [], [0] * READERS

        def go_on_reading(reader):
            while not is_over.is_set():
                try:
                    read(keys.RangeRequest(key=b"a"), timeout=PATIENCE_SECONDS)
                    done[reader] += 1
                except grpc.RpcError as error:
                    failures.append((error.code(), error.details()))
        readers = [threading.Thread(target=go_on_reading, args=(reader,)) for reader in range(READERS)]
        for reader in readers:
            reader.start()
        try:
            eventually(lambda: min(done) > 100, "all read")
            killed = self.cluster.leader()
            self.cluster.kill(killed)
            eventually(lambda: killed in self.members_with("DOWN"), "HAProxy sees that the member has gone")
            before = list(done)
            eventually(lambda: all(now > then + 100 for now, then in zip(done, before)), "all read on", PATIENCE_SECONDS)
        finally:
            is_over.set()
            for reader in readers:
                reader.join()
        self.cluster.start(killed)
        self.cluster.await_ready(killed)
        self.assertEqual(failures, [], (self.admin.parent / "log").read_text())


if __name__ == "__main__":
    unittest.main()
