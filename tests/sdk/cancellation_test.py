"""Cancelling a lock request and closing a client. situations.md covers a lock that is already held."""
import concurrent.futures
import random
import time

from scenario import LONG_TTL_MS, Scenario, until


class Cancellation(Scenario):
    def test_a_cancelled_waiter_leaves_the_queue(self):
        client = self.connect()
        client.put(self.key, "opens the session")
        self.cluster.acquire(self.name)
        leases = self.cluster.leases()
        lock = self.enqueue(client)
        client.call("cancel", handle=lock)
        client.error(lock, "cancelled")
        until(lambda: not self.cluster.waiters(self.name), "the waiter leaves the queue")
        self.await_no_leases_except(leases)

    def test_a_grant_that_the_client_never_received_is_undone(self):
        client = self.connect()
        client.put(self.key, "opens the session")
        leases = self.cluster.leases()
        self.proxy.withhold_response(self.name)
        lock = self.lock(client, delay_ms=50_000)
        until(lambda: self.cluster.tokens(self.name), "the lock is granted")
        client.call("cancel", handle=lock)
        response = client.response(lock)
        self.proxy.disconnect()
        if "ok" in response:  # A retry on another connection was faster than the cancellation.
            client.release(lock)
        self.await_no_leases_except(leases, spares=1 if "ok" in response else 0)
        self.assertEqual(self.cluster.lock_state(self.name)["delayMs"], 0, "the cancellation started the lock delay")

    def test_closing_ends_waiters_registrations_and_the_session(self):
        client = self.connect()
        self.cluster.acquire(self.name)
        leases = self.cluster.leases()
        client.put(self.key, "opens the session")
        client.call("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=LONG_TTL_MS)
        lock = self.enqueue(client)
        client.call("close")
        client.error(lock, "cancelled")
        self.assertEqual(self.cluster.leases() - leases, set(), "close() returned before the leases were revoked")

    def test_1000_cancellations_at_random_moments_leave_no_holder_waiter_or_lease(self):
        # Without the proxy, which would use more CPU time than the member.
        client = self.connect(endpoints=[self.cluster.endpoint("n1")])
        client.put(self.key, "opens the session")
        token = self.cluster.acquire(self.name)
        leases = self.cluster.leases()
        longest_delay = 0.01

        def request_and_cancel(number):
            """A quarter of the requests wait for a lock that is never free. The others compete for a few locks."""
            nonlocal longest_delay
            lock = self.lock(client, name=f"{self.prefix}{number % 12}" if number % 4 else self.name)
            time.sleep(random.uniform(0, longest_delay))
            client.call("cancel", handle=lock)
            is_granted = "ok" in client.response(lock)
            if number % 4:  # Keeps the delays around the time of the grant, on fast and slow machines.
                longest_delay = min(longest_delay * (0.8 if is_granted else 1.1), 0.3)
            if is_granted:
                client.release(lock)
            else:
                client.error(lock, "cancelled")
            return is_granted
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            print(sum(pool.map(request_and_cancel, range(1000))), "requests were granted before their cancellation", flush=True)

        self.await_no_leases_except(leases, spares=1)
        self.assertEqual((self.cluster.tokens(self.name), self.cluster.waiters(self.name)), ([token], []))
        for number in range(12):
            client.release(client.open("lock", name=f"{self.prefix}{number}", ttl_ms=LONG_TTL_MS, **{"try": True}))
