"""Late and crossing renewals, their verdicts, and sequence numbers, against a fake member and with a clock that the tests advance."""
from __future__ import annotations

import concurrent.futures
import queue
import threading
import time
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

from cluster import eventually
from fake_member import QUEUED_AT, FakeMember
from sdk_case import PATIENCE, holdfast

TTL = 60
Json = dict[str, Any]


class Request:
    """A request that waits until the test responds."""

    def __init__(self, exchange: Any) -> None:
        self.exchange, self.body, self.is_done = exchange, exchange.body, threading.Event()

    def respond(self, **result: Any) -> None:
        self.exchange.respond(200, result)
        self.is_done.set()

    def reject(self, code: str) -> None:
        self.exchange.reject(400, code)
        self.is_done.set()

    def judge(self, status: str, token: int = 0) -> None:
        self.respond(ttlMs=[0 if status == "lost" else 1000 * TTL], claims=[{"status": status, "token": token}])

    @property
    def belief(self) -> Json:
        """Returns the only entry of a renewal's `claims`, without the claim group."""
        entry, = self.body.get("claims", [{}])
        return {name: value % 2 ** 32 if name == "attempt" else value for name, value in entry.items()}


class RenewalCase(unittest.TestCase):
    def setUp(self) -> None:
        self.offset, real = 0.0, time.clock_gettime
        self.enterContext(mock.patch("time.clock_gettime", lambda clock: real(clock) + self.offset * (clock == time.CLOCK_BOOTTIME)))
        self.enterContext(mock.patch("holdfast._leases._MAX_LATE_TIME", 600))
        self.enterContext(mock.patch("holdfast._leases._MAX_RENEWAL_TIME", 600))
        self.enterContext(mock.patch("holdfast._idle_leases._IDLE_TIME", 600))
        self.warning = self.enterContext(mock.patch("holdfast._runtime.logger.warning"))
        self.member = FakeMember(self)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.client = self.enterContext(holdfast.Client([self.member.endpoint], timeout=600, discover=False))
        self.next_renewal = self.intercept("leases/keepAlive")

    def intercept(self, method: str) -> Callable[[], Request]:
        """Returns a function that waits for the next request."""
        requests = queue.Queue[Request]()

        def hold(exchange: Any) -> None:
            request = Request(exchange)
            self.addCleanup(request.is_done.set)
            requests.put(request)
            request.is_done.wait(4 * PATIENCE)

        self.member.methods[method] = hold
        self.addCleanup(self.member.methods.pop, method)
        return lambda: requests.get(timeout=PATIENCE)

    def renewal(self, after: float = TTL / 3) -> Request:
        self.offset += after
        return self.next_renewal()

    def received(self, method: str, count: int = 1) -> list[Json]:
        eventually(lambda: len(self.member.received(method)) >= count, f"{count} of {method} arrive", PATIENCE)
        return list(self.member.received(method))

    def acquisitions(self, count: int) -> list[tuple[int, int | None]]:
        return [(one["acquire"]["lease"], one["acquire"].get("sequence")) for one in self.received("locks/enqueue", count)]

    def lock(self, **options: Any) -> Any:
        lock = self.client.lock("a", ttl=TTL, **options)
        self.addCleanup(lock._release_quietly)
        return lock

    def hold(self, token: int = 7) -> Any:
        self.member.methods["locks/enqueue"] = lambda _: {"token": token}
        return self.lock()

    def enqueue(self, **options: Any) -> concurrent.futures.Future[Any]:
        """Returns a future of the lock, once the request waits in the queue."""
        lock = self.pool.submit(self.lock, **options)
        eventually(lambda: self.member.streams, "the claims watch opens", PATIENCE)
        return lock

    def await_extension(self, lock: Any) -> None:
        eventually(lambda: lock.safe_for() > 0.75 * TTL, "the lease is extended", PATIENCE)

    def logged(self, phrase: str) -> int:
        return sum(phrase in call.args[0] for call in self.warning.call_args_list)


