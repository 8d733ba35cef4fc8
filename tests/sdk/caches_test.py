"""The cache files with which settings and resolvers start while the cluster is down."""
import os
import shutil
import stat
import time

from asyncio_split import front_end_cases
from members import Members
from scenario import LONG_TTL_MS, Scenario, encoded, throughout, until

OUTAGE_TIMEOUT_MS = 3000


def first_pick(client, resolver):
    client.result(resolver)
    return client.call("pick", handle=resolver)["instance"]


class Cached(Scenario):
    def setUp(self):
        super().setUp()
        self.folder = self.cluster.dir / f"{self.name} caché"
        self.folder.mkdir()
        self.settings_file, self.instances_file = self.folder / "settings", self.folder / "instances"
        self.cluster.write({self.key: "4"})
        self.cluster.register(self.name, "cached", tags=["v2"])

    def follow(self, client, file=None, **fields):
        return client.send("follow", **{"prefix": self.prefix, "validate": self.key} | fields, cache_file=str(file or self.settings_file))

    def resolve(self, client, file=None, **fields):
        return client.send("resolver", **{"service": self.name, "tags": ["v2"]} | fields, cache_file=str(file or self.instances_file))

    def open_both(self, client):
        handles = self.follow(client), self.resolve(client)
        for handle in handles:
            client.result(handle)
        until(lambda: self.settings_file.exists() and self.instances_file.exists(), "both files are written")
        return handles

    def fill(self, client):
        for handle in self.open_both(client):
            client.release(handle)

    def connect_during_outage(self, **options):
        self.proxy.refuse()
        return self.connect(timeout_ms=OUTAGE_TIMEOUT_MS, **options)


