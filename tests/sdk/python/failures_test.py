"""Failures that need a replaced name service, transport or clock, or a stalled I/O thread."""
import asyncio
import re
import socket
import threading
import time
from typing import Any
from unittest import mock

from cluster import eventually
from sdk_case import PATIENCE, SdkCase, holdfast

HOST = "holdfast.test"
WORKING, REFUSING = "127.0.0.1", "127.0.0.2"


class Names(SdkCase):
    def setUp(self) -> None:
        super().setUp()
        self.addresses, self.lookups, self.may_respond = [WORKING], 0, threading.Event()
        self.may_respond.set()
        self.named = self.endpoint.replace(WORKING, HOST)
        real = socket.getaddrinfo

        def look_up(host: str, *arguments: Any, **options: Any) -> list[Any]:
            if host != HOST or options.get("flags"):
                return real(host, *arguments, **options)
            self.lookups += 1
            self.may_respond.wait(2 * PATIENCE)
            if not self.addresses:
                raise socket.gaierror(socket.EAI_AGAIN, "no name server")
            return [found for address in self.addresses for found in real(address, *arguments, **options)]

        self.enterContext(mock.patch("socket.getaddrinfo", look_up))

    def client(self, *others: str) -> holdfast.Client:
        client = self.enterContext(holdfast.Client([self.named, *others], timeout=PATIENCE, discover=False))
        self.addCleanup(self.may_respond.set)
        return client

    def test_an_unreachable_first_address_costs_no_retry(self) -> None:
        self.addresses = [REFUSING, WORKING]
        with mock.patch("holdfast._waiting.Backoff.pause", side_effect=AssertionError("the call paused")):
            self.client().put(self.name, "x")

    def test_a_slow_name_does_not_delay_another_endpoint(self) -> None:
        self.may_respond.clear()
        self.client(self.endpoint).put(self.name, "x")

    def test_a_lookup_outlasts_the_calls_that_wait_for_it(self) -> None:
        self.may_respond.clear()
        client = self.client()
        self.assertRaisesRegex(holdfast.RejectedError, "unavailable", client.lock, self.name, wait=1)
        eventually(lambda: self.lookups, "the lookup starts", PATIENCE)
        self.assertEqual(self.lookups, 1)
        with mock.patch("socket.getaddrinfo", side_effect=socket.gaierror):  # Only the running lookup can succeed.
            self.may_respond.set()
            client.put(self.name, "x")

    def test_a_name_is_resolved_again_after_failures_but_only_once_per_second(self) -> None:
        self.addresses, client, began = [], self.client(), time.monotonic()
        for addresses, cause in (([], f"{HOST} could not be resolved.*no name server"), ([REFUSING], REFUSING)):
            self.addresses = addresses
            eventually(lambda: re.search(cause, self.failure(client)), "the error names the cause", PATIENCE)
        self.addresses = [WORKING]
        client.put(self.name, "x")
        self.assertLessEqual(self.lookups, 1 + time.monotonic() - began)

    def failure(self, client: holdfast.Client) -> str:
        with self.assertRaises(holdfast.RejectedError) as raised:
            client.lock(self.name, wait=0.01)
        return str(raised.exception)


class Deadlines(SdkCase):
    def test_the_wait_for_the_io_thread_counts(self) -> None:
        core = (client := self.connect(timeout=0.2))._core
        core.start()
        core.runtime.post(lambda: (eventually(lambda: core.calls, "the call is submitted"), time.sleep(0.3)))
        self.assertRaisesRegex(holdfast.RejectedError, "unavailable.*before its request was sent", client.put, self.name, "x")

    def test_each_page_of_a_list_has_its_own_timeout(self) -> None:
        client, pages = self.connect(timeout=PATIENCE), [{"next": {"get": {}}}] * 2 + [{}]
        clock = self.enterContext(mock.patch("holdfast._transport.now", return_value=1))

        async def read_slowly(_method: str, _request: object, deadline: float, _limit: float) -> dict[str, Any]:
            clock.return_value += 0.9 * PATIENCE
            self.assertLess(clock.return_value, deadline)
            return {"entries": [], "revision": 7, "epoch": 1, **pages.pop(0)}

        with mock.patch.object(client._core.transport, "queued_attempt", read_slowly):
            self.assertEqual((client.list(self.name).revision, pages), (7, []))


