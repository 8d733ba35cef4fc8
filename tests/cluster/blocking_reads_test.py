"""Blocking reads through /v1/, and the outcome of waiting calls when their member stops."""
import concurrent.futures
import signal
import unittest

import background
import bulk
from cluster import FIXED_LEADER, PATIENCE, STABLE_LEADER, Cluster, eventually
from restore_test import Restored, Source

load_tests = background.load_tests

POOL = concurrent.futures.ThreadPoolExecutor(8)


def prefix(text):
    return {"get": {"range": {"begin": text, "end": text[:-1] + chr(ord(text[-1]) + 1)}}}


def key(name):
    return {"get": {"range": {"begin": name, "end": name + "\0"}}}


class Client(unittest.TestCase):
    endpoint = None

    def post(self, method, **body):
        status, response = bulk.post(self.endpoint, method, body)
        self.assertEqual(status, 200, response)
        return response

    def put(self, name):
        return self.post("config/put", put={"key": name, "value": "1"})["revision"]

    def delete(self, name):
        return self.post("config/delete", delete=key(name)["get"])["revision"]

    def changed(self, method, body):
        return self.post(method, **body)["changedRevision"]

    def park(self, method, body, after=None):
        """Starts a blocking read, and checks that it waits."""
        wait = {"after": after or self.changed(method, body), "maxMs": 40_000}
        link = bulk.send(self.endpoint, method, body | {"call": {"wait": wait, "timeoutMs": 4000}})
        poll = POOL.submit(bulk.receive, link)
        self.post("cluster/revision")  # The member has received the earlier request when it responds to this request.
        self.still_waits(poll)
        return poll

    def still_waits(self, poll):
        self.assertFalse(concurrent.futures.wait([poll], 0.3).done, poll)

    def wakes(self, poll, revision):
        status, response = poll.result(PATIENCE)
        self.assertEqual((status, response.get("changedRevision")), (200, revision), response)
        return response


class OnAFollower(Client):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(options=FIXED_LEADER))
        leader = cls.cluster.leader()
        cls.endpoint = cls.cluster.endpoint(next(name for name in ("n1", "n2") if name != leader))

    def test_a_key_wakes_for_its_creation_change_and_deletion_only(self):
        for change in (self.put, self.put, self.delete):
            poll = self.park("config/get", key("one/a"))
            self.put("one/ab")
            self.delete("one/ab")
            self.still_waits(poll)
            self.wakes(poll, change("one/a"))

    def test_changed_revision_of_a_range_ignores_other_keys_and_counts_deletions(self):
        self.put("range/ab1")
        second = self.put("range/ab2")
        sibling = self.put("range/b")
        newest = self.put("elsewhere")
        self.assertEqual(self.changed("config/get", prefix("range/ab")), second)
        response = self.post("config/get", **prefix("range/"))
        self.assertEqual((response["changedRevision"], response["revision"]), (sibling, newest))
        deleted = self.delete("range/ab1")
        for text in ("range/ab", "range/", "ran"):
            self.assertEqual(self.changed("config/get", prefix(text)), deleted)

    def test_a_change_between_two_polls_is_returned_immediately(self):
        before = self.put("gap/a")
        deleted = self.delete("gap/a")
        for body in (key("gap/a"), prefix("gap/")):
            poll = POOL.submit(bulk.post, self.endpoint, "config/get", body | {"call": {"wait": {"after": before}}})
            self.assertEqual(self.wakes(poll, deleted)["entries"], [])

    @background.case
    def test_the_limit_returns_the_unchanged_result_and_is_independent_of_the_timeout(self):
        revision = self.put("quiet")
        long, short = (POOL.submit(bulk.receive, bulk.send(self.endpoint, "config/get", key("quiet") | {
            "call": {"timeoutMs": 3500, "wait": {"after": revision, "maxMs": limit}}})) for limit in (40_000, 4000))
        self.still_waits(short)
        self.wakes(short, revision)
        self.still_waits(long)
        self.wakes(long, self.put("quiet"))

    def test_browse_and_search_wait_for_keys_below_their_prefix(self):
        polls = [self.park("config/browse", {"prefix": "tree/"}), self.park("config/search", {"prefix": "tree/", "text": "b"})]
        revision = self.put("tree/a/b")
        self.assertEqual([self.wakes(poll, revision)["entries"][0]["key"] for poll in polls], ["tree/a/", "tree/a/b"])

    def test_a_service_has_a_revision_of_its_own(self):
        def register(service):
            instance = {"id": "1", "address": "h", "port": 1}
            return self.post("registry/register", service=service, instance=instance, withoutLease=True)["revision"]

        web, everything = self.park("registry/resolve", {"service": "web"}), self.park("registry/services", {})
        self.wakes(everything, register("db"))
        self.still_waits(web)
        revision = register("web")
        self.wakes(web, revision)
        web = self.park("registry/resolve", {"service": "web"}, revision)
        self.wakes(web, self.post("registry/deregister", service="web", id="1")["revision"])

    def test_a_read_of_holders_ignores_the_queue(self):
        first, second = (self.post("leases/grant", ttlMs=60_000)["lease"] for _ in range(2))
        token = self.post("locks/acquire", acquire={"lock": "job", "lease": first})["token"]
        eventually(lambda: self.post("locks/check", lock="job", token=token)["holds"], "the follower has the grant")
        queue = self.park("locks/show", {"lock": "job"})
        holders = self.park("locks/inspect", {"lock": "job", "holdersOnly": True})
        POOL.submit(self.post, "locks/acquire", acquire={"lock": "job", "lease": second, "queue": True})
        self.assertEqual(len(queue.result(PATIENCE)[1]["locks"][0]["queue"]), 1)
        self.still_waits(holders)
        revision = self.post("locks/release", lock="job", token=token)["revision"]
        self.assertEqual(self.wakes(holders, revision)["locks"][0]["holders"][0]["lease"], second)

    def test_a_revision_from_another_history_returns_immediately(self):
        revision = self.put("wiped")
        for serializable in (False, True):
            body = {"get": key("wiped")["get"] | {"serializable": serializable}, "call": {"wait": {"after": 10**9}}}
            self.wakes(POOL.submit(bulk.post, self.endpoint, "config/get", body), revision)

    def test_requests_that_cannot_wait_are_rejected_immediately(self):
        past = {"get": key("a")["get"] | {"revision": self.put("a")}}
        for method, body in (("config/put", {"put": {"key": "never"}}), ("config/get", past),
                             ("registry/services", {"page": {"cursor": "?"}})):
            status, response = bulk.post(self.endpoint, method, body | {"call": {"wait": {"after": 1}}})
            self.assertEqual((status, response["error"]["code"]), (400, "invalid_argument"), method)
        self.assertEqual(self.post("config/get", **key("never"))["entries"], [])


