"""Every list can be read in pages, and the commands work with lists that are larger than one response."""
import base64
import re
import subprocess
import unittest

import bulk
from cluster import FIXED_LEADER, Cluster, eventually
from with_users import WithUsers


def pages(endpoint, method, body, limit=0, token=None):
    request = body | {"page": {"limit": limit}}
    while request:
        status, page = bulk.post(endpoint, method, request, token)
        assert status == 200, page
        yield page
        request = page.get("next")
        assert page["page"]["next"] == (request["page"]["cursor"] if request else "")


def claims(locks):
    """The holders and waiters of a list of locks, without the durations."""
    found = []
    for lock in locks:
        found += [(lock["lock"], "holder", holder["token"]) for holder in lock["holders"]]
        found += [(lock["lock"], waiter["position"], waiter["lease"]) for waiter in lock["queue"]]
    return found


class Pages(unittest.TestCase):
    def test_pages_of_any_size_add_up_to_the_complete_list(self):
        with WithUsers(options=FIXED_LEADER) as cluster:
            leader = cluster.endpoint(cluster.leader())
            follower = next(endpoint for endpoint in map(cluster.endpoint, cluster.names) if endpoint != leader)
            for user in ("zoe", "ana", "max"):
                cluster.add_user(user, "read keys:a")
            cluster.ok("user", "grant", "ana", "max")
            bulk.grant_leases(leader, range(1, 8))
            for service in ("a", "a/b", "web"):
                bulk.register(leader, service, 4, lease=1)
            bulk.post_all(leader, "config/put", ({"put": {"key": f"key\0{number}", "lease": 1}} for number in range(3)))
            bulk.post_all(leader, "locks/acquire", ({"acquire": {"lock": lock, "lease": lease, "mode": "shared"}}
                                                    for lock in ("x", "y", "z") for lease in (1, 2, 3)))
            bulk.enqueue(leader, "y", (4, 5, 6))

            for method, body, items_of, count in [
                    ("registry/services", {}, lambda page: page["services"], 3),
                    ("registry/resolve", {"service": "web"}, lambda page: page["instances"], 4),
                    ("registry/resolve", {"service": "web", "filter": {"zone": "far"}}, lambda page: page["instances"], 3),
                    ("locks/show", {}, lambda page: claims(page["locks"]), 12),
                    ("locks/show", {"lock": "y"}, lambda page: claims(page["locks"]), 6),
                    ("locks/inspect", {"cycles": True}, lambda page: claims(page["locks"]), 12),
                    ("locks/inspect", {"holdersOnly": True}, lambda page: claims(page["locks"]), 9),
                    ("leases/list", {}, lambda page: [lease["lease"] for lease in page["leases"]], 7),
                    ("leases/show", {"lease": 1}, lambda page: page["attached"], 18),
                    ("auth/show", {"subject": "users"}, lambda page: page["users"], 3),
                    ("auth/show", {"subject": "roles"}, lambda page: page["roles"], 3),
                    ("auth/show", {"subject": "user", "name": "ana"}, lambda page: page["roles"], 2)]:
                status, complete = bulk.post(follower, method, body)
                self.assertEqual((status, len(items_of(complete))), (200, count), method)
                self.assertNotIn("page", complete)
                for limit in (0, 1, 2, 5):
                    with self.subTest(method=method, body=body, limit=limit):
                        parts = [items_of(page) for page in pages(follower, method, body, limit)]
                        self.assertEqual(sum(parts, []), items_of(complete))
                        self.assertEqual(max(map(len, parts)), min(limit or count, count))
                status, rejected = bulk.post(follower, method, body | {"page": {"cursor": "no cursor!"}})
                self.assertEqual((status, rejected["error"]["code"]), (400, "invalid_argument"))

    def test_a_page_continues_after_its_first_item_was_removed(self):
        with Cluster(members=1) as cluster:
            bulk.register(cluster.endpoints, "web", 4)
            reading = pages(cluster.endpoints, "registry/resolve", {"service": "web"}, limit=2)
            first = next(reading)["instances"]
            for gone in ("i-000000", "i-000002"):
                cluster.ok("deregister", "web", gone)
            self.assertEqual([one["id"] for one in first + next(reading)["instances"]], ["i-000000", "i-000001", "i-000003"])

    def test_neither_pages_nor_cursors_reveal_what_a_user_may_not_read(self):
        with WithUsers(members=1) as cluster:
            bulk.grant_leases(cluster.endpoints, [1])
            names = ("a-secret", "b-1", "b-2", "c-secret", "d-1", "e-secret")
            for name in names:
                bulk.register(cluster.endpoints, name, 1)
            bulk.post_all(cluster.endpoints, "locks/acquire", ({"acquire": {"lock": name, "lease": 1}} for name in names))
            cluster.add_user("ana", "read services:b- services:d- locks:b- locks:d-")
            cluster.enable()
            token = cluster.issue("ana").read_text().strip()
            for method, field, name in (("registry/services", "services", "name"), ("locks/show", "locks", "lock"),
                                        ("locks/inspect", "locks", "lock")):
                read = list(pages(cluster.endpoints, method, {}, limit=1, token=token))
                self.assertEqual([one[name] for page in read for one in page[field]], ["b-1", "b-2", "d-1"])
                self.assertFalse([page for page in read if b"secret" in base64.b64decode(page["page"]["next"])])


