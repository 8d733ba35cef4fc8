"""Browsing and searching keys, counts of instances by health, versions, and the reason of an expired session."""
import base64
import unittest

import bulk
from cluster import FIXED_LEADER, Cluster, eventually
from large_lists_test import pages
from with_users import WithUsers, request

HOUR_MS = 3_600_000


def put_keys(endpoint, keys):
    bulk.post_all(endpoint, "config/put", ({"put": {"key": key}} for key in keys))


def names(*responses):
    return [entry["key"] for response in responses for entry in response["entries"]]


def binary(data):
    return {"base64": base64.b64encode(data).decode()}


class OnAFollower(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(options=FIXED_LEADER))
        leader = cls.cluster.leader()
        cls.endpoint = cls.cluster.endpoint(next(name for name in cls.cluster.names if name != leader))

        def has_every_feature():
            _, status = bulk.post(cls.endpoint, "cluster/status", {})
            return all(member["featureLevel"] == member["maxFeatureLevel"] > 0 for member in status["status"]["members"])
        eventually(has_every_feature, "every member has applied the highest feature level")

    def post(self, method, **body):
        status, response = bulk.post(self.endpoint, method, body)
        self.assertEqual(status, 200, response)
        return response

    def error(self, method, **body):
        return bulk.post(self.endpoint, method, body)[1]["error"]

    def test_browse_lists_one_level_with_value_sizes(self):
        put_keys(self.endpoint, ["tree", "tree/", "tree//x", "tree/a-b", "tree/a/b/c", "tree/a/d", "tree/a0", "tree0"])
        lease = self.post("leases/grant", ttlMs=HOUR_MS)["lease"]
        revision = self.post("config/put", put={"key": "tree/a", "value": "12345", "lease": lease})["revision"]
        listing = self.post("config/browse", prefix="tree/")
        self.assertEqual([(entry["key"], entry["folder"]) for entry in listing["entries"]], [
            ("tree/", False), ("tree//", True), ("tree/a", False), ("tree/a-b", False), ("tree/a/", True), ("tree/a0", False)])
        self.assertEqual(listing["entries"][2],
                         {"key": "tree/a", "folder": False, "valueSize": 5, "modRevision": revision, "lease": lease})
        self.assertEqual(listing["revision"], revision)
        for limit in (1, 2, 6):
            self.assertEqual(names(*pages(self.endpoint, "config/browse", {"prefix": "tree/"}, limit)), names(listing))
        self.assertEqual(names(self.post("config/browse", prefix="tree/none/")), [])

    def test_a_separator_is_any_sequence_of_bytes(self):
        put_keys(self.endpoint, ["sep::a::1", "sep::a:::2", "sep::a:b/c", binary(b"\xff\xffa"), binary(b"\xff\xff\xff")])
        self.assertEqual(names(self.post("config/browse", prefix="sep::", separator="::")), ["sep::a::", "sep::a:b/c"])
        last = binary(b"\xff")
        self.assertEqual(names(self.post("config/browse", prefix=last, separator=last)), [binary(b"\xff\xff")])

    def test_a_cursor_stays_below_the_prefix(self):
        put_keys(self.endpoint, ["left/1", "left/2", "right/1", "right/2"])
        for method in ("config/browse", "config/search"):
            left, right = (self.post(method, prefix=side, page={"limit": 1})["page"]["next"] for side in ("left/", "right/"))
            self.assertEqual(names(self.post(method, prefix="right/", page={"cursor": left})), ["right/1", "right/2"])
            self.assertEqual(names(self.post(method, prefix="left/", page={"cursor": right})), [])

    def test_a_thousand_folders_take_one_call_and_a_search_is_bounded(self):
        put_keys(self.endpoint, [f"many/{folder:04}/{key}" for folder in range(1000) for key in range(6)] + ["many/0999/Needle"])
        folders = [f"many/{folder:04}/" for folder in range(1000)]
        self.assertEqual(names(self.post("config/browse", prefix="many/")), folders)
        self.assertEqual([names(page) for page in pages(self.endpoint, "config/browse", {"prefix": "many/"})], [folders])

        search = {"prefix": "many/", "text": "Needle"}
        self.assertEqual([names(page) for page in pages(self.endpoint, "config/search", search)], [[], ["many/0999/Needle"]])
        error = self.error("config/search", **search)
        self.assertEqual(error["code"], "limit_exceeded")
        self.assertIn('set "page"', error["message"])

    def test_a_search_in_long_keys_is_bounded_by_their_size(self):
        for number in range(12):
            self.post("config/put", put={"key": f"long/{number:02}" + "a" * 120_000})
        search = {"prefix": "long/", "text": "a" * 60_000 + "b"}
        self.assertEqual([names(page) for page in pages(self.endpoint, "config/search", search)], [[], []])

    def test_search_matches_names_with_or_without_case(self):
        put_keys(self.endpoint, ["find/Color", "find/a/color/b", "find/size", "other/color"])
        self.assertEqual(names(self.post("config/search", prefix="find/", text="color")), ["find/a/color/b"])
        self.assertEqual(names(self.post("config/search", prefix="find/", text="COLOR", ignoreCase=True)),
                         ["find/Color", "find/a/color/b"])
        self.assertEqual(names(*pages(self.endpoint, "config/search", {"prefix": "find/"}, 1)),
                         ["find/Color", "find/a/color/b", "find/size"])

    def test_bad_queries_are_rejected(self):
        too_long = "x" * (128 * 1024 + 1)
        for method, field in (("browse", "prefix"), ("browse", "separator"), ("search", "prefix"), ("search", "text")):
            error = self.error(f"config/{method}", **{field: too_long})
            self.assertEqual(error["code"], "limit_exceeded")
            self.assertIn(f"use a shorter {field}", error["message"])
            self.assertEqual(self.error(f"config/{method}", page={"cursor": "?"})["code"], "invalid_argument")

    def test_services_are_counted_by_health(self):
        def counts():
            service, = self.post("registry/services")["services"]
            return [service[field] for field in ("instances", "passing", "warning", "critical", "maintenance")]

        bulk.register(self.endpoint, "web", 9)
        self.assertEqual(counts(), [9, 9, 0, 0, 0])
        for number, health in enumerate(["warning"] * 3 + ["critical"] * 2):
            self.post("registry/mark", service="web", id=f"i-{number:06}", health=health)
        self.assertEqual(counts(), [9, 4, 3, 2, 0])
        for number in (0, 3, 8):
            self.post("registry/setMaintenance", service="web", id=f"i-{number:06}", maintenance=True)
        self.assertEqual(counts(), [9, 3, 2, 1, 3])
        self.post("registry/setMaintenance", service="web", id="i-000000", maintenance=False)
        self.post("registry/deregister", service="web", id="i-000003")
        self.assertEqual(counts(), [8, 3, 3, 1, 1])

    def test_members_report_their_version_and_feature_level(self):
        version = self.cluster.ok("version")["version"]
        statuses = [self.post("cluster/self")["member"], *self.post("cluster/status")["status"]["members"]]
        level = statuses[0]["maxFeatureLevel"]
        self.assertEqual([(one["version"], one["featureLevel"], one["maxFeatureLevel"]) for one in statuses], [(version, level, level)] * 4)
        self.assertEqual([(one["version"], one["feature_level"], one["max_feature_level"]) for one in self.cluster.ok("status")["members"]],
                         [(version, level, level)] * 3)
        with request(self.endpoint, "/metrics") as response:
            lines = response.read().decode().splitlines()
        for line in (f'holdfast_build_info{{version="{version}"}} 1', f"holdfast_feature_level {level}",
                     f"holdfast_max_feature_level {level}"):
            self.assertIn(line, lines)

    def test_only_an_expired_session_has_a_reason(self):
        live, gone = (self.post("leases/grant", ttlMs=HOUR_MS)["lease"] for _ in range(2))
        self.post("leases/revoke", lease=gone)
        error = self.error("config/put", call={"session": gone, "sequence": 1}, put={"key": "session"})
        self.assertEqual((error["code"], error["reason"]), ("lease_not_found", "session_expired"))
        for _ in range(2):  # the second error is the stored outcome
            error = self.error("config/put", call={"session": live, "sequence": 1}, put={"key": "session", "lease": gone})
            self.assertEqual((error["code"], error.get("reason", "")), ("lease_not_found", ""))

    def test_an_internal_method_is_forwarded_but_has_no_path(self):
        for lease, hours in ((3, 2), (1, 3), (2, 4)):
            self.post("leases/grant", ttlMs=hours * HOUR_MS, lease=lease)
        with request(self.endpoint, "/v3/lease/leases", {}) as response:
            self.assertRegex(response.read().decode(), r'"ID":"3"\},\{"ID":"1"\},\{"ID":"2"')
        for path in ("internal/leaseIds", "leases/leaseIds"):
            self.assertEqual(bulk.post(self.endpoint, path, {})[0], 404)


class WithPermissions(unittest.TestCase):
    def test_no_entry_or_cursor_reveals_a_hidden_key(self):
        with WithUsers(members=1) as cluster:
            put_keys(cluster.endpoints, ["a-secret/1", "b/1", "b/2", "c-secret", "d/a-secret/1", "d/open/1", "d/z-secret", "e-secret/1"])
            cluster.add_user("ana", "read keys:b/ keys:d/open/ keys:e-secret/none")
            cluster.enable()
            token = cluster.issue("ana").read_text().strip()
            for method, body, expected in [("browse", {}, ["b/", "d/"]),
                                           ("browse", {"prefix": "d/"}, ["d/open/"]),
                                           ("browse", {"prefix": "a-secret/"}, []),
                                           ("search", {}, ["b/1", "b/2", "d/open/1"]),
                                           ("search", {"text": "secret"}, [])]:
                with self.subTest(method=method, body=body):
                    found = list(pages(cluster.endpoints, f"config/{method}", body, 1, token))
                    self.assertEqual(names(*found), expected)
                    self.assertEqual(len(found), max(len(expected), 1))
                    for page in found:
                        self.assertNotIn(b"secret", base64.b64decode(page["page"]["next"]))