class Failures(Client):
    @background.case
    def test_a_member_without_a_leader_ends_the_wait(self):
        with Cluster() as cluster:
            self.endpoint = cluster.endpoint("n1")
            poll = self.park("config/get", key("a"), self.put("a"))
            cluster.kill("n2")
            cluster.kill("n3")
            status, response = poll.result(PATIENCE)
            self.assertEqual((status, response["error"]["code"]), (503, "unavailable"))

            # A stale read works without a leader, but never returns a result older than the client's.
            stale = {"get": key("a")["get"] | {"serializable": True}}
            seen = self.changed("config/get", stale)
            for after, expected in ((seen, 200), (seen + 1, 503)):
                call = {"timeoutMs": 300, "wait": {"after": after, "maxMs": 100}}
                self.assertEqual(bulk.post(self.endpoint, "config/get", stale | {"call": call})[0], expected)

    def test_a_stopping_member_ends_a_read_as_stopping_and_a_queued_acquire_as_unknown(self):
        for stops_leader in (True, False):
            with self.subTest(stops_leader=stops_leader), Cluster(options=STABLE_LEADER) as cluster:
                leader = cluster.leader()
                follower = next(name for name in ("n1", "n2") if name != leader)
                stopped, other = (leader, follower) if stops_leader else (follower, leader)
                self.endpoint = cluster.endpoint(stopped)
                first, second = (self.post("leases/grant", ttlMs=60_000)["lease"] for _ in range(2))
                self.post("locks/acquire", acquire={"lock": "job", "lease": first})
                request = {"acquire": {"lock": "job", "lease": second, "queue": True}}
                waiter = POOL.submit(bulk.post, self.endpoint, "locks/acquire", request)
                eventually(lambda: self.post("locks/show", lock="job")["locks"][0]["queue"], "the claim is queued")
                poll = self.park("config/get", key("a"), self.put("a"))
                cluster.kill(stopped, signal.SIGTERM)
                self.assertEqual(poll.result(PATIENCE)[1]["error"]["code"], "stopping")
                status, response = waiter.result(PATIENCE)
                self.assertEqual((status, response["error"]["code"]), (504, "unknown"))
                self.endpoint = cluster.endpoint(other)
                self.assertEqual(self.post("locks/show", lock="job")["locks"][0]["queue"][0]["lease"], second)

    def test_a_restore_counts_as_a_change(self):
        with Source(1) as source:
            self.endpoint = source.endpoints
            saved = self.put("app/a")
            source.save()
            self.put("app/a")
            self.put("app/b")
            reads = [(body, self.changed("config/get", body)) for body in (key("app/a"), key("app/b"), prefix("app/"))]
            with Restored(source.backup) as restored:
                self.endpoint = restored.endpoints
                for body, after in reads:
                    response = POOL.submit(self.post, "config/get", call={"wait": {"after": after}}, **body).result(PATIENCE)
                    self.assertLessEqual({entry["modRevision"] for entry in response["entries"]}, {saved})
                    self.assertNotEqual(response["changedRevision"], after)
                poll = self.park("config/get", key("app/a"))
                self.wakes(poll, self.put("app/a"))
