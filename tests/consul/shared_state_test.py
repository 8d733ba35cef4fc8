"""Consul's API and Holdfast's own API share one registry and one set of keys."""
import signal
import unittest

from cluster import PATIENCE, eventually
from consul_api import ClusterTest, ConsulCluster, decoded, in_background
from dns_test import WithDns

LOCK_FLAGS = 3304740253564472344  # Go's Lock writes these flags.
PASSING = {"TTL": "10m", "Status": "passing"}


class ConsulWithDns(ConsulCluster, WithDns):
    pass


class Registry(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ConsulWithDns(options=("--dns-domain", "consul")))
        cls.api = cls.cluster.api(source="127.0.0.2")

    def resolve(self, service, *options):
        return self.cluster.ok("resolve", service, *options)["instances"]

    def await_dns(self, service, *addresses):
        eventually(lambda: self.cluster.short(f"{service}.service.consul") == list(addresses), f"DNS returns {addresses}")

    def test_resolve_and_dns_see_an_instance_and_its_worst_check(self):
        self.api.register("web", Port=80, Tags=["b", "a", "b"], Meta={"k": "v"}, Weights={"Passing": 3, "Warning": 1},
                          Checks=[PASSING, PASSING])
        self.api.at("127.0.0.3").register("web", Address="192.0.2.3", Port=80)
        native_id = f"{self.api.node_name().replace('.', '-')}/web"
        instance, = self.resolve("web", "--id", native_id)
        expected = {"address": "127.0.0.2", "port": 80, "tags": ["a", "b"], "metadata": {"k": "v"}, "weight": 3, "health": "passing"}
        self.assertEqual({name: instance[name] for name in expected}, expected)
        self.await_dns("web", "127.0.0.2", "192.0.2.3")
        self.api.write("agent/check/fail/service:web:2")
        self.assertEqual(self.resolve("web", "--id", native_id)[0]["health"], "critical")
        self.await_dns("web", "192.0.2.3")

    def test_dns_fails_open_except_to_instances_with_strict_health(self):
        strict, lenient = self.api, self.api.at("127.0.0.3")
        strict.register("vault", Port=8200, Tags=["holdfast-strict-health"], Check=PASSING)
        lenient.register("vault", Port=8200, Check=PASSING)
        self.await_dns("vault", "127.0.0.2", "127.0.0.3")
        lenient.write("agent/check/fail/service:vault")
        self.await_dns("vault", "127.0.0.2")
        strict.write("agent/check/fail/service:vault")
        self.await_dns("vault", "127.0.0.3")

    def test_render_and_watchers_see_registrations(self):
        watch = self.cluster.spawn("resolve", "shop", "--watch")
        self.assertEqual(watch.json()["instances"], [])
        self.api.register("shop", Port=8080)
        self.assertEqual([instance["port"] for instance in watch.json()["instances"]], [8080])
        template = self.cluster.file("template", "{{#service shop}}{{address}}:{{port}}{{/service shop}}")
        self.cluster.ok("render", f"{template}:{self.cluster.dir / 'rendered'}", "--once", "--syntax", "nginx")
        self.assertEqual((self.cluster.dir / "rendered").read_text(), "127.0.0.2:8080")

    def test_an_operator_sets_maintenance_and_deregisters_but_cannot_mark(self):
        self.api.register("db", Port=5432, Check=PASSING)
        native_id = f"{self.api.node_name().replace('.', '-')}/db"
        self.assertEqual(self.cluster.run("mark", "db", native_id, "critical").status, 1)
        self.assertEqual(self.api.ids("db", passing=1), ["db"])

        query = in_background(self.api.get, "health/service/db", index=self.api.get("health/service/db").index)
        self.cluster.ok("maintenance", "db", native_id, "on")
        self.assertIn("_service_maintenance:db", [check["CheckID"] for check in query.result(PATIENCE).json[0]["Checks"]])
        self.assertEqual(self.api.ids("db", passing=1), [])
        self.cluster.ok("maintenance", "db", native_id, "off")
        self.assertEqual(self.api.ids("db", passing=1), ["db"])

        self.cluster.ok("deregister", "db", native_id)
        self.assertEqual([self.api.instances("db"), self.api.check("service:db")], [[], None])

    def test_an_instance_cannot_end_the_maintenance_that_an_operator_set(self):
        self.api.register("cache", Port=1)
        self.api.write("agent/service/maintenance/cache", enable="true")
        instance, = self.resolve("cache")
        self.assertTrue(instance["maintenance"])
        self.cluster.ok("maintenance", "cache", instance["id"], "on")
        self.api.write("agent/service/maintenance/cache", enable="false")
        self.assertEqual(self.api.ids("cache", passing=1), [])
        self.api.deregister("cache")
        self.api.register("cache", Port=1)
        self.assertEqual(self.api.ids("cache", passing=1), [])

    def test_consul_clients_see_a_native_instance_with_one_check(self):
        query = in_background(self.api.get, "health/service/mail", index=self.api.get("health/service/mail").index)
        self.cluster.ok("register", "mail", "--id", "mail-1", "--address", "127.0.0.2:25", "--tag", "smtp", "--no-lease")
        entry, = query.result(PATIENCE).json
        self.assertEqual([entry["Node"]["Address"], entry["Service"]["ID"], entry["Service"]["Port"]], ["127.0.0.2", "mail-1", 25])
        self.assertEqual([(check["CheckID"], check["Status"]) for check in entry["Checks"] if check["ServiceID"]],
                         [("service:mail-1", "passing")])
        self.assertEqual(self.api.read("catalog/services")["mail"], ["smtp"])
        self.cluster.ok("mark", "mail", "mail-1", "critical")
        self.assertEqual(self.api.ids("mail", passing=1), [])
        self.assertIn("service:mail-1", [check["CheckID"] for check in self.api.read("health/state/critical")])
        self.api.deregister("mail-1")
        self.assertEqual(self.api.ids("mail"), ["mail-1"])