class LargeLists(unittest.TestCase):
    def assert_rejected_without_pages(self, cluster, method, body):
        status, response = bulk.post(cluster.endpoints, method, body)
        self.assertEqual((status, response["error"]["code"]), (413, "limit_exceeded"))
        self.assertIn("in pages", response["error"]["message"])

    def test_a_service_with_more_instances_than_fit_one_response(self):
        with Cluster(members=1) as cluster:
            bulk.register(cluster.endpoints, "web", 3000, pairs=16)
            self.assert_rejected_without_pages(cluster, "registry/resolve", {"service": "web"})
            ids = [one["id"] for one in cluster.ok("resolve", "web", "--near", "near")["instances"]]
            self.assertEqual(ids, [f"i-{number:06}" for number in (2999, *range(2999))])
            self.assertEqual([one["id"] for one in cluster.ok("resolve", "web", "--id", "i-001234")["instances"]], ["i-001234"])
            self.assertEqual(cluster.run("resolve", "web", "--id", "", "--one").status, 2)
            _, found = bulk.post(cluster.endpoints, "registry/resolve", {"service": "web", "filter": {"id": "i-00123"}})
            self.assertEqual(found["instances"], [])

            cluster.spawn("check", "web", "--every", "200ms")
            cluster.ok("register", "web", "--id", "z-checked", "--address", cluster.endpoints, "--no-lease", "--check", "tcp")
            eventually(lambda: cluster.ok("resolve", "web", "--id", "z-checked")["instances"][0]["health"] == "passing", "it is checked")

    def test_registering_reads_only_its_own_instance(self):
        with Cluster(members=1) as cluster:
            bulk.register(cluster.endpoints, "web", 3000, pairs=16)
            register = cluster.spawn("register", "web", "--id", "i-002000", "--address", "127.0.0.1:81")
            register.json()
            eventually(lambda: "127.0.0.1:2001" in register.errors(), "the replaced instance is named")
            self.assertLess(bytes_received(register.pid), 100_000)

    def test_more_leases_locks_and_attachments_than_fit_one_response(self):
        with Cluster(members=1) as cluster:
            bulk.grant_leases(cluster.endpoints, range(1, 52_001))
            self.assert_rejected_without_pages(cluster, "leases/list", {})
            self.assertEqual(len({one["lease"] for one in cluster.ok("lease", "list")["leases"]}), 52_000)

            names = [f"jobs/{number:060}" for number in range(15_000)]
            bulk.post_all(cluster.endpoints, "locks/acquire", ({"acquire": {"lock": name, "lease": 1}} for name in names))
            self.assert_rejected_without_pages(cluster, "locks/show", {})
            self.assertEqual([one["lock"] for one in cluster.ok("locks")["locks"]], names)
            self.assertEqual(cluster.ok("lease", "show", "1")["attached"], [f"lock:{name}" for name in names])
            self.assertTrue(bulk.post(cluster.endpoints, "leases/show", {"lease": 1})[1]["more"])

            watch = cluster.spawn("locks", "--watch")
            self.assertEqual(len(watch.json()["locks"]), 15_000)
            cluster.ok("unlock", names[-1], "--now")
            self.assertEqual(len(watch.json()["locks"]), 14_999)

    def test_a_queue_longer_than_one_response(self):
        with Cluster(members=1) as cluster:
            bulk.grant_leases(cluster.endpoints, range(1, 3502))
            bulk.post_all(cluster.endpoints, "locks/acquire", [{"acquire": {"lock": "busy", "lease": 1, "owner": "the holder"}}])
            bulk.enqueue(cluster.endpoints, "busy", range(2, 3502), owner="w" * 1000)
            self.assert_rejected_without_pages(cluster, "locks/show", {"lock": "busy"})
            [lock] = cluster.ok("locks", "busy")["locks"]
            self.assertEqual([waiter["position"] for waiter in lock["queue"]], list(range(1, 3501)))
            self.assertEqual(len({waiter["lease"] for waiter in lock["queue"]}), 3500)
            self.assertIn(b"the holder", cluster.run("lock", "busy", "--wait", "100ms", "--", "true").err)


