"""A cluster of three in which one member is killed, stopped or partitioned."""
import time

from driver import Driver
from failover import TTL_MS, Failover
from scenario import Scenario, encoded, throughout, until

MOVE_LIMIT = 3.0  # Seconds in which a watch must move to another member.


class ListFailover(Failover, Scenario):
    def await_survival(self, client: Driver, lock: int, leases: list[str]) -> None:
        """One route outlasts a TTL, which proves that the client also applies the new leader's responses."""
        throughout(TTL_MS / 1000 + 0.5, lambda: client.is_safe(lock), "the lock is safe")

    def move_watch(self, fault):
        """Breaks the member that serves a watch. Returns the seconds by which the next change was late."""
        self.rename()
        with self.route.preferring("n1"):
            client = self.connect()
            watch = self.watch(client)
            written = [self.write_pair(0)]
            self.expect_revision(client, watch, *written[0])
            follower = client.open("follow", prefix=self.prefix)
            self.await_one_stream()

        fault("n1")
        deadline = time.monotonic() + MOVE_LIMIT
        written.append(self.write_pair(1))
        deadline = max(deadline, time.monotonic() + 0.5)  # An election can delay the change itself.
        self.expect_revision(client, watch, *written[1])
        late = time.monotonic() - deadline
        self.await_copy(client, follower, written[0][1] | written[1][1])

        self.cluster.heal()
        written.append(self.write_pair(2))
        self.expect_revision(client, watch, *written[2])
        states = [{key: value for _, values in written[:count] for key, value in values.items()} for count in (1, 2, 3)]
        self.await_copy(client, follower, states[-1])
        for event in client.events(follower):
            self.assertIn(event["values"], map(encoded, states))
        client.stop()
        return late

    def check_watch_moves(self, fault):
        """Every attempt must deliver the right changes. One must be on time, because a loaded machine can delay any process."""
        delays = []
        while not delays or delays[-1] > 0:
            self.assertLess(len(delays), 3, f"the watch missed the limit of {MOVE_LIMIT:g} s by {delays}")
            delays.append(round(self.move_watch(fault), 2))

    def test_a_watch_leaves_a_killed_member(self):
        self.check_watch_moves(self.cluster.crash)

    def test_a_watch_leaves_a_stopped_member(self):
        self.check_watch_moves(self.cluster.hang)

    def test_a_watch_leaves_a_partitioned_member(self):
        self.check_watch_moves(self.cluster.partition)

    def test_other_members_are_discovered_unless_discovery_is_off(self):
        by_option = self.start(HOLDFAST_NO_DISCOVERY="false")
        by_option.call("connect", endpoints=[self.proxy.address], discovery=False, timeout_ms=2000)
        by_variable = self.start(HOLDFAST_ENDPOINTS=self.proxy.address, HOLDFAST_TIMEOUT="2s", HOLDFAST_NO_DISCOVERY="true")
        by_variable.call("connect")
        for confined in (by_option, by_variable):
            until(lambda: "ok" in confined.response(confined.send("get", key=self.key)), "the client connects")
        self.proxy.look_for(self.cluster.proxies["n3"].address)
        client = self.connect(endpoints=[self.proxy.address])
        client.call("get", key=self.key)
        until(lambda: self.proxy.has_sent_marker, "the client receives the list of members")
        client.call("get", key=self.key)  # Gives the client time to read that list.
        self.proxy.refuse()
        client.put(self.key, "through another member")
        for confined in (by_option, by_variable):
            confined.rejected("unavailable", "get", key=self.key)
