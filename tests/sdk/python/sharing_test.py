"""The shared stream, the claims watch and the connection pool, against a fake member."""
import concurrent.futures
import pathlib
import tempfile
import threading
import unittest
from unittest import mock

from cluster import eventually
from fake_member import QUEUED_AT, Exchange, FakeMember
from sdk_case import PATIENCE, holdfast


class FakeCase(unittest.TestCase):
    def setUp(self):
        self.member = FakeMember(self)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(80))
        self.client = self.connect(self.member)

    def connect(self, *members):
        return self.enterContext(holdfast.Client([one.endpoint for one in members], timeout=4 * PATIENCE, discover=False))


class Claims(FakeCase):
    def acquire(self, name="a"):
        """Returns a future of the token."""
        def run():
            with self.client.lock(name, ttl=600) as lock:
                return lock.token

        return self.pool.submit(run)

    def claim(self, number=0, **fields):
        request = eventually(lambda: self.member.received("locks/enqueue")[number:], "the request arrives", PATIENCE)[0]
        return {name: request["acquire"][name] for name in ("lock", "lease", "attempt")} | fields

    def send(self, name, **data):
        eventually(lambda: self.member.streams[-1:], "the stream opens", PATIENCE)[0].event(name, id="0", **data)

    def report(self, revision, *claims, snapshot=False, more=False):
        self.send("claims", claims=claims, revision=revision, snapshot=snapshot, more=more)

    def test_an_old_grant_and_the_grant_of_another_claim_are_ignored(self):
        token, claim = self.acquire(), self.claim(token=1)
        witness, other = self.acquire("b"), self.claim(1, token=2)
        self.report(QUEUED_AT - 1, claim, snapshot=True)
        self.report(QUEUED_AT, claim | {"attempt": claim["attempt"] + 1}, claim | {"lease": 77}, claim | {"lock": "c"}, other)
        self.assertEqual(witness.result(PATIENCE), 2)
        self.report(QUEUED_AT + 1, self.claim(token=3))
        self.assertEqual((token.result(PATIENCE), len(self.member.received("locks/enqueue"))), (3, 2))

    def test_a_grant_can_precede_the_response(self):
        def enqueue(_):
            self.report(QUEUED_AT + 1, self.claim(1, token=2), self.claim(token=1))
            witness.result(PATIENCE)
            return {"token": 0, "revision": QUEUED_AT}

        witness = self.acquire()
        self.report(QUEUED_AT, self.claim(token=0), snapshot=True)
        self.member.methods["locks/enqueue"] = enqueue
        self.assertEqual(self.acquire("b").result(PATIENCE), 2)

    def test_only_a_claim_that_the_complete_snapshot_omits_is_sent_again(self):
        listed, claim = self.acquire(), self.claim(token=1)
        missing, omitted = self.acquire("b"), self.claim(1)
        self.report(QUEUED_AT, claim, snapshot=True, more=True)
        self.report(QUEUED_AT, snapshot=True)
        self.assertEqual((listed.result(PATIENCE), self.claim(2)), (1, omitted))
        self.report(QUEUED_AT + 1, omitted | {"error": {"code": "wait_timed_out"}})
        self.assertRaises(holdfast.LockBusyError, missing.result, PATIENCE)

    def test_a_run_is_unknown_if_the_claims_watch_is_rejected(self):
        lock = self.pool.submit(self.client.lock, "a", ttl=600, once="monday")
        self.send("ended", error={"code": "limit_exceeded"})
        self.assertRaisesRegex(holdfast.UnknownOutcomeError, "cannot watch", lock.result, PATIENCE)

    def test_a_lease_is_reused_for_any_lock(self):
        def fail_once(exchange):
            del self.member.methods["locks/release"]
            exchange.reject(504, "unknown")

        self.enterContext(mock.patch("holdfast._idle_leases._IDLE_TIME", 600))
        self.member.methods["locks/enqueue"] = lambda _: {"token": 1}
        self.acquire().result(PATIENCE)
        self.member.methods["locks/release"] = fail_once
        for name in "bc":
            self.acquire(name).result(PATIENCE)
        requests = [request["acquire"] for request in self.member.received("locks/enqueue")]
        self.assertEqual([(one["lease"], one["attempt"] % 2 ** 32, one.get("sequence")) for one in requests],
                         [(1, 1, 1), (1, 2, 2), (1, 3, 3)])
        self.assertEqual(self.member.received("streams/watch"), [])

    def test_losing_a_released_lock_spares_the_next_lock(self):
        self.enterContext(mock.patch("holdfast._idle_leases._IDLE_TIME", 600))
        self.member.methods["locks/enqueue"] = lambda _: {"token": 1}
        released = self.client.lock("a", ttl=600)
        released.release()
        with self.client.lock("b", ttl=600) as lock:
            holdfast.testing.lose_lock(released)
            self.assertTrue(lock.is_safe())

    def test_a_new_token_reopens_the_claims_watch(self):
        def is_new(exchange):
            return exchange.headers["Authorization"] == "Bearer new"

        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "token")
        file.write_text("old")
        self.client = self.enterContext(holdfast.Client([self.member.endpoint], token_file=file, discover=False))
        token = self.acquire()
        self.report(QUEUED_AT, self.claim(token=0), snapshot=True)
        file.write_text("new")
        enqueue = self.member.methods["locks/enqueue"]
        self.member.methods["locks/enqueue"] = lambda one: enqueue(one) if is_new(one) else one.reject(401, "invalid_token")
        self.acquire("b")
        eventually(lambda: any(map(is_new, self.member.streams)), "the watch is reopened", PATIENCE)
        self.report(QUEUED_AT + 1, self.claim(token=3))
        self.assertEqual(token.result(PATIENCE), 3)

    def test_a_release_does_not_wait_for_a_full_pool(self):
        may_respond = threading.Event()
        self.addCleanup(may_respond.set)
        self.member.methods["locks/enqueue"] = lambda _: {"token": 1}
        self.member.methods["locks/inspect"] = lambda _: may_respond.wait() and {"locks": []}
        lock = self.client.lock("a", ttl=600)
        for _ in range(70):
            self.pool.submit(self.client.leader, "a")
        eventually(lambda: len(self.member.received("locks/inspect")) >= 64, "the pool is full", PATIENCE)
        self.pool.submit(lock.release).result(PATIENCE)
        self.assertEqual(len(self.member.received("locks/inspect")), 64)


