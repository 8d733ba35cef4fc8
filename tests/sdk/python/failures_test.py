"""Failures that need a replaced name service, transport or clock, or a stalled I/O thread."""
import asyncio
import pathlib
import re
import socket
import tempfile
import threading
import time
from typing import Any
from unittest import mock

from cluster import eventually
from sdk_case import PATIENCE, SdkCase, create_certificate, holdfast

HOST = "holdfast_1.test"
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

    def test_a_url_without_a_port_has_the_port_of_its_scheme(self) -> None:
        client = holdfast.Client(["HTTPS://a_b.test/", "http://[::1]", "https://c.test:2379"])  # Only a call connects.
        self.assertEqual(repr(client), "<Client of a_b.test:443,[::1]:80,c.test:2379>")
        for endpoint in ("a.test", "https://a.test:", "https://a.test:0", "https://"):
            self.assertRaisesRegex(holdfast.InvalidArgumentError, "HOST:PORT", holdfast.Client, endpoint)

    def test_a_name_with_an_underscore_works_with_tls(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        cert, key = create_certificate(folder, "DNS:" + HOST)
        with holdfast.testing.start_server(options=["--cert", cert, "--key", key]) as server:
            url = "https://" + server.endpoints[0].replace(WORKING, HOST)
            with holdfast.Client(url, ca=cert, timeout=PATIENCE, discover=False) as client:
                self.assertIsNone(client.get(self.name))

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

    def test_updates_during_an_outage_are_merged_and_sent_afterwards(self) -> None:
        client = self.connect(timeout=2)
        registration = client.register("updated", **self.INSTANCE, tags=["old"], zone="eu-1a")
        resolver = self.connect().resolver("updated")
        with self.outage(client):
            self.assertRaises(holdfast.UnknownOutcomeError, registration.update, weight=3, version="1")
            self.assertRaises(holdfast.UnknownOutcomeError, registration.update, tags=[], version="2")
        eventually(lambda: resolver.pick().weight == 3, "the update arrives", PATIENCE)
        instance = resolver.pick()
        self.assertEqual((instance.tags, instance.version, instance.zone), ((), "2", "eu-1a"))

    def test_a_rejected_update_affects_neither_a_concurrent_update_nor_the_registration(self) -> None:
        async def run() -> None:
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                losses: list[Exception] = []
                registration = await client.register("concurrent", **self.INSTANCE, on_lost=losses.append)
                results = await asyncio.gather(registration.update(weight=2, metadata={"": "no key"}),
                                               registration.update(zone="eu-1a"), return_exceptions=True)
                self.assertEqual(list(map(type, results)), [holdfast.InvalidArgumentError, type(None)])
                instance = (await client.resolver("concurrent")).pick()
                self.assertEqual((instance.weight, instance.zone, registration.is_registered, losses), (1, "eu-1a", True, []))

        asyncio.run(run())

    def test_a_rejected_login_deletes_the_cache_file_of_a_start_in_the_background(self) -> None:
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "cache")
        client = self.connect(discover=False)
        client.put(self.name, "x")
        client.follow(self.name, cache_file=file).close()
        client = self.connect(discover=False)
        with mock.patch.object(client._core.transport, "call", side_effect=holdfast.RejectedError("unavailable", "no leader")) as call:
            client.register("background", **self.INSTANCE, outlast_outages=True)
            settings = client.follow(self.name, cache_file=file)
            self.assertEqual((settings[self.name], settings.stale), ("x", True))
            call.side_effect = holdfast.RejectedError("wrong_password", "wrong password")
            eventually(lambda: not file.exists(), "the file is deleted", PATIENCE)