def bytes_received(pid):
    """The bytes that the open TCP connections of a process have received."""
    lines = subprocess.run(["ss", "--tcp", "--info", "--processes", "--oneline"], capture_output=True, text=True, check=True).stdout
    counts = [int(count) for line in lines.splitlines() if f"pid={pid}," in line for count in re.findall(r"bytes_received:(\d+)", line)]
    assert counts, lines
    return sum(counts)


class Usage(unittest.TestCase):
    def test_one_command_names_the_largest_users_of_memory(self):
        with WithUsers(members=1) as cluster:
            bulk.post_all(cluster.endpoints, "config/put", ({"put": {"key": f"app/logs/{n}", "value": "x" * 500}} for n in range(12_000)))
            cluster.ok("put", "app/color", "blue")
            bulk.register(cluster.endpoints, "web", 30)
            bulk.register(cluster.endpoints, "db", 2)
            bulk.grant_leases(cluster.endpoints, [1])
            bulk.post_all(cluster.endpoints, "locks/acquire", ({"acquire": {"lock": f"job-{n}", "lease": 1}} for n in range(20)))
            cluster.add_user("ana", "read keys:")
            cluster.enable()
            token = cluster.issue("ana")
            for _ in range(5):
                cluster.ok_as(token, "lease", "grant", "1h")

            usage = cluster.ok("usage")
            largest = {kind: [(one["name"], one["prefix"], one["count"]) for one in usage[kind]["largest"]] for kind in usage}
            self.assertEqual(largest["keys"][:2], [("app/", True, 12_001), ("app/logs/", True, 12_000)])
            self.assertEqual(largest["services"], [("web", False, 30), ("db", False, 2)])
            self.assertEqual(largest["locks"][0], ("job-", True, 20))
            self.assertEqual(largest["leases"][0], ("ana", False, 5))
            self.assertGreater(usage["keys"]["bytes"], 12_000 * 500)
            self.assertEqual(cluster.ok("usage", "app/c")["keys"]["count"], 1)
            self.assertEqual(cluster.ok("usage", "app/logs/*")["keys"]["count"], 12_000)
            self.assertEqual(len(cluster.ok("usage", "--limit", "3")["keys"]["largest"]), 3)
            self.assertRegex(cluster.run("usage", text=True).out.decode(), r"(?m)^[\d.]+ MiB +12000 +app/logs/\*$")
            self.assertIn("administer cluster", cluster.refusal(token, "usage"))


if __name__ == "__main__":
    unittest.main()
