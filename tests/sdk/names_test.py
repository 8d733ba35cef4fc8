"""A client whose only endpoint is a name with the addresses of several members."""
import time
from collections.abc import Callable

from members import CLUSTER_NAME
from routes import OneName
from scenario import Scenario, throughout, until


class Lookups(Scenario):
    size, route_type = 3, OneName

    def setUp(self) -> None:
        super().setUp()
        self.dns = self.route.dns
        self.dns.heal()
        self.route.publish(*self.cluster.names)

    def tearDown(self) -> None:
        self.dns.heal()  # A runtime may wait for its lookups before it exits.

    def test_a_watch_and_a_call_follow_a_name_to_new_addresses(self) -> None:
        self.route.publish("n1")
        client = self.connect()
        watch = self.watch(client)
        self.expect_revision(client, watch, client.put(self.key, "n1"), {self.key: "n1"})
        if self.sdk.uses_http:
            self.assertIn(f"\r\nhost: {self.route.endpoints()[0]}\r\n".encode(), self.proxy.greetings().lower())
        self.route.publish("n2")
        self.proxy.stall()
        self.expect_revision(client, watch, self.cluster.create({self.key + "2": "n2"}), {self.key + "2": "n2"})
        client.release(watch)
        self.route.publish("n3")
        self.cluster.proxies["n2"].refuse()
        client.put(self.key, "n3")

    def check_addresses_are_kept(self, start_dns_outage: Callable[[], None]) -> None:
        """The client looks the name up while no member is reachable, and then needs an address that it has not used yet."""
        client = self.connect()
        client.put(self.key, "before")
        used = self.cluster.member_that_sends(self.key, lambda: client.call("get", key=self.key))
        start_dns_outage()
        began, before = time.monotonic(), self.dns.lookups
        for proxy in self.cluster.proxies.values():
            proxy.refuse()
        request = client.send("put", key=self.key, value="")
        until(lambda: self.dns.lookups > before, "the client resolves the name again")
        throughout(1, lambda: client.is_pending(request), "the call is retried")
        self.cluster.proxies["n2" if used == "n3" else "n3"].heal()
        client.result(request)
        # The system's resolver can send two queries for one lookup.
        self.assertLessEqual(self.dns.lookups - before, 2 * (time.monotonic() - began + 1), "more than one lookup per second")

    def test_the_addresses_are_kept_while_dns_fails(self) -> None:
        self.check_addresses_are_kept(self.dns.fail)

    def test_the_addresses_are_kept_while_dns_hangs(self) -> None:
        self.check_addresses_are_kept(self.dns.stall)

    def test_a_call_waits_for_a_name_that_does_not_exist_yet(self) -> None:
        self.route.publish()
        client = self.connect(timeout_ms=60_000)
        request = client.send("get", key=self.key)
        until(lambda: self.dns.lookups, "the client resolves the name")
        self.route.publish("n1")
        client.result(request)

    def test_a_lookup_of_3_s_is_not_a_failed_connection(self) -> None:
        self.dns.delay = 3
        client = self.connect()
        request = client.send("put", key=self.key, value="")
        hasty = self.connect(timeout_ms=1500)
        until(lambda: "ok" in hasty.response(hasty.send("get", key=self.key)), "the lookup continues after the deadline of a call")
        client.result(request)

    def test_a_hung_lookup_delays_neither_a_deadline_nor_other_endpoints(self) -> None:
        self.dns.stall()
        alone = self.connect(timeout_ms=1000)
        # localhost also resolves to ::1, where no member listens.
        client = self.connect(endpoints=[*self.route.endpoints(), f"localhost:{self.cluster.client_ports['n1']}"], timeout_ms=60_000)
        with self.on_time():
            alone.rejected("unavailable", "put", key=self.key, value="")
            client.put(self.key, "through the other endpoint")


class Tls(Scenario):
    tls, route_type = True, OneName

    def test_the_certificate_is_verified_against_the_name_and_not_the_address(self) -> None:
        """The member's certificate contains the name and 127.0.0.1, but not the address to which the name resolves."""
        certs = str(self.cluster.certs("client", "client"))
        client = self.connect(certs=certs)
        follower = client.open("follow", prefix=self.prefix)
        client.put(self.key, "encrypted")
        self.await_copy(client, follower, {self.key: "encrypted"})
        self.assertIn(CLUSTER_NAME.encode(), self.proxy.greetings(), "the handshake has no SNI")

        self.route.dns.records["other.test"] = ["127.0.0.1"]
        client = self.connect(certs=certs, endpoints=[f"other.test:{self.cluster.client_ports['n1']}"], timeout_ms=2000)
        client.rejected(None, "get", key=self.key)
