"""The recipes of docs/internals/client-protocol.md#recipes, apart from the cache files."""
import time

from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, encoded, throughout, until


class Lead(Scenario):
    def lead(self, client, ttl_ms=LONG_TTL_MS):
        return client.send("lead", name=self.name, ttl_ms=ttl_ms, value="me")

    def await_work(self, client, lead):
        token = client.event(lead, "started")["token"]
        self.assertEqual(self.cluster.tokens(self.name), [token])
        return token

    def is_unused(self):
        return not self.cluster.tokens(self.name) and not self.cluster.waiters(self.name)

    def test_lead_ends_with_the_result_of_its_work(self):
        client = self.connect()
        for fail in (False, True):
            lead = self.lead(client)
            self.await_work(client, lead)
            self.assertEqual(client.call("leader", name=self.name)["value"], "me")
            client.call("finish", handle=lead, fail=fail)
            self.assertEqual(client.result(lead).get("failed", False), fail)
            until(self.is_unused, "the leadership is released")
        client.rejected("invalid_argument", "lead", name="", ttl_ms=LONG_TTL_MS, value="me")

    def test_after_a_loss_the_next_campaign_waits_for_the_work(self):
        client = self.connect()
        lead = self.lead(client, SHORT_TTL_MS)
        first = self.await_work(client, lead)
        self.cluster.revoke(self.cluster.lock_state(self.name)["holders"][0]["lease"])
        client.event(lead, "interrupted")
        throughout(1, self.is_unused, "the client does not campaign while its work runs")
        client.call("finish", handle=lead, fail=True)
        self.assertGreater(self.await_work(client, lead), first)

    def test_a_leader_that_resigns_stops_its_work_first_and_queues_again(self):
        client = self.connect()
        first = self.lead(client)
        token = self.await_work(client, first)
        second = self.enqueue(client, "lead", value="other")
        self.cluster.call("locks/askToResign", lock=self.name, token=token)
        client.event(first, "interrupted")
        throughout(0.5, lambda: self.cluster.tokens(self.name) == [token], "the leadership is held while the work runs")
        client.call("finish", handle=first)
        self.await_work(client, second)
        client.call("finish", handle=second)
        self.await_work(client, first)

    def test_cancellation_ends_a_candidate_and_waits_for_a_leader(self):
        client = self.connect()
        leader = self.lead(client)
        token = self.await_work(client, leader)
        candidate = self.enqueue(client, "lead", value="other")
        client.call("cancel", handle=candidate)
        client.error(candidate, "cancelled")
        client.call("cancel", handle=leader)
        client.event(leader, "interrupted")
        throughout(0.5, lambda: client.is_pending(leader) and self.cluster.tokens(self.name) == [token], "lead waits for the work")
        client.call("finish", handle=leader)
        client.error(leader, "cancelled")
        until(self.is_unused, "both claims are removed")


class RunOnce(Scenario):
    def run_once(self, client, run, **options):
        return client.send("run_once", name=self.name, run=run, ttl_ms=LONG_TTL_MS, **options)

    def test_each_run_is_claimed_once_even_if_its_job_fails(self):
        client = self.connect()
        monday = self.run_once(client, "monday")
        client.event(monday, "started")
        self.assertEqual(client.result(self.run_once(client, "monday"))["outcome"], "claimed_elsewhere")

        # A lock that is busy with an earlier run must not make the next run look claimed.
        response = client.response(self.run_once(client, "wednesday", wait_ms=1000))
        self.assertIn(response.get("ok", {}).get("outcome") or response["error"]["code"], ("wait_timed_out", "unavailable", "unknown"))
        until(lambda: not self.cluster.waiters(self.name), "the request leaves the queue")
        tuesday = self.enqueue(client, "run_once", run="tuesday")
        client.call("finish", handle=monday)
        self.assertEqual(client.result(monday)["outcome"], "ran")

        client.event(tuesday, "started")
        client.call("finish", handle=tuesday, fail=True)
        self.assertTrue(client.result(tuesday)["failed"])
        until(lambda: not self.cluster.tokens(self.name), "the lock is released")
        self.assertEqual(client.result(self.run_once(client, "tuesday"))["outcome"], "claimed_elsewhere")
        client.error(self.run_once(client, ""), "rejected", "invalid_argument")

    def test_a_lost_grant_is_unknown_and_runs_no_job(self):
        client = self.connect()
        self.proxy.stall_after(self.name)
        run = self.run_once(client, "monday")
        holder, = until(lambda: self.cluster.lock_state(self.name)["holders"], "the run is granted")
        self.proxy.refuse()
        self.cluster.revoke(holder["lease"])
        self.proxy.heal()
        self.assertEqual(client.result(run)["outcome"], "unknown")
        self.assertEqual(client.events(run), [])


