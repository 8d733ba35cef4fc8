"""Gives the same operations to two servers and compares their answers and watches."""
import json
import time
from typing import Any, Callable, Iterable, Protocol

from operations import KEYS, Operation, at

Answer = dict[str, Any]

EXPIRING_LEASE, EXPIRING_SECONDS = 77, 5
PATIENCE_SECONDS = 30.0
MOST_SHOWN = 1000
LARGE_BYTES = 200_000
LARGE_READS: list[Operation] = [
    {}, {"limit": 7}, {"descending": True}, {"sort_by": "value", "descending": False, "limit": 7}]


class Side(Protocol):
    revision: int  # the newest that it answered with

    def begin(self, operation: Operation) -> Callable[[], Answer]:
        """Sends it. Returns: what waits for the answer."""

    def expected(self, operation: Operation, reference: Answer, given: Answer) -> Answer:
        """What this side has to answer where the reference answered that. `given`: its answer, where it has a choice."""


class Differs(Exception):
    """Two answers that should be the same."""

    def __init__(self, number: int, operation: Operation, expected: object, answer: object) -> None:
        place, expected, answer = first_difference("answer", expected, answer)
        super().__init__(f"operation {number}: {short(operation)}\n  {place} should be {short(expected)}\n  {place} is        {short(answer)}")
        self.number = number
        self.log = ""  # of a server that ended by itself


def short(value: object) -> str:
    text = json.dumps(value, sort_keys=True)
    return text if len(text) <= MOST_SHOWN else f"{text[:MOST_SHOWN]}... ({len(text)} characters)"


def first_difference(place: str, expected: Any, answer: Any) -> tuple[str, Any, Any]:
    """Goes into both as long as only one part differs, or, in lists of equal length, to the first that does."""
    if isinstance(expected, dict) and isinstance(answer, dict) and expected.keys() == answer.keys():
        parts = [name for name in expected if expected[name] != answer[name]]
        if len(parts) == 1:
            return first_difference(f"{place}.{parts[0]}", expected[parts[0]], answer[parts[0]])
    if isinstance(expected, list) and isinstance(answer, list):
        for index, (mine, other) in enumerate(zip(expected, answer)):
            if mine != other:
                return first_difference(f"{place}[{index}]", mine, other)
        index = min(len(expected), len(answer))
        return f"{place}[{index}:]", expected[index:], answer[index:]
    return place, expected, answer


def contains(range_: Operation, key: str) -> bool:
    if range_.get("prefix"):
        return key.startswith(range_["key"])
    end = range_.get("end", range_["key"] + "\0")
    return bool(range_["key"] <= key and (key < end or end == "\0"))


