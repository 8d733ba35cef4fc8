"""The rules for services, checks, the catalog and health, at the leader and through a follower."""
import unittest
import uuid

from cluster import eventually
from consul_api import Target
from contract import AGAINST_CONSUL, Contract, holdfast_only

TTL = {"TTL": "10m"}
PASSING = {"TTL": "10m", "Status": "passing"}


class WithServices(Contract):
    def checks(self):
        """The checks of the test's service, by ID."""
        return {check["CheckID"]: check for check in self.api.read(f"health/checks/{self.name}")}

    def statuses(self):
        return {check_id: check["Status"] for check_id, check in self.checks().items()}


class Services(WithServices):
    def test_a_registration_has_defaults(self):
        response = self.api.put("agent/service/register", {"Name": self.name, "ID": None, "Tags": None, "Check": {}, "Checks": None})
        self.assertEqual((response.status, response.body), (200, b""))
        entry, = self.api.instances(self.name, passing="")
        self.assert_fields(entry["Service"], ID=self.name, Service=self.name, Address="", Port=0, Tags=[], EnableTagOverride=False,
                           Weights={"Passing": 1, "Warning": 1})
        self.assert_fields(entry["Node"], Node=self.api.node_name(), Address="127.0.0.1", Datacenter="dc1")
        self.assertEqual(str(uuid.UUID(entry["Node"]["ID"])), entry["Node"]["ID"])
        self.assertEqual([(check["CheckID"], check["Status"], check["ServiceID"]) for check in entry["Checks"]],
                         [("serfHealth", "passing", "")])

    def test_every_view_returns_the_fields_as_they_were_sent(self):
        service_id = f"{self.name}/1"
        fields = {"Tags": ["z", "a", "", "z"], "Address": "web.example", "Port": 8080, "Meta": {"secure": "false"},
                  "Weights": {"Passing": 5, "Warning": 2}, "EnableTagOverride": True,
                  "TaggedAddresses": {"wan": {"Address": "192.0.2.1", "Port": 80}}}
        self.api.register(self.name, ID=service_id, **fields)
        for view in (self.api.instances(self.name.upper())[0]["Service"], self.api.read("agent/services")[service_id],
                     self.api.read(f"agent/service/{service_id}"),
                     self.api.read(f"catalog/node/{self.api.node_name()}")["Services"][service_id]):
            self.assert_fields(view, ID=service_id, Service=self.name, **fields)
        flat, = self.api.read(f"catalog/service/{self.name}")
        self.assert_fields(flat, Node=self.api.node_name(), Address="127.0.0.1", ServiceID=service_id, ServiceName=self.name,
                           **{"Service" + name: value for name, value in fields.items() if name != "TaggedAddresses"})
        self.assertCountEqual(set(self.api.read("catalog/services")[self.name]) - {""}, ["a", "z"])
        self.api.deregister(service_id.replace("/", "%2F"))
        self.assertEqual(self.api.instances(self.name), [])

    def test_fields_are_read_in_any_letter_case_and_in_snake_case(self):
        self.api.write("agent/service/register", {"name": self.name, "PORT": 81, "enable_tag_override": True,
                                                  "check": {"ttl": "10m", "deregister_critical_service_after": "1h"}})
        self.assert_fields(self.api.instances(self.name)[0]["Service"], Port=81, EnableTagOverride=True)
        self.assertEqual(self.statuses(), {f"service:{self.name}": "critical"})

    def test_an_address_can_be_a_url_and_a_tag_can_be_long(self):
        fields = {"Address": "https://web.example:8443/probe", "Tags": ["rule=" + "x" * 4000]}
        self.api.register(self.name, Weights={"Passing": 5}, **fields)
        self.assert_fields(self.api.instances(self.name)[0]["Service"], Weights={"Passing": 5, "Warning": 0}, **fields)

    def test_the_catalog_keeps_a_definition_and_can_skip_the_node(self):
        definition = {"HTTP": "http://127.0.0.3:1/", "Method": "GET", "Interval": "5s", "Timeout": "2s"}
        node = {"Node": self.name, "SkipNodeUpdate": True}
        self.api.write("catalog/register", {**node, "Address": "127.0.0.3", "NodeMeta": {"a": "b"}, "Service": {"Service": self.name}})
        self.api.write("catalog/register", {**node, "Check": {"Name": "c", "ServiceID": self.name, "Definition": definition}})
        entry, = self.api.instances(self.name)
        self.assert_fields(entry["Node"], Address="127.0.0.3", Meta={"a": "b"})
        self.assert_fields(entry["Checks"][0]["Definition"], **definition)

    def test_skipping_the_node_needs_no_address_even_if_the_node_is_new(self) -> None:
        for node, fields in ((self.name, {"Address": "127.0.0.4"}), (self.name + "-b", {})):
            service = {"Service": self.name, **fields}
            self.assertIs(self.api.write("catalog/register", {"Node": node, "SkipNodeUpdate": True, "Service": service}), True)
        entries = self.api.read(f"catalog/service/{self.name}")
        addresses = ["", ""] if AGAINST_CONSUL else ["127.0.0.4", "127.0.0.1"]
        self.assertEqual(sorted((entry["Node"], entry["Address"], entry["ServiceAddress"]) for entry in entries),
                         [(self.name, addresses[0], "127.0.0.4"), (self.name + "-b", addresses[1], "")])

    def test_invalid_registrations_are_rejected(self):
        self.assert_error(self.api.put("agent/service/register", {"Port": 1}), 400, "Missing service name")
        for fields in ({"Address": "0.0.0.0"}, {"Address": "::"}, {"Weights": {"Passing": 0, "Warning": 1}}, {"Port": "eighty"},
                       {"Check": {"HTTP": "http://127.0.0.1:1/"}}, {"Check": {"TCP": "127.0.0.1:1", "Interval": "1s", **TTL}},
                       {"Check": {"URL": "http://127.0.0.1:1/"}}, {"Checks": [TTL, {"Timeout": "1s"}]}):
            self.assert_error(self.api.put("agent/service/register", {"Name": self.name, **fields}), 400)
        script = self.api.put("agent/service/register", {"Name": self.name, "Check": {"Args": ["true"], "Interval": "1s"}})
        self.assertIn(script.status, (400, 500), script)
        self.assertEqual(self.api.instances(self.name), [])

    def test_a_check_with_only_zero_values_is_no_check(self):
        self.api.register(self.name, Check={"TTL": "0s", "HTTP": "", "TLSSkipVerify": False, "Header": None, "SuccessBeforePassing": 0})
        self.assertEqual([self.api.ids(self.name, passing=1), self.checks()], [[self.name], {}])

    def test_a_request_for_another_datacenter_does_not_change_this_one(self):
        node = {"Node": self.name, "Address": "127.0.0.3"}
        self.assert_error(self.api.put("catalog/register", {**node, "Datacenter": "eu1"}), 500, "No path to datacenter")
        self.assertIsNone(self.api.read(f"catalog/node/{self.name}"))
        self.api.write("catalog/register", {**node, "Datacenter": "dc1"})
        self.assert_error(self.api.put("catalog/deregister", {"Node": self.name, "Datacenter": "eu1"}), 500, "No path to datacenter")
        self.assertIsNotNone(self.api.read(f"catalog/node/{self.name}"))

    @holdfast_only
    def test_errors_for_common_mistakes_name_the_fix(self):
        self.assert_error(self.api.put("agent/service/register", {"service": {"name": self.name}}), 400, "consul services register")
        self.assert_error(self.api.put("agent/service/register", {"Name": self.name, "Checks": [TTL, {"TTL": "1d"}]}), 400, 'not "1d"')
        self.assert_error(self.api.request("POST", "agent/service/register", {"Name": self.name}), 404, "PUT")
        self.assert_error(self.api.put("session/create", {"TTL": "10"}), 500, "unit")
        self.assert_error(self.api.put("session/create", {"Node": self.name}), 500, f'"{self.name}"; /v1/catalog/nodes')

    @holdfast_only
    def test_unknown_fields_are_ignored_but_proxies_and_filters_are_rejected(self):
        self.api.register(self.name, FieldOfANewerClient=1, Kind="", Locality={"Region": "eu"})
        self.assertEqual(self.api.ids(self.name), [self.name])
        self.assert_error(self.api.put("agent/service/register", {"Name": self.name, "Kind": "mesh-gateway", "Port": 1}), 400)
        self.assert_error(self.api.get(f"health/service/{self.name}", filter="Service.Port = 1"), 400, "filter")

    def test_an_id_is_unique_among_all_services_of_a_node(self):
        self.api.register(self.name + "-old", ID=self.name)
        self.api.register(self.name + "-new", ID=self.name)
        self.assertEqual([self.api.ids(self.name + "-old"), self.api.ids(self.name + "-new")], [[], [self.name]])

    def test_deregistration_removes_the_checks_and_is_idempotent(self):
        self.api.register(self.name, Check=TTL)
        for _ in range(2):
            self.api.deregister(self.name)
        self.assertEqual([self.api.instances(self.name), self.checks(), self.api.check(f"service:{self.name}")], [[], {}, None])
        self.assertNotIn(self.name, self.api.read("catalog/services"))
        self.assert_error(self.api.get(f"agent/service/{self.name}"), 404)

    def test_instances_are_filtered_by_tags_and_health(self):
        a, b, c = (self.name + suffix for suffix in "abc")
        self.api.register(self.name, ID=c, Tags=["blue"], Check=TTL)
        self.api.register(self.name, ID=a, Tags=["Blue", "v=2"], Check=PASSING)
        self.api.register(self.name, ID=b, Check=TTL | {"Status": "warning"})
        self.assertEqual([self.api.ids(self.name, tag="BLUE"), self.api.ids(self.name, tag=["blue", "v=2"])], [[a, c], [a]])
        for passing, expected in (("", [a]), ("1", [a]), ("true", [a]), ("false", [a, b, c]), ("0", [a, b, c])):
            self.assertEqual(self.api.ids(self.name, passing=passing), expected, passing)
        self.assert_error(self.api.get(f"health/service/{self.name}", passing="maybe"), 400)
        self.assertEqual([flat["ServiceID"] for flat in self.api.read(f"catalog/service/{self.name}")],
                         [entry["Service"]["ID"] for entry in self.api.instances(self.name)])
        for state, expected in (("any", [a, b, c]), ("passing", [a]), ("warning", [b]), ("critical", [c])):
            checks = self.api.read(f"health/state/{state}")
            self.assertCountEqual([check["ServiceID"] for check in checks if check["ServiceName"] == self.name], expected)

    def test_service_maintenance_is_a_critical_check(self):
        self.api.register(self.name)
        self.api.write(f"agent/service/maintenance/{self.name}?enable=true&reason=new+disk")
        self.assert_fields(self.checks()[f"_service_maintenance:{self.name}"], Name="Service Maintenance Mode", Status="critical",
                           Notes="new disk")
        self.assertEqual(self.api.ids(self.name, passing=1), [])
        self.api.write(f"agent/service/maintenance/{self.name}", enable="false")
        self.assertEqual(self.api.ids(self.name, passing=1), [self.name])
        self.assert_error(self.api.put("agent/service/maintenance/none", enable="true"), 404)
        self.assert_error(self.api.put(f"agent/service/maintenance/{self.name}"), 400)

    def test_node_maintenance_applies_to_the_services_of_the_node(self):
        self.api.register(self.name)
        self.addCleanup(self.api.put, "agent/maintenance", enable="false")
        self.api.write("agent/maintenance", enable="true", reason="reboot")
        self.assert_fields(self.api.check("_node_maintenance"), Name="Node Maintenance Mode", Status="critical", Notes="reboot")
        self.assertEqual(self.api.ids(self.name, passing=1), [])
        self.api.write("agent/maintenance", enable="false")
        self.assertEqual(self.api.ids(self.name, passing=1), [self.name])

    def test_the_catalog_registers_any_node(self):
        node = self.name + "-node"
        registration = {"Node": node, "Address": "192.0.2.7", "NodeMeta": {"rack": "7"}, "Service": {"Service": self.name, "Port": 5432},
                        "Check": {"CheckID": "up", "Name": "up", "Status": "warning", "ServiceID": self.name}}
        self.assertIs(self.api.write("catalog/register", registration), True)
        entry, = self.api.instances(self.name, **{"node-meta": "rack:7"})
        self.assert_fields(entry["Node"], ID="", Node=node, Address="192.0.2.7", Meta={"rack": "7"})
        self.assertEqual(self.api.instances(self.name, **{"node-meta": "rack:8"}), [])
        self.assertEqual([(check["CheckID"], check["Status"]) for check in self.api.read(f"health/node/{node}")], [("up", "warning")])
        self.assertIn(node, [found["Node"] for found in self.api.read("catalog/nodes")])
        self.assertNotIn(self.name, self.api.read("agent/services"))

        self.assertIs(self.api.write("catalog/deregister", {"Node": node, "CheckID": "up"}), True)
        self.assertEqual((self.checks(), self.api.ids(self.name)), ({}, [self.name]))
        self.api.write("catalog/deregister", {"Node": node, "ServiceID": self.name})
        self.assertEqual(self.api.read(f"catalog/node/{node}")["Services"], {})
        self.wakes(["catalog/nodes"], lambda: self.api.write("catalog/deregister", {"Node": node}))
        self.assertIsNone(self.api.read(f"catalog/node/{node}"))

    def test_registration_and_deregistration_wake_blocking_queries(self):
        paths = [f"health/service/{self.name}", f"catalog/service/{self.name}", "catalog/services"]
        self.assertEqual(len(self.wakes(paths, lambda: self.api.register(self.name))[0].json), 1)
        health, flat, services = self.wakes(paths, lambda: self.api.deregister(self.name))
        self.assertEqual([health.json, flat.json, self.name in services.json], [[], [], False])

    def test_other_services_and_keys_do_not_wake_a_blocking_query(self):
        self.api.register(self.name, Check=PASSING)
        self.does_not_wake([f"health/service/{self.name}", f"catalog/service/{self.name}"],
                           lambda: (self.api.register(self.name + "-other", Check=TTL), self.api.write(f"kv/{self.name}", "1")))

    def test_an_identical_registration_wakes_nothing(self):
        self.api.register(self.name, Tags=["a"], Check=PASSING)
        self.does_not_wake([f"health/service/{self.name}", "catalog/services"],
                           lambda: self.api.register(self.name, Tags=["a"], Check=PASSING))


