"""Who can reach Consul's API and how: host names, response headers, unsupported paths, TLS, HTTP/2 and tokens."""
import json
import subprocess
import unittest

from cluster import PATIENCE, STABLE_LEADER
from consul_api import ClusterTest, ConsulCluster, decoded, in_background
from http2_client import Http2


class Routes(ClusterTest):
    options = ("--allow-host", "consul.example")

    def test_on_loopback_the_host_must_be_an_address_or_a_known_name(self):
        self.api.write("kv/secret", "hidden")
        port = self.cluster.client_ports["n1"]
        for host in ("localhost", f"localhost:{port}", f"[::1]:{port}", "192.0.2.1:8500", f"consul.example:{port}"):
            self.assertEqual(self.api.with_headers({"Host": host}).value("secret"), "hidden", host)
        page = self.api.with_headers({"Host": f"rebound.example:{port}"})
        for response in (page.get("kv/secret"), page.get("agent/self"), page.put("kv/secret", "changed"), page.delete("kv/secret")):
            self.assertEqual(response.status, 403, response)
            self.assertIn("--allow-host", response.text)
        self.assertEqual(self.api.value("secret"), "hidden")

    def test_a_browser_cannot_run_a_response_as_a_page(self):
        for response in (self.api.put("kv/page", "<html></html>"), self.api.get("kv/page?raw"), self.api.get("kv/page"),
                         self.api.get("kv/missing"), self.api.get("kv/page?index=<html>"), self.api.get("snapshot")):
            self.assertEqual([response.headers["X-Content-Type-Options"], response.headers["Content-Security-Policy"]],
                             ["nosniff", "sandbox"], response)
        self.assertRegex(self.api.get("kv/page?raw").headers["Content-Type"], "^text/plain")

    def test_unsupported_features_return_501_with_an_explanation(self):
        for method, path in (("GET", "connect/ca/roots"), ("GET", "config/service-defaults"), ("GET", "discovery-chain/web"),
                             ("GET", "snapshot"), ("PUT", "event/fire/deploy"), ("GET", "agent/metrics"), ("PUT", "agent/join/127.0.0.1"),
                             ("GET", "operator/autopilot/health"), ("GET", "namespaces"), ("GET", "peerings")):
            response = self.api.request(method, path)
            self.assertEqual(response.status, 501, response)
            self.assertIn("Holdfast", response.text)
        self.assertEqual([self.api.read("coordinate/nodes"), self.api.read("coordinate/datacenters")], [[], []])

    def test_the_native_api_keeps_its_paths(self):
        self.assertIn("openapi", self.api.read("openapi.json"))
        self.assertEqual(self.api.get("").status, 200)
        self.assertEqual(self.api.request("POST", "config/put", {"put": {"key": "native", "value": "1"}}).status, 200)
        self.assertEqual(self.api.value("native"), "1")

    def test_blocking_queries_share_an_http2_connection_with_the_write_that_wakes_them(self):
        self.api.write("kv/h2", "1")
        path = f"/v1/kv/h2?index={self.api.get('kv/h2').index}"
        with Http2(self.cluster) as client:
            cancelled, *queries = [client.send(path, method="GET") for _ in range(50)]
            client.cancel(cancelled)
            self.assertIs(client.json(client.send("/v1/kv/h2", b"2", method="PUT")), True)
            self.assertEqual([decoded(client.json(query)[0]) for query in queries], ["2"] * 49)


class Tls(unittest.TestCase):
    def test_http1_and_http2_work_over_tls(self):
        with ConsulCluster(tls=True, options=STABLE_LEADER) as cluster:
            follower = cluster.follower()
            api = cluster.api(follower, source="127.0.0.2")
            api.register("web", Port=443)
            certs = cluster.certs("client", "client")
            output = subprocess.run(["curl", "-sS", "--noproxy", "*", "--http2", "--cacert", certs / "ca.pem", "--cert", certs / "cert.pem",
                                     "--key", certs / "key.pem", "-w", r"\n%{http_version} %header{x-consul-index}",
                                     f"https://{api.endpoint}/v1/catalog/service/web"],
                                    stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=True).stdout
            body, summary = output.rsplit("\n", 1)
            self.assertEqual([(entry["Address"], entry["ServicePort"]) for entry in json.loads(body)], [("127.0.0.2", 443)])
            self.assertEqual(summary, f"2 {api.get('catalog/service/web').index}")