class Nodes(ClusterTest):
    options = ("--trusted-proxies", "127.0.0.9/32")

    def addresses(self, service):
        return sorted(entry["Node"]["Address"] for entry in self.api.instances(service))

    def node_addresses(self):
        return [node["Address"] for node in self.api.read("catalog/nodes")]

    def test_the_same_id_on_two_hosts_is_two_instances(self):
        first, second = self.api.at("127.0.0.2"), self.api.at("127.0.0.3")
        for host in (first, second):
            host.register("app", ID="app-8080", Port=8080, Check={"TTL": "10m"})
        self.assertEqual(self.addresses("app"), ["127.0.0.2", "127.0.0.3"])
        self.assertEqual(len({entry["Node"]["ID"] for entry in self.api.instances("app")}), 2)
        self.assertNotIn("app-8080", self.api.read("agent/services"))
        second.write("agent/check/pass/service:app-8080")
        self.assertEqual([entry["Node"]["Address"] for entry in self.api.instances("app", passing=1)], ["127.0.0.3"])
        first.deregister("app-8080")
        self.assertEqual(self.addresses("app"), ["127.0.0.3"])

    def test_a_node_exists_while_it_has_a_service_or_a_session(self):
        host = self.api.at("127.0.0.4")
        self.assertEqual(host.node_name(), "127.0.0.4")
        self.assertEqual(host.read("agent/services"), {})
        self.assertNotIn("127.0.0.4", self.node_addresses())
        host.register("job")
        session = host.session()
        host.deregister("job")
        self.assertIn("127.0.0.4", self.node_addresses())
        host.write(f"session/destroy/{session}")
        self.assertNotIn("127.0.0.4", self.node_addresses())

    def test_skipping_the_node_keeps_the_address_of_a_node_that_is_only_listed(self) -> None:
        self.cluster.ok("register", "native", "--address", "127.0.0.7:25", "--id", "n", "--no-lease")
        self.addCleanup(self.cluster.ok, "deregister", "native", "n")
        self.api.write("catalog/register", {"Node": "127-0-0-7", "SkipNodeUpdate": True, "Service": {"Service": "guest"}})
        self.addCleanup(self.api.write, "catalog/deregister", {"Node": "127-0-0-7"})
        self.assertEqual([entry["Address"] for entry in self.api.read("catalog/service/guest")], ["127.0.0.7"])

    def test_a_local_client_is_on_the_node_of_the_member(self):
        self.assertEqual(self.api.node_name(), "n1")
        self.assertEqual(self.api.read("catalog/node/n1")["Node"]["Address"], "127.0.0.1")

    def test_only_a_trusted_proxy_names_the_client(self):
        for proxy, forwarded in (("127.0.0.9", "127.0.0.21"), ("127.0.0.9", "127.0.0.66, 127.0.0.22"), ("127.0.0.8", "127.0.0.23")):
            self.api.at(proxy).with_headers({"X-Forwarded-For": forwarded}).register("proxied")
        self.assertEqual(self.addresses("proxied"), ["127.0.0.21", "127.0.0.22", "127.0.0.8"])

    def test_a_client_on_the_proxys_host_is_not_on_the_members_host(self):
        self.assertEqual(self.api.at("127.0.0.9").with_headers({"X-Forwarded-For": "127.0.0.1"}).node_name(), "127.0.0.9")

    def test_clients_behind_an_untrusted_proxy_cannot_replace_a_passing_instance(self):
        proxy = self.api.at("127.0.0.7")
        proxy.register("api", Address="192.0.2.1", Check=PASSING)
        second = {"Name": "api", "Address": "192.0.2.2", "Check": PASSING}
        response = proxy.put("agent/service/register", second)
        self.assertEqual(response.status, 500)
        self.assertIn("--trusted-proxies", response.text)
        self.assertEqual(proxy.read("agent/service/api")["Address"], "192.0.2.1")
        proxy.write("agent/check/fail/service:api")
        proxy.write("agent/service/register", second)
        self.assertEqual(proxy.read("agent/service/api")["Address"], "192.0.2.2")


