"""The spare lease that a client keeps for its next lock: docs/internals/client-protocol.md#reusing-a-lease."""
from driver import Driver
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until


class Spares(Scenario):
    def setUp(self) -> None:
        super().setUp()
        self.earlier_leases = self.cluster.leases()

    def leases(self) -> set[str]:
        return self.cluster.leases() - self.earlier_leases

    def cycle(self, client: Driver, **options: object) -> str:
        """Acquires and releases the lock, and returns its lease."""
        lock = self.hold(client, **options)
        lease, = self.cluster.lock_leases(self.name)
        client.release(lock)
        return lease


class Reuse(Spares):
    def test_a_burst_leaves_one_spare_and_the_lock_after_a_pause_costs_one_write(self) -> None:
        client = self.connect()
        locks = [self.hold(client, shared=True) for _ in range(5)]
        newest = self.cluster.lock_leases(self.name)[-1]
        for lock in locks:
            client.release(lock)
        self.await_no_leases_except(self.earlier_leases, spares=1)
        throughout(0.4, lambda: self.leases() == {newest}, "the newest lease outlasts the other idle leases")
        with self.expect_writes(1):
            self.hold(client, name=self.key)

    def test_a_run_does_not_take_a_lease_that_has_been_idle_for_a_second(self) -> None:
        """During an outage, the lease grant then fails before a request can use up the run."""
        client = self.connect()
        spare = self.cycle(client)
        throughout(1.1, lambda: self.leases() == {spare}, "the spare stays")
        self.hold(client, name=self.key, once="monday")
        self.assertNotEqual(self.cluster.lock_leases(self.key), [spare])

    def test_a_failed_try_keeps_its_lease(self) -> None:
        client = self.connect()
        self.cluster.acquire(self.key)
        lease = self.cycle(client)
        with self.expect_writes(5):
            for _ in range(3):
                client.error(self.lock(client, name=self.key, **{"try": True}), "rejected", "lock_held")
            self.assertEqual(self.cycle(client), lease)

    def test_the_four_newest_ttls_have_a_spare_until_the_client_closes(self) -> None:
        client = self.connect()
        leases = [self.cycle(client, ttl_ms=LONG_TTL_MS + 1000 * number) for number in range(6)]
        self.await_no_leases_except(self.earlier_leases, spares=4)
        self.assertEqual(self.leases(), set(leases[2:]))
        client.call("close")
        self.await_no_leases_except(self.earlier_leases)


class Faults(Spares):
    def test_a_revoked_spare_is_replaced_silently(self) -> None:
        client = self.connect()
        client.call("get", key=self.key)
        log, events = client.log(), self.cluster.call("events/list")["events"]

        # No renewal is due, so the next request finds that the lease has ended.
        self.cluster.revoke(self.cycle(client))
        self.cycle(client, once="monday", **{"try": True})

        # A renewal finds that the lease has ended. The younger lease of the other lock shows when that renewal is due.
        lock, other = (self.hold(client, name=name, ttl_ms=SHORT_TTL_MS) for name in (self.name, self.key))
        spare, = self.cluster.lock_leases(self.name)
        client.release(lock)
        self.cluster.revoke(spare)
        self.cluster.await_renewal(*self.cluster.lock_leases(self.key))
        self.cycle(client, ttl_ms=SHORT_TTL_MS)
        client.release(other)

        self.assertEqual((client.log(), client.events(lock)), (log, []))
        self.assertEqual(self.cluster.call("events/list")["events"], events)

    def test_a_spare_does_not_keep_a_claim_that_a_restore_has_revived(self) -> None:
        client, backup = self.connect(), self.cluster.dir / "backup"
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        self.cluster.ok("snapshot", "save", backup)
        client.release(lock)
        client.pause()
        self.addCleanup(client.resume)
        self.cluster.restore(backup)
        self.assertEqual(self.cluster.tokens(self.name), [client.token(lock)])
        client.resume()
        until(lambda: not self.cluster.tokens(self.name), "the revived claim ends")
        self.assertGreater(client.token(self.hold(client, ttl_ms=SHORT_TTL_MS)), client.token(lock))
        self.assertEqual(client.logged("lost the lock"), [])

    def test_a_spare_does_not_delay_closing_during_an_outage(self) -> None:
        client = self.connect(timeout_ms=120_000)
        self.cycle(client)
        self.proxy.stall()
        with self.on_time():
            client.call("close")