class WithTokens(unittest.TestCase):
    options = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ConsulCluster(options=("--log-level", "debug", *STABLE_LEADER, *cls.options)))
        cls.anonymous = cls.cluster.api(cls.cluster.follower(), source="127.0.0.2")
        for key in ("shop/a", "bank/a"):
            cls.anonymous.write(f"kv/{key}", "1")
        for service in ("shop", "bank"):
            cls.anonymous.register(service, Check={"TTL": "10m"})
        cls.cluster.add_user("ana", "read,write keys:shop/", "read,write services:shop")
        cls.cluster.enable()

    def token(self, user):
        return self.cluster.issue(user).read_text().strip()

    def client(self, user):
        return self.anonymous.with_headers({"X-Consul-Token": self.token(user)})

    def assert_denied(self, *responses, text="Permission denied"):
        for response in responses:
            self.assertEqual(response.status, 403, response)
            self.assertIn(text, response.text)


class Tokens(WithTokens):
    def test_a_token_is_accepted_in_either_header_or_the_query_and_is_never_logged(self):
        token = self.token("ana")
        for headers in ({"X-Consul-Token": token}, {"Authorization": f"Bearer {token}"}):
            self.assertEqual(self.anonymous.with_headers(headers).value("shop/a"), "1")
        statuses = [self.anonymous.get(path, token=token).status for path in ("kv/shop/a", "kv/bank/a", "kv/shop/a?index=x", "snapshot")]
        self.assertEqual(statuses, [200, 403, 400, 501])
        self.assertIs(self.anonymous.write("kv/shop/b", "2", token=token), True)
        for member in self.cluster.names:
            self.cluster.check_no_secret(self.cluster.log(member).encode(), f"the log of {member}")

    def test_without_a_valid_token_only_the_status_is_readable(self):
        api = self.anonymous
        self.assert_denied(api.get("kv/shop/a", token="unknown"), api.put("kv/shop/a", token="unknown"), text="ACL not found")
        self.assert_denied(api.get("kv/shop/a"), api.get("kv/shop/a?stale"), api.put("kv/shop/a"), api.put("session/create"),
                           api.get("health/service/shop"), api.put("agent/service/register", {"Name": "shop"}))
        for path in ("status/leader", "status/peers", "catalog/datacenters", "agent/self", "agent/members"):
            self.assertTrue(api.read(path), path)

    def test_an_unreadable_range_is_denied_instead_of_empty(self):
        ana = self.client("ana")
        self.assertIn("shop/a", ana.read("kv/shop/?keys"))
        self.assert_denied(*map(ana.get, ("kv/bank/a", "kv/bank/missing", "kv/bank/?recurse", "kv/bank?keys",
                                          "health/service/bank", "health/service/BANK", "catalog/service/bank", "health/service/none")))

    def test_lists_of_services_and_checks_leave_out_unreadable_services(self):
        ana, node = self.client("ana"), self.anonymous.node_name()
        for path in ("catalog/services", "agent/services", "agent/checks", "health/state/any", f"health/node/{node}",
                     f"catalog/node/{node}"):
            self.assertIn("bank", json.dumps(self.client("root").read(path)), path)
            text = json.dumps(ana.read(path))
            self.assertEqual(["shop" in text, "bank" in text], [True, False], path)

    def test_a_write_by_id_needs_permission_on_the_service_with_that_id(self):
        ana, node = self.client("ana"), self.anonymous.node_name()
        ana.write("agent/check/pass/service:shop")
        self.assert_denied(ana.put("agent/service/deregister/bank"), ana.put("agent/check/pass/service:bank"),
                           ana.put("agent/check/deregister/service:bank"), ana.put("agent/service/maintenance/bank?enable=true"),
                           ana.put("agent/service/register", {"Name": "shop", "ID": "bank"}),
                           ana.put("agent/service/register", {"Name": "shop", "Check": {"CheckID": "service:bank", "TTL": "1m"}}),
                           ana.put("agent/maintenance?enable=true"), ana.put("agent/check/register", {"Name": "disk", "TTL": "1m"}),
                           ana.put("catalog/deregister", {"Node": node}))
        self.assertEqual([check["Status"] for check in self.client("root").instances("bank")[0]["Checks"]], ["passing", "critical"])

    def test_a_user_cannot_make_the_future_services_of_another_host_critical(self):
        ana = self.client("ana")
        node = {"Node": "127-0-0-9", "Address": "127.0.0.9"}
        shop, check = {"Service": {"Service": "shop"}}, {"Check": {"Name": "down", "Status": "critical"}}
        ana.write("catalog/register", node | shop | {"Check": {"Name": "own", "ServiceID": "shop"}})
        self.assert_denied(*(ana.put("catalog/register", node | check | more) for more in ({}, shop, {"SkipNodeUpdate": True})))
        self.client("root").write("catalog/register", node | check)

    def test_a_user_cannot_end_the_session_of_another_user_through_a_check_of_the_node(self):
        host = self.cluster.api(self.cluster.follower(), source="127.0.0.3")
        root, ana = (host.with_headers({"X-Consul-Token": self.token(user)}) for user in ("root", "ana"))
        root.write("agent/check/register", {"Name": "disk", "TTL": "10m", "Status": "passing"})
        session = root.session(Checks=["disk"])
        root.write("kv/bank/lock", acquire=session)
        self.assert_denied(ana.put("agent/check/fail/disk"), ana.put("agent/check/update/disk", {"Status": "critical"}),
                           ana.put("agent/check/deregister/disk"), ana.put("agent/check/register", {"Name": "disk", "TTL": "1s"}),
                           ana.put("catalog/deregister", {"Node": host.node_name()}))
        self.assertEqual(root.entry("bank/lock")["Session"], session)
        root.write("agent/check/fail/disk")
        self.assertNotIn("Session", root.entry("bank/lock"))

    def test_keys_are_written_only_with_permission(self):
        ana = self.client("ana")
        self.assertIs(ana.write("kv/shop/lock", acquire=ana.session()), True)
        self.assert_denied(ana.put("kv/bank/a", "2"), ana.delete("kv/bank/a"), ana.delete("kv/?recurse"))
        for verb in ("set", "get"):
            response = ana.put("txn", [{"KV": {"Verb": "set", "Key": "shop/new"}}, {"KV": {"Verb": verb, "Key": "bank/a"}}])
            self.assertEqual(response.status, 409, response)
            self.assertIn("Permission denied", json.loads(response.body)["Errors"][0]["What"])
        self.assertEqual([ana.entry("shop/new"), self.client("root").value("bank/a")], [None, "1"])

    def test_a_blocking_query_checks_the_permission_again_when_it_wakes(self):
        self.cluster.add_user("ben", "read keys:news/")
        ben, root = self.client("ben"), self.client("root")
        root.write("kv/news/today", "public")
        query = in_background(ben.get, "kv/news/today", index=ben.get("kv/news/today").index)
        self.cluster.ok("role", "revoke", "ben", "read", "keys:news/")
        root.write("kv/news/today", "private")
        self.assert_denied(query.result(PATIENCE))


class DefaultUser(WithTokens):
    options = ("--consul-user", "ana")

    def test_a_request_without_a_token_has_the_permissions_of_the_consul_user(self):
        api = self.anonymous
        self.assertIs(api.write("kv/shop/lock", "mine", acquire=api.session()), True)
        api.register("shop-cart")
        self.assertEqual([api.value("shop/lock"), api.ids("shop-cart")], ["mine", ["shop-cart"]])
        self.assert_denied(api.get("kv/bank/a"), api.put("kv/bank/a"), api.get("health/service/bank"))
        self.assert_denied(api.get("kv/shop/a", token="unknown"), text="ACL not found")
        self.assertEqual(self.client("root").value("bank/a"), "1")

    def test_the_consul_user_does_not_apply_to_the_native_api(self):
        self.assertEqual(self.anonymous.request("POST", "config/get", {"get": {"range": {"key": "shop/a"}}}).status, 401)


if __name__ == "__main__":
    unittest.main()