class RegisteringDuringAnOutage(SdkCase):
    INSTANCE = {"id": "a", "address": WORKING, "port": 1, "ttl": 600}

    def outage(self, client: Any, lost_response: str = "") -> Any:
        """Makes all calls time out, or loses only the responses of one method."""
        real = client._core.transport.call

        async def call(method: str, *arguments: Any, **options: Any) -> Any:
            if not lost_response:
                raise holdfast.RejectedError("unavailable", "no leader")
            result = await real(method, *arguments, **options)
            if method == lost_response:
                raise holdfast.UnknownOutcomeError("no response")
            return result

        return mock.patch.object(client._core.transport, "call", call)

    def await_listed(self, registration: Any, service: str) -> None:
        eventually(lambda: registration.is_registered, "the instance is registered", PATIENCE)
        self.assertEqual(self.connect().resolver(service).pick().id, "a")

    def test_the_instance_is_registered_afterwards(self) -> None:
        client = self.connect()
        for service, lost_response in (("no-lease", ""), ("no-response", "registry/register")):
            with self.outage(client, lost_response):
                self.assertRaises(holdfast.HoldfastError, client.register, "default", **self.INSTANCE)
                registration = client.register(service, **self.INSTANCE, outlast_outages=True)
                self.assertFalse(registration.is_registered)
            self.await_listed(registration, service)

    def test_asyncio_has_the_same_option(self) -> None:
        async def run() -> None:
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                with self.outage(client):
                    registration = await client.register("asyncio", **self.INSTANCE, outlast_outages=True)
                await asyncio.to_thread(self.await_listed, registration, "asyncio")

        asyncio.run(run())

    def test_a_rejection_is_raised(self) -> None:
        self.assertRaises(holdfast.InvalidArgumentError, self.connect().register, "", **self.INSTANCE, outlast_outages=True)


class Picking(SdkCase):
    def setUp(self) -> None:
        super().setUp()
        self.clock = self.enterContext(mock.patch("holdfast._rotation.now", return_value=0))
        self.lease = self.api("leases/grant", ttlMs=600_000)["lease"]
        self.resolver = self.connect().resolver(self.name)
        self.a, self.b = self.add("a"), self.add("b")

    def add(self, name: str, port: int = 1, weight: int = 1) -> holdfast.Instance:
        self.api("registry/register", service=self.name,
                 instance={"id": name, "address": WORKING, "port": port, "weight": weight, "lease": self.lease})
        return eventually(lambda: [one for one in self.resolver.instances if (one.id, one.port) == (name, port)], "a new list")[0]

    def picks(self, after: float = 0) -> set[str]:
        self.clock.return_value += after
        return {self.resolver.pick().id for _ in range(50)}

    def test_repeated_failures_double_the_exclusion_until_the_instance_recovers(self) -> None:
        for quiet, length in [(0, 5), (0, 10), (0, 20), (0, 40), (0, 80), (0, 80), (60, 5)]:
            self.clock.return_value += quiet
            self.resolver.report_failure(self.a)
            self.assertEqual(self.picks(after=length - 1), {"b"})
            self.resolver.report_failure(self.a)
            self.assertEqual(self.picks(after=1), {"a", "b"})

    def test_an_exclusion_survives_other_changes_but_not_a_new_port(self) -> None:
        self.resolver.report_failure(self.a)
        self.add("c")
        self.assertEqual(self.picks(), {"b", "c"})
        self.add("a", port=2)
        self.resolver.report_failure(self.a)
        self.assertEqual(self.picks(), {"a", "b", "c"})

    def test_light_instances_replace_a_heavy_instance_until_all_have_failed(self) -> None:
        self.resolver.report_failure(self.add("heavy", weight=1000))
        self.assertEqual(self.picks(), {"a", "b"})
        for instance in (self.a, self.b):
            self.resolver.report_failure(instance)
        self.assertIn("heavy", self.picks())
