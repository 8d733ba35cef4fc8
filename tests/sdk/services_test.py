"""Registrations and the resolver."""
import collections
import time

from asyncio_split import front_end_cases
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until


class Registration(Scenario):
    def register(self, client, **options):
        return client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, **options)

    def instance(self):
        return self.cluster.instances(self.name).get("one")

    def test_an_instance_reports_its_health_and_deregisters(self):
        client = self.connect()
        registration = self.register(client, ttl_ms=LONG_TTL_MS, weight=7, check_ms=60_000)
        instance = self.instance()
        self.assertEqual([instance[field] for field in ("address", "port", "weight")], ["127.0.0.1", 8081, 7])
        self.assertEqual([instance["check"][field] for field in ("kind", "intervalMs")], ["ttl", 60_000])
        for health in ("warning", "critical", "passing"):
            client.call("set_health", handle=registration, health=health)
            self.assertEqual(self.instance()["health"], health)
        resolver = client.open("resolver", service=self.name)
        client.release(registration)
        self.assertIsNone(self.instance())
        until(lambda: instance["lease"] not in self.cluster.leases(), "the lease is revoked")
        # A resolver would keep using an instance that had disappeared only with its lease.
        until(lambda: client.call("pick", handle=resolver)["instance"] is None, "the instance receives no traffic")

    def test_an_update_keeps_the_other_properties_and_survives_a_lost_lease(self):
        client = self.connect()
        registration = self.register(client, ttl_ms=SHORT_TTL_MS, weight=7, zone="eu-1a")
        client.call("set_health", handle=registration, health="warning")
        client.call("update", handle=registration, weight=0)
        client.call("update", handle=registration, metadata={"stage": "canary"})
        client.rejected("invalid_argument", "update", handle=registration, weight=5, metadata={"": "no key"})
        for _ in range(2):
            instance = until(self.instance, "the instance is registered")
            self.assertEqual([instance[field] for field in ("weight", "zone", "health")], [0, "eu-1a", "warning"])
            self.assertIn("canary", str(instance["metadata"]))
            self.cluster.revoke(instance["lease"])

    def test_an_instance_registers_in_the_background_after_an_outage(self):
        self.proxy.refuse()
        client = self.connect(timeout_ms=3000)
        registration = self.register(client, ttl_ms=LONG_TTL_MS, outlast_outages=True)
        self.cluster.heal()
        until(self.instance, "the instance is registered")
        client.release(registration)
        self.assertIsNone(self.instance())

    def test_an_instance_returns_with_its_health_after_a_lost_lease(self):
        client = self.connect()
        client.call("set_health", handle=self.register(client, ttl_ms=SHORT_TTL_MS), health="warning")
        for losses in (1, 2):
            self.cluster.revoke(self.instance()["lease"])
            self.assertEqual(until(self.instance, "the instance is registered again")["health"], "warning")
            self.assertIn(self.name, self.await_logged(client, "lost the registration", times=losses))

    def test_an_instance_does_not_return_after_an_operator_deregistered_it(self):
        self.register(self.connect(), ttl_ms=SHORT_TTL_MS)
        self.cluster.call("registry/deregister", service=self.name, id="one")
        throughout(SHORT_TTL_MS / 1000, lambda: not self.instance(), "the instance stays deregistered")

    def test_a_deregistration_during_a_pause_outlasts_the_lost_lease(self):
        client = self.connect()
        self.register(client, ttl_ms=SHORT_TTL_MS)
        client.pause()
        lease = self.instance()["lease"]
        self.cluster.call("registry/deregister", service=self.name, id="one")
        self.cluster.revoke(lease)
        client.resume()
        throughout(SHORT_TTL_MS / 1000, lambda: not self.instance(), "the instance stays deregistered")