class Comparison:
    def __init__(self, reference: Side, other: Side, restart: Callable[[], None] = lambda: None) -> None:
        """`restart`: ends the other side's servers and starts them again."""
        self.reference, self.other, self.restart_other = reference, other, restart
        self.number = 0
        self.compacted = 1
        self.watches: dict[int, Operation] = {}
        # What each watch said on both sides, and was not compared yet.
        self.changes: dict[int, tuple[list[Answer], list[Answer]]] = {}

    def run(self, operations: Iterable[Operation]) -> None:
        """Raises Differs."""
        for self.number, operation in enumerate(operations, 1):
            getattr(self, operation["op"], self.ask)(operation)
        self.settle()

    def ask(self, operation: Operation) -> Answer:
        operation = at(operation, self.reference.revision)
        mine, others = self.reference.begin(operation), self.other.begin(operation)
        answer, other = mine(), others()
        self.compare(operation, self.other.expected(operation, answer, other), other)
        return answer

    def compare(self, operation: Operation, expected: object, answer: object) -> None:
        if expected != answer:
            raise Differs(self.number, operation, expected, answer)

    # --- Operations that take several steps ---------------------------------------------------------------------------

    def compact(self, operation: Operation) -> None:
        """etcd leaves out previous values that were compacted before it told a watch of the change: so all are told first."""
        self.settle()
        operation = at(operation, self.reference.revision)
        if "refused" not in self.ask(operation):
            self.compacted = operation["revision"]

    def watch(self, operation: Operation) -> None:
        number = operation["watch"]
        if number in self.watches:
            self.settle()
            del self.watches[number], self.changes[number]
        operation = at(operation, self.reference.revision)
        if "refused" not in self.ask(operation):
            self.watches[number], self.changes[number] = operation, ([], [])

    def settle(self) -> None:
        """Changes a key of each watch, waits until both sides have told that, and compares what they told before."""
        if not self.watches:
            return
        keys = sorted({next((key for key in KEYS if contains(watch, key)), watch["key"]) for watch in self.watches.values()})

        def change(steps: list[Operation]) -> int:
            revision: int = self.ask({"op": "transaction", "compares": [], "then": steps, "otherwise": []})["revision"]
            return revision
        put = change([{"op": "put", "key": key, "value": "settled"} for key in keys])
        deleted = change([{"op": "delete", "key": key} for key in keys])
        change([{"op": "put", "key": key, "value": "kept"} for key in keys])
        for number, watch in self.watches.items():
            last = put if watch.get("no_deletes") else deleted
            if watch.get("start", 0) > last:
                continue
            question: Operation = {"op": "changes", "watch": number, "until": last}
            waiting = self.reference.begin(question), self.other.begin(question)
            for changes, answer in zip(self.changes[number], waiting):
                changes += answer()["changes"]
            # A watch that is told puts only may know some of the last ones.
            told = [[change for change in changes if change.get("mod_revision", 0) < put] for changes in self.changes[number]]
            mine, others = ({"changes": changes} for changes in told)
            self.compare(watch, self.other.expected({**watch, **question}, mine, others), others)
            for changes, old in zip(self.changes[number], told):
                del changes[:len(old)]

    def restart(self, _: Operation) -> None:
        """Watches go on, and what was read before can be read again."""
        self.restart_other()

    def history(self, operation: Operation) -> None:
        """Past changes, the newest first. etcd tells them to a watch, without what it replaced if that is compacted."""
        key = next((key for key in KEYS if contains(operation, key)), operation["key"])
        last = self.ask({"op": "put", "key": key, "value": "last"})["revision"]
        self.ask({"first": self.compacted + 1, "last": last, **at(operation, last)})

    def expire(self, operation: Operation) -> None:
        """A lease that nobody keeps alive takes its keys with it."""
        self.ask({"op": "grant", "lease": EXPIRING_LEASE, "ttl_seconds": EXPIRING_SECONDS})
        for key in operation["keys"]:
            self.ask({"op": "put", "key": key, "value": "", "lease": EXPIRING_LEASE})
        deadline = time.monotonic() + PATIENCE_SECONDS
        for side in (self.reference, self.other):
            while side.begin({"op": "get", "key": operation["keys"][0]})()["count"]:
                if time.monotonic() > deadline:
                    raise Differs(self.number, operation, "the lease's end", f"none within {PATIENCE_SECONDS:g} s")
                time.sleep(0.05)
        self.ask({"op": "get", "key": "", "prefix": True})

    def large(self, _: Operation) -> None:
        """Ranges that take several messages, also when sorted, of the past, or told to a watch."""
        first = self.reference.revision + 1
        self.watch({"op": "watch", "watch": 0, "key": "", "prefix": True, "start": first, "previous": True})
        for turn in range(2):
            for number, key in enumerate(KEYS):
                self.ask({"op": "put", "key": key, "value": str((number * 5 + turn) % 7) * LARGE_BYTES})
        self.ask({"op": "delete", "key": "b", "prefix": True})
        last = self.reference.revision
        for revision in (last, first + len(KEYS)):
            for options in LARGE_READS:
                self.ask({"op": "get", "key": "", "prefix": True, "revision": revision, **options})
        everything = {"op": "get", "key": "", "prefix": True}
        self.ask({"op": "transaction", "compares": [], "then": [everything, everything], "otherwise": []})
        self.ask({"op": "delete", "key": "", "prefix": True})
