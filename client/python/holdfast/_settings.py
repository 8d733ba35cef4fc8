"""Typed access to a copy of keys."""
from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable, ItemsView, Iterable, Iterator, Mapping, ValuesView
from typing import Generic, TypeVar

from ._model import Change, Json
from ._runtime import logger
from ._values import parse_bool, parse_duration, parse_float, parse_int, parse_str

T = TypeVar("T")
Default = TypeVar("Default")
_OUTSIDE_PREFIX = "the key %r is outside the followed prefix %r: use the full key"


class StoredValue:
    """Snapshots share this object until the key changes, so a malformed value is reported only once."""

    __slots__ = ("text", "is_reported")

    def __init__(self, text: str) -> None:
        self.text = text
        self.is_reported = False


class Scope:
    """The followed prefix. All snapshots share this object, so a key outside the prefix is reported only once."""

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self._is_reported = False

    def check(self, key: str) -> None:
        if not self._is_reported and not str(key).startswith(self.prefix):
            self._is_reported = True
            logger.warning(_OUTSIDE_PREFIX, key, self.prefix)


class TypedMapping(Mapping[str, str]):
    """Maps full keys to values.

    A getter returns its default if the key is missing or the value is malformed. A malformed value is also
    logged to the logger "holdfast", once. So is the first request for a key outside the prefix.
    """

    @abstractmethod
    def snapshot(self) -> Snapshot:
        """Returns an immutable copy, for reading several keys consistently."""

    @property
    def revision(self) -> int:
        """The revision of the last change to the copy."""
        return self.snapshot()._revision

    def __getitem__(self, key: str) -> str:
        if (value := self.snapshot()._find(key)) is None:
            raise KeyError(key)
        return value.text

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot()._values)

    def __len__(self) -> int:
        return len(self.snapshot()._values)

    def items(self) -> ItemsView[str, str]:
        return ItemsView(self.snapshot())

    def values(self) -> ValuesView[str]:
        return ValuesView(self.snapshot())

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {len(self)} keys at revision {self.revision}>"

    def get_str(self, key: str, default: Default) -> str | Default:
        return self._parsed(key, default, parse_str)

    def get_int(self, key: str, default: Default) -> int | Default:
        return self._parsed(key, default, parse_int)

    def get_float(self, key: str, default: Default) -> float | Default:
        return self._parsed(key, default, parse_float)

    def get_bool(self, key: str, default: Default) -> bool | Default:
        """Accepts true/false, yes/no, on/off and 1/0, in any case."""
        return self._parsed(key, default, parse_bool)

    def get_duration(self, key: str, default: Default) -> float | Default:
        """Returns seconds, from a value such as 500ms, 1.5s or 1m30s."""
        return self._parsed(key, default, parse_duration)

    def _parsed(self, key: str, default: Default, parse: Callable[[str], T]) -> T | Default:
        value = self.snapshot()._find(key)
        if value is None:
            return default
        try:
            return parse(value.text)
        except ValueError as error:
            # The value is left out, because it may be a secret.
            self._report_malformed(value, f"the value of {key!r} {error}")
            return default

    def _report_malformed(self, value: StoredValue, problem: str) -> None:
        if not value.is_reported:
            value.is_reported = True
            logger.warning("%s, so the default is used", problem)


class Snapshot(TypedMapping):
    """The keys under a prefix at one revision."""

    def __init__(self, values: dict[str, StoredValue], revision: int, scope: Scope, seen: Json) -> None:
        self._scope = scope
        self._values = values
        self._revision = revision
        self._seen = seen  # the revision and the epoch at which the cluster had these keys

    def snapshot(self) -> Snapshot:
        return self

    def _find(self, key: str) -> StoredValue | None:
        if (value := self._values.get(key)) is None:
            self._scope.check(key)
        return value

    def _with(self, changes: Iterable[Change], seen: Json) -> Snapshot:
        values, revision = dict(self._values), self._revision
        for change in changes:
            revision = change.entry.mod_revision
            if change.deleted:
                values.pop(change.entry.key, None)
            else:
                values[change.entry.key] = StoredValue(change.entry.text)
        return Snapshot(values, revision, self._scope, seen)

    def _validated(self, validate: Callable[[Snapshot], T]) -> ValidatedSnapshot[T]:
        strict = _StrictSnapshot(self._values, self._revision, self._scope, self._seen)
        return ValidatedSnapshot(self, validate(strict))


class _StrictSnapshot(Snapshot):
    """The argument of a validation function. A default must not replace a valid setting after a bad edit."""

    def _find(self, key: str) -> StoredValue | None:
        if not str(key).startswith(self._scope.prefix):
            raise ValueError(_OUTSIDE_PREFIX % (key, self._scope.prefix))
        return super()._find(key)

    def _report_malformed(self, value: StoredValue, problem: str) -> None:
        raise ValueError(problem) from None


class ValidatedSnapshot(Snapshot, Generic[T]):
    """A snapshot that the validation function has accepted. `value` is the function's result."""

    def __init__(self, source: Snapshot, value: T) -> None:
        super().__init__(source._values, source._revision, source._scope, source._seen)
        self.value = value