class Resolver(Scenario):
    def setUp(self):
        super().setUp()
        self.client, self.lease = self.connect(), self.cluster.grant()

    def add(self, instance, **fields):
        self.cluster.register(self.name, instance, **{"lease": self.lease} | fields)

    def picks(self, resolver, count):
        return collections.Counter(self.client.call("pick", handle=resolver)["instance"] for _ in range(count))

    def await_picks(self, resolver, *instances):
        until(lambda: set(self.picks(resolver, 30)) == set(instances), f"the resolver picks exactly {instances}")

    def test_instances_are_picked_by_weight(self):
        self.add("heavy", weight=3)
        resolver = self.client.open("resolver", service=self.name)
        picked = self.client.call("pick", handle=resolver)
        self.assertEqual([picked[field] for field in ("instance", "address", "port")], ["heavy", "127.0.0.1", 8081])
        self.add("light")
        self.await_picks(resolver, "heavy", "light")
        self.assertAlmostEqual(self.picks(resolver, 400)["heavy"], 300, delta=55)  # Six standard deviations.

    def test_the_nearest_zone_is_preferred_until_it_fails(self):
        for instance, zone in (("near", "eu-1a"), ("next", "eu-1b"), ("far", "us-1a")):
            self.add(instance, zone=zone)
        resolver = self.client.open("resolver", service=self.name, near="eu-1a")
        self.assertEqual(set(self.picks(resolver, 30)), {"near"})
        self.client.call("pick", handle=resolver, failing=["near"])
        self.assertEqual(set(self.picks(resolver, 3)), {"next"})

    def test_a_last_known_instance_is_reported_until_another_service_takes_its_address(self):
        def is_last_known():
            return self.client.call("is_stale", handle=resolver)["last_known"]
        self.add("lost", port=8090)
        resolver = self.client.open("resolver", service=self.name)
        self.assertFalse(is_last_known())
        self.cluster.revoke(self.lease)
        until(is_last_known, "the resolver uses the last known instances")
        self.await_picks(resolver, "lost")
        self.assertIn(self.name, self.await_logged(self.client, "using the last known instances"))
        self.cluster.register(self.name + "-other", "successor", port=8090)
        self.await_picks(resolver, None)
        self.assertFalse(is_last_known())
        self.await_logged(self.client, "stopped using the last known instances")

    def test_the_first_pick_is_random(self):
        for instance in "abcdefgh":
            self.add(instance)

        def first_pick(client):
            resolver = client.open("resolver", service=self.name)
            picked = client.call("pick", handle=resolver)["instance"]
            client.release(resolver)
            return picked
        # Two processes, because a generator with a fixed seed looks random within one process.
        other = self.connect()
        self.assertTrue(any(first_pick(self.client) != first_pick(other) for _ in range(20)), "all processes start at the same instance")

    def fail_a_call(self, resolver, instance):
        until(lambda: self.client.call("pick", handle=resolver, failing=[instance])["instance"] == instance, f"{instance} is picked")

    def test_a_failing_instance_is_excluded_for_5_s_unless_all_fail(self):
        self.add("failing")
        self.add("healthy")
        resolver = self.client.open("resolver", service=self.name)
        began = time.monotonic()
        self.fail_a_call(resolver, "failing")
        until(lambda: "failing" in self.picks(resolver, 1), "the exclusion ends")
        self.assertGreater(time.monotonic() - began, 4.5, "the failing instance was not excluded")
        picks = [self.client.call("pick", handle=resolver, failing=["failing", "healthy"])["instance"] for _ in range(40)]
        self.assertEqual(set(picks[2:]), {"failing", "healthy"})

    def test_weight_0_is_picked_only_if_all_weights_are_0(self):
        self.add("drained", weight=0)
        self.add("failing")
        resolver = self.client.open("resolver", service=self.name)
        picks = {self.client.call("pick", handle=resolver, failing=["failing"])["instance"] for _ in range(10)}
        self.assertEqual(picks, {"failing"})
        self.cluster.call("registry/deregister", service=self.name, id="failing")
        self.await_picks(resolver, "drained")

    def test_a_new_port_ends_an_exclusion(self):
        def returns_first():
            """A loaded machine can outlast both exclusions, so one of several attempts must succeed."""
            self.add("moves")
            resolver = self.client.open("resolver", service=self.name)
            self.fail_a_call(resolver, "stays")
            self.fail_a_call(resolver, "moves")
            self.add("moves", port=8082)
            until(lambda: self.client.call("pick", handle=resolver)["port"] == 8082, "the resolver has the new port")
            return set(self.picks(resolver, 20)) == {"moves"}
        self.add("stays")
        self.assertTrue(any(returns_first() for _ in range(3)), "the instance stays excluded")

    def test_a_new_lease_ends_an_exclusion(self):
        def returns_first():
            """A loaded machine can outlast the exclusions, so one of several attempts must succeed."""
            self.add("marker")
            resolver = self.client.open("resolver", service=self.name)
            self.fail_a_call(resolver, "stays")
            self.fail_a_call(resolver, "restarts")
            self.cluster.register(self.name, "restarts")
            self.add("marker", port=8082)
            until(lambda: self.client.call("pick", handle=resolver)["port"] == 8082, "the resolver has both changes")
            return set(self.picks(resolver, 20)) == {"marker", "restarts"}
        self.add("stays")
        self.add("restarts")
        self.assertTrue(any(returns_first() for _ in range(3)), "the instance stays excluded")

    def test_critical_instances_receive_traffic_only_if_all_are_critical(self):
        self.add("a")
        self.add("b")
        self.add("strict", strictHealth=True)
        resolver = self.client.open("resolver", service=self.name)
        for instance, routable in (("a", ["b", "strict"]), ("strict", ["b"]), ("b", ["a", "b"])):
            self.cluster.call("registry/mark", service=self.name, id=instance, health="critical")
            self.await_picks(resolver, *routable)

    def test_the_last_instances_are_kept_when_all_leases_expire(self):
        self.add("known")
        self.add("strict", strictHealth=True)
        resolver = self.client.open("resolver", service=self.name)
        self.cluster.revoke(self.lease)
        self.await_picks(resolver, "known")
        self.add("new", lease=self.cluster.grant())
        self.await_picks(resolver, "new")

    def test_an_instance_that_left_during_an_outage_is_dropped(self):
        self.add("stays")
        self.add("leaves")
        resolver = self.client.open("resolver", service=self.name)
        self.proxy.refuse()
        self.cluster.call("registry/deregister", service=self.name, id="leaves")
        self.await_picks(resolver, "stays", "leaves")
        self.proxy.heal()
        self.await_picks(resolver, "stays")


load_tests = front_end_cases(
    Registration.test_an_instance_reports_its_health_and_deregisters,
    Registration.test_an_update_keeps_the_other_properties_and_survives_a_lost_lease,
    Registration.test_an_instance_registers_in_the_background_after_an_outage,
    Resolver.test_the_nearest_zone_is_preferred_until_it_fails,
)
