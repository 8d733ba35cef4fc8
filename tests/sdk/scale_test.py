"""What a client costs: connections, threads, log entries, and connection attempts during an outage."""
import contextlib
import os
import resource
import time

from asyncio_split import front_end_cases
from cluster import eventually, free_ports
from driver import Driver
from members import LIMIT
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, until
from with_users import request

TASKS = int(os.environ.get("SDK_TASKS", "400"))
LOCKS = [f"contend/{number}" for number in range(20)]
DESCRIPTORS = 256
TASKS_LIMIT = LIMIT + TASKS / 10  # Seconds.


def thread_count(client: Driver) -> int:
    return len(os.listdir(f"/proc/{client.running.pid}/task"))


class Measured(Scenario):
    def assert_granted_in_order(self, client: Driver, locks: list[int]) -> None:
        for position, lock in enumerate(locks):
            self.assertEqual([client.token(lock)], self.cluster.tokens(self.name))
            self.assertTrue(all(client.is_pending(later) for later in locks[position + 1:]))
            client.release(lock)

    def start_instance(self, ttl_ms: int) -> tuple[Driver, int]:
        """Returns a client with a registration, three resolvers and a follower, and the handle of the follower."""
        client = self.connect()
        client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=ttl_ms)
        for number in range(3):
            client.open("resolver", service=f"{self.name}-{number}")
        follower = client.open("follow", prefix=self.prefix)
        self.await_one_stream()
        return client, follower


class Locks(Measured):
    def connect_directly(self) -> Driver:
        """Bypasses the proxy, which would use more CPU time than the member."""
        client = self.connect(endpoints=[self.cluster.endpoint("n1")], discovery=False)
        client.call("get", key=self.key)
        return client

    def test_each_waiter_has_a_place_in_the_queue_but_no_connection_or_thread(self) -> None:
        client = self.connect_directly()
        resource.prlimit(client.running.pid, resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))
        tokens = {lock: self.cluster.acquire(lock) for lock in LOCKS}
        leases = self.cluster.leases()
        thread_limit = thread_count(client) + 50 + (TASKS if self.sdk.needs_thread_per_task else 0)
        contend = client.send("contend", tasks=TASKS, locks=len(LOCKS), ttl_ms=LONG_TTL_MS)

        def has_finished() -> bool:
            self.assertLessEqual(thread_count(client), thread_limit, "too many threads")
            return not client.is_pending(contend)
        eventually(lambda: has_finished() or self.cluster.metric("holdfast_lock_waiters") >= TASKS,
                   "all tasks join the queues", TASKS_LIMIT)
        queued = {lease for lock in LOCKS for lease in self.cluster.waiters(lock)}
        for lock, token in tokens.items():
            self.cluster.call("locks/release", lock=lock, token=token)
        eventually(has_finished, "all tasks finish", TASKS_LIMIT)
        result = client.result(contend)
        self.assertEqual((result["succeeded"], result["overlaps"], result["error"]), (TASKS, 0, ""))
        self.assertEqual(len(queued), TASKS, "each task needs its own lease and place")
        self.await_no_leases_except(leases, spares=1)

    def test_a_cycle_costs_two_log_entries_for_any_name(self) -> None:
        client, cycles = self.connect_directly(), 200
        leases, before = self.cluster.leases(), self.cluster.writes()
        client.call("cycles", workers=4, count=cycles, prefix=self.prefix)
        self.await_no_leases_except(leases, spares=1)
        entries = self.cluster.writes() - before
        self.assertGreaterEqual(entries, 2 * cycles)
        self.assertLess(entries, 2.5 * cycles)  # Each worker also needs a lease, and another lease after a stall.


class Streams(Measured):
    def test_100_watches_end_up_on_one_stream_and_miss_no_change(self) -> None:
        client, watches, written = self.connect(), [], []

        def write() -> None:
            values = {self.key: str(len(written))}
            written.append((self.cluster.write(values), values))
        for _ in range(20):  # Each write races with the reopening that the next watches cause.
            opened = [client.send("watch", prefix=self.prefix) for _ in range(5)]
            for watch in opened:
                client.result(watch)
                watches.append((watch, len(written)))
            write()
        self.await_one_stream()
        write()
        for watch, first in watches:
            for revision, values in written[first:]:
                self.expect_revision(client, watch, revision, values)

        for watch, _ in watches[1:]:
            client.release(watch)
        if self.sdk.uses_http:  # Only reopening the stream removes a watch from the member.
            until(lambda: self.cluster.metric("holdfast_watches") <= 2, "the member drops the closed watches")
        write()
        self.expect_revision(client, watches[0][0], *written[-1])

    def test_1500_watches_open_at_once(self) -> None:
        """A stream carries at most 1,000 watches."""
        client = self.connect(endpoints=[self.cluster.endpoint("n1")], discovery=False)
        watches = [client.send("watch", prefix=self.prefix) for _ in range(1500)]
        for watch in watches:
            client.result(watch)
        revision = self.cluster.write({self.key: "new"})
        for watch in watches:
            self.expect_revision(client, watch, revision, {self.key: "new"})

    def test_a_watch_that_fails_does_not_disturb_the_others(self) -> None:
        client = self.connect()
        compacted = self.cluster.write({self.key: "compacted"})
        self.cluster.write({self.key: "also compacted"})
        self.cluster.write({self.key: "kept"})
        self.cluster.ok("compact")
        healthy = self.watch(client)
        failing = client.send("watch", prefix=self.prefix, **{"from": compacted})
        error = client.response(failing).get("error") or client.event(failing, "ended")["error"]
        self.assertEqual(error["code"], "compacted")
        self.expect_revision(client, healthy, self.cluster.write({self.key: "next"}), {self.key: "next"})

    def test_connection_attempts_get_rarer_during_an_outage(self) -> None:
        client, follower = self.start_instance(LONG_TTL_MS)
        began, before = time.monotonic(), self.proxy.accepted
        self.proxy.redirect(*free_ports(1))  # Accepts each connection, so that it can be counted, and closes it.
        try:
            time.sleep(12)
            attempts, seconds = self.proxy.accepted - before, time.monotonic() - began
        finally:
            self.proxy.redirect(self.cluster.client_ports["n1"])
        # The stream and the discovery each make up to 7 attempts before their pauses reach 2.5 s. A slow client makes fewer.
        self.assertLessEqual(attempts, 2 * (7 + seconds / 2.5))
        self.cluster.write({self.key: "after"})
        self.await_copy(client, follower, {self.key: "after"})


