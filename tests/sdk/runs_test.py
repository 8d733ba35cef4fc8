"""Scheduled jobs: a run that starts after a wait, the maximum hold time, and a request that starts during an outage."""
from driver import Driver
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until

RUN = "monday"


class Runs(Scenario):
    def setUp(self) -> None:
        """Every request has to wait for another holder."""
        super().setUp()
        self.cluster.acquire(self.name)

    def is_recorded(self) -> bool:
        return bool(self.cluster.call("locks/runs", prefix=self.name)["runs"])

    def expect_job(self, client: Driver, run: int) -> None:
        self.assertEqual([client.event(run, "started")["token"]], self.cluster.tokens(self.name))
        self.assertTrue(self.is_recorded(), "the job started before its run was recorded")
        client.call("finish", handle=run)
        result = client.result(run)
        self.assertEqual((result["outcome"], result.get("lost", False)), ("ran", False))

    def expect_no_job(self, client: Driver, run: int, *outcomes: str) -> None:
        until(lambda: not client.is_pending(run), "the request ends without a job")
        self.assertIn(client.result(run)["outcome"], outcomes)
        self.assertEqual(client.events(run), [])

    def lose_start_response(self, client: Driver) -> int:
        """Returns a request whose run is recorded. The client stays disconnected until the proxy heals."""
        run = self.enqueue(client, "run_once", run=RUN)
        self.proxy.stall_after("locks/startRun" if self.sdk.uses_http else self.name)
        self.cluster.release(self.name)
        until(self.is_recorded, "the client records the run")
        self.proxy.refuse()
        self.assertEqual(client.events(run), [], "the job started without a response")
        return run

    def test_a_killed_waiter_leaves_the_run_to_a_survivor(self) -> None:
        killed, survivor = self.connect(), self.connect()
        self.enqueue(killed, "run_once", run=RUN)
        run = self.enqueue(survivor, "run_once", run=RUN)
        killed.kill()
        self.cluster.release(self.name)
        self.assertFalse(self.is_recorded(), "a dead waiter has used up the run")
        self.cluster.revoke(self.cluster.lock_leases(self.name)[0])  # Has the same effect as the expiry.
        self.expect_job(survivor, run)

    def test_a_started_run_excludes_later_waiters_with_and_without_defer_run(self) -> None:
        client = self.connect()
        first = self.enqueue(client, "run_once", run=RUN)
        self.cluster.enqueue(self.name, once=RUN)
        last = self.enqueue(client, "run_once", run=RUN)
        self.cluster.release(self.name)
        self.expect_job(client, first)
        self.expect_no_job(client, last, "claimed_elsewhere")
        self.assertEqual(self.cluster.lock_leases(self.name), [])

    def test_a_grant_without_defer_run_excludes_a_stale_grant_and_a_later_waiter(self) -> None:
        client = self.connect()
        first = self.enqueue(client, "run_once", run=RUN)
        lease = self.cluster.enqueue(self.name, once=RUN)
        last = self.enqueue(client, "run_once", run=RUN)
        client.pause()
        self.addCleanup(client.resume)
        self.cluster.release(self.name)
        self.cluster.revoke(self.cluster.lock_leases(self.name)[0])
        client.resume()
        self.expect_no_job(client, first, "claimed_elsewhere", "unknown")
        self.expect_no_job(client, last, "claimed_elsewhere")
        self.assertEqual(self.cluster.lock_leases(self.name), [lease])

    def test_only_one_of_two_readers_starts_the_run(self) -> None:
        client = self.connect()
        readers = [self.enqueue(client, shared=True, once=RUN) for _ in range(2)]
        self.cluster.release(self.name)
        self.assertCountEqual(map(client.outcome, readers), ["ok", "lock_held"])
        until(lambda: len(self.cluster.lock_leases(self.name)) == 1, "the other reader's claim is removed")

    def test_a_start_whose_response_is_lost_is_repeated(self) -> None:
        client = self.connect()
        run = self.lose_start_response(client)
        self.proxy.heal()
        self.expect_job(client, run)

    def test_a_start_whose_response_and_lease_are_lost_is_unknown(self) -> None:
        client = self.connect()
        run = self.lose_start_response(client)
        self.cluster.revoke(*self.cluster.lock_leases(self.name))
        self.proxy.heal()
        self.expect_no_job(client, run, "unknown")