class Keys(ClusterTest):
    def native_entry(self, key):
        return self.cluster.ok("get", key)["entries"][0]

    def test_both_apis_read_and_watch_the_same_keys_and_revisions(self):
        self.api.write("kv/color", "blue")
        index = self.api.entry("color")["ModifyIndex"]
        self.assertEqual([self.native_entry("color")[name] for name in ("value", "mod_revision")], ["blue", index])
        query = in_background(self.api.get, "kv/color", index=index)
        revision = self.cluster.ok("put", "color", "red", "--if-revision", index)["revision"]
        self.assertEqual((decoded(query.result(PATIENCE).json[0]), query.result().index), ("red", revision))

    def test_a_key_can_start_with_a_slash(self):
        self.cluster.ok("put", "/registry/a", "1")
        self.assertEqual(self.api.value("/registry/a"), "1")

    def test_a_name_that_is_not_utf8_is_left_out_of_lists(self):
        self.cluster.ok("put", b"binary/\xff", "1", "binary/text", "2")
        self.assertEqual(self.api.read("kv/binary/?keys"), ["binary/text"])
        self.assertEqual([entry["Key"] for entry in self.api.read("kv/binary/?recurse")], ["binary/text"])

    def test_a_native_put_keeps_the_flags_and_the_holder(self):
        session = self.api.session()
        self.api.write("kv/held", "1", acquire=session, flags=LOCK_FLAGS)
        watch = self.cluster.spawn("watch", "held", "--from-revision", self.cluster.ok("put", "held", "2")["revision"])
        self.assertEqual(watch.json()["value"], "2")
        entry = self.api.entry("held")
        self.assertEqual([decoded(entry), entry["Flags"], entry["Session"]], ["2", LOCK_FLAGS, session])
        self.api.write(f"session/destroy/{session}")
        event = watch.json()
        self.assertEqual([event["type"], event["value"]], ["put", "2"])

    def test_a_rollback_restores_the_flags_but_not_the_holder(self):
        session = self.api.session()
        self.api.write("kv/setting", "1", acquire=session, flags=7)
        revision = self.api.entry("setting")["ModifyIndex"]
        self.api.write("kv/setting", "2", release=session, flags=8)
        self.cluster.ok("rollback", "--include-held", "setting", "--to", revision)
        entry = self.api.entry("setting")
        self.assertEqual([decoded(entry), entry["Flags"], entry.get("Session")], ["1", 7, None])

    def test_a_rollback_through_any_member_restores_the_flags_of_deleted_and_held_keys(self):
        session = self.api.session()
        for member in self.cluster.names:
            prefix, endpoint = f"flags/{member}/", self.cluster.endpoint(member)
            self.api.write(f"kv/{prefix}deleted", "1", flags=2**64 - 1)
            self.api.write(f"kv/{prefix}held", "1")
            revision = self.api.entry(prefix + "held")["ModifyIndex"]
            self.api.delete(f"kv/{prefix}deleted")
            self.api.write(f"kv/{prefix}held", "1", acquire=session, flags=7)
            done = self.cluster.run("rollback", "--include-held", prefix, "--prefix", "--to", revision, endpoints=endpoint, text=True)
            self.assertIn(f"- {prefix}held = 1  (flags 7)\n+ {prefix}held = 1  (flags 0)", done.out.decode(), done)
            self.assertEqual([(entry["Flags"], entry.get("Session")) for entry in self.api.read(f"kv/{prefix}?recurse")],
                             [(2**64 - 1, None), (0, session)])

    def test_revoking_the_lease_of_a_session_ends_the_session(self):
        def leases():
            return {lease["lease"] for lease in self.cluster.ok("lease", "list")["leases"]}
        before = leases()
        session = self.api.session(Name="nightly", TTL="5m", Behavior="delete")
        self.api.write("kv/job", acquire=session)
        lease, = leases() - before
        shown = self.cluster.ok("lease", "show", lease)
        self.assertEqual(shown["ttl_ms"], 600_000)
        self.assertIn("key:job", shown["attached"])
        self.cluster.ok("lease", "revoke", lease)
        self.assertEqual([self.api.read(f"session/info/{session}"), self.api.entry("job")], [[], None])


