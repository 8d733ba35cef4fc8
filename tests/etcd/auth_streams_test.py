"""What Holdfast does beyond etcd, through etcd's API: what waits ends with its right, and a login holds at every member of three."""
import contextlib
import queue
import unittest

import grpc
from rpc.protocols.etcd.api import elections_pb2 as elections
from rpc.protocols.etcd.api import keys_pb2 as keys
from rpc.protocols.etcd.api import leases_pb2 as leases
from rpc.protocols.etcd.api import locks_pb2 as locks
from rpc.protocols.etcd.api import watch_pb2 as watches

from cluster import BIN, eventually
from gateway import PATIENCE_SECONDS
from servers import three_members
from users import DENIED, INVALID_TOKEN, NO_USER, Users, prefix


def serialized(message):
    return message.SerializeToString()


class Streams(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(three_members(BIN, "holdfast"))
        cls.channels = [cls.enterClassContext(grpc.insecure_channel(address)) for address in cluster.clients]
        cls.users = cls.enterClassContext(contextlib.closing(Users(cluster.clients)))
        cls.users.enable()

    def setUp(self):
        """Each test has a user, who reads and writes `self.own` and reads shared/."""
        self.user = self.id().rpartition(".")[2]
        self.own = f"{self.user}/"
        self.users.add(self.user, READWRITE=self.own, READ="shared/")
        self.users.log_in(self.user)

    def login(self):
        return {"metadata": [("token", self.users.tokens[self.user])], "timeout": PATIENCE_SECONDS}

    def revoke_right(self):
        self.users.ok("root", "auth/role/revoke", role=self.user, **prefix(self.own))

    def stream(self, channel, path, answer):
        """Returns: a function that sends, and the answers."""
        requests = queue.Queue()
        answers = channel.stream_stream(f"/etcdserverpb.{path}", serialized, answer.FromString)(iter(requests.get, None), **self.login())
        self.addCleanup(answers.cancel)
        self.addCleanup(requests.put, None)
        return requests.put, answers

    def assert_refused(self, text, call, *arguments, **more):
        with self.assertRaises(grpc.RpcError) as refused:
            call(*arguments, **more)
        self.assertEqual(refused.exception.details(), text)

    def count(self, name):
        return int(self.users.ok("root", "kv/range", **prefix(name)).get("count", 0))

    # --- Tokens -------------------------------------------------------------------------------------------------------

    def test_a_token_holds_at_once_at_every_member_and_ends_at_every_member(self):
        reads = [channel.unary_unary("/etcdserverpb.KV/Range", serialized) for channel in self.channels]
        for turn in range(6):
            self.users.log_in(self.user)
            reads[turn % 3](keys.RangeRequest(key=b"shared/a", serializable=True), **self.login())
        self.users.end_tokens(self.user)
        for read in reads:
            self.assert_refused(INVALID_TOKEN, read, keys.RangeRequest(key=b"shared/a"), **self.login())

    def test_the_token_may_be_in_authorization(self):
        read = self.channels[0].unary_unary("/etcdserverpb.KV/Range", serialized)
        request, token = keys.RangeRequest(key=b"shared/a"), self.users.tokens[self.user]
        for scheme in ("", "Bearer ", "bearer "):
            read(request, metadata=[("authorization", scheme + token)], timeout=PATIENCE_SECONDS)
        self.assert_refused(NO_USER, read, request, metadata=[("authorization", f"Basic {token}")], timeout=PATIENCE_SECONDS)

    def test_a_hash_of_bcrypt_is_no_password(self):
        for path, name in (("add", "moved"), ("changepw", self.user)):
            self.assertIn("bcrypt", self.users.ask("root", f"auth/user/{path}", name=name, hashedPassword="JDJhJDEwJA==")["error"])

    # --- Watches ------------------------------------------------------------------------------------------------------

    def watch(self, channel, *names):
        send, answers = self.stream(channel, "Watch/Watch", watches.WatchResponse)
        for name in names:
            send(watches.WatchRequest(create_request=watches.WatchCreateRequest(key=name.encode())))
            self.assertFalse(next(answers).canceled)
        return send, answers

    def test_a_watch_ends_with_its_right_and_the_others_of_its_stream_go_on(self):
        streams = [self.watch(channel, f"{self.own}a", "shared/a")[1] for channel in self.channels]
        self.revoke_right()
        for answers in streams:
            ended = next(answers)
            self.assertEqual((ended.watch_id, ended.canceled, ended.cancel_reason), (0, True, DENIED))
        for key in (f"{self.own}a", "shared/a"):
            self.users.ok("root", "kv/put", key=key)
        for answers in streams:
            self.assertEqual([event.kv.key for event in next(answers).events], [b"shared/a"])

    def test_a_watch_outlasts_its_token_but_its_stream_opens_no_other(self):
        send, answers = self.watch(self.channels[0], f"{self.own}a")
        self.users.end_tokens(self.user)
        self.users.ok("root", "kv/put", key=f"{self.own}a")
        self.assertEqual(len(next(answers).events), 1)
        send(watches.WatchRequest(create_request=watches.WatchCreateRequest(key=b"shared/a")))
        self.assertEqual(next(answers).cancel_reason, f"rpc error: code = Unauthenticated desc = {INVALID_TOKEN}")

    # --- Leases, locks and elections ----------------------------------------------------------------------------------

    def test_a_stream_of_renewals_outlasts_its_token_but_not_its_user(self):
        renewal = leases.LeaseKeepAliveRequest(ID=int(self.users.ok(self.user, "lease/grant", TTL=600)["ID"]))
        streams = [self.stream(channel, "Lease/LeaseKeepAlive", leases.LeaseKeepAliveResponse) for channel in self.channels]

        def renew(send, answers):
            send(renewal)
            return next(answers).TTL
        self.assertEqual([renew(*stream) for stream in streams], [600] * 3)
        self.users.end_tokens(self.user)
        self.assertEqual([renew(*stream) for stream in streams], [600] * 3)
        self.users.ok("root", "auth/user/delete", name=self.user)
        for stream in streams:
            self.assert_refused(DENIED, renew, *stream)

    def test_at_the_gateway_the_renewals_of_a_connection_outlast_its_token_but_not_its_user(self):
        lease = self.users.ok(self.user, "lease/grant", TTL=600)["ID"]

        def renew():
            answers = [self.users.ask(self.user, "lease/keepalive", ID=lease) for _ in self.channels]
            return {answer.get("TTL") or answer["error"] for answer in answers}
        with contextlib.closing(Users([f"{one.host}:{one.port}" for one in self.users.connections])) as operator:
            operator.tokens = self.users.tokens
            self.assertEqual(renew(), {"600"})
            operator.end_tokens(self.user)
            self.assertEqual(renew(), {"600"})
            operator.ok("root", "auth/user/delete", name=self.user)
            self.assertEqual(renew(), {DENIED})

    def queue_up(self, path, request):
        """One call holds it. Returns: one that waits at each member."""
        name = f"{self.own}queue"
        calls = [channel.unary_unary(path, serialized) for channel in self.channels]
        held = [int(self.users.ok(self.user, "lease/grant", TTL=600)["ID"]) for _ in range(3)]
        calls[0](request(name=name.encode(), lease=held.pop()), **self.login())
        waiting = [call.future(request(name=name.encode(), lease=lease), **self.login()) for call, lease in zip(calls, [*held, 0])]
        eventually(lambda: self.count(self.own) == 4, "all are in the queue")
        return waiting

    def waiters_leave_with_their_right(self, path, request):
        waiting = self.queue_up(path, request)
        self.revoke_right()
        for call in waiting:
            self.assert_refused(DENIED, call.result)
        eventually(lambda: self.count(self.own) == 1, "only the holder's key is left")

    def test_a_waiting_lock_ends_with_its_right(self):
        self.waiters_leave_with_their_right("/v3lockpb.Lock/Lock", locks.LockRequest)

    def test_a_waiting_campaign_ends_with_its_right(self):
        self.waiters_leave_with_their_right("/v3electionpb.Election/Campaign", elections.CampaignRequest)

    def test_a_waiting_lock_ends_with_the_right_to_write(self):
        waiting = self.queue_up("/v3lockpb.Lock/Lock", locks.LockRequest)
        self.users.ok("root", "auth/role/grant", name=self.user, perm={"permType": "READ", **prefix(self.own)})
        for call in waiting:
            self.assert_refused(DENIED, call.result)
        eventually(lambda: self.count(self.own) == 1, "only the holder's key is left")

    def test_a_waiting_lock_outlasts_its_token(self):
        waiting = self.queue_up("/v3lockpb.Lock/Lock", locks.LockRequest)
        self.users.end_tokens(self.user)
        for turn in range(1, 4):
            holder = self.users.ok("root", "kv/range", sort_target="CREATE", **prefix(self.own))["kvs"][0]
            self.users.ok("root", "lease/revoke", ID=holder["lease"])
            eventually(lambda: sum(call.done() for call in waiting) == turn, "the next one holds it")
        self.assertEqual([call.exception() for call in waiting], [None] * 3)

    def test_an_observer_ends_with_its_right(self):
        name = f"{self.own}vote".encode()
        self.channels[0].unary_unary("/v3electionpb.Election/Campaign", serialized)(elections.CampaignRequest(name=name), **self.login())
        leaders = self.channels[1].unary_stream("/v3electionpb.Election/Observe", serialized)(elections.LeaderRequest(name=name), **self.login())
        next(leaders)
        self.revoke_right()
        self.assert_refused(DENIED, next, leaders)


if __name__ == "__main__":
    unittest.main()
