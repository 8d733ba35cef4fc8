"""`consul lock`, blocking queries and checks while a member is partitioned or the leader is killed."""
import signal
import time
import unittest

from cluster import PATIENCE, eventually
from consul_api import ConsulCluster, Target, in_background
from members import Members
from programs import conda_program, start_lock

# `consul lock` has a TTL of 15 s, which is doubled, and a lock delay of 15 s. Its waiter retries every 5 s.
HANDOVER_SECONDS = 50


class Partitionable(ConsulCluster, Members):
    pass


def setUpModule():
    conda_program("consul")


class Faults(unittest.TestCase):
    def test_a_lock_never_has_two_holders(self):
        """The scenarios mostly wait, so they run concurrently, each with its own cluster."""
        scenarios = {"partitioned follower": in_background(self.partition, ConsulCluster.follower),
                     "partitioned leader": in_background(self.partition, ConsulCluster.leader),
                     "killed leader": in_background(self.kill_leader)}
        for name, scenario in scenarios.items():
            with self.subTest(name):
                scenario.result()

    def contend(self, cluster, holder_member, waiter_member):
        """Returns: a `consul lock` that holds the lock, and another that waits for the lock."""
        def start(member):
            running = start_lock(cluster.api(member), "job", cluster.dir / "guard")
            cluster.background.append(running)
            return running
        holder = start(holder_member)
        self.assertEqual(holder.line(), "alone")
        waiter = start(waiter_member)
        eventually(lambda: len(cluster.api(waiter_member).read("session/list")) == 2, "the waiter has a session")
        return holder, waiter

    def partition(self, choose_member):
        with Partitionable(3) as cluster:
            isolated = choose_member(cluster)
            other = next(name for name in cluster.names if name not in (isolated, cluster.leader()))
            _, waiter = self.contend(cluster, isolated, other)
            api = cluster.api(isolated)
            api.write("kv/color", "blue")
            index = api.get("kv/color").index
            eventually(lambda: api.get("kv/color?stale").status == 200, "the member has the key")
            query = in_background(api.get, "kv/color", index=index)
            stale_query = in_background(api.get, "kv/color?stale", index=index)
            time.sleep(0.5)
            api.read("kv/color")  # A query that still waits for a stalled leader would count its timeout from before the partition.

            start = time.monotonic()
            cluster.partition(isolated)
            self.assertEqual(query.result(5 + PATIENCE).status, 500)
            self.assertGreater(time.monotonic() - start, 4)
            stale = api.get("kv/color?stale")
            self.assertEqual((stale.index, stale.headers["X-Consul-KnownLeader"]), (index, "false"))
            self.assertGreater(int(stale.headers["X-Consul-LastContact"]), 2000)
            self.assertEqual(api.read("status/leader"), "")
            self.assertEqual(api.put("kv/unreplicated", "1").status, 500)
            self.assertFalse(stale_query.done())

            self.assertEqual(waiter.line(HANDOVER_SECONDS + PATIENCE), "alone")
            cluster.api(other).write("kv/color", "red")
            cluster.heal()
            self.assertGreater(stale_query.result(PATIENCE).index, index)

    def kill_leader(self):
        with ConsulCluster() as cluster, Target("127.0.0.2") as remote, Target("127.0.0.1") as local:
            leader = cluster.leader()
            first, second = (name for name in cluster.names if name != leader)
            api = cluster.api(first)
            for target in (remote, local):
                api.at(target.host).register("web", Port=target.port, Checks=[
                    {"HTTP": target.url, "Interval": "1s"}, {"TCP": target.address, "Interval": "1s"}, {"TTL": "10m", "Status": "passing"}])
            eventually(lambda: len(api.instances("web", passing=1)) == 2, "both instances pass")
            healthy = api.get("health/service/web")
            holder, waiter = self.contend(cluster, first, second)
            lock = api.entry("job/.lock")

            cluster.kill(leader)
            cluster.await_writable(first)
            runs = len(remote.requests)
            eventually(lambda: len(remote.requests) >= runs + 8, "the new leader runs the checks", 8 + PATIENCE)
            self.assertEqual(api.get("health/service/web").index, healthy.index, "no check changed its status")
            self.assertEqual(api.entry("job/.lock"), lock)
            self.assertIsNone(holder.process.poll(), holder.errors())
            self.assertFalse(waiter.has_output())

            remote.status = 503
            api.at(remote.host).await_check("service:web:1", "critical")
            holder.send(signal.SIGTERM)
            self.assertEqual(waiter.line(), "alone")


if __name__ == "__main__":
    unittest.main()