class Holders(RenewalCase):
    def test_a_lost_claim_ends_the_hold_and_keeps_the_lock_delay(self) -> None:
        lock, renewal = self.hold(), self.renewal()
        self.assertEqual(renewal.belief, {"attempt": 1, "token": 7})
        renewal.judge("lost")
        self.assertTrue(lock.wait_lost(PATIENCE))
        self.assertRaisesRegex(holdfast.LockLostError, "fencing token", lock.release)
        self.received("leases/revoke")
        self.assertEqual(self.member.received("locks/cancel"), [])

    def test_a_renewal_that_crosses_a_release_does_not_end_the_next_hold(self) -> None:
        first, crossing = self.hold(), self.renewal()
        first.release()
        second = self.hold(token=8)
        crossing.judge("lost")
        repeated = self.next_renewal()
        self.assertEqual((repeated.belief, second.is_safe()), ({"attempt": 2, "token": 8}, True))
        self.assertLess(second.safe_for(), 0.6 * TTL)
        repeated.judge("held", 8)
        self.await_extension(second)

    def test_a_renewal_that_crosses_a_downgrade_is_no_loss(self) -> None:
        lock, crossing, next_downgrade = self.hold(), self.renewal(), self.intercept("locks/downgrade")
        done, downgrade = self.pool.submit(lock.downgrade), next_downgrade()
        crossing.judge("lost")
        repeated = self.next_renewal()
        self.assertEqual(repeated.belief, {"attempt": 1, "token": 7, "downgrading": True})
        downgrade.respond(token=8)
        done.result(PATIENCE)
        repeated.judge("held", 8)
        self.await_extension(lock)
        self.assertEqual(self.renewal().belief, {"attempt": 1, "token": 8})

    def test_a_downgrade_reports_a_loss_during_the_call(self) -> None:
        lock, next_downgrade = self.hold(), self.intercept("locks/downgrade")
        done, downgrade = self.pool.submit(lock.downgrade), next_downgrade()
        self.renewal().judge("lost")
        self.assertTrue(lock.wait_lost(PATIENCE))
        downgrade.respond(token=8)
        self.assertRaises(holdfast.LockLostError, done.result, PATIENCE)

    def test_a_release_that_meets_an_outage_is_repeated_before_the_revocation(self) -> None:
        lock, next_release = self.hold(), self.intercept("locks/release")
        done, release = self.pool.submit(lock.release), next_release()
        self.offset += 600
        release.reject("unavailable")
        self.assertRaises(holdfast.HoldfastError, done.result, PATIENCE)
        repeated = next_release()
        self.assertEqual((repeated.body["token"], self.member.received("leases/revoke")), (7, []))
        repeated.respond()
        self.received("leases/revoke")

    def test_a_repeated_release_first_learns_the_token_of_an_uncertain_downgrade(self) -> None:
        lock, next_downgrade = self.hold(), self.intercept("locks/downgrade")
        downgraded = self.pool.submit(lock.downgrade)
        for code in ("unknown", "permission_denied"):
            next_downgrade().reject(code)
        self.assertRaises(holdfast.UnknownOutcomeError, downgraded.result, PATIENCE)
        released, downgrade = self.pool.submit(lock.release), next_downgrade()
        self.offset += 600
        downgrade.reject("unavailable")
        self.assertRaises(holdfast.HoldfastError, released.result, PATIENCE)
        next_downgrade().respond(token=8)
        self.received("leases/revoke")
        self.assertEqual([one["token"] for one in self.member.received("locks/release")], [8])