class Files(Cached):
    def test_many_starts_wait_for_an_outage_only_once(self):
        self.fill(self.connect())
        client = self.connect_during_outage()
        with self.on_time():  # 24 timeouts would take 72 s.
            for number in range(8):
                handles = [client.open("follow", prefix=self.prefix, cache_file=str(self.settings_file)), self.resolve(client)]
                self.assertEqual(first_pick(client, handles[1]), "cached")
                client.open("register", service=self.name + "-new", instance=str(number), address="127.0.0.1", port=9000 + number,
                            ttl_ms=LONG_TTL_MS, outlast_outages=True)
        self.cluster.heal()
        until(lambda: len(self.cluster.instances(self.name + "-new")) == 8, "all instances are registered")
        until(lambda: not client.call("snapshot", handle=handles[0])["stale"], "the settings are current")
        self.cluster.write({self.key: "5"})
        self.assertEqual(client.call("snapshot", handle=self.started(client))["value"], 5)  # A start reads the cluster again.

    def started(self, client):
        follower = self.follow(client)
        client.result(follower)
        return follower

    def test_a_client_starts_from_its_files_and_then_catches_up(self):
        writer, binary = self.connect(), self.prefix + "binary"
        writer.call("put", key=binary, value="00ff0a")
        self.cluster.register(self.name, "untagged")
        self.fill(writer)
        closed_at = time.monotonic()
        for file in (self.settings_file, self.instances_file):
            self.assertEqual(stat.S_IMODE(file.stat().st_mode), 0o600)

        client = self.connect_during_outage()
        self.cluster.write({self.key: "5", binary: None})
        self.cluster.register(self.name, "current", tags=["v2"])
        self.cluster.call("registry/deregister", service=self.name, id="cached")
        follower, resolver = self.open_both(client)
        elapsed_ms = (time.monotonic() - closed_at) * 1000
        settings = client.call("snapshot", handle=follower)
        self.assertEqual((settings["value"], settings["values"]), (4, encoded({self.key: "4"}) | {binary: "00ff0a"}))
        self.assertEqual({client.call("pick", handle=resolver)["instance"] for _ in range(4)}, {"cached"})
        for state in (settings, client.call("is_stale", handle=resolver)):
            self.assertTrue(state["stale"])
            self.assertTrue(elapsed_ms / 2 < state["age_ms"] < elapsed_ms + 120_000, state)
        self.await_logged(client, "from the cache file", times=2)

        self.proxy.heal()
        self.await_copy(client, follower, {self.key: "5"})
        until(lambda: {client.call("pick", handle=resolver)["instance"] for _ in range(4)} == {"current"}, "the list is replaced")
        until(lambda: not client.call("snapshot", handle=follower)["stale"], "the settings are current")
        until(lambda: not client.call("is_stale", handle=resolver)["stale"], "the list is current")

    def test_a_restart_keeps_the_cached_instances_whose_leases_have_expired(self):
        client = self.connect()
        self.fill(client)
        self.cluster.revoke(self.cluster.instances(self.name)["cached"]["lease"])
        for _ in range(2):  # The second start reads the file of the first start.
            resolver = self.resolve(client)
            self.assertEqual(first_pick(client, resolver), "cached")
            client.release(resolver)
        self.cluster.register(self.name, "cached", tags=["v2"])
        self.cluster.call("registry/deregister", service=self.name, id="cached")
        self.assertIsNone(first_pick(client, self.resolve(client)))

    def test_a_restart_after_a_bad_edit_uses_the_last_valid_settings(self):
        client = self.connect()
        follower, _ = self.open_both(client)
        self.cluster.write({self.key: "5"})
        self.await_copy(client, follower, {self.key: "5"})
        self.cluster.write({self.key: "0"})
        until(lambda: client.call("snapshot", handle=follower)["rejection"], "the edit is rejected")
        client.release(follower)

        follower = self.follow(client)
        client.result(follower)
        settings = client.call("snapshot", handle=follower)
        self.assertEqual((settings["value"], settings["stale"]), (5, True))
        self.assertIn("must be positive", settings["rejection"])
        self.cluster.write({self.key: "6"})
        self.await_copy(client, follower, {self.key: "6"})

    def test_an_unusable_file_is_named_in_the_error(self):
        self.cluster.write({self.prefix + "zero": "0"})
        self.fill(self.connect())
        client, requests = self.connect_during_outage(), []
        pipe, public = self.folder / "pipe", self.folder / "public"
        os.mkfifo(pipe)
        shutil.copy(self.settings_file, public)
        public.chmod(0o666)
        for start, original in ((self.follow, self.settings_file), (self.resolve, self.instances_file)):
            content = original.read_bytes()
            for suffix, damaged in ((".empty", b""), (".cut", content[:-5]), (".flipped", content[:-1] + bytes([content[-1] ^ 1]))):
                original.with_suffix(suffix).write_bytes(damaged)
                requests.append(start(client, original.with_suffix(suffix)))
            requests += [start(client, pipe), start(client, self.folder / "missing")]
        requests += [self.follow(client, public), self.follow(client, self.instances_file), self.follow(client, prefix=self.key),
                     self.follow(client, validate=self.prefix + "zero"), self.resolve(client, service="other")]
        for request in requests:
            self.assertIn(self.name + " cach", client.error(request, "rejected", "unavailable")["message"])

    def test_a_file_that_cannot_be_written_does_not_stop_the_settings(self):
        client, file = self.connect(), self.folder / "later" / "settings"
        file.parent.touch()
        follower = self.follow(client, file)
        client.result(follower)
        self.await_logged(client, "cannot write the cache file")
        file.parent.unlink()
        file.parent.mkdir()
        self.cluster.write({self.key: "5"})
        self.await_copy(client, follower, {self.key: "5"})
        until(file.exists, "the file is written")


