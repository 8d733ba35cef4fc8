"""Operations drawn from a seed, in the form that both sides take.

An operation is an object for JSON: {"op": "get", "key": "a/", "prefix": true, "limit": 2}. Keys and values are bytes, written
as Latin-1 text. A revision is a number, or {"ago": N}, N revisions before the newest one when the operation runs: so operations
can be left out of a sequence, and what follows still means the same. README.md has the list.
"""
import random
from typing import Any, Iterator

Operation = dict[str, Any]

# At most 12 with those that Comparison.settle() writes: etcd sorts longer lists without keeping the order of equal ones.
KEYS = ["a", "a/1", "a/2", "a/2/x", "b", "b\0", "b\xff", "\xff", "\xff\xff"]
PREFIXES = ["", "a", "a/", "b", "\xff", "nothing"]
VALUES = ["", "1", "2", "10", "\0\xff", "some longer value"]
LEASES = [1, 2, 0x7fffffffffffffff]
MOST_STEPS = 128
LARGEST_TTL_SECONDS = 9_000_000_000
# What Holdfast's library cannot ask for, and etcd refuses.
WRONG: list[Operation] = [
    {"op": "get", "key": ""}, {"op": "delete", "key": ""}, {"op": "put", "key": "", "value": ""},
    {"op": "put", "key": "a", "value": "new", "keep_value": True}, {"op": "put", "key": "a", "value": "", "lease": 1, "keep_lease": True},
]


