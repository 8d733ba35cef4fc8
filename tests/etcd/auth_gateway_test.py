"""With users, the JSON gateway answers as etcd's: the same fields, refusals, codes and revisions. Holdfast is a cluster of three, and each call
goes to another member. Where it refuses on purpose what Debian's etcd allows, that is asserted.

SEED in the environment draws other calls.
"""
import contextlib
import os
import random
import unittest

from cluster import BIN
from gateway import encoded
from servers import AGAINST, one_member, three_members
from users import DENIED, INVALID_TOKEN, NO_USER, Users, password_of, prefix

DRAWN_CALLS = int(os.environ.get("CALLS", "600"))
KEYS = ["a", "b", "b/1", "c", "d", "e"]
NAMES = ["ana", "ben", "cy"]
ROLES = ["first", "second", "third"]


def neutral(answer):
    """Without what differs between any two clusters. Later versions of etcd answer 400 for 412; clients go by `code`."""
    if isinstance(answer, list):
        return [neutral(one) for one in answer]
    if not isinstance(answer, dict):
        return answer
    if answer.get("status") == 412:
        return answer | {"status": 400}
    return {name: neutral(value) for name, value in answer.items() if name not in ("cluster_id", "member_id", "raft_term", "token")}


def put(key, **more):
    return {"request_put": {"key": key, "value": "1", **more}}


def get(key):
    return {"request_range": {"key": key}}


def nested(*steps):
    return {"request_txn": {"success": list(steps)}}


