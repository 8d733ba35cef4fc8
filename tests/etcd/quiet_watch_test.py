"""Nothing that they wait for has changed while the history ended, and their member restarts: watches hear of the next change, and who waits
for etcd's lock takes over. What changes while the member is away is not missed either."""
import signal
import unittest

from cluster import STABLE_LEADER, Cluster, Running, eventually
from etcdctl import ENVIRONMENT, PATIENTLY


class QuietWatches(unittest.TestCase):
    def etcdctl(self, cluster, member, *words):
        running = Running(["etcdctl", *PATIENTLY, "--endpoints", cluster.endpoint(member), *words], ENVIRONMENT)
        cluster.background.append(running)
        return running

    def test_a_restart_after_the_end_of_the_history_ends_no_watch_and_no_wait_for_a_lock(self):
        with Cluster(3, options=STABLE_LEADER) as cluster:
            at_first = cluster.endpoint("n1")
            watches = [cluster.spawn("watch", "app/color", endpoints=at_first), cluster.spawn("watch", "app/", "--prefix", endpoints=at_first),
                       self.etcdctl(cluster, "n1", "watch", "app/color")]
            eventually(lambda: cluster.ok("put", "app/color", "blue") and all(watch.has_output() for watch in watches), "all watches have begun")
            holder = self.etcdctl(cluster, "n2", "lock", "deploy")
            self.assertIn("deploy/", holder.line())
            waiter = self.etcdctl(cluster, "n1", "lock", "deploy")
            eventually(lambda: len(cluster.ok("get", "deploy/", "--prefix")["entries"]) == 2, "somebody waits for the lock")

            begun = cluster.ok("put", "other", "1")["revision"]
            cluster.ok("compact")
            eventually(lambda: cluster.ok("status", endpoints=at_first)["history"]["first_revision"] > begun, "their member has no history")
            cluster.kill("n1", signal.SIGTERM)
            cluster.ok("put", "app/color", "green", endpoints=cluster.endpoint("n2"))
            holder.send(signal.SIGINT)
            cluster.start("n1")

            for watch in watches:
                while "green" not in watch.line(60):
                    pass
            self.assertIn("deploy/", waiter.line(60))


if __name__ == "__main__":
    unittest.main()