class LateRenewals(RenewalCase):
    def late_and_next_renewal(self) -> tuple[Request, Request]:
        """Only the first of the two attempts becomes late."""
        def renew(*arguments: Any) -> Any:
            holdfast._leases._MAX_LATE_TIME = 600
            return real(*arguments)

        transport = self.client._core.transport
        real, transport.renew = transport.renew, renew
        holdfast._leases._MAX_LATE_TIME = 0.05
        first, second = sorted((self.renewal(), self.next_renewal()), key=lambda one: one.body["call"]["timeoutMs"])
        return first, second

    def test_a_late_response_counts_and_keeps_its_connection(self) -> None:
        lock, (late, other) = self.hold(), self.late_and_next_renewal()
        self.assertIsNot(late.exchange, other.exchange)
        late.judge("held", 7)
        self.await_extension(lock)
        other.judge("held", 7)
        self.assertIs(self.renewal().exchange, late.exchange)

    def test_a_late_response_does_not_displace_a_faster_connection_or_a_newer_verdict(self) -> None:
        lock, (late, other) = self.enqueue(), self.late_and_next_renewal()
        other.judge("absent")
        self.acquisitions(2)
        late.judge("held", 7)
        eventually(lambda: late.exchange.rfile.closed, "the late connection is closed", PATIENCE)
        renewal = self.renewal()
        self.assertIs(renewal.exchange, other.exchange)
        renewal.judge("held", 8)
        self.assertEqual(lock.result(PATIENCE).token, 8)

    def test_a_slow_link_raises_the_time_until_an_attempt_is_late(self) -> None:
        self.hold()
        first = self.renewal()
        self.offset += TTL / 3
        first.judge("held", 7)
        self.assertEqual([one.body["call"]["timeoutMs"] for one in (first, self.next_renewal())], [9800, 19800])

    def test_a_slow_link_gives_each_attempt_of_a_call_more_time(self) -> None:
        lock, renewal = self.hold(), self.renewal()
        self.offset += 5
        renewal.judge("held", 7)
        self.await_extension(lock)
        lock.release()
        self.assertAlmostEqual(self.received("locks/release")[0]["call"]["timeoutMs"], 305_000, delta=2000)

    def test_the_first_renewal_takes_over_an_idle_connection(self) -> None:
        self.enterContext(mock.patch("holdfast._members._IDLE_TIME", 600))
        next_request = self.intercept("locks/enqueue")
        lock, request = self.pool.submit(self.lock), next_request()
        request.respond(token=7)
        lock.result(PATIENCE)
        self.assertIs(self.renewal().exchange, request.exchange)


