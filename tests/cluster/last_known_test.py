"""When the cluster stops listing a lost instance as a last known instance."""
import http.client
import json
import unittest

import bulk
from cluster import AT_NEWEST_LEVEL, PATIENCE, Cluster, eventually


class LastKnown(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster(members=1, options=options))
        eventually(lambda: AT_NEWEST_LEVEL in self.cluster.log("n1"), "the feature level has risen")

    def post(self, method, **body):
        status, response = bulk.post(self.cluster.endpoints, method, body)
        self.assertEqual(status, 200, response)
        return response

    def register(self, service):
        lease = self.post("leases/grant", ttlMs=600_000)["lease"]
        self.post("registry/register", service=service, instance={"id": "one", "address": "pod", "port": 80, "lease": lease})
        return lease

    def watch(self, service):
        """Yields the last known instances of each event, as a resolver receives them."""
        link = http.client.HTTPConnection(self.cluster.endpoints, timeout=PATIENCE)
        self.addCleanup(link.close)
        link.request("POST", "/v1/registry/watch", json.dumps({"service": service, "routable": True}))
        events = (json.loads(line[6:]) for line in link.getresponse() if line.startswith(b"data: "))
        return (event["lost"] for event in events if event.get("complete"))

    def test_another_service_takes_the_address_after_a_restart(self):
        self.start()
        self.post("leases/revoke", lease=self.register("pay"))
        self.cluster.kill("n1", 15)
        self.cluster.start("n1")
        self.cluster.await_ready("n1")
        lost = self.watch("pay")
        self.assertEqual(next(lost), ["one"])
        self.register("reviews")
        self.assertEqual(next(lost), [])

    def test_a_watcher_is_notified_at_the_maximum_age(self):
        self.start("--last-known-age", "2s")
        lease = self.register("pay")
        lost = self.watch("pay")
        self.assertEqual(next(lost), [])
        self.post("leases/revoke", lease=lease)
        self.assertEqual([next(lost), next(lost)], [["one"], []])
