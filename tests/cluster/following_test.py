"""Clients that were started long ago: their members have been replaced, or what answers them is not what they have seen."""
import shutil
import signal
import unittest

import background
from changing import Changing
from cluster import PATIENCE, Cluster, eventually

load_tests = background.load_tests


class Replacing(Changing):
    def replace(self, old, new):
        """Puts `new` in the place of `old`, whose process is left to itself."""
        self.add_name(new)
        others = ",".join(self.endpoint(name) for name in self.names if name not in (old, new))
        change = self.spawn("member", "replace", old, new, self.peer(new), endpoints=others, options=("-o", "json", "--timeout", "30s"))
        eventually(lambda: new in self.parts(), f"{new} is a learner")
        self.join(new)
        assert change.end(40) == 0, change.errors()
        self.names.remove(old)


def holder(cluster):
    return cluster.ok("locks", "deploy")["locks"][0]["holders"][0]


class Following(unittest.TestCase):
    @background.case
    def test_a_watch_a_registration_and_a_lock_outlive_every_member_that_they_began_with(self):
        with Replacing(tls=True) as cluster:
            founders = list(cluster.names)
            watch = cluster.spawn("watch", "k")
            web = cluster.spawn("register", "web", "--id", "web-1", "--address", "127.0.0.1:8080", "--ttl", "20s")
            web.line()
            lock = cluster.spawn("lock", "deploy", "--ttl", "20s", "--", "sh", "-c", "echo held; exec tail -f /dev/null", options=())
            self.assertEqual(lock.line(), "held")
            token = holder(cluster)["token"]
            eventually(lambda: cluster.ok("put", "k", "before") and watch.has_output(), "the watch has begun")

            for number, old in enumerate(founders):
                cluster.replace(old, f"m{number + 1}")
                # Whoever was removed leaves no client waiting: it ends.
                self.assertEqual(cluster.servers[old].wait(PATIENCE), 1, old)

            cluster.ok("put", "k", "after")
            while '"after"' not in watch.line():
                pass
            cluster.await_renewal(cluster.ok("resolve", "web")["instances"][0]["lease"], holder(cluster)["lease"])
            self.assertEqual(holder(cluster)["token"], token)
            self.assertTrue(all(client.process.poll() is None for client in (watch, web, lock)))

    def test_a_watch_over_data_that_was_put_back_or_wiped_ends_and_says_so(self):
        for how in ("put back", "wiped"):
            with self.subTest(how), Cluster(1, tls=True) as cluster:
                watch = cluster.spawn("watch", "k")
                eventually(lambda: cluster.ok("put", "k", "seen") and watch.has_output(), "the watch has begun")
                cluster.kill("n1", signal.SIGTERM)
                data, copy = cluster.dir / "n1", cluster.dir / "copy"
                shutil.copytree(data, copy)
                self.restart(cluster)
                last = [cluster.ok("put", "k", number)["revision"] for number in range(20)][-1]
                while f'"mod_revision":{last}' not in watch.line().replace(" ", ""):
                    pass

                cluster.kill("n1", signal.SIGTERM)
                shutil.rmtree(data)
                if how == "put back":
                    shutil.copytree(copy, data)
                self.restart(cluster)
                self.assertEqual(watch.end(), 1)
                self.assertIn("rolled back to an older copy or wiped", watch.errors())
                self.assertLess(cluster.ok("put", "k", "new")["revision"], last)

    @staticmethod
    def restart(cluster):
        cluster.start("n1")
        cluster.await_ready("n1")

    def test_a_watch_does_not_go_on_in_another_cluster(self):
        other = Cluster(1, token="another")
        self.addCleanup(other.close)
        with Cluster(1) as cluster:
            endpoints = f"{cluster.endpoints},{other.endpoints}"
            watches = [cluster.spawn("watch", "k", endpoints=endpoints), cluster.spawn("resolve", "web", "--watch", endpoints=endpoints)]
            eventually(lambda: cluster.ok("put", "k", "seen") and watches[0].has_output(), "the watch has begun")
            watches[1].line()
            self.restart(other)  # If it ran earlier, a stall of the first cluster would let the watches begin in this one.
            cluster.kill("n1")
            for watch in watches:
                self.assertEqual(watch.end(), 1)
                self.assertIn("another cluster", watch.errors())


if __name__ == "__main__":
    unittest.main()