class Checks(WithServices):
    def test_checks_get_default_ids_and_start_critical(self):
        self.api.register(self.name, Tags=["blue"], Checks=[TTL | {"Notes": "first"}, PASSING, TTL | {"CheckID": self.name, "Name": "own"}])
        first = f"service:{self.name}:1"
        self.assertEqual(self.statuses(), {first: "critical", f"service:{self.name}:2": "passing", self.name: "critical"})
        self.assert_fields(self.checks()[first], Node=self.api.node_name(), Name=f"Service '{self.name}' check", Notes="first", Type="ttl",
                           ServiceID=self.name, ServiceName=self.name, ServiceTags=["blue"])

    def test_an_instance_passes_only_if_all_its_checks_pass(self):
        self.api.register(self.name, Checks=[TTL, PASSING])
        self.assertEqual(self.api.ids(self.name, passing=1), [])
        self.api.write(f"agent/check/pass/service:{self.name}:1")
        self.settle(lambda: self.api.ids(self.name, passing=1) == [self.name])

    def test_reports_set_the_status_and_the_output(self):
        check = f"service:{self.name}"
        self.api.register(self.name, Check=TTL)
        for verb, status in (("pass", "passing"), ("warn", "warning"), ("fail", "critical")):
            self.api.write(f"agent/check/{verb}/{check}", note=f"a {verb}")
            self.assert_fields(self.api.check(check), Status=status, Output=f"a {verb}")
        self.api.write(f"agent/check/update/{check}", {"Status": "passing", "Output": "x" * 10_000})
        self.assertRegex(self.api.await_check(check, "passing")["Output"], "^x{500}")
        self.assert_error(self.api.put(f"agent/check/update/{check}", {"Status": "fine"}), 400)
        self.assertIn(self.api.put(f"agent/check/pass/{self.name}-unknown").status, (404, 500))

    def test_an_expired_ttl_is_critical_and_the_instance_stays_listed(self):
        self.api.register(self.name, Check={"TTL": "1s", "Status": "passing"})
        self.api.await_check(f"service:{self.name}", "critical", "TTL expired")
        self.settle(lambda: self.statuses() == {f"service:{self.name}": "critical"})
        self.assertEqual(self.api.ids(self.name), [self.name])

    def test_registering_again_keeps_statuses_and_other_checks_unless_told_to_replace_them(self):
        own, added = f"service:{self.name}", self.name + "-added"
        self.api.register(self.name, Check=TTL)
        self.api.write(f"agent/check/pass/{own}", note="fine")
        self.api.write("agent/check/register", {"Name": added, "ServiceID": self.name, **TTL})
        self.api.register(self.name, Port=2, Check=TTL)
        self.assertEqual((self.statuses(), self.api.check(own)["Output"]), ({own: "passing", added: "critical"}, "fine"))
        self.api.write(f"agent/service/maintenance/{self.name}", enable="true")
        self.api.write("agent/service/register?replace-existing-checks=true", {"Name": self.name, "Check": TTL})
        self.assertEqual(self.statuses(), {own: "passing"})

    def test_a_check_needs_a_name_and_an_existing_service(self):
        self.assert_error(self.api.put("agent/check/register", TTL), 400)
        self.assertIn(self.api.put("agent/check/register", {"Name": self.name, "ServiceID": self.name, **TTL}).status, (404, 500))
        self.assertIsNone(self.api.check(self.name))

    def test_a_node_check_applies_to_the_services_of_the_node(self):
        self.api.register(self.name)
        self.addCleanup(self.api.put, f"agent/check/deregister/{self.name}")
        health, = self.wakes([f"health/service/{self.name}?passing"],
                             lambda: self.api.write("agent/check/register", {"Name": self.name, **TTL}))
        self.assertEqual(health.json, [])
        self.assertIn(self.name, [check["CheckID"] for check in self.api.read(f"health/node/{self.api.node_name()}")])
        self.api.write(f"agent/check/deregister/{self.name}")
        self.assertEqual(self.api.ids(self.name, passing=1), [self.name])

    def test_a_new_status_wakes_health_queries_but_not_the_list_of_services(self):
        self.api.register(self.name, Check=TTL)
        paths = [f"health/service/{self.name}", f"health/checks/{self.name}", "health/state/any", f"health/node/{self.api.node_name()}"]
        self.wakes(paths, lambda: self.api.write(f"agent/check/pass/service:{self.name}"))
        self.does_not_wake(["catalog/services"], lambda: self.api.write(f"agent/check/fail/service:{self.name}"))

    def test_a_heartbeat_wakes_nothing_even_with_a_new_note(self):
        self.api.register(self.name, Check=PASSING)
        self.does_not_wake([f"health/service/{self.name}", "health/state/any"],
                           lambda: self.api.write(f"agent/check/pass/service:{self.name}", note="new"))

    def test_the_server_runs_http_and_tcp_checks(self):
        target = self.enterContext(Target())
        http, tcp = f"service:{self.name}:1", f"service:{self.name}:2"
        self.api.register(self.name, Checks=[{"HTTP": target.url, "Interval": "1s"}, {"TCP": target.address, "Interval": "1s"}])
        self.addCleanup(self.api.deregister, self.name)
        eventually(lambda: self.statuses() == {http: "passing", tcp: "passing"}, "both checks pass")
        self.assertIn(self.api.put(f"agent/check/fail/{http}").status, (404, 500))
        target.stop()
        eventually(lambda: self.statuses() == {http: "critical", tcp: "critical"}, "both checks fail")


class ServicesThroughFollower(Services):
    role = "follower"


class ChecksThroughFollower(Checks):
    role = "follower"


if __name__ == "__main__":
    unittest.main()
