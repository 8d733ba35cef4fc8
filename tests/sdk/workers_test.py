"""Workers that share one instance. Each shared registration is a worker, also within one process."""
from asyncio_split import front_end_cases
from driver import Driver
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until


class Workers(Scenario):
    def join(self, client: Driver, **options: object) -> int:
        defaults = {"address": "127.0.0.1", "port": 8081, "ttl_ms": LONG_TTL_MS}
        return client.open("register", service=self.name, instance="one", shared=True, **defaults | options)

    def listed(self, field: str) -> object:
        return self.cluster.instances(self.name).get("one", {}).get(field)

    def report(self, client: Driver, worker: int, health: str) -> object:
        """Returns the resulting health of the instance."""
        client.call("set_health", handle=worker, health=health)
        return self.listed("health")

    def test_the_instance_has_the_worst_health_and_stays_until_the_last_worker_leaves(self) -> None:
        client = self.connect()
        first, second, third = (self.join(client) for _ in range(3))
        self.assertEqual(self.report(client, second, "warning"), "warning")
        self.assertEqual(self.report(client, first, "critical"), "critical")
        self.assertEqual(self.report(client, third, "passing"), "critical")
        for worker, remaining in ((first, "warning"), (second, "passing"), (third, None)):
            client.release(worker)
            self.assertEqual(self.listed("health"), remaining)
        self.assertEqual(client.logged("lost the registration"), [])

    def test_a_starting_worker_does_not_make_the_instance_critical(self) -> None:
        """The starting worker uses the HTTP API, because an adapter always registers as passing."""
        client, lease = self.connect(), self.cluster.grant()
        self.cluster.call("registry/register", service=self.name, shared=True,
                          instance={"id": "one", "address": "127.0.0.1", "port": 8081, "lease": lease, "health": "critical"})
        self.assertEqual(self.listed("health"), "critical")
        self.join(client)
        self.assertEqual(self.listed("health"), "passing")
        for health, combined in (("critical", "passing"), ("passing", "passing"), ("critical", "critical")):
            self.cluster.call("registry/mark", service=self.name, id="one", lease=lease, health=health)
            self.assertEqual(self.listed("health"), combined)

    def test_a_worker_expires_with_its_report_and_returns_with_it(self) -> None:
        paused, client = self.connect(), self.connect()
        returning, staying = self.join(paused, ttl_ms=SHORT_TTL_MS), self.join(client)
        self.assertEqual(self.report(paused, returning, "warning"), "warning")
        paused.pause()
        self.addCleanup(paused.resume)
        until(lambda: self.listed("health") != "warning", "the worker expires")
        self.assertEqual(self.listed("health"), "passing")
        paused.resume()
        until(lambda: self.listed("health") == "warning", "the worker returns")
        paused.release(returning)
        self.assertEqual(self.listed("health"), "passing")
        client.release(staying)
        self.assertIsNone(self.listed("id"))

    def test_an_operator_deregisters_all_workers(self) -> None:
        client = self.connect()
        for _ in range(2):
            self.join(client, ttl_ms=SHORT_TTL_MS)
        self.cluster.call("registry/deregister", service=self.name, id="one")
        throughout(SHORT_TTL_MS / 1000, lambda: not self.listed("id"), "the instance stays deregistered")
        self.await_logged(client, "lost the registration", times=2)

    def test_another_address_or_port_replaces_all_workers(self) -> None:
        client = self.connect()
        for field, value, losses in (("address", "127.0.0.2", 2), ("port", 8082, 4)):
            with self.subTest(field=field):
                self.rename()
                replaced = [self.join(client, ttl_ms=SHORT_TTL_MS) for _ in range(2)]
                self.report(client, replaced[0], "warning")
                self.join(client, **{field: value})
                throughout(4.5, lambda: (self.listed(field), self.listed("health")) == (value, "passing"), "the successor stays")
                self.await_logged(client, "lost the registration", times=losses)
                for worker in replaced:  # The C++ library reports the replacement as an error.
                    client.response(client.send("release", handle=worker))
                self.assertEqual(self.listed(field), value)


load_tests = front_end_cases(Workers.test_the_instance_has_the_worst_health_and_stays_until_the_last_worker_leaves)
