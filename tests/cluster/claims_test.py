"""locks/enqueue, and the watch of claims in streams/watch."""
import itertools
import json
import signal

import bulk
from cluster import FIXED_LEADER, STABLE_LEADER, Cluster, eventually
from streams_test import Client, keys
from with_users import WithUsers, bearer, request

GROUPS = itertools.count(2 ** 31 - 100)


def outcomes(event):
    """Returns the token or the error code for each lock."""
    return {claim["lock"]: claim["error"]["code"] if "error" in claim else claim["token"] for claim in event["claims"]}


class Claims(Client):
    def setUp(self):
        self.group = next(GROUPS)
        self.attempt = str(self.group << 32 | 1)

    def connect(self, cluster, member):
        """Uses the member, and waits until the cluster has raised its feature level."""
        self.endpoint = cluster.endpoint(member)
        eventually(lambda: self.error("probe", 2 ** 40) == "lease_not_found", "locks/enqueue is enabled")

    def claim(self, lock, lease, **more):
        return {"lock": lock, "lease": lease, "attempt": self.attempt, "queue": True, **more}

    def enqueue(self, lock, lease=None, **more):
        return self.post("locks/enqueue", acquire=self.claim(lock, lease or self.lease(), **more))

    def error(self, lock, lease, **more):
        return bulk.post(self.endpoint, "locks/enqueue", {"acquire": self.claim(lock, lease, **more)})[1]["error"]["code"]

    def watch_claims(self, *others, **more):
        """Returns the stream and the first event of its snapshot."""
        stream = self.watch(*others, {"id": "c", "claims": {"group": self.group}}, **more)
        snapshot = stream.until("claims")
        self.assertTrue(snapshot["snapshot"])
        return stream, snapshot

    def catch_up(self):
        revision = self.put("marker")
        self.watch(keys("k", "marker", startRevision=revision)).until("keys")


class OnAFollower(Claims):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(options=FIXED_LEADER))

    def setUp(self):
        super().setUp()
        self.connect(self.cluster, "n2" if self.cluster.leader() == "n1" else "n1")

    def test_a_queued_claim_returns_immediately_and_its_grant_is_reported(self):
        token, lease = self.enqueue("handover")["token"], self.lease()
        self.assertEqual(self.error("handover", lease, queue=False), "lock_held")
        stream, snapshot = self.watch_claims()
        queued = self.enqueue("handover", lease)
        self.assertEqual(queued["token"], 0)
        self.assertLess(snapshot["revision"], queued["revision"])
        self.assertEqual(self.enqueue("handover", lease), queued)

        revision = self.post("locks/release", lock="handover", token=token)["revision"]
        self.assertEqual(stream.until("claims"), {
            "id": "c", "revision": revision, "snapshot": False, "more": False,
            "claims": [{"lock": "handover", "lease": lease, "attempt": self.attempt, "token": token + 1}]})
        self.assertEqual(self.enqueue("handover", lease)["token"], token + 1)

    def test_a_claim_that_fails_is_reported_with_its_error(self):
        token, lease = self.hold("fails"), self.lease()
        stream, _ = self.watch_claims()
        self.enqueue("fails", waitMs=1)
        self.assertEqual(outcomes(stream.until("claims")), {"fails": "wait_timed_out"})
        self.enqueue("fails", lease, also=["other"])
        self.post("locks/cancel", lock="fails", lease=lease, attempt=self.attempt)
        self.assertEqual(outcomes(stream.until("claims")), {"fails": "cancelled", "other": "cancelled"})
        self.enqueue("fails", lease)
        self.post("leases/revoke", lease=lease)
        self.assertEqual(outcomes(stream.until("claims")), {"fails": "lease_not_found"})
        self.enqueue("fails", once="monday", attempt=1)
        self.enqueue("fails", once="monday")
        self.post("locks/release", lock="fails", token=token)
        self.assertEqual(outcomes(stream.until("claims")), {"fails": "lock_held"})

    def test_a_large_snapshot_has_several_events_with_one_revision(self):
        names, lease = [f"{number:0500}" for number in range(480)], self.lease()
        for first in range(0, len(names), 16):
            self.enqueue(names[first], lease, also=names[first + 1:first + 16])
        self.catch_up()
        stream, snapshot = self.watch_claims()
        self.post("leases/revoke", lease=lease)
        events = [snapshot]
        while events[-1]["more"]:
            events.append(stream.until("claims"))
        self.assertGreater(len(events), 1)
        self.assertEqual({(event["snapshot"], event["revision"]) for event in events}, {(True, snapshot["revision"])})
        self.assertEqual([name for event in events for name in outcomes(event)], names)

    def test_a_grant_passes_the_watches_that_replay_history(self):
        token = self.hold("replay")
        self.enqueue("replay")
        revision = self.put("large", "v" * 200_000)
        stream, _ = self.watch_claims(*(keys(str(number), "large", startRevision=revision) for number in range(999)))
        self.post("locks/release", lock="replay", token=token)
        self.catch_up()
        names = (name for name, _ in iter(stream.next, (None, None)) if name != "watching")
        self.assertIn("claims", itertools.islice(names, 500))  # The socket buffers hold far fewer events.

    def test_invalid_watches_are_rejected(self):
        self.assertEqual(self.watch({"id": "c", "claims": {}}).until("ended")["error"]["code"], "invalid_argument")
        watches = [{"id": name, "claims": {"group": 1}} for name in "abcde"]
        self.assertEqual(bulk.post(self.endpoint, "streams/watch", {"watches": watches})[1]["error"]["code"], "limit_exceeded")