class BothSides(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        clusters = [one_member(BIN, "etcd"), (three_members if AGAINST == "holdfast" else one_member)(BIN)]
        cls.sides = [cls.enterClassContext(contextlib.closing(Users(cls.enterClassContext(cluster).clients))) for cluster in clusters]
        for side in cls.sides:
            side.enable()

    def same(self, user, path, /, **fields):
        """Returns: the answer."""
        expected, answer = (neutral(side.ask(user, path, **fields)) for side in self.sides)
        if path.startswith(("auth/", "lease/")) and "header" in answer and "header" in expected:
            # Their header has the revision of the member that was asked, and one of three may lag.
            self.assertLessEqual(int(answer.pop("header")["revision"]), int(expected.pop("header")["revision"]))
        self.assertEqual(answer, expected, f"{user}: {path} {fields}")
        return answer

    def allowed(self, user, path, /, **fields):
        self.assertNotIn("error", self.same(user, path, **fields))

    def refused(self, user, path, /, why=DENIED, **fields):
        self.assertEqual(self.same(user, path, **fields).get("error"), why)


class Calls(BothSides):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for side in cls.sides:
            side.add("ana", READWRITE="shop/", READ="shared/", WRITE="inbox/")
            side.add("ben", READWRITE="shop/")
            side.log_in("ana")
            side.log_in("ben")

    def stricter(self, user, path, /, why=DENIED, **fields):
        """etcd allows it, and Holdfast does not. It must not take a revision."""
        self.sides[0].ok(user, path, **fields)
        if AGAINST == "holdfast":
            self.assertEqual(self.sides[1].ask(user, path, **fields).get("error"), why, f"{user}: {path} {fields}")

    def test_the_token_is_in_authorization(self):
        self.allowed("ana", "kv/range", key="shop/a")
        self.refused("", "kv/range", NO_USER, key="shop/a")
        self.refused("", "kv/put", NO_USER, key="shop/a")
        for side in self.sides:
            side.tokens["forger"] = "abcdefghijklmnop.1"
        self.refused("forger", "kv/range", INVALID_TOKEN, key="shop/a")
        self.refused("forger", "kv/put", INVALID_TOKEN, key="shop/a")
        self.same("", "auth/authenticate", name="ana", password="wrong")
        self.same("", "auth/authenticate", name="", password="")

    @unittest.skipIf(AGAINST == "etcd", "it does from 3.6 on")
    def test_bearer_may_stand_before_the_token(self):
        for scheme in ("Bearer ", "bearer "):
            self.sides[1].ok("ana", "kv/range", scheme=scheme, key="shop/a")
            self.assertEqual(self.sides[1].ask("ana", "kv/range", scheme=scheme, key="other").get("error"), DENIED)

    def test_tokens_end_with_the_password_and_with_the_user(self):
        for side in self.sides:
            side.add("cy", READ="shop/")
        for path in ("auth/user/changepw", "auth/user/delete"):
            self.allowed("", "auth/authenticate", name="cy", password=password_of("cy"))
            self.allowed("cy", "kv/range", key="shop/a")
            self.allowed("root", path, name="cy", password=password_of("cy"))
            self.refused("cy", "kv/range", INVALID_TOKEN, key="shop/a")
        self.allowed("root", "auth/user/add", name="cy", password=password_of("cy"))
        self.refused("cy", "kv/range", INVALID_TOKEN, key="shop/a")

    def test_nobody_has_an_empty_name(self):
        for path in ("user/add", "user/get", "user/delete", "user/changepw", "role/add", "role/get", "role/delete"):
            self.assertIn("error", self.same("root", f"auth/{path}"))
        for user, role in (("ana", ""), ("", "ana")):
            self.assertIn("error", self.same("root", "auth/user/grant", user=user, role=role))
            self.assertIn("error", self.same("root", "auth/user/revoke", name=user, role=role))
        self.assertIn("error", self.same("root", "auth/role/grant", perm={"key": "a"}))
        self.assertIn("error", self.same("root", "auth/role/revoke", key="a"))

    def test_a_permission_is_for_some_key(self):
        self.allowed("root", "auth/role/add", name="void")
        for keys in ({"key": "b", "range_end": "a"}, {"key": "a", "range_end": "a"}, {}):
            self.refused("root", "auth/role/revoke", "etcdserver: permission is not granted to the role", role="void", **keys)
            self.stricter("root", "auth/role/grant", "etcdserver: invalid auth management", name="void", perm=keys)
        self.allowed("root", "auth/role/delete", role="void")

    def test_a_transaction_needs_the_rights_of_both_branches(self):
        self.allowed("ana", "kv/txn", compare=[{"key": "shared/a"}], success=[put("inbox/a"), get("shared/a")],
                     failure=[nested(put("shop/a", prev_kv=True), get("shared/a"))])
        self.refused("ana", "kv/txn", success=[put("shop/a")], failure=[put("shared/a")])
        self.refused("ana", "kv/txn", success=[get("shop/a")], failure=[get("inbox/a")])
        self.refused("ana", "kv/txn", compare=[prefix("shared")])
        self.refused("ana", "kv/txn", success=[{"request_delete_range": {"key": "inbox/a", "prev_kv": True}}])
        # etcd 3.4.23 looks neither into nested transactions, nor at what a put in a transaction reads or attaches to.
        self.allowed("root", "lease/grant", ID=10, TTL=600)
        self.allowed("root", "kv/put", key="other", lease=10)
        for step in (nested(get("other")), nested(nested(put("other"))), {"request_txn": {"compare": [{"key": "other"}]}},
                     put("inbox/a", prev_kv=True), put("shop/a", lease=10)):
            self.stricter("ana", "kv/txn", failure=[step])

    def test_a_watch_needs_the_right_to_read(self):
        self.assertNotIn("canceled", self.same("ana", "watch", create_request=prefix("shared/")))
        for user, keys in (("ana", {"key": "inbox/a"}), ("ana", prefix("shop")), ("", {"key": "shop/a"})):
            self.assertIn("canceled", self.same(user, "watch", create_request=keys))
        # Of all keys from one on, etcd 3.4.23 looks at the first only.
        answers = [side.ask("ana", "watch", create_request={"key": "shop/", "range_end": "\0"}) for side in self.sides]
        self.assertEqual(["canceled" in answer for answer in answers], [False, AGAINST == "holdfast"])

    def test_another_user_needs_the_right_to_all_keys_of_a_lease(self):
        self.allowed("ana", "lease/grant", ID=20, TTL=600)
        self.allowed("ana", "kv/put", key="shop/leased", lease=20)
        self.allowed("ben", "kv/put", key="shop/too", lease=20)
        self.allowed("ben", "lease/keepalive", ID=20)
        self.allowed("ana", "kv/put", key="inbox/leased", lease=20)
        self.refused("ben", "kv/put", key="shop/more", lease=20)
        self.refused("ben", "lease/revoke", ID=20)
        # etcd 3.4.23 lets everybody grant and renew leases, and read their keys.
        self.stricter("", "lease/grant", NO_USER, TTL=600)
        self.stricter("ben", "lease/keepalive", ID=20)
        self.stricter("ben", "lease/timetolive", ID=20, keys=True)
        self.stricter("", "lease/keepalive", NO_USER, ID=20)
        self.stricter("", "lease/leases", NO_USER)
        self.allowed("ana", "kv/deleterange", key="inbox/leased")
        self.allowed("ben", "lease/revoke", ID=20)
        self.same("ana", "lease/keepalive", ID=20)

    def test_locks_and_elections_need_the_right_to_their_keys(self):
        self.allowed("ana", "lease/grant", ID=30, TTL=600)
        self.allowed("ana", "lock/lock", name=encoded("shop/door"), lease=30)
        self.allowed("ana", "lock/unlock", key="shop/door/1e")
        self.allowed("ana", "election/campaign", name=encoded("shop/vote"), lease=30, value="ana")
        self.allowed("ben", "election/leader", name=encoded("shop/vote"))
        for path, fields in (("lock/lock", {"name": encoded("shared/door")}), ("lock/lock", {"name": encoded("inbox/door")}),
                             ("lock/unlock", {"key": "shared/door/1e"}), ("election/campaign", {"name": encoded("shared/vote")}),
                             ("election/leader", {"name": encoded("inbox/vote")})):
            # The text is the same; etcd's services on top of keys lose the code.
            self.assertEqual([side.ask("ana", path, lease=30, **fields).get("error") for side in self.sides], [DENIED, DENIED])
        self.allowed("ana", "lease/revoke", ID=30)

    def test_compaction_is_for_root(self):
        self.allowed("root", "kv/put", key="other")
        self.stricter("ana", "kv/compaction", revision=1)


class Drawn(BothSides):
    def keys(self):
        first, second = sorted(self.random.sample(KEYS, 2))
        return self.random.choice([{"key": first}, {"key": second}, prefix(first), {"key": first, "range_end": second},
                                   {"key": first, "range_end": second}, {"key": second, "range_end": "\0"}])

    def step(self):
        """A call on keys: its path, its name in a transaction, its fields."""
        previous = self.random.random() < 0.3
        return self.random.choice([("kv/range", "request_range", self.keys()),
                                   ("kv/put", "request_put", {"key": self.random.choice(KEYS), "value": "1"}),
                                   ("kv/deleterange", "request_delete_range", self.keys() | {"prev_kv": previous})])

    def call_on_keys(self):
        if self.random.random() < 0.7:
            path, _, fields = self.step()
            return path, fields | {"prev_kv": self.random.random() < 0.3}
        (_, then, then_fields), (_, otherwise, otherwise_fields) = self.step(), self.step()
        return "kv/txn", {"compare": [self.keys()], "success": [{then: then_fields}], "failure": [{otherwise: otherwise_fields}]}

    def call_on_rights(self):
        user, role = self.random.choice(NAMES), self.random.choice(ROLES)
        # etcd keeps a role's ranges with the same first key in no order, and may keep one twice; so a role has one for each first key.
        keys = self.keys()
        granted = self.ranges.setdefault((role, keys["key"]), keys)
        permission = {"permType": self.random.choice(["READ", "WRITE", "READWRITE"]), **granted}
        calls = [(4, "role/add", {"name": role}), (1, "role/delete", {"role": role}), (3, "role/get", {"role": role}), (1, "role/list", {}),
                 (8, "role/grant", {"name": role, "perm": permission}), (6, "role/revoke", {"role": role, **self.random.choice([keys, granted])}),
                 (5, "user/grant", {"user": user, "role": role}), (2, "user/revoke", {"name": user, "role": role}),
                 (2, "user/get", {"name": user}), (1, "user/list", {})]
        (_, path, fields), = self.random.choices(calls, [weight for weight, _, _ in calls])
        return f"auth/{path}", fields

    def test_drawn_calls_of_several_users_have_the_same_answers(self):
        self.random = random.Random(int(os.environ.get("SEED", "1")))
        self.ranges = {}
        for user in NAMES:
            self.allowed("root", "auth/user/add", name=user, password=password_of(user))
            self.allowed("", "auth/authenticate", name=user, password=password_of(user))
        outcomes = []
        for _ in range(DRAWN_CALLS):
            user = self.random.choice(NAMES)
            if self.random.random() < 0.3:
                path, fields = self.call_on_rights()
                self.same("root" if self.random.random() < 0.8 else user, path, **fields)
            else:
                path, fields = self.call_on_keys()
                outcomes.append(self.same(user, path, **fields).get("error"))
        self.assertGreater(min(outcomes.count(None), outcomes.count(DENIED)), len(outcomes) // 20)


if __name__ == "__main__":
    unittest.main()