class Durability(unittest.TestCase):
    PATHS = ("kv/?recurse", "session/list", "health/service/web", "agent/checks", "catalog/nodes")

    def state(self, cluster):
        api = cluster.api(source="127.0.0.2")
        return {path: api.read(path) for path in self.PATHS}

    def test_flags_sessions_and_services_survive_restarts_and_a_restore(self):
        with ConsulCluster(1) as cluster:
            api = cluster.api(source="127.0.0.2")
            api.register("web", Tags=["b", "a", "b"], Checks=[PASSING, {"TTL": "10m"}])
            api.write("agent/check/warn/service:web:2", note="slow")
            api.write("agent/service/maintenance/web", enable="true", reason="upgrade")
            session, ended = api.session(Name="holder", TTL="10m"), api.session(LockDelay="60s")
            api.write("kv/plain", "1", flags=2**64 - 1)
            api.write("kv/lock", "2", acquire=session, flags=LOCK_FLAGS)
            api.write("kv/delayed", "3", acquire=ended)
            api.write(f"session/destroy/{ended}")
            expected, index = self.state(cluster), api.get("health/service/web").index

            for number in (signal.SIGKILL, signal.SIGTERM):  # The first restart replays the log, and the second reads the checkpoint.
                cluster.kill("n1", number)
                cluster.start("n1")
                cluster.await_ready("n1")
                self.assertEqual(self.state(cluster), expected)
                self.assertEqual(api.get("health/service/web").index, index)
                self.assertIs(api.write("kv/delayed", acquire=session), False)

            cluster.ok("snapshot", "save", cluster.dir / "backup")
            with ConsulCluster(1, options=("--restore", cluster.dir / "backup")) as restored:
                found = self.state(restored)
                self.assertEqual([(entry["Key"], decoded(entry), entry["Flags"]) for entry in found["kv/?recurse"]],
                                 [("delayed", "3", 0), ("lock", "2", LOCK_FLAGS), ("plain", "1", 2**64 - 1)])
                self.assertEqual(found["health/service/web"], expected["health/service/web"])


if __name__ == "__main__":
    unittest.main()