class WithoutQuorum(Cached):
    size = 3

    def write_file(self, cluster, service):
        """Saves a list with only the instance "cached". A change shows that the watch, which names the cluster, has started."""
        writer = self.connect(endpoints=[cluster.proxies[name].address for name in cluster.names[:2]], discovery=False)
        cluster.register(service, "cached", tags=["v2"])
        resolver = self.resolve(writer, self.folder / service, service=service)
        writer.result(resolver)
        cluster.register(service, "cached", tags=["v2"], port=8082)
        until(lambda: writer.call("pick", handle=resolver)["port"] == 8082, "the change arrives")
        writer.release(resolver)
        writer.call("close")

    def test_a_member_is_preferred_to_a_file_if_its_list_is_newer_not_empty_and_from_the_same_cluster(self):
        with Members(1) as other:
            self.write_file(other, "foreign")
        writer = self.connect()
        self.assertIsNone(first_pick(writer, self.resolve(writer, self.folder / "late", service="late")))
        until((self.folder / "late").exists, "the empty list is written")
        writer.call("close")
        for service in ("newer", "emptied"):
            self.write_file(self.cluster, service)
            self.cluster.call("registry/deregister", service=service, id="cached")
        for service in ("newer", "late", "foreign", "older"):
            self.cluster.register(service, "listed", tags=["v2"])
        self.cluster.call("cluster/revision", members=["n3"])  # The surviving member has applied the changes.
        self.cluster.partition("n3")
        self.cluster.call("registry/deregister", service="older", id="listed", tolerate=["service_not_found"])
        self.write_file(self.cluster, "older")
        self.cluster.crash("n1")
        self.cluster.crash("n2")

        # A resolver waits for a quorum during half of the timeout.
        near, cut_off = self.connect(timeout_ms=10_000), self.connect(endpoints=[self.proxy.address], timeout_ms=10_000)
        cases = [(near, "newer", "listed"), (near, "late", "listed"), (near, "emptied", "cached"), (near, "older", "cached"),
                 (near, "foreign", "cached"), (cut_off, "newer", "cached"), (cut_off, "late", None)]
        resolvers = [self.resolve(client, self.folder / service, service=service) for client, service, _ in cases]
        for resolver, (client, service, expected) in zip(resolvers, cases):
            with self.subTest(service, reaches_a_member=client is near):
                self.assertEqual(first_pick(client, resolver), expected)
                self.assertTrue(client.call("is_stale", handle=resolver)["stale"])

        # A later resolver does not wait for the known outage, so it may start from its file.
        later = {service: self.resolve(near, self.folder / service, service=service) for service in ("older", "newer")}
        near.result(later["newer"])
        until(lambda: near.call("pick", handle=later["newer"])["instance"] == "listed", "the newer list replaces the file")
        self.assertTrue(near.call("is_stale", handle=later["newer"])["stale"])
        self.assertEqual(first_pick(near, later["older"]), "cached")


class Permissions(Cached):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable()

    def setUp(self):
        super().setUp()
        self.cluster.add_user(self.name, f"read keys:{self.name} services:{self.name}")
        self.login = {"user": self.name, "password_file": str(self.cluster.password_file(self.name))}

    def has_no_files(self):
        return not self.settings_file.exists() and not self.instances_file.exists()

    def test_a_denied_start_deletes_the_files(self):
        client = self.connect(**self.login)
        self.fill(client)
        self.cluster.ok("user", "revoke", self.name, self.name)
        for request in (self.follow(client), self.resolve(client)):
            client.error(request, "rejected", "permission_denied")
        self.assertTrue(self.has_no_files())

    def test_a_denial_after_a_start_from_the_files_deletes_them(self):
        self.fill(self.connect(**self.login))
        client = self.connect_during_outage(**self.login)
        self.cluster.ok("user", "revoke", self.name, self.name)
        self.open_both(client)
        self.proxy.heal()
        until(self.has_no_files, "the files are deleted")

    def test_a_running_client_has_files_only_while_it_has_the_permission(self):
        client = self.connect(**self.login)
        handles = self.open_both(client)
        self.cluster.ok("user", "revoke", self.name, self.name)
        until(self.has_no_files, "the files are deleted")
        for handle in handles:
            client.release(handle)
        throughout(0.5, self.has_no_files, "closing writes no file")


load_tests = front_end_cases(
    Files.test_a_client_starts_from_its_files_and_then_catches_up,
    Files.test_a_restart_after_a_bad_edit_uses_the_last_valid_settings,
)
