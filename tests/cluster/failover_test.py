"""Imports, watches and the leadership transfer when a member stops. defaults_test.py covers locks, registrations and writes."""
import json
import pathlib
import signal
import sys
import unittest

from cluster import FIXED_LEADER, Cluster, connections, eventually
from load import Load, stored

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "sdk"))

from fault_proxy import FaultProxy  # noqa: E402


class Failover(unittest.TestCase):
    def check(self, load, found):
        for key, revision in load.acknowledged.items():
            self.assertEqual(found.get(key), revision, f"{key} was acknowledged")
        self.assertLessEqual(set(found) - set(load.acknowledged), load.unknown, "nobody wrote these")

    def test_an_import_goes_on_over_the_death_of_the_leader(self):
        with Cluster() as cluster:
            file = cluster.dir / "many.json"
            file.write_text(json.dumps({"prefix": "many/", "entries": [{"key": f"{number:05}", "value": "x"} for number in range(20_000)]}),
                            encoding="utf-8")
            proxies = {name: FaultProxy(port) for name, port in cluster.client_ports.items()}
            for proxy in proxies.values():
                self.addCleanup(proxy.refuse)
                proxy.stall_after("many/19999")
            importing = cluster.spawn("import", file, "--no-discovery", endpoints=",".join(proxy.address for proxy in proxies.values()))
            eventually(lambda: any(proxy.stall_marker is None for proxy in proxies.values()), "the dry run reaches the last key")
            for proxy in proxies.values():
                # The import writes 128 keys at a time. The response to its third write is withheld, and its fourth write cannot pass.
                proxy.withhold_response("many/00300")
                proxy.stall(lambda connection: b"many/004" in connection.pending_request)

            def written():
                return len(cluster.ok("get", "many/", "--prefix", "--keys-only")["entries"])
            eventually(lambda: written() > 300, "some keys are there")
            leader = cluster.leader()
            cluster.kill(leader)
            self.assertLess(written(), 20_000, "the leader died in the middle")
            proxies.pop(leader).refuse()
            for proxy in proxies.values():
                proxy.heal()
            self.assertEqual(len(importing.json(60)["changes"]), 20_000)
            self.assertEqual(importing.end(), 0, importing.errors())
            found = cluster.ok("get", "many/", "--prefix", "--keys-only")["entries"]
            self.assertEqual((len(found), {entry["version"] for entry in found}), (20_000, {1}), "each was written once")

    def test_a_watch_survives_the_member_it_is_connected_to(self):
        with Cluster(tls=True) as cluster:
            watcher = cluster.spawn("watch", "load/", "--prefix", "--from-revision", "1")
            events = []
            with Load(cluster) as load:
                load.await_more()
                events.append(watcher.json())
                served_by = connections(watcher.pid, cluster.client_ports)
                self.assertTrue(served_by, "the watcher is connected")
                victim = min(served_by.values())
                cluster.kill(victim)
                load.await_more()
                cluster.start(victim)
                cluster.await_ready(victim)
                load.await_more()
            expected = stored(cluster)
            while len(events) < len(expected):
                events.append(watcher.json())
            revisions = [event["mod_revision"] for event in events]
            self.assertEqual(revisions, sorted(set(revisions)), "in order, each once")
            self.assertEqual({event["key"]: event["mod_revision"] for event in events}, expected)
            self.check(load, expected)
            last = cluster.ok("put", "load/last", "x")["revision"]  # and nothing came behind them
            self.assertEqual(watcher.json()["mod_revision"], last)

    def test_a_watch_from_an_old_revision_is_served_by_a_member_just_restarted(self):
        with Cluster(tls=True) as cluster:
            first = cluster.ok("put", "load/a", "1")["revision"]
            for number in range(2, 6):
                cluster.ok("put", "load/a", number)
            victim = cluster.leader()
            cluster.kill(victim)
            cluster.start(victim)
            cluster.await_ready(victim)
            watcher = cluster.spawn("watch", "load/a", "--from-revision", first, endpoints=cluster.endpoint(victim))
            self.assertEqual([watcher.json()["value"] for _ in range(5)], list("12345"))

    def test_a_leader_that_is_asked_to_stop_hands_over_first(self):
        # A leader waits one election timeout for its successor.
        with Cluster(options=FIXED_LEADER, tls=True) as cluster:
            with Load(cluster) as load:
                load.await_more(5)
                leader = cluster.leader()
                self.assertEqual(cluster.kill(leader, signal.SIGTERM), 0)
                load.await_more()
            self.assertRegex(cluster.log(leader), r"(?s)event=stopping.*role=follower.*event=stopped")
            self.check(load, stored(cluster))


if __name__ == "__main__":
    unittest.main()