class Limits(Scenario):
    def test_run_once_reveals_a_lost_lock(self) -> None:
        client = self.connect()
        for found_by, ttl_ms in (("renewal", SHORT_TTL_MS), ("release", LONG_TTL_MS)):
            with self.subTest(found_by=found_by):
                run = client.send("run_once", name=self.name, run=found_by, ttl_ms=ttl_ms, fail_if_lost=True)
                client.event(run, "started")
                self.cluster.revoke(*self.cluster.lock_leases(self.name))
                if found_by == "renewal":
                    self.await_logged(client, "lost the lock")
                client.call("finish", handle=run)
                if client.outcome(run) != "lost":
                    result = client.result(run)
                    self.assertEqual((result["outcome"], result.get("lost")), ("ran", True))

    def test_the_maximum_hold_time_signals_a_loss_and_leaves_the_work_time_to_stop(self) -> None:
        client = self.connect()
        lock = self.hold(client, at_most_ms=500)
        self.cluster.enqueue(self.name)
        client.event(lock, "interrupted")
        self.assertFalse(client.is_safe(lock))
        self.assertIn(self.name, self.await_logged(client, "maximum hold time"))
        self.assertEqual(self.await_event("lock", "lockUnlocked")[0], "maxHoldTime")
        throughout(0.2, lambda: self.cluster.tokens(self.name) == [client.token(lock)], "the waiter is not granted the lock")
        client.error(client.send("release", handle=lock), "lost")
        until(lambda: self.cluster.tokens(self.name) > [client.token(lock)], "the release passes the lock to the waiter")

    def test_a_release_after_the_maximum_hold_time_does_not_skip_the_lock_delay(self) -> None:
        client = self.connect()
        lock = client.open("lock", name=self.name, ttl_ms=2000, at_most_ms=500, delay_ms=60_000)
        client.event(lock, "interrupted")
        client.error(client.send("release", handle=lock), "lost")
        until(lambda: not self.cluster.tokens(self.name), "the lease expires")
        self.assertEqual(client.outcome(self.lock(client, **{"try": True})), "lock_held")

    def test_a_waiter_does_not_report_an_outage_as_a_busy_lock(self) -> None:
        client = self.connect()
        self.cluster.acquire(self.name)
        lock = self.enqueue(client, wait_ms=3000)
        self.proxy.refuse()
        error = client.response(lock)["error"]
        self.assertIn((error["kind"], error.get("code"), error.get("reason") or None), [
            ("rejected", "wait_timed_out", "cluster_unavailable"), ("rejected", "unavailable", None), ("unknown", "unknown", None)])

    def test_a_request_with_a_minimum_hold_time_takes_no_spare(self) -> None:
        client = self.connect()
        lock = self.hold(client)
        spare = self.cluster.lock_leases(self.name)
        client.release(lock)
        throughout(1.2, lambda: set(spare) <= set(self.cluster.leases()), "the lease becomes a spare")
        self.hold(client, at_least_ms=1000, **{"try": True})
        self.assertNotEqual(self.cluster.lock_leases(self.name), spare)

    def test_the_maximum_hold_time_ends_a_stuck_hold_but_not_the_next_hold_of_a_lease(self) -> None:
        client = self.connect()
        # On a stalled machine, this release can report a loss.
        client.response(client.send("release", handle=self.hold(client, name=self.prefix + "brief", at_most_ms=500)))
        unlimited = self.hold(client, name=self.key)
        stuck = client.open("lock", name=self.name, ttl_ms=2000, at_most_ms=500)
        self.hold(client)
        self.assertFalse(client.is_safe(stuck), "two holders are safe")
        client.event(stuck, "interrupted")
        self.assertTrue(client.is_safe(unlimited))
        self.assertFalse(self.cluster.call("leases/show", lease=self.cluster.lock_leases(self.key)[0])["unlocked"])

    def test_a_request_outlasts_an_outage_only_with_the_option_and_within_its_wait_limit(self) -> None:
        client = self.connect(timeout_ms=1000)
        self.proxy.refuse()
        patient = [self.lock(client, shared=True, outlast_outages=True, **limit) for limit in ({}, {"wait_ms": 60_000})]
        ordinary, limited = self.lock(client, wait_ms=60_000), self.lock(client, wait_ms=1500, outlast_outages=True)
        self.assertEqual(client.outcome(ordinary), "unavailable")
        self.assertIn(client.outcome(limited), ("unavailable", "wait_timed_out"))
        self.proxy.heal()
        self.assertCountEqual([client.token(lock) for lock in patient], self.cluster.tokens(self.name))
