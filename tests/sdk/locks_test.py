"""Locks in every mode, elections, and the loss of a lock."""
import time

from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until


class Modes(Scenario):
    def test_an_exclusive_lock_is_granted_in_order_and_leaves_only_a_spare_lease(self):
        client = self.connect()
        client.put(self.key, "opens the session")
        leases = self.cluster.leases()
        locks = [self.hold(client), self.enqueue(client), self.enqueue(client)]
        self.assertEqual(len(self.cluster.leases() - leases), 3, "each request needs its own lease")
        for position, lock in enumerate(locks):
            self.assertEqual([client.token(lock)], self.cluster.tokens(self.name))
            self.assertTrue(client.is_safe(lock))
            self.assertTrue(all(client.is_pending(later) for later in locks[position + 1:]))
            client.release(lock)
        self.assertEqual(self.cluster.tokens(self.name), [])
        self.await_no_leases_except(leases, spares=1)

    def test_a_try_and_a_wait_limit_give_up_and_leave_nothing(self):
        client = self.connect()
        client.put(self.key, "opens the session")
        self.cluster.acquire(self.name)
        leases = self.cluster.leases()
        client.error(self.lock(client, **{"try": True}), "rejected", "lock_held")
        began = time.monotonic()
        # The limit includes the lease grant, which can take seconds on a loaded machine.
        client.error(self.lock(client, wait_ms=4000), "rejected", "wait_timed_out")
        self.assertGreater(time.monotonic() - began, 3.5)
        self.await_no_leases_except(leases)

    def test_readers_share_a_lock_and_exclude_a_writer(self):
        client = self.connect()
        readers = [self.hold(client, shared=True) for _ in range(2)]
        writer = self.enqueue(client)
        for reader in readers:
            self.assertTrue(client.is_pending(writer))
            client.release(reader)
        self.assertEqual([client.token(writer)], self.cluster.tokens(self.name))

    def test_a_semaphore_admits_as_many_holders_as_it_has_permits(self):
        client = self.connect()
        first, second, third = self.hold(client, permits=2), self.hold(client, permits=2), self.enqueue(client, permits=2)
        client.release(first)
        self.assertCountEqual([client.token(second), client.token(third)], self.cluster.tokens(self.name))

    def test_several_locks_are_held_under_one_token(self):
        client = self.connect()
        lock = self.hold(client, also=[self.key])
        self.assertEqual(self.cluster.tokens(self.key), [client.token(lock)])
        client.release(lock)
        self.assertEqual(self.cluster.tokens(self.key) + self.cluster.tokens(self.name), [])

    def test_a_lock_delay_follows_a_loss_but_not_a_release(self):
        client = self.connect()
        client.release(self.hold(client, delay_ms=50_000))
        self.hold(client, delay_ms=50_000, **{"try": True})
        self.cluster.revoke(self.cluster.lock_state(self.name)["holders"][0]["lease"])
        self.assertGreater(self.cluster.lock_state(self.name)["delayMs"], 20_000)

    def test_a_minimum_hold_time_outlasts_the_release(self):
        client = self.connect()
        client.release(self.hold(client, at_least_ms=50_000))
        self.assertGreater(self.cluster.lock_state(self.name)["atLeastMs"], 20_000)

    def test_a_leader_proclaims_and_is_asked_to_resign(self):
        client = self.connect()
        observer = client.open("observe", name=self.name)

        def expect_leader(value):
            while client.event(observer, "leader")["value"] != value:
                pass
            self.assertEqual(client.call("leader", name=self.name)["value"], value)
            self.assertEqual([holder["value"] for holder in self.cluster.lock_state(self.name)["holders"]], [value] if value else [])
        expect_leader(None)
        first = client.open("campaign", name=self.name, ttl_ms=LONG_TTL_MS, value="first")
        second = self.enqueue(client, "campaign", value="second")
        expect_leader("first")
        client.call("proclaim", handle=first, value="moved")
        expect_leader("moved")
        self.cluster.call("locks/askToResign", lock=self.name, token=client.token(first))
        client.event(first, "asked_to_resign")
        self.assertEqual(self.cluster.tokens(self.name), [client.token(first)])
        client.release(first)
        client.result(second)
        expect_leader("second")
        client.release(second)
        expect_leader(None)