class Keys(Scenario):
    def test_a_key_expires_after_its_last_ttl_and_outlives_its_client(self):
        client = self.connect()
        extended, permanent = self.prefix + "extended", self.prefix + "permanent"
        for key in (extended, permanent):
            client.put(key, "first", ttl_ms=2000)
        client.put(extended, "second", ttl_ms=LONG_TTL_MS)
        client.put(permanent, "second")
        began = time.monotonic()
        client.put(self.key, "expires", ttl_ms=2000)
        until(lambda: not self.cluster.entry(self.key), "the key expires")
        self.assertGreater(time.monotonic() - began, 2)

        leases = self.cluster.leases()
        client.rejected("revision_mismatch", "put", key=permanent, value="", expected=0, ttl_ms=LONG_TTL_MS)
        client.rejected("invalid_argument", "put", key=self.key, value="", ttl_ms=0)
        self.await_no_leases_except(leases)
        client.call("close")
        throughout(0.5, lambda: self.cluster.entry(extended) and self.cluster.entry(permanent), "the other keys stay")

    def test_a_watch_continues_a_list_and_a_fenced_transaction_compares(self):
        client = self.connect()
        self.cluster.write({self.key: "old"})
        listed = client.call("list", prefix=self.prefix)["revision"]
        lock = self.hold(client)

        def replace():
            return client.call("transact", handle=lock, compares=[{"key": self.key, "value": b"old".hex()}],
                               then=[{"key": self.key, "value": b"new".hex()}], otherwise=[{"key": self.key}])["succeeded"]
        self.assertEqual([replace(), replace()], [True, False])
        self.assertTrue(client.is_safe(lock))
        watch = client.open("watch", prefix=self.prefix, **{"from": listed + 1})
        self.assertEqual([client.event(watch, "revision")["changes"][0]["value"] for _ in range(2)], [b"new".hex(), None])

    def test_rejected_settings_leave_the_last_valid_settings_in_place(self):
        client, other = self.connect(), self.prefix + "other"
        self.cluster.write({self.key: "0"})
        self.assertIn("must be positive", client.rejected("invalid_argument", "follow", prefix=self.prefix, validate=self.key)["message"])
        self.cluster.write({self.key: "4"})
        follower = client.open("follow", prefix=self.prefix, validate=self.key)

        def state():
            return client.call("snapshot", handle=follower)
        for text, message in (("eight", self.key), ("-1", "must be positive")):
            self.cluster.write({self.key: text} | ({other: "kept for later"} if text == "eight" else {}))
            until(lambda: message in (state()["rejection"] or ""), f"{text} is rejected")
            self.assertEqual([state()[field] for field in ("value", "values", "stale")], [4, encoded({self.key: "4"}), True])
        until(lambda: len(client.logged("rejected the settings")) >= 2, "both rejections are logged")
        until(lambda: state()["age_ms"] > 1500, "the age grows")
        self.assertEqual([event for event in client.events(follower) if other in event["values"]], [])

        self.cluster.write({self.key: "8"})
        self.assertEqual(client.event(follower, "changed")["values"], encoded({self.key: "8", other: "kept for later"}))
        self.assertEqual([state()[field] for field in ("value", "rejection")], [8, None])
        until(lambda: not state()["stale"], "the settings are current")

    def test_a_validator_that_reads_outside_the_prefix_rejects_the_settings(self):
        error = self.connect().rejected("invalid_argument", "follow", prefix=self.prefix, validate="workers")
        self.assertRegex(error["message"], "workers.*outside")

    def test_a_listener_is_notified_of_an_outage_and_its_end(self):
        client = self.start()
        listener = client.open("connect", endpoints=self.route.endpoints(), timeout_ms=20_000)
        client.open("follow", prefix=self.prefix)
        self.proxy.refuse()
        self.assertFalse(client.event(listener, "availability")["available"])
        self.proxy.heal()
        self.assertTrue(client.event(listener, "availability")["available"])


class Services(Scenario):
    def test_a_listener_receives_the_instances_that_have_all_tags(self):
        client = self.connect()

        def expect(*ids):
            while (received := client.event(resolver, "instances")["ids"]) != list(ids):
                self.assertNotIn("old", received)
        self.cluster.register(self.name, "old", tags=["v1", "eu"])
        self.cluster.register(self.name, "a", tags=["v2", "eu"])
        resolver = client.open("resolver", service=self.name, tags=["v2", "eu"], listen=True)
        self.assertEqual({client.call("pick", handle=resolver)["instance"] for _ in range(4)}, {"a"})
        expect("a")
        self.cluster.register(self.name, "b", tags=["eu", "v2", "canary"])
        expect("a", "b")
        self.cluster.register(self.name, "a", tags=["v3", "eu"])
        expect("b")
        self.cluster.call("registry/deregister", service=self.name, id="b")
        expect()

    def test_drain_deregisters_and_then_waits(self):
        client = self.connect()
        short, long = (client.open("register", service=self.name, instance=name, address="127.0.0.1", port=8081, ttl_ms=LONG_TTL_MS)
                       for name in ("short", "long"))
        resolver = client.open("resolver", service=self.name)
        draining = client.send("drain", handle=long, wait_ms=120_000)
        began = time.monotonic()
        client.call("drain", handle=short, wait_ms=1000)
        self.assertGreater(time.monotonic() - began, 0.99)
        client.release(short)
        until(lambda: client.call("pick", handle=resolver)["instance"] is None, "the instances receive no traffic")
        self.assertTrue(client.is_pending(draining))