class Failures(Claims):
    def test_a_lagging_member_reports_an_old_grant_with_its_old_revision(self):
        cluster = self.enterContext(Cluster(options=FIXED_LEADER))
        leader = cluster.leader()
        lagging = "n2" if leader == "n1" else "n1"
        self.connect(cluster, lagging)
        token, lease = self.hold("lock"), self.lease()
        stream, _ = self.watch_claims()
        cluster.servers[lagging].send_signal(signal.SIGSTOP)

        self.connect(cluster, leader)
        self.enqueue("lock", lease)
        self.post("locks/release", lock="lock", token=token)
        self.post("locks/cancel", lock="lock", lease=lease, attempt=self.attempt)
        other = self.hold("lock")
        queued = self.enqueue("lock", lease)["revision"]
        self.post("locks/release", lock="lock", token=other)

        cluster.servers[lagging].send_signal(signal.SIGCONT)
        events = [stream.until("claims") for _ in range(2)]
        self.assertEqual([(outcomes(event)["lock"], event["revision"] >= queued) for event in events],
                         [(token + 1, False), (other + 1, True)])

    def test_a_claim_outlasts_its_leader_and_the_watch_resumes_on_any_member(self):
        cluster = self.enterContext(Cluster(options=STABLE_LEADER))
        leader = cluster.leader()
        self.connect(cluster, leader)
        holder = self.lease()
        token = self.enqueue("lock", holder)["token"]
        self.enqueue("lock")
        self.connect(cluster, "n2" if leader == "n1" else "n1")
        stream, _ = self.watch_claims()

        cluster.kill(leader)
        cancel = {"lock": "lock", "lease": holder, "attempt": self.attempt}
        eventually(lambda: bulk.post(self.endpoint, "locks/cancel", cancel)[0] == 200, "a new leader releases the lock")
        self.assertEqual(outcomes(stream.until("claims")), {"lock": token + 1})
        cluster.start(leader)
        cluster.await_ready(leader)
        self.connect(cluster, leader)
        self.catch_up()
        self.assertEqual(outcomes(self.watch_claims()[1]), {"lock": token + 1})


class Permissions(Claims):
    authorization = None

    def post(self, method, **body):
        with request(self.endpoint, "/v1/" + method, body, self.authorization) as response:
            self.assertEqual(response.status, 200)
            return json.load(response)

    def test_a_user_sees_its_own_claims_and_the_claims_on_locks_that_it_may_read(self):
        cluster = self.enterContext(WithUsers(1))
        self.connect(cluster, "n1")
        tokens = {lock: self.hold(lock) for lock in ("a/granted", "a/revoked", "a/denied")}
        users = {"owner": "write locks:a/", "reader": "read locks:a/g", "stranger": "write locks:a/"}
        for user, right in users.items():
            cluster.add_user(user, right)
        cluster.enable()
        logins = {user: bearer(cluster.issue(user)) for user in users}
        self.authorization = logins["owner"]
        leases = {lock: self.lease() for lock in (*tokens, "a/held")}
        states = {lock: self.enqueue(lock, lease)["token"] for lock, lease in leases.items()}

        (owner, reader, stranger), snapshots = zip(*(self.watch_claims(authorization=login) for login in logins.values()))
        self.assertEqual([outcomes(snapshot) for snapshot in snapshots], [states, {"a/granted": 0}, {}])
        self.post("leases/revoke", lease=leases["a/revoked"])
        self.assertEqual(outcomes(owner.expect("claims")), {"a/revoked": "lease_not_found"})
        self.post("locks/release", lock="a/granted", token=tokens["a/granted"])
        for stream in (owner, reader):
            self.assertEqual(outcomes(stream.expect("claims")), {"a/granted": states["a/held"] + 1})
        cluster.ok("role", "revoke", "owner", "write", "locks:a/")
        self.assertEqual(outcomes(owner.expect("claims")), {"a/denied": "permission_denied"})
        cluster.ok("user", "remove", "stranger")
        self.assertEqual(stranger.expect("ended")["error"]["code"], "permission_denied")