class Responses(FakeCase):
    def test_a_connection_is_reused_only_after_a_complete_response_that_allows_it(self):
        def respond(exchange):
            connections.append(exchange)
            exchange.wfile.write(b"HTTP/1.1 200 OK\r\n" + rest)

        self.member.methods["locks/inspect"] = respond
        for rest, expected in [(b'Content-Length: 12\r\n\r\n{"locks":[]}', 1),
                               (b'Content-Length: 70012\r\n\r\n%s{"locks":[]}' % (b" " * 70_000), 1),
                               (b'Transfer-Encoding: chunked\r\n\r\nc\r\n{"locks":[]}\r\n0\r\n\r\n', 1),
                               (b'Content-Length: 12\r\nConnection: close\r\n\r\n{"locks":[]}', 2),
                               (b'Content-Length: 12\r\n\r\n{"locks":[]}surplus', 2)]:
            with mock.patch("holdfast._members._IDLE_TIME", 600):
                connections, client = [], self.connect(self.member)
                self.assertEqual((client.leader("a"), client.leader("a"), len(set(connections))), (None, None, expected), rest[:50])


class Streams(FakeCase):
    def await_streams(self, *sizes):
        eventually(lambda: sorted(len(one.body["watches"]) for one in self.member.streams) == list(sizes),
                   f"the streams have {sizes} watches", PATIENCE)

    def test_many_watches_need_few_openings_and_end_up_on_full_streams(self):
        self.enterContext(mock.patch("holdfast._streams._MAX_WATCHES", 64))
        watches = [self.client.watch(str(number)) for number in range(100)]
        self.await_streams(36, 64)
        self.assertLess(sum(len(request["watches"]) for request in self.member.received("streams/watch")), 1000)
        for watch in watches[1:]:
            watch.close()
        self.await_streams(1)
        watches[0].close()
        self.await_streams()

    def test_the_watches_of_a_broken_stream_resume_on_one_stream(self):
        watches = [self.client.watch(str(number)) for number in range(8)]
        self.await_streams(len(watches))
        self.member.requests.clear()
        self.member.streams[0].event("ended", error={"code": "stopping"})
        requests = eventually(lambda: self.member.received("streams/watch"), "the watches resume", PATIENCE)
        self.assertEqual(len(requests[0]["watches"]), len(watches))

    def test_only_the_invalid_watch_of_a_rejected_request_fails(self):
        self.member.methods["streams/watch"] = lambda exchange: (
            exchange.reject(400, "invalid_argument") if "culprit" in str(exchange.body) else exchange.serve_watches())
        with self.client.watch("innocent") as watch:
            self.assertRaises(holdfast.InvalidArgumentError, self.client.watch, "culprit")
            self.await_streams(1)
            self.assertRaises(TimeoutError, watch.next, 0)

    def test_a_member_that_rejects_a_stream_is_avoided_and_keeps_the_calls(self):
        members = [self.member, FakeMember(self)]
        for member in members:
            member.methods["locks/inspect"] = lambda _: {"locks": []}
        client = self.connect(*members)
        client.leader("a")
        first = next(member for member in members if member.requests)
        first.methods["streams/watch"] = lambda exchange: exchange.reject(503, "overloaded", "Retry-After: 60\r\n")
        with client.watch("a"), client.watch("b"):
            client.leader("a")
        self.assertEqual([method for method, _ in first.requests], ["locks/inspect", "streams/watch", "locks/inspect"])

    def test_a_stream_that_has_failed_over_can_return_to_its_member(self):
        self.enterContext(mock.patch("holdfast._streams._SPREAD_DELAY", (0.2, 0.2)))
        members = [self.member, FakeMember(self)]
        client = self.connect(*members)
        with client.watch("a"):
            failed, other = eventually(lambda: next((pair for pair in (members, members[::-1]) if pair[0].streams), None),
                                       "the stream opens", PATIENCE)
            endpoints = client._core.transport.members._endpoints
            draws = [0 if address.port == failed.server_port else 1 for address, _ in endpoints]
            self.enterContext(mock.patch("holdfast._members._random.random", side_effect=draws))
            failed.streams[0].event("ended", error={"code": "stopping"})
            eventually(lambda: other.requests and failed.streams and not other.streams, "the stream moves and returns", PATIENCE)
        self.assertEqual([len(member.received("streams/watch")) for member in (failed, other)], [2, 1])

    def test_only_a_few_pinned_streams_outlast_a_shortage(self) -> None:
        def serve_one_watch(stream: Exchange) -> None:
            stream.start_stream()
            stream.event("watching", id="0", startRevision=1, seen={"epoch": 1, "clusterId": 1})
            for watch in stream.body["watches"][1:]:
                stream.event("ended", id=watch["id"], error={"code": "overloaded"})
            stream.rfile.read()

        self.enterContext(mock.patch("holdfast._streams._SPREAD_DELAY", (0.5, 0.5)))
        self.member.methods["streams/watch"] = serve_one_watch
        for key in "abcde":
            self.enterContext(self.client.watch(key))
        eventually(lambda: any(len(one["watches"]) == 5 for one in self.member.received("streams/watch")), "the streams merge", PATIENCE)
