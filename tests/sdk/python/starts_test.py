"""How a starting client reads first and shares one stream, on a clock that the tests advance."""
from __future__ import annotations

import concurrent.futures
import contextlib
import dataclasses
import hashlib
import json
import pathlib
import tempfile
from typing import Any

import timing_test
from cluster import eventually
from sdk_case import PATIENCE, holdfast
from simulation import Json, Request
from timing_test import INSTANT, UNAVAILABLE

Start = concurrent.futures.Future[holdfast.Resolver]


def instance(name: str) -> Json:
    return {"id": name, "address": "127.0.0.1", "port": 80, "weight": 1, "health": "passing", "tags": [], "metadata": [], "ports": [],
            "zone": "", "version": "", "strictHealth": False}


class Starts(timing_test.TimingCase):
    def setUp(self) -> None:
        self.start(self.enterContext(contextlib.ExitStack()))
        self.simulation.withheld.add("registry/resolve")

    def begin(self, **options: Any) -> tuple[Start, Request]:
        """Starts a resolver, and returns its pending read."""
        count = len(self.simulation.received("registry/resolve"))
        start = self.pool.submit(self.client.resolver, "web", **options)
        eventually(lambda: len(self.simulation.received("registry/resolve")) > count, "the read arrives")
        self.simulation.settle()
        return start, self.simulation.received("registry/resolve")[-1]

    def finish(self, start: Start, read: Request) -> holdfast.Resolver:
        self.simulation.respond(read, instances=[instance("a")])
        return self.stack.enter_context(start.result(PATIENCE))

    def stream_at(self, time: float, watches: int) -> Request:
        self.simulation.advance_to(time + INSTANT)
        streams = self.simulation.received("streams/watch")
        self.assert_times(streams, [time], "the stream does not open on time")
        self.assertEqual(len(streams[0].body["watches"]), watches)
        return streams[0]

    def send_list(self, stream: Request, watch: Json, name: str) -> None:
        self.simulation.send_event(stream, "started", clusterId=1, heartbeatMs=10_000_000)
        self.simulation.send_event(stream, "watching", id=watch["id"])
        self.simulation.send_event(stream, "service", id=watch["id"], changes=[{"instance": instance(name), "removed": False}],
                                   revision=9, complete=True, lost=[])

    def test_a_pending_read_holds_the_deferred_watches(self) -> None:
        first = self.finish(*self.begin())
        self.simulation.advance_to(0.09)
        second = self.begin()
        self.simulation.advance_to(0.5)
        self.finish(*second)
        self.assertEqual((first.pick().id, first.stale), ("a", False))
        self.stream_at(0.6, watches=2)

    def test_a_watch_is_deferred_for_at_most_a_second(self) -> None:
        self.finish(*self.begin())
        self.begin()
        self.stream_at(1, watches=1)

    def test_a_resolver_is_stale_when_its_deferred_watch_fails(self) -> None:
        resolver = self.finish(*self.begin())
        self.simulation.respond(self.stream_at(0.1, watches=1), **UNAVAILABLE)
        self.assertEqual((resolver.pick().id, resolver.stale), ("a", True))

    def test_a_list_with_two_pages_opens_all_watches_immediately(self) -> None:
        self.finish(*self.begin())
        start, read = self.begin()
        self.simulation.respond(read, instances=[instance("a")], next={"page": {"cursor": "a"}})
        stream = self.stream_at(0, watches=2)
        self.send_list(stream, stream.body["watches"][1], "b")
        self.assertEqual(start.result(PATIENCE).pick().id, "b")

    def test_a_rejected_read_leads_to_one_stream_on_the_same_connection(self) -> None:
        _, read = self.begin()
        self.simulation.respond(read, **UNAVAILABLE)
        self.assertIs(self.stream_at(0, watches=2).connection, read.connection)

    def test_a_hung_member_is_left_as_soon_as_by_a_stream(self) -> None:
        _, read = self.begin()
        self.stream_at(1.5, watches=2)
        self.assertFalse(read.connection.is_open)

    def test_resolvers_that_start_together_read_on_one_connection(self) -> None:
        first = self.begin()
        second = self.pool.submit(self.client.resolver, "web")
        eventually(lambda: len(self.client._core.resources) == 2, "the second resolver starts")
        self.simulation.settle()
        self.finish(*first)
        read = self.simulation.received("registry/resolve")[1]
        self.finish(second, read)
        self.assertIs(read.connection, first[1].connection)

    def test_a_file_without_a_revision_is_preferred_to_a_member(self) -> None:
        cached = holdfast.Instance("cached", "127.0.0.1", 80, 1, "passing", (), {}, {}, "", "", False)
        body = json.dumps({"query": {"sdk": "python", "service": "web", "tags": []}, "currentAtMs": 0,
                           "data": {"instances": [dataclasses.asdict(cached)]}})
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "cache")
        file.touch(0o600)
        file.write_text(f"holdfast-cache 1 {hashlib.sha256(body.encode()).hexdigest()}\n{body}")
        start, read = self.begin(cache_file=file)
        self.simulation.respond(read, **UNAVAILABLE)
        stream = self.stream_at(0, watches=2)
        self.send_list(stream, next(one for one in stream.body["watches"] if not one["service"]["linearizable"]), "listed")
        self.simulation.advance_to(301)
        self.assertEqual(start.result(PATIENCE).pick().id, "cached")
