"""A short run of three instrumented members: every protocol, a failover, a restart and a clean shutdown."""
import json
import signal
import ssl
import subprocess
import unittest
import urllib.request

from cluster import PATIENCE, Cluster, eventually
from stalled_clients import MIB, PARTIAL_REQUESTS, over_budget, stalled, unread_http2


def http(cluster, member, path, body=None):
    context = None
    if cluster.tls:
        certs = cluster.certs("client", "client")
        context = ssl.create_default_context(cafile=certs / "ca.pem")
        context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    url = f"{'https' if cluster.tls else 'http'}://{cluster.endpoint(member)}{path}"
    with opener.open(url, body and json.dumps(body).encode(), timeout=PATIENCE) as response:
        return response.read().decode()


class Sanitized(unittest.TestCase):
    def test_in_plaintext(self):
        self.exercise(tls=False)

    def test_over_tls(self):
        self.exercise(tls=True)

    def test_eviction_in_plaintext(self):
        self.evict(tls=False)

    def test_eviction_over_tls(self):
        self.evict(tls=True)

    def evict(self, tls):
        with Cluster(members=1, tls=tls, options=("--max-memory", "256MiB", "--handshake-timeout", "10m")) as cluster:
            http(cluster, "n1", "/v1/config/put", {"put": {"key": "large", "value": "x" * MIB}})
            for send in PARTIAL_REQUESTS.values():
                with over_budget(cluster, "requests", send, 6):
                    pass
            with over_budget(cluster, "responses", unread_http2, 2):
                pass
            with stalled(cluster, PARTIAL_REQUESTS["Cap'n Proto"], 1), stalled(cluster, PARTIAL_REQUESTS["HTTP/2 stream"], 1):
                self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assert_no_report(cluster, "n1")

    def exercise(self, tls):
        with Cluster(tls=tls) as cluster:
            cluster.variables["HOLDFAST_TIMEOUT"] = f"{PATIENCE:g}s"
            watch = cluster.spawn("watch", "app/", "--prefix", "--from-revision", "1")
            cluster.spawn("register", "web", "--id", "web-1", "--address", "127.0.0.1:81", "--ttl", "60s").json()
            holder = cluster.spawn("lock", "deploy", "--ttl", "60s", stdin=subprocess.PIPE)
            token = holder.json()["token"]
            waiter = cluster.spawn("lock", "deploy", "--ttl", "60s", stdin=subprocess.PIPE)
            for member in cluster.names:
                http(cluster, member, "/v1/config/put", {"put": {"key": f"app/{member}", "value": "x" * 300_000}})
                self.assertEqual(watch.json()["key"], f"app/{member}")
                self.assertIn('"count":"3"' if member == "n3" else '"count"',
                              http(cluster, member, "/v3/kv/range", {"key": "YQ==", "range_end": "Yg==", "count_only": True}))
                self.assertIn("holdfast_", http(cluster, member, "/metrics"))

            leader = cluster.leader()
            cluster.kill(leader)
            self.assert_no_report(cluster, leader)
            eventually(lambda: cluster.run("put", "app/after", "failover").status == 0, "the others elect a leader")
            self.assertEqual(watch.json()["key"], "app/after")
            holder.process.stdin.close()
            self.assertGreater(waiter.json()["token"], token)

            cluster.start(leader)
            cluster.await_ready(leader)
            self.assertEqual(len(cluster.ok("resolve", "web", endpoints=cluster.endpoint(leader))["instances"]), 1)
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            for member in cluster.names:
                self.assertEqual(cluster.kill(member, signal.SIGTERM), 0)  # LeakSanitizer changes the status
                self.assert_no_report(cluster, member)

    def assert_no_report(self, cluster, member):
        self.assertNotRegex(cluster.log(member), "Sanitizer|runtime error")


if __name__ == "__main__":
    unittest.main()
