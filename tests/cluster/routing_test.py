"""The routing rule as clients see it: through /v1/, the command line and the metrics."""
import http.client
import json
import signal
import unittest
import urllib.request

import bulk
from cluster import AT_NEWEST_LEVEL, Cluster, eventually


class Routing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(members=1))
        eventually(lambda: AT_NEWEST_LEVEL in cls.cluster.log("n1"), "the feature level has risen")

    def setUp(self):
        self.service = self.id().rsplit(".", 1)[1]

    def post(self, method, **body):
        status, response = bulk.post(self.cluster.endpoints, method, body)
        self.assertEqual(status, 200, response)
        return response

    def register(self, name, lease=None, **fields):
        instance = {"id": name, "address": "127.0.0.1", "port": 1, "lease": lease or "0"} | fields
        return self.post("registry/register", service=self.service, instance=instance, withoutLease=not lease)["revision"]

    def mark(self, name, health):
        self.post("registry/mark", service=self.service, id=name, health=health)

    def routable(self):
        response = self.post("registry/resolve", service=self.service, routable=True)
        ids = [instance["id"] for instance in response["instances"]]
        self.assertEqual([one["id"] for one in self.cluster.ok("resolve", self.service, "--routable")["instances"]], ids)
        return ids, response["routing"]

    def metric(self, name):
        with urllib.request.urlopen(f"http://{self.cluster.endpoints}/metrics", timeout=15) as page:
            return next(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name + " "))

    def watch(self):
        """Yields the data of each event."""
        link = http.client.HTTPConnection(self.cluster.endpoints, timeout=15)
        self.addCleanup(link.close)
        link.request("POST", "/v1/registry/watch", json.dumps({"service": self.service, "routable": True}))
        events = (json.loads(line[6:]) for line in link.getresponse() if line.startswith(b"data: "))
        next(events)  # "started"
        return events

    def test_resolve_applies_the_rule(self):
        failing_open = self.metric("holdfast_services_failing_open")
        warning = self.metric('holdfast_service_instances_by_health{health="warning"}')
        for name in "abc":
            self.register(name, health="critical")
        self.register("strict", strictHealth=True)
        self.assertEqual(self.routable(), (["strict"], "healthy"))
        self.mark("strict", "critical")
        self.assertEqual(self.routable(), ([], "unavailable"))
        self.mark("a", "warning")
        self.assertEqual(self.routable(), (["a"], "healthy"))
        self.assertEqual(self.metric('holdfast_service_instances_by_health{health="warning"}'), warning + 1)
        self.mark("a", "critical")
        self.assertEqual(self.routable(), (["a"], "failingOpen"))
        self.assertEqual(self.metric("holdfast_services_failing_open"), failing_open + 1)

    def test_a_watch_reports_lost_instances_after_an_unroutable_one_expires(self):
        leases = [self.post("leases/grant", ttlMs=60_000)["lease"] for _ in range(2)]
        self.register("serving", leases[0])
        self.register("starting", leases[1], health="critical")
        events = self.watch()
        first = next(events)
        self.assertEqual(([change["instance"]["id"] for change in first["changes"]], first["routing"]), (["serving"], "healthy"))
        self.post("leases/revoke", lease=leases[0])
        gone = next(events)
        self.assertEqual(([(change["removed"], change["unroutable"]) for change in gone["changes"]], gone["routing"]),
                         ([(True, False)], "unavailable"))
        self.post("leases/revoke", lease=leases[1])
        self.assertIn("serving", next(events)["lost"])
        self.post("registry/deregister", service=self.service, id="serving")
        withdrawn = next(events)
        self.assertEqual((withdrawn["changes"], withdrawn["lost"], withdrawn["complete"]), ([], ["starting"], True))

    def test_a_routable_watch_needs_a_service(self):
        self.assertEqual(bulk.post(self.cluster.endpoints, "registry/watch", {"routable": True})[0], 400)

    def test_having_passed_survives_a_lost_lease_but_not_a_restart(self):
        words = ("register", self.service, "--id", "a", "--address", "127.0.0.1:1", "--ttl", "6s", "--check", "ttl=1h")
        process = self.cluster.spawn(*words)
        lease = process.json()["lease"]
        self.mark("a", "passing")
        self.cluster.ok("lease", "revoke", lease)
        eventually(lambda: self.cluster.ok("resolve", self.service)["instances"], "the process registers again")
        self.assertEqual(self.routable(), (["a"], "failingOpen"))
        process.send(signal.SIGKILL)
        process.end()
        self.cluster.spawn(*words).json()
        self.assertEqual(self.routable(), ([], "unavailable"))

    def test_an_identical_registration_creates_no_revision(self):
        first = self.register("a", tags=["x", "y"])
        self.register("a", tags=["y", "x"])
        self.assertEqual(self.post("registry/resolve", service=self.service)["instances"][0]["modRevision"], first)

    def test_an_address_with_a_port_is_rejected(self):
        request = {"service": self.service, "withoutLease": True, "instance": {"id": "a", "address": "127.0.0.3:81"}}
        status, response = bulk.post(self.cluster.endpoints, "registry/register", request)
        self.assertEqual((status, response["error"]["code"]), (400, "invalid_argument"))
        self.register("a", address="::1")

    def test_an_instance_without_a_check_daemon_is_shown_as_unchecked(self):
        def unchecked():
            instance = self.cluster.ok("resolve", self.service)["instances"][0]
            return instance["unchecked"], self.metric("holdfast_service_instances_unchecked")
        self.cluster.ok("register", self.service, "--id", "a", "--address", self.cluster.endpoints, "--no-lease", "--check", "tcp")
        self.assertEqual(unchecked(), (True, 1))
        self.assertIn(b"holdfast check", self.cluster.run("resolve", self.service, text=True).out)
        self.cluster.spawn("check", self.service)
        eventually(lambda: unchecked() == (False, 0), "the daemon checks the instance")


if __name__ == "__main__":
    unittest.main()
