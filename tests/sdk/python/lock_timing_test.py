"""Spare leases and their connection, maximum hold times, deferred runs and nested readers, on a clock that the tests advance."""
from __future__ import annotations

import concurrent.futures
import contextlib
import unittest
from unittest import mock

from sdk_case import PATIENCE, holdfast
from simulation import Request, Simulation

INSTANT = 1e-4


class SimulatedCase(unittest.TestCase):
    def setUp(self) -> None:
        self.warning = self.enterContext(mock.patch("holdfast._runtime.logger.warning"))
        self.simulation = Simulation(self.enterContext(contextlib.ExitStack()))
        self.simulation.withheld = set()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.client = self.enterContext(holdfast.Client("127.0.0.1:1", discover=False))  # The simulation opens no connection.

    def cycle(self, ttl: float = 10) -> Request:
        self.client.lock("a", ttl=ttl).release()
        return self.simulation.received("locks/enqueue")[-1]

    def revoked_by(self, time: float) -> list[int]:
        self.simulation.advance_to(time)
        return [one.body["lease"] for one in self.simulation.received("leases/revoke")]


class Spares(SimulatedCase):
    def test_a_lock_after_a_pause_needs_no_grant_and_no_connection(self) -> None:
        for ttl in (10, 600):
            first = self.cycle(ttl)
            for pause in (7, 60):
                self.simulation.advance_to(self.simulation.now + pause)
                later = self.cycle(ttl)
                self.assertEqual((later.body["acquire"]["lease"], later.connection), (first.body["acquire"]["lease"], first.connection))
            self.simulation.advance_to(self.simulation.now + 306)
            self.assertFalse(first.connection.is_open)

    def test_a_held_lock_keeps_the_connection_of_its_renewals(self) -> None:
        with self.client.lock("held"):
            self.cycle()
            self.simulation.advance_to(7)
            self.assertIsNot(self.cycle().connection, self.simulation.received("leases/keepAlive")[-1].connection)

    def test_the_four_newest_spares_stay_for_30_ttls_or_5_minutes(self) -> None:
        for ttl in (1, 2, 3, 4):
            self.cycle(ttl)
        with self.client.lock("outer", ttl=60):
            self.cycle(60)
        revoked: list[int] = []
        for time, leases in [(1, [1, 6]), (60, [2]), (90, [3]), (120, [4]), (300, [5])]:
            self.assertEqual(self.revoked_by(time - INSTANT), revoked)
            revoked += leases
            self.assertEqual(self.revoked_by(time + INSTANT), revoked)
        self.assertTrue(all(claim["finished"] for one in self.simulation.received("leases/keepAlive") for claim in one.body["claims"]))

    def test_a_spare_is_not_renewed_after_a_restore(self) -> None:
        self.simulation.withheld.add("leases/keepAlive")
        self.cycle()
        self.simulation.advance_to(3.5)
        self.simulation.respond(self.simulation.received("leases/keepAlive")[-1], ttlMs=[0], claims=[{"status": "lost"}])
        self.assertEqual(self.revoked_by(7.5), [1])
        self.assertEqual(len(self.simulation.received("leases/keepAlive")), 1)

    def test_an_outage_ends_a_spare_without_a_warning(self) -> None:
        self.cycle()
        self.simulation.withheld = {"leases/keepAlive", "leases/revoke"}
        self.assertEqual(self.revoked_by(60), [1])
        self.assertLess(self.simulation.received("leases/keepAlive")[-1].sent, 9)
        self.warning.assert_not_called()

    def test_closing_waits_250_ms_for_the_revocation(self) -> None:
        self.cycle()
        self.simulation.withheld.add("leases/revoke")
        closed = self.pool.submit(self.client.close)
        self.simulation.await_request("leases/revoke")
        self.simulation.run_freely()
        closed.result(PATIENCE)
        self.assertAlmostEqual(self.simulation.now, 0.25, delta=INSTANT)


class MaximumHoldTime(SimulatedCase):
    def test_the_lock_is_lost_on_time_and_released_only_after_its_work(self) -> None:
        losses: list[Exception] = []
        lock = self.client.lock("a", at_most=15.1, on_lost=losses.append)
        self.simulation.advance_to(15.1 - INSTANT)
        self.assertEqual(losses, [])
        self.simulation.advance_to(15.1 + INSTANT)
        self.assertRegex(str(losses), "maximum hold time")
        self.assertEqual((self.revoked_by(20), self.simulation.received("locks/release")), ([], []))
        self.assertRaisesRegex(holdfast.LockLostError, "maximum hold time", lock.release)
        self.assertEqual((self.revoked_by(60), len(self.simulation.received("locks/release"))), ([], 1))
        self.assertLess(self.simulation.received("leases/keepAlive")[-1].sent, 15.1)

    def test_a_block_that_starts_too_late_reports_only_the_limit(self) -> None:
        lock = self.client.lock("a", at_most=1)
        self.simulation.advance_to(2)
        with self.assertRaisesRegex(holdfast.LockLostError, "maximum hold time has passed$"), lock:
            self.fail("the block has started")

    def test_run_once_raises_the_loss_only_on_request(self) -> None:
        def job(_: holdfast.Lock) -> None:
            self.simulation.advance_to(self.simulation.now + 2)

        self.assertEqual(self.client.run_once("a", "monday", job, at_most=1), "ran")
        self.assertEqual(self.client.run_once("a", "tuesday", job, at_most=3, raise_if_lost=True), "ran")
        self.assertRaises(holdfast.LockLostError, self.client.run_once, "a", "friday", job, at_most=1, raise_if_lost=True)


class DeferredRuns(SimulatedCase):
    def outcome_after(self, code: str) -> tuple[str, int]:
        """Rejects the first start of the run. Returns the outcome, and how often the job has run."""
        job = mock.Mock()
        self.simulation.withheld.add("locks/startRun")
        outcome = self.pool.submit(self.client.run_once, "a", "monday", job)
        start = self.simulation.await_request("locks/startRun")
        self.simulation.withheld.clear()
        self.simulation.respond(start, status=409, error={"code": code})
        self.assertEqual(self.revoked_by(0.1), [1])
        return outcome.result(PATIENCE), job.call_count

    def test_a_run_that_another_holder_has_started_is_skipped(self) -> None:
        self.assertEqual(self.outcome_after("lock_held"), ("claimed_elsewhere", 0))

    def test_a_grant_that_is_lost_before_the_start_is_requested_again(self) -> None:
        self.assertEqual(self.outcome_after("not_holder"), ("ran", 1))


class NestedReaders(SimulatedCase):
    def test_the_safe_time_is_90_percent_of_the_outer_leases_remaining_time(self) -> None:
        losses: list[Exception] = []
        self.simulation.withheld = {"locks/enqueue", "leases/show", "streams/watch"}
        lock = self.pool.submit(self.client.lock, "a", shared=True, on_lost=losses.append)
        self.simulation.respond(self.simulation.await_request("locks/enqueue"), outerLease=99)
        self.simulation.advance_to(1)
        self.simulation.respond(self.simulation.await_request("leases/show"), ttlMs=10_000, remainingMs=7000, more=True)
        self.simulation.advance_to(6.3 - INSTANT)
        self.assertEqual(losses, [])
        self.simulation.advance_to(6.3 + INSTANT)
        self.assertEqual(len(losses), 1)
        self.assertRaises(holdfast.LockLostError, lock.result(PATIENCE).release)
        self.assertEqual((self.revoked_by(10), self.simulation.received("leases/keepAlive")), ([1], []))