class Generator:
    """`protocol`: also what etcd's protocol can say and Holdfast's library cannot. `serializable`: with such reads, which only one
    member alone answers like the others."""

    def __init__(self, seed: int, protocol: bool = False, serializable: bool = True) -> None:
        self.random = random.Random(seed)
        self.protocol, self.serializable = protocol, serializable
        self.kinds = {
            self.put: 30, self.get: 24, self.delete: 8, self.conditional: 5, self.transaction: 24, self.grant: 3, self.lease: 5,
            self.watch: 1.2, self.compact: 0.6, self.history: 0.6, self.restart: 0.1, **({self.wrong: 1} if protocol else {}),
        }

    def operations(self, count: int) -> Iterator[Operation]:
        kinds, weights = list(self.kinds), list(self.kinds.values())
        for _ in range(count):
            yield self.random.choices(kinds, weights)[0]()
        yield {"op": "expire", "keys": self.random.sample(KEYS, 3)}
        yield {"op": "large"}

    # --- Parts of operations ------------------------------------------------------------------------------------------

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def ago(self, future: float = 0.02) -> dict[str, int]:
        """A revision: mostly a recent one, sometimes one that may be compacted, seldom one that is not there yet."""
        if self.chance(future):
            return {"ago": -self.random.randint(1, 3)}
        return {"ago": self.random.randint(0, 8 if self.chance(0.6) else 150)}

    def range(self) -> Operation:
        if self.chance(0.4):
            return {"key": self.random.choice(KEYS)}
        if self.protocol and self.chance(0.5):
            return {"key": self.random.choice(KEYS), "end": self.random.choice([*KEYS, "\0"])}
        return {"key": self.random.choice(PREFIXES), "prefix": True}

    def flags(self, probability: float, *names: str) -> Operation:
        return {name: True for name in names if self.chance(probability)}

    # --- Operations ---------------------------------------------------------------------------------------------------

    def put(self) -> Operation:
        operation: Operation = {"op": "put", "key": self.random.choice(KEYS), "value": self.random.choice(VALUES), **self.flags(0.3, "previous")}
        if self.chance(0.4):
            operation["lease"] = self.random.choice(LEASES)
        elif self.chance(0.1):
            operation["keep_lease"] = True
        if "lease" not in operation and self.chance(0.1):  # one fault at a time, as in transaction()
            operation |= {"keep_value": True, "value": ""}
        return operation

    def get(self) -> Operation:
        operation: Operation = {"op": "get", **self.range()}
        if self.chance(0.4):
            operation["revision"] = self.ago()
        if self.chance(0.3):
            operation["limit"] = self.random.randint(1, 6)
        if self.chance(0.4):
            operation["sort_by"] = self.random.choice(["key", "version", "create_revision", "mod_revision", "value"])
            if not self.protocol or self.chance(0.7):
                operation["descending"] = self.chance(0.5)
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self.chance(0.06):
                operation[bound] = self.ago()
        # A member that lags cannot tell the future from what it has not heard of: no revision with this one.
        if self.serializable and "revision" not in operation:
            operation |= self.flags(0.1, "serializable")
        return operation | self.flags(0.1, "keys_only") | self.flags(0.05, "count_only")

    def delete(self) -> Operation:
        """Mostly of one key, so that there are keys to work with."""
        range_ = self.range() if self.chance(0.3) else {"key": self.random.choice(KEYS)}
        return {"op": "delete", **range_, **self.flags(0.5, "previous")}

    def conditional(self) -> Operation:
        """A put or delete of a key that must have a mod_revision, or, with 0, must not exist."""
        revision: object = 0 if self.chance(0.3) else {"ago": self.random.randint(0, 12)}
        operation: Operation = {"op": "put", "value": self.random.choice(VALUES)} if self.chance(0.7) else {"op": "delete"}
        return operation | {"key": self.random.choice(KEYS), "if_revision": revision}

    def grant(self) -> Operation:
        seconds = self.random.choice([1800, 3600, LARGEST_TTL_SECONDS, LARGEST_TTL_SECONDS + 1]) if self.chance(0.2) else 600
        return {"op": "grant", "lease": self.random.choice(LEASES), "ttl_seconds": seconds}

    def lease(self) -> Operation:
        if self.chance(0.15):
            return {"op": "leases"}
        return {"op": self.random.choice(["lease", "lease", "revoke", "keep_alive"]), "lease": self.random.choice(LEASES)}

    def watch(self) -> Operation:
        """Takes the place of the watch that had this number."""
        operation: Operation = {"op": "watch", "watch": self.random.randrange(5), **self.range(), **self.flags(0.5, "previous")}
        if self.chance(0.7):
            operation["start"] = self.ago(future=0.2)
        if self.chance(0.3):
            operation |= {self.random.choice(["no_puts", "no_deletes"]): True}
        return operation

    def compact(self) -> Operation:
        return {"op": "compact", "revision": {"ago": self.random.choice([-2, 0, 1, 5, 20, 60, 100])}}

    def history(self) -> Operation:
        operation: Operation = {"op": "history", "key": self.random.choice(PREFIXES), "prefix": True}
        if self.chance(0.5):
            operation["limit"] = self.random.randint(1, 20)
        if self.chance(0.3):
            operation["before"] = self.ago(future=0)
        return operation

    def restart(self) -> Operation:
        return {"op": "restart"}

    def wrong(self) -> Operation:
        """Alone, or as the last step of a transaction."""
        operation = self.random.choice(WRONG)
        steps = [{"op": "put", "key": "b", "value": "never"}, operation]
        return operation if self.chance(0.5) else {"op": "transaction", "compares": [], "then": steps, "otherwise": []}

    # --- Transactions -------------------------------------------------------------------------------------------------

    def transaction(self) -> Operation:
        """Has at most one kind of step that may be refused: which fault of several is reported differs, and matters to nobody."""
        risk = self.random.choices(["none", "lease", "keep", "past", "twice", "many"], [70, 8, 8, 10, 5, 1])[0]
        operation = self.branches(risk, depth=0, unused=self.random.sample(KEYS, len(KEYS)))
        if risk == "many":
            operation["then"] = [{"op": "get", "key": "a"}] * self.random.choice([MOST_STEPS, MOST_STEPS + 1])
        return operation

    def branches(self, risk: str, depth: int, unused: list[str]) -> Operation:
        """`unused`: keys that may be changed here. The branches may change the same ones, since only one of them runs."""
        compares = [self.compare() for _ in range(self.random.choice([0, 0, 1, 1, 2]))]
        return {"op": "transaction", "compares": compares, "then": self.steps(risk, depth, unused),
                "otherwise": self.steps(risk, depth, unused)}

    def compare(self) -> Operation:
        of = self.random.choice(["value", "version", "create_revision", "mod_revision", "lease"])
        compare: Operation = {**self.range(), "of": of, "is": self.random.choice(["equal", "equal", "not_equal", "less", "greater"])}
        if of == "value":
            return compare | {"value": self.random.choice(VALUES)}
        if of == "lease":
            return compare | {"number": self.random.choice([0, *LEASES])}
        if of == "version" or self.chance(0.2):
            return compare | {"number": self.random.randint(0, 4)}
        return compare | {"number": {"ago": self.random.randint(0, 20)}}

    def steps(self, risk: str, depth: int, unused: list[str]) -> list[Operation]:
        left = list(unused)
        steps = []
        for _ in range(self.random.choice([0, 1, 1, 2, 3, 5])):
            kind = self.random.choices(["put", "get", "delete", "transaction"], [6, 4, 1, 1 if depth < 3 else 0])[0]
            if kind == "get":
                steps.append(self.get_step(risk))
            elif kind == "transaction" and risk == "twice" and any(step["op"] == kind for step in steps):
                continue  # differences.OVERLOOKED
            elif kind == "transaction":
                mine, left = left[::2], left[1::2]
                steps.append(self.branches(risk, depth + 1, mine))
            elif risk == "twice":
                steps.append(self.put_step("none", self.random.choice(KEYS)) if kind == "put" else self.delete_step())
            elif left:
                key = left.pop()
                steps.append(self.put_step(risk, key) if kind == "put" else {"op": "delete", "key": key, **self.flags(0.5, "previous")})
        return steps

    def put_step(self, risk: str, key: str) -> Operation:
        step: Operation = {"op": "put", "key": key, "value": self.random.choice(VALUES), **self.flags(0.3, "previous")}
        if risk == "lease":
            step["lease"] = self.random.choice([0, *LEASES])
        elif risk == "keep" and self.chance(0.5):
            step |= {"keep_value": True, "value": ""} | self.flags(0.3, "keep_lease")
        return step

    def delete_step(self) -> Operation:
        """Not up to the last key: differences.OVERLOOKED."""
        while is_open_ended(step := self.delete()):
            pass
        return step

    def get_step(self, risk: str) -> Operation:
        step = self.get()
        step.pop("serializable", None)
        if risk != "past":
            step.pop("revision", None)
        return step


def is_open_ended(range_: Operation) -> bool:
    """It has every key after its first one."""
    return range_.get("end") == "\0" or bool(range_.get("prefix")) and not range_["key"].strip("\xff")


def at(value: Any, newest: int) -> Any:
    """The operation with numbers for its revisions."""
    if isinstance(value, dict):
        if "ago" in value:
            return max(newest - value["ago"], 1)
        return {name: at(part, newest) for name, part in value.items()}
    if isinstance(value, list):
        return [at(part, newest) for part in value]
    return value
