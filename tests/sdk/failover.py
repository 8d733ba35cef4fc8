"""The failover scenarios that run on every route of routes.py."""
from collections.abc import Callable

from driver import Driver
from scenario import throughout, until

TTL_MS = 12_000  # Leaves time for a failed renewal, an election and a stall of 3 s.


class Failover:
    """A mixin for a Scenario."""

    size = 3

    def write_pair(self, number: int) -> tuple[int, dict[str, str]]:
        values = {f"{self.prefix}{number}/{half}": f"{self.name} pair {number}" for half in "ab"}
        return self.cluster.create(values), values

    def add_instance(self, service: str, port: int) -> None:
        self.cluster.call("registry/register", service=service,
                          instance={"id": "one", "address": "127.0.0.1", "port": port, "lease": self.cluster.grant()})

    def await_current_port(self, client: Driver, resolver: int, port: int) -> None:
        until(lambda: client.call("pick", handle=resolver).get("port") == port, "the resolver has the current instance")
        until(lambda: not client.call("is_stale", handle=resolver)["stale"], "the resolver is not stale")

    def await_survival(self, client: Driver, lock: int, leases: list[str]) -> None:
        """A route only decides whether the renewals reach the new leader."""
        self.cluster.await_renewal(*leases)
        self.assertTrue(client.is_safe(lock))

    def check_work_continues(self, fault: Callable[[str], None]) -> None:
        """Breaks the client's member, which is also the leader. All features share one fault, because each fault takes seconds."""
        counter, backend = self.name + "-counter", self.name + "-backend"
        self.add_instance(backend, 8081)
        with self.route.preferring(self.cluster.leader()):
            client = self.connect()
            client.put(counter, "opens the session")
            member = self.cluster.member_that_sends(counter, lambda: client.call("get", key=counter))
            self.cluster.make_leader(member)
            watch, follower = self.watch(client), client.open("follow", prefix=self.prefix)
            resolver = client.open("resolver", service=backend)
            client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=TTL_MS)
            holder, waiter = self.hold(client, ttl_ms=TTL_MS), self.enqueue(client, ttl_ms=TTL_MS)
            queue, lease = self.cluster.waiters(self.name), self.cluster.instances(self.name)["one"]["lease"]
            self.await_one_stream()
            for read in [client.send("get", key=counter) for _ in range(10)]:  # Fills the connection pool.
                client.result(read)
        writes = [client.send("put", key=counter, value="") for _ in range(10)]
        fault(member)
        writes += [client.send("put", key=counter, value="") for _ in range(10)]
        revision, values = self.write_pair(0)  # Waits for the new leader, which restarts all TTLs.
        self.add_instance(backend, 8082)
        self.await_survival(client, holder, [lease, *self.cluster.lock_leases(self.name)])

        self.assertEqual(len({client.result(write)["revision"] for write in writes}), 20)
        self.assertEqual(self.cluster.entry(counter)["version"], 21)
        self.expect_revision(client, watch, revision, values)
        self.await_copy(client, follower, values)
        self.await_current_port(client, resolver, 8082)
        self.assertEqual([one["lease"] for one in self.cluster.instances(self.name).values()], [lease], "the registration was lost")
        self.assertEqual((self.cluster.tokens(self.name), self.cluster.waiters(self.name)), ([client.token(holder)], queue))
        client.release(holder)
        self.assertEqual([client.token(waiter)], self.cluster.tokens(self.name))
        self.assertEqual(client.logged("lost the lock") + client.logged("lost the registration"), [])

    def test_work_survives_a_killed_leader(self) -> None:
        self.check_work_continues(self.cluster.crash)

    def test_work_survives_a_stopped_leader(self) -> None:
        self.check_work_continues(self.cluster.hang)

    def test_work_survives_a_partitioned_leader(self) -> None:
        self.check_work_continues(self.cluster.partition)

    def test_a_resolver_starts_without_a_quorum_and_is_stale(self) -> None:
        self.add_instance(self.name, 8081)
        self.cluster.call("cluster/revision", members=["n3"])  # The surviving member has applied the registration.
        client = self.connect(timeout_ms=10_000)
        running = client.open("resolver", service=self.name)
        self.await_current_port(client, running, 8081)
        self.cluster.crash("n1")
        self.cluster.crash("n2")
        self.route.await_ready([])
        started = client.open("resolver", service=self.name)
        throughout(1, lambda: client.call("is_stale", handle=started)["stale"], "the new resolver is stale")
        until(lambda: client.call("is_stale", handle=running)["stale"], "the running resolver is stale")
        for resolver in (running, started):
            self.assertEqual(client.call("pick", handle=resolver)["instance"], "one")
        self.cluster.heal()
        self.add_instance(self.name, 8082)
        for resolver in (running, started):
            self.await_current_port(client, resolver, 8082)
