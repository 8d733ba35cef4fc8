"""A cluster whose feature level is too low, and a rejected watch of claims. Only the SDKs that use HTTP run this file."""
import re
import socket
from collections.abc import Iterator

from driver import Driver
from fault_proxy import Connection, FaultProxy
from scenario import LONG_TTL_MS, Scenario, until

LOW_LEVEL = ("the cluster is below feature level 14, which this SDK needs; "
             "upgrade all members to 0.8.0 or later, and run them without --hold-feature-level")


class RewritingProxy(FaultProxy):
    """Replaces a JSON field in both directions, while `is_rewriting` is true. Spaces preserve the length of the body."""

    def __init__(self, target_port: int, field: str, replacement: str) -> None:
        self.pattern, self.replacement = re.compile(rf'"{field}": ?("\d+"|\d+)'.encode()), replacement.encode()
        self.is_rewriting = True
        super().__init__(target_port)

    def receive(self, connection: Connection, source: socket.socket) -> Iterator[bytes]:
        for data in super().receive(connection, source):
            yield self.pattern.sub(lambda field: self.replacement.ljust(len(field[0])), data) if self.is_rewriting else data


class Rejections(Scenario):
    def connect_rewriting(self, field: str, replacement: str) -> tuple[Driver, RewritingProxy]:
        proxy = RewritingProxy(self.cluster.client_ports["n1"], field, replacement)
        self.addCleanup(proxy.refuse)
        return self.connect(endpoints=[proxy.address], discovery=False), proxy

    def test_a_lease_below_level_14_fails_every_call_that_needs_a_lease(self) -> None:
        lock = {"name": self.name, "ttl_ms": LONG_TTL_MS}
        instance = {"service": self.name, "instance": "a", "address": "10.0.0.1", "port": 80, "ttl_ms": LONG_TTL_MS}
        calls = [("lock", lock), ("lock", lock | {"outlast_outages": True}), ("lead", lock | {"value": "me"}),
                 ("run_once", lock | {"run": "monday"}), ("register", instance | {"outlast_outages": True}),
                 ("put", {"key": self.key, "value": ""}), ("put", {"key": self.key, "value": "", "ttl_ms": LONG_TTL_MS})]
        for replacement in ('"featureLevel":13', '"otherField":0'):
            with self.subTest(replacement):
                leases = self.cluster.leases()
                client, proxy = self.connect_rewriting("featureLevel", replacement)
                for operation, fields in calls:
                    self.assertIn(LOW_LEVEL, client.rejected("not_enabled", operation, **fields)["message"])
                self.await_no_leases_except(leases)
                proxy.is_rewriting = False  # The cluster has been upgraded.
                client.release(self.hold(client))
                client.call("close")

    def test_a_rejected_watch_of_claims_fails_the_waiter_and_removes_its_claim(self) -> None:
        self.cluster.acquire(self.name)
        leases = self.cluster.leases()
        client, proxy = self.connect_rewriting("group", '"group":0')  # A member rejects the group 0.
        error = client.error(self.lock(client), "rejected", "invalid_argument")
        self.assertIn("cannot watch the queued lock request", error["message"])
        self.await_no_leases_except(leases)
        self.assertFalse(self.cluster.waiters(self.name))

        proxy.is_rewriting = False
        lock = self.enqueue(client)
        until(proxy.watch_streams, "the next waiter opens a new watch")
        self.cluster.release(self.name)
        self.assertEqual([client.token(lock)], self.cluster.tokens(self.name))
