"""The three ways in which a client reaches a cluster: a list of addresses, one name, and a load balancer."""
import contextlib
import csv
import re
import shutil
import socket
import unittest
from collections.abc import Iterator, Sequence

from cluster import eventually, free_ports
from members import CLUSTER_NAME, LIMIT, Members
from name_server import NameServer
from proxies import HAPROXY, start_program
from sdks import ROOT


class AddressList:
    """The client has the address of every member. The servers of a route stop when `stack` closes."""

    needs_one_port = False
    options: dict[str, bool] = {}  # Additional fields of the adapter's `connect`.
    launcher: Sequence[str] = ()  # The prefix of a client's command line.

    def __init__(self, stack: contextlib.ExitStack, cluster: Members) -> None:
        self.cluster, self.first = cluster, "n1"

    def endpoints(self) -> list[str]:
        return self.cluster.addresses(self.first)

    @contextlib.contextmanager
    def preferring(self, member: str) -> Iterator[None]:
        """Directs the clients that start in this block to the member, whether they choose the first or a random address."""
        self.first = member
        try:
            with self.cluster.reachable_only(member):
                yield
        finally:
            self.first = "n1"

    def await_ready(self, members: Sequence[str]) -> None:
        """If the route has health checks, waits until exactly these members pass them."""


class OneName(AddressList):
    """The client has a name that resolves to the addresses of all members."""

    needs_one_port = True
    options = {"discovery": False}

    def __init__(self, stack: contextlib.ExitStack, cluster: Members) -> None:
        super().__init__(stack, cluster)
        self.dns = NameServer(stack, cluster.dir / "etc")
        self.launcher = self.dns.launcher
        self.publish(*cluster.names)

    def publish(self, *members: str) -> None:
        self.dns.records[CLUSTER_NAME] = [self.cluster.proxies[member].host for member in members]

    def endpoints(self) -> list[str]:
        return [f"{CLUSTER_NAME}:{self.cluster.proxies['n1'].port}"]

    @contextlib.contextmanager
    def preferring(self, member: str) -> Iterator[None]:
        self.publish(*sorted(self.cluster.names, key=lambda name: name != member))
        with self.cluster.reachable_only(member):
            yield


class Balancer(AddressList):
    """The client has the address of an HAProxy with the manual's configuration for `mode tcp`."""

    options = {"discovery": False}
    host = "127.0.0.2"  # The members' certificates do not contain this address.

    def __init__(self, stack: contextlib.ExitStack, cluster: Members) -> None:
        super().__init__(stack, cluster)
        if not shutil.which(HAPROXY):
            raise unittest.SkipTest("HAProxy is not installed")
        self.port, = free_ports(1)
        self.admin_socket = cluster.dir / "haproxy.socket"
        if cluster.tls:
            certs = cluster.certs("client", "client")
            cluster.file("client.pem", (certs / "cert.pem").read_text() + (certs / "key.pem").read_text())
            shutil.copy(certs / "ca.pem", cluster.dir)
        start_program(stack, HAPROXY, "-db", "-C", cluster.dir, "-f", cluster.file("haproxy.cfg", self.configuration()))
        self.await_ready(cluster.names)

    def configuration(self) -> str:
        page = (ROOT / "docs/operating/deploying.md").read_text()
        text, = (block for block in re.findall(r"```haproxy\n(.*?)```", page, re.DOTALL) if "mode tcp" in block)
        text = text.replace("bind :2379", f"bind {self.host}:{self.port}")
        for name, proxy in self.cluster.proxies.items():
            text = text.replace(f"{name}.example:2379", proxy.address)
        if not self.cluster.tls:
            text = re.sub(r" check-ssl .*", "", text)
        return f"global\n    maxconn 400\n    nbthread 1\n    stats socket {self.admin_socket} level admin\n{text}"

    def endpoints(self) -> list[str]:
        return [f"{self.host}:{self.port}"]

    def administer(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as admin, admin.makefile() as response:
            admin.settimeout(LIMIT)
            admin.connect(str(self.admin_socket))
            admin.sendall(command.encode() + b"\n")
            return response.read().strip()

    def await_ready(self, members: Sequence[str]) -> None:
        def has_settled() -> bool:
            try:
                rows = csv.DictReader(self.administer("show stat").splitlines())
            except (FileNotFoundError, ConnectionRefusedError):  # HAProxy is starting.
                return False
            states = {row["svname"]: row["status"] for row in rows if row["# pxname"] == "ready"}
            return all(states[name] == ("UP" if name in members else "DOWN") for name in self.cluster.names)
        eventually(has_settled, f"exactly {members} pass HAProxy's checks", LIMIT)

    @contextlib.contextmanager
    def preferring(self, member: str) -> Iterator[None]:
        def set_other_weights(weight: int) -> None:
            for other in set(self.cluster.names) - {member}:
                error = self.administer(f"set weight ready/{other} {weight}")
                assert not error, error
        self.await_ready(self.cluster.names)
        set_other_weights(0)
        try:
            yield
        finally:
            set_other_weights(1)
