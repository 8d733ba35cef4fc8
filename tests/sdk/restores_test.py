"""Locks and elections after a restore. situations.py covers the claims that a backup lacks or revives."""
from scenario import LONG_TTL_MS, Scenario, until


class Restores(Scenario):
    def setUp(self) -> None:
        super().setUp()
        self.backup = self.cluster.dir / f"{self.name}.backup"

    def save_backup(self) -> None:
        self.cluster.ok("snapshot", "save", self.backup)


class Pause(Restores):
    def test_a_free_lock_is_not_reported_as_held(self) -> None:
        self.save_backup()
        self.cluster.restore(self.backup, lock_pause="1h")
        client = self.connect(timeout_ms=3000)  # A shorter outage would not be logged.
        requests = {
            "a try": self.lock(client, **{"try": True}),
            "a try of a run": self.lock(client, once="today", **{"try": True}),
            "a limited wait": self.lock(client, wait_ms=2000),
            "a limited run": client.send("run_once", name=self.name, run="today", ttl_ms=LONG_TTL_MS, wait_ms=2000),
        }
        for what, request in requests.items():
            if "try" in what and client.outcome(request) == "unknown":
                continue  # A try repeats until its deadline, which can interrupt the last attempt.
            with self.subTest(what):
                self.assertIn("restore", client.error(request, "rejected", "unavailable")["message"])
        self.assertEqual(client.logged("the cluster is unavailable"), [])
        self.assertEqual(self.cluster.call("locks/runs")["runs"], [])


class EndOfPause(Restores):
    def test_requests_succeed_when_the_pause_ends(self) -> None:
        client = self.connect()
        self.save_backup()
        self.cluster.restore(self.backup, lock_pause="1s")
        run = client.send("run_once", name=self.prefix + "job", run="today", ttl_ms=LONG_TTL_MS)
        for lock in (self.lock(client), self.lock(client, name=self.prefix + "try", **{"try": True})):
            client.result(lock)
        client.event(run, "started")
        client.call("finish", handle=run)
        self.assertEqual(client.result(run)["outcome"], "ran")


class Values(Restores):
    def value(self, name: str) -> str:
        return str(self.cluster.lock_state(name)["holders"][0]["value"])

    def test_leaders_proclaim_lost_values_again_and_keep_newer_values(self) -> None:
        client = self.connect()
        names = overtaken, own, delegated = [self.prefix + name for name in ("overtaken", "own", "delegated")]
        leaders = {name: client.open("campaign", name=name, ttl_ms=LONG_TTL_MS, value="saved") for name in names}
        self.save_backup()
        for name in (overtaken, own):
            client.call("proclaim", handle=leaders[name], value="lost")
        # As `holdfast proclaim` does. The request to resign shows when the leader has received the value.
        self.cluster.call("locks/proclaim", lock=delegated, token=client.token(leaders[delegated]), value="lost")
        self.cluster.call("locks/askToResign", lock=delegated)
        client.event(leaders[delegated], "asked_to_resign")

        client.pause()
        self.cluster.restore(self.backup, lock_pause="1h")
        self.cluster.call("locks/proclaim", lock=overtaken, token=client.token(leaders[overtaken]), value="newer")
        client.resume()
        until(lambda: [self.value(name) for name in names] == ["newer", "lost", "lost"], "each election has its newest value")
