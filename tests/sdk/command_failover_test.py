"""The failovers of the holdfast command behind one name and a load balancer."""
import signal
from collections.abc import Callable

from command_test import Commands
from failover import TTL_MS
from members import LIMIT
from routes import Balancer, OneName
from scenario import until


class Failover:
    """A mixin for Commands."""

    def check_commands_continue(self, fault: Callable[[str], None]) -> None:
        """Breaks the member that has the most connections."""
        revision = self.cluster.create({"app/first": "blue"})
        with self.route.preferring(self.cluster.leader()):
            watch = self.start("watch", "app/", "--prefix", "--from-revision", str(revision))
            self.assertIn("blue", watch.line(LIMIT))
            holder = self.start("lock", "deploy", "--ttl", f"{TTL_MS}ms", "--", "sh", "-c", "echo held; exec sleep 600")
            self.assertEqual(holder.line(LIMIT), "held")
            waiter = self.start("lock", "deploy", "--ttl", f"{TTL_MS}ms", "--", "echo", "granted")
            claims = self.cluster.tokens("deploy"), until(lambda: self.cluster.waiters("deploy"), "the waiter joins the queue")
        fault(max(self.cluster.names, key=lambda name: len(self.cluster.proxies[name].connections)))
        reads = [self.start("get", "app/first") for _ in range(3)]
        self.cluster.create({"app/second": "green"})
        self.cluster.await_renewal(*self.cluster.lock_leases("deploy"))
        self.assertIsNone(holder.process.poll(), "the lock was lost")
        self.assertEqual([self.output(read) for read in reads], ["blue"] * 3)
        self.assertIn("green", watch.line(LIMIT))
        self.assertEqual((self.cluster.tokens("deploy"), self.cluster.waiters("deploy")), claims)
        holder.send(signal.SIGTERM)
        self.assertEqual(self.output(waiter), "granted")

    def test_get_watch_and_lock_survive_a_stopped_member(self) -> None:
        self.check_commands_continue(self.cluster.hang)

    def test_get_watch_and_lock_survive_a_partitioned_member(self) -> None:
        self.check_commands_continue(self.cluster.partition)


class BehindOneName(Failover, Commands):
    route_type = OneName


class BehindABalancer(Failover, Commands):
    route_type = Balancer
