"""The values that calls accept and return, and their JSON form."""
from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal, Union

from ._errors import invalid
from ._values import flag

Json = dict[str, Any]
Data = Union[str, bytes]
Health = Literal["passing", "warning", "critical"]
RunOutcome = Literal["ran", "claimed_elsewhere", "unknown"]
_RELATIONS = {"==": "equal", "!=": "notEqual", "<": "less", ">": "greater"}


def encode(data: Data) -> str | Json:
    if not isinstance(data, (str, bytes)):
        raise invalid(f"a key or a value must be str or bytes, not {type(data).__name__}")
    try:
        raw = data.encode(errors="surrogateescape") if isinstance(data, str) else data
        return raw.decode()
    except UnicodeEncodeError:
        raise invalid("a key or a value contains an unpaired surrogate: pass bytes instead") from None
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(raw).decode()}


def decode(data: str | Json) -> bytes:
    return data.encode() if isinstance(data, str) else base64.b64decode(data["base64"])


def key_range(key: Data, prefix: bool) -> Json:
    return {"prefix" if flag("prefix", prefix) else "key": encode(key)}


@dataclass(frozen=True)
class Entry:
    """A key and its value. In `key` and `text`, bytes that are not UTF-8 appear as surrogate escapes."""

    key: str
    value: bytes
    create_revision: int
    mod_revision: int
    version: int

    @property
    def text(self) -> str:
        return self.value.decode(errors="surrogateescape")


def entry_from(json: Json) -> Entry:
    return Entry(decode(json["key"]).decode(errors="surrogateescape"), decode(json["value"]),
                 int(json["createRevision"]), int(json["modRevision"]), int(json["version"]))


class Listing(list[Entry]):
    """Entries in key order, as of `revision`."""

    revision = 0


@dataclass(frozen=True)
class Change:
    entry: Entry
    deleted: bool


@dataclass(frozen=True)
class Revision:
    """All changes that one revision made to the watched keys."""

    revision: int
    changes: tuple[Change, ...]


@dataclass(frozen=True)
class Compare:
    """A condition on exactly one property of a key. The numbers of a missing key are 0."""

    key: Data
    relation: Literal["==", "!=", "<", ">"] = "=="
    _: KW_ONLY
    value: Data | None = None
    version: int | None = None
    create_revision: int | None = None
    mod_revision: int | None = None


@dataclass(frozen=True)
class Put:
    key: Data
    value: Data


@dataclass(frozen=True)
class Delete:
    key: Data
    prefix: bool = False


@dataclass(frozen=True)
class Get:
    key: Data
    prefix: bool = False


Step = Union[Put, Delete, Get]


@dataclass(frozen=True)
class StepResult:
    """`more` is true if further entries of a `Get` did not fit in the response."""

    entries: tuple[Entry, ...]
    more: bool
    deleted: int


@dataclass(frozen=True)
class TransactionResult:
    """`succeeded` is true if the `then` steps ran, and false if the `otherwise` steps ran."""

    succeeded: bool
    revision: int
    steps: tuple[StepResult, ...]


def _compare_json(compare: Compare) -> Json:
    properties = {"value": None if compare.value is None else encode(compare.value), "version": compare.version,
                  "createRevision": compare.create_revision, "modRevision": compare.mod_revision}
    given = {name: value for name, value in properties.items() if value is not None}
    if len(given) != 1 or compare.relation not in _RELATIONS:
        raise invalid("Compare needs one of the relations ==, !=, < and >, and exactly one of value, version, "
                      "create_revision and mod_revision")
    return {"range": key_range(compare.key, False), "relation": _RELATIONS[compare.relation], **given}


def _step_json(step: Step) -> Json:
    if isinstance(step, Put):
        return {"put": {"key": encode(step.key), "value": encode(step.value)}}
    if isinstance(step, (Delete, Get)):
        return {"get" if isinstance(step, Get) else "delete": {"range": key_range(step.key, step.prefix)}}
    raise invalid(f"a step must be Put, Delete or Get, not {type(step).__name__}")


def transaction_json(compares: Iterable[Compare], then: Iterable[Step], otherwise: Iterable[Step]) -> Json:
    if not all(isinstance(part, Iterable) for part in (compares, then, otherwise)):
        raise invalid("then, compares and otherwise must be lists, such as [Put(key, value)]")
    return {"compares": [_compare_json(compare) for compare in compares],
            "then": [_step_json(step) for step in then], "otherwise": [_step_json(step) for step in otherwise]}


def transaction_result(json: Json, revision: int) -> TransactionResult:
    steps = []
    for step in json.get("steps", ()):
        found = step.get("range") or {}
        steps.append(StepResult(tuple(map(entry_from, found.get("entries", ()))), found.get("more", False),
                                int(step.get("deleted", 0))))
    return TransactionResult(json["succeeded"], revision, tuple(steps))


@dataclass(frozen=True)
class Leader:
    """The leader of an election."""

    value: str
    owner: str
    token: int


@dataclass(frozen=True)
class Instance:
    """An instance of a service."""

    id: str
    address: str
    port: int
    weight: int
    health: Health
    tags: Sequence[str]
    metadata: Mapping[str, str]
    ports: Mapping[str, int]
    zone: str
    version: str
    strict_health: bool

    def __hash__(self) -> int:
        return hash((self.id, self.address, self.port))


def instance_from(json: Json) -> Instance:
    return Instance(json["id"], json["address"], json["port"], json["weight"], json["health"], tuple(json["tags"]),
                    {pair["key"]: pair["value"] for pair in json["metadata"]},
                    {port["name"]: port["port"] for port in json["ports"]},
                    json["zone"], json["version"], json.get("strictHealth", False))