class Starts(Scenario):
    def count_connections_of_a_start(self) -> int:
        """Registers, follows and opens three resolvers. Counts the connections until every watch has delivered a change."""
        self.rename()
        services = [f"{self.name}-{number}" for number in range(3)]
        for service in services:
            self.cluster.register(service, "one")
        before, client = self.proxy.accepted, self.connect()
        client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=LONG_TTL_MS)
        follower = client.open("follow", prefix=self.prefix)
        resolvers = [client.open("resolver", service=service) for service in services]
        self.cluster.write({self.key: "new"})
        for service in services:
            self.cluster.register(service, "one", port=8082)
        self.await_copy(client, follower, {self.key: "new"})
        until(lambda: all(client.call("pick", handle=one)["port"] == 8082 for one in resolvers), "all resolvers have the change")
        self.await_one_stream()
        count = self.proxy.accepted - before
        client.call("close")
        return count

    def assert_at_most_three_connections(self) -> None:
        """A loaded machine can pause a start for so long that a stream opens early, so one of several starts must succeed."""
        counts = []
        while len(counts) < 5 and min(counts, default=4) > 3:
            counts.append(self.count_connections_of_a_start())
        print(f"connections of a start: {counts}")
        self.assertLessEqual(min(counts), 3)

    def test_a_start_opens_at_most_three_connections(self) -> None:
        self.assert_at_most_three_connections()

    def test_slow_responses_add_no_connections_to_a_start(self) -> None:
        self.proxy.slow_down(round_trip=0.15)  # Each read outlasts the quiet time of the deferred watches.
        self.assert_at_most_three_connections()


class ThreeMembers(Measured):
    size = 3

    def test_an_idle_instance_has_at_most_three_connections(self) -> None:
        client, _ = self.start_instance(SHORT_TTL_MS)
        for read in [client.send("get", key=self.key) for _ in range(10)]:  # Fills the connection pool.
            client.result(read)

        def is_light() -> bool:
            time.sleep(0.5)
            return 1 <= sum(len(proxy.connections) for proxy in self.cluster.proxies.values()) <= 3
        until(lambda: all(is_light() for _ in range(5)), "the instance has at most three connections for a whole renewal interval")

    def test_waiters_keep_their_order_when_their_member_dies(self) -> None:
        token = self.cluster.acquire(self.name)
        with self.route.preferring("n1"):
            client = self.connect()
            locks = [self.enqueue(client) for _ in range(10)]
            self.await_one_stream()
        queue = self.cluster.waiters(self.name)
        self.cluster.crash("n1")
        self.cluster.call("locks/release", lock=self.name, token=token, tolerate=["not_holder"])
        client.result(locks[0])
        self.assertEqual(self.cluster.waiters(self.name), queue[1:])
        self.assert_granted_in_order(client, locks)


class FullMember(Measured):
    size = 3
    server_options = ("--max-connections", "100")

    def test_a_client_that_knows_only_a_full_member_watches_on_another_member(self) -> None:
        if not self.sdk.uses_http:
            self.skipTest("the native protocol has no streams")
        with contextlib.ExitStack() as streams:
            def is_rejected() -> bool:
                watch = request(self.cluster.endpoint("n1"), "/v1/config/watch", {"range": {"key": self.key}})
                return streams.enter_context(watch).status == 503
            self.assertTrue(any(is_rejected() for _ in range(100)))
            client = self.connect(endpoints=[self.proxy.address])
            watch = client.open("watch", prefix=self.prefix)
            self.expect_revision(client, watch, self.cluster.write({self.key: "new"}), {self.key: "new"})
            self.assertEqual(self.proxy.watch_streams(), 0)


load_tests = front_end_cases(Locks)
