"""The reasons that an SDK sends: docs/internals/client-protocol.md."""
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, until


class Reasons(Scenario):
    def register(self, client):
        return client.open("register", service=self.name, instance="a", address="10.0.0.1", port=80, ttl_ms=LONG_TTL_MS)

    def test_only_a_marked_lock_or_registration_is_reported_as_failed(self):
        client = self.connect()
        client.call("release", handle=self.hold(client), failure="disk ✗ " + "x" * 5000)
        cause, reason = self.await_event("lock", "lockReleased")
        self.assertEqual((cause, reason[:8]), ("failed", "disk ✗ x"))
        client.call("release", handle=self.register(client), failure="no database")
        self.assertEqual(self.await_event("service", "instanceDeregistered"), ("failed", "no database"))

        self.rename()  # The next lock reuses the lease, but not its reason.
        client.call("release", handle=self.hold(client))
        client.call("release", handle=self.register(client))
        self.assertEqual(self.await_event("service", "instanceDeregistered"), ("request", ""))
        self.assertEqual(self.cluster.call("events/list", filter={"lock": self.name})["events"], [])

    def test_the_error_of_a_recipe_is_a_failure(self):
        client = self.connect()
        for operation, fields, event_type in (("lead", {"value": "me"}, "leaderResigned"), ("run_once", {"run": "a"}, "lockReleased")):
            self.rename()
            work = client.send(operation, name=self.name, ttl_ms=LONG_TTL_MS, **fields)
            client.event(work, "started")
            client.call("finish", handle=work, fail=True)
            cause, reason = self.await_event("lock", event_type)
            self.assertEqual(cause, "failed")
            self.assertTrue(reason)

    def test_an_error_after_a_requested_stop_is_not_a_failure(self):
        client = self.connect()
        lead = client.send("lead", name=self.name, ttl_ms=LONG_TTL_MS, value="me")
        self.cluster.call("locks/askToResign", lock=self.name, token=client.event(lead, "started")["token"])
        client.event(lead, "interrupted")
        client.call("finish", handle=lead, fail=True)
        self.assertEqual(self.await_event("lock", "leaderResigned"), ("request", ""))

    def test_a_lock_that_is_given_up_in_an_outage_has_lost_contact(self):
        client = self.connect()
        lock = self.hold(client, ttl_ms=SHORT_TTL_MS)
        [lease] = self.cluster.lock_leases(self.name)
        self.proxy.stall()

        def is_lost():  # The lease outlives the outage, as it does when a new leader restarts all TTLs.
            self.cluster.call("leases/keepAlive", leases=[lease])
            return not client.call("is_safe", handle=lock)["safe"]
        until(is_lost, "the lock is not safe")
        self.cluster.heal()
        client.send("release", handle=lock)
        self.assertEqual(self.await_event("lock", "lockLost")[0], "lostContact")