class Safety(Scenario):
    def fenced_put(self, client, lock):
        return client.send("transact", handle=lock, compares=[], then=[{"key": self.key, "value": b"fenced".hex()}], otherwise=[])

    def assert_lost(self, client, lock):
        """The former holder can neither write nor disturb its successor."""
        successor = self.cluster.acquire(self.name)
        client.error(self.fenced_put(client, lock), "lost")
        self.assertIsNone(self.cluster.entry(self.key))
        client.error(client.send("release", handle=lock), "lost")
        self.assertEqual(self.cluster.tokens(self.name), [successor])

    def await_expiry(self):
        until(lambda: not self.cluster.tokens(self.name), "the lease expires")

    def test_a_fenced_transaction_is_checked_by_the_cluster(self):
        client = self.connect()
        lock = self.hold(client)
        self.assertTrue(client.result(self.fenced_put(client, lock))["succeeded"])
        self.assertEqual(self.cluster.entry(self.key)["value"], "fenced")
        self.cluster.write({self.key: None})
        # No renewal is due, so the client cannot know about this release.
        self.cluster.call("locks/release", lock=self.name, token=client.token(lock))
        self.assert_lost(client, lock)

    def test_a_client_that_was_paused_past_its_ttl_knows_that_the_lock_is_lost(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        client.pause()
        self.await_expiry()
        self.proxy.stall()
        checks = [client.send("is_safe", handle=lock) for _ in range(5)]
        client.resume()
        self.assertFalse(any(client.result(check)["safe"] for check in checks), "an expired lock is reported as safe")
        client.event(lock, "interrupted")
        self.proxy.heal()
        self.assert_lost(client, lock)

    def test_a_client_that_is_cut_off_stops_trusting_the_lock_before_it_expires(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        self.proxy.stall()
        self.await_expiry()
        self.assertFalse(client.is_safe(lock), "an expired lock is reported as safe")
        client.event(lock, "interrupted")
        self.proxy.heal()
        self.assert_lost(client, lock)

    def test_a_revoked_lease_is_noticed_at_the_next_renewal(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=9000)
        self.cluster.revoke(self.cluster.lock_state(self.name)["holders"][0]["lease"])
        client.event(lock, "interrupted", limit=7)  # The renewal is due after 3 s, and safety ends after 8.1 s.
        self.assertFalse(client.is_safe(lock))
        self.assert_lost(client, lock)
        self.assertIn(self.name, self.await_logged(client, "lost the lock"))

    def test_a_waiter_that_was_granted_the_lock_while_paused_does_not_use_the_expired_grant(self):
        client = self.connect()
        token = self.cluster.acquire(self.name)
        self.proxy.look_for("event: ")
        lock = self.enqueue(client, ttl_ms=SHORT_TTL_MS)
        if self.sdk.uses_http:
            until(lambda: self.proxy.has_sent_marker, "the stream that will carry the grant starts")
        client.pause()
        self.cluster.call("locks/release", lock=self.name, token=token)
        self.await_expiry()
        client.resume()
        self.assertEqual([client.token(lock)], self.cluster.tokens(self.name), "the client uses an expired grant")

    def test_a_blocked_callback_does_not_stop_renewals(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        follower = client.send("follow", prefix=self.prefix, block_ms=SHORT_TTL_MS + 1500)
        until(lambda: client.events(follower) or not client.is_pending(follower), "the client follows the prefix")
        self.cluster.write({self.key: "runs the callback"})
        throughout(SHORT_TTL_MS / 1000 + 1.5, lambda: self.cluster.tokens(self.name) == [client.token(lock)], "the lock is held")
        client.event(follower, "changed")
        self.assertTrue(client.is_safe(lock))

    def test_the_lease_of_an_unlocked_lock_is_not_reused(self):
        client = self.connect()
        leases = []
        for _ in range(2):
            self.rename()
            lock = self.lock(client, ttl_ms=120_000)
            client.token(lock)
            leases.append(self.cluster.call("locks/show", lock=self.name)["locks"][0]["holders"][0]["lease"])
            self.cluster.call("locks/unlock", lock=self.name)
            client.call("release", handle=lock)
        self.assertNotEqual(*leases)

    def test_lost_responses_to_an_acquire_and_a_release_are_retried(self):
        client = self.connect()
        self.proxy.withhold_response(self.name)
        lock = self.lock(client)
        tokens = until(lambda: self.cluster.tokens(self.name), "the lock is granted")
        self.proxy.disconnect()
        self.assertEqual([client.token(lock)], tokens)
        self.proxy.withhold_response(self.name)
        release = client.send("release", handle=lock)
        until(lambda: not self.cluster.tokens(self.name), "the lock is released")
        self.proxy.disconnect()
        client.result(release)