class Waiters(RenewalCase):
    def grant_late(self, **options: Any) -> concurrent.futures.Future[Any]:
        """Grants the token 7 while less than a third of the TTL is safe. The first renewal then waits for the test."""
        def enqueue(exchange: Any) -> Json:
            if len(self.member.received("locks/enqueue")) > 1:
                return {"token": 8} if exchange.body["acquire"]["lease"] > 1 else {"token": 0, "revision": QUEUED_AT}
            self.offset += 0.6 * TTL
            return {"token": 7}

        self.enterContext(mock.patch("holdfast._acquisition._MAX_ENQUEUE_TIME", 600))
        granted = self.enterContext(mock.patch.object(holdfast._lease_state.Claim, "granted", autospec=True,
                                                      side_effect=holdfast._lease_state.Claim.granted))
        self.member.methods["locks/enqueue"] = enqueue
        lock = self.pool.submit(self.lock, **options)
        eventually(lambda: granted.called, "the grant arrives", PATIENCE)
        return lock

    def assert_starts_again(self, lock: concurrent.futures.Future[Any]) -> None:
        self.assertEqual((lock.result(PATIENCE).token, self.acquisitions(2)), (8, [(1, 1), (2, 1)]))
        self.assertEqual([(one["lease"], one["sequence"]) for one in self.received("locks/cancel")], [(1, 1)])

    def test_a_renewal_delivers_the_grant_while_the_request_has_no_response(self) -> None:
        next_request = self.intercept("locks/enqueue")
        lock = self.pool.submit(self.lock)
        next_request()
        renewal = self.renewal()
        self.assertEqual(renewal.belief, {"attempt": 1})
        renewal.judge("held", 7)
        self.assertEqual(lock.result(PATIENCE).token, 7)

    def test_a_grant_is_discarded_if_the_claim_waits(self) -> None:
        lock, renewal = self.grant_late(), self.next_renewal()
        self.assertEqual(renewal.belief, {"attempt": 1})
        renewal.judge("waiting")
        self.assertEqual(self.acquisitions(2), [(1, 1), (1, 1)])
        self.renewal().judge("held", 9)
        self.assertEqual(lock.result(PATIENCE).token, 9)

    def test_a_lost_grant_is_requested_again_under_a_new_lease(self) -> None:
        lock = self.grant_late()
        self.next_renewal().judge("lost")
        self.assert_starts_again(lock)

    def test_a_grant_that_cannot_be_confirmed_within_a_ttl_is_given_back(self) -> None:
        lock = self.grant_late()
        for _ in range(2):
            renewal = self.next_renewal()
            self.offset += 0.58 * TTL
            renewal.judge("held", 7)
        self.assert_starts_again(lock)

    def test_a_run_whose_grant_was_discarded_is_unknown(self) -> None:
        lock = self.grant_late(once="monday")
        renewal = self.next_renewal()
        self.member.methods["locks/enqueue"] = lambda exchange: exchange.reject(409, "lock_held")
        self.member.methods["leases/keepAlive"] = lambda _: {"ttlMs": [1000 * TTL]}
        renewal.judge("absent")
        self.assertRaises(holdfast.UnknownOutcomeError, lock.result, PATIENCE)

    def test_silent_streams_are_logged_once_and_keep_the_connection_for_renewals(self) -> None:
        self.member.methods["streams/watch"] = lambda exchange: exchange.rfile.read() or None
        self.enterContext(mock.patch("holdfast._outage._MIN_DURATION", 0))
        holder, first = self.hold(), self.renewal()
        first.judge("held", 7)
        self.await_extension(holder)
        self.pool.submit(self.client.watch, "a")
        eventually(lambda: self.logged("probably buffers"), "the proxy is reported", PATIENCE)
        self.assertGreaterEqual(len(self.member.received("cluster/self")), 4)
        self.received("streams/watch", 6)
        self.assertIs(self.renewal().exchange, first.exchange)
        self.assertEqual((self.logged("probably buffers"), self.logged("unavailable")), (1, 0))

    def test_silent_streams_are_an_outage_if_calls_fail_too(self) -> None:
        self.member.methods["streams/watch"] = lambda exchange: exchange.rfile.read() or None
        self.member.methods["cluster/self"] = lambda exchange: exchange.reject(503, "stopping")
        self.enterContext(mock.patch("holdfast._outage._MIN_DURATION", 0))
        self.pool.submit(self.client.watch, "a")
        eventually(lambda: self.logged("cluster is unavailable"), "the outage is logged", PATIENCE)
        self.assertEqual(self.logged("probably buffers"), 0)


class Registrations(RenewalCase):
    def setUp(self) -> None:
        super().setUp()
        self.member.methods["registry/register"] = lambda _: {"revision": 5}
        self.registration = self.client.register("web", id="a", address="127.0.0.1", port=1, ttl=TTL)

    def requests(self) -> list[tuple[str, int]]:
        return [(method.removeprefix("registry/"), body["sequence"]) for method, body in self.member.requests if "registry/" in method]

    def test_the_health_is_sent_again_after_a_restore_but_not_after_a_crossing_renewal(self) -> None:
        crossing = self.renewal()
        self.registration.set_health("critical")
        self.offset += TTL / 3
        crossing.respond(ttlMs=[1000 * TTL], instances=[1], sequences=[1])
        restored = self.next_renewal()
        self.registration.set_health("warning")
        self.offset += TTL / 3
        restored.respond(ttlMs=[1000 * TTL], instances=[1], sequences=[2])
        self.next_renewal().respond(ttlMs=[1000 * TTL], instances=[1], sequences=[2])
        self.assertEqual(self.received("registry/register", 2)[1]["instance"]["health"], "warning")
        self.registration.close()
        self.assertEqual(self.requests(), [("register", 1), ("mark", 2), ("mark", 3), ("register", 4), ("deregister", 5)])
        self.assertEqual(self.logged("lost the registration"), 0)

    def test_an_invalid_note_is_sent_once(self) -> None:
        self.member.methods["registry/mark"] = lambda one: one.reject(400, "invalid_argument") if one.body["note"] else {}
        self.assertRaises(holdfast.InvalidArgumentError, self.registration.set_health, "warning", "too long")
        self.registration.set_health("critical")
        self.assertEqual([one.get("sequence") for one in self.received("registry/mark")], [2, 3])
