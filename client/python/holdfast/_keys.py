"""Reads, writes and watches keys."""
from __future__ import annotations

import contextlib
import itertools
from collections.abc import Callable, Sequence
from typing import NamedTuple

from ._cache import CacheFile
from ._clock import now
from ._core import Core
from ._errors import HISTORY_CODES, HoldfastError, RejectedError, code_of, rejected, unavailable
from ._model import (Change, Data, Entry, Json, Listing, Revision, TransactionResult, encode, entry_from, key_range,
                     transaction_result)
from ._options import Path
from ._runtime import Loop
from ._settings import Prefixes, Scope, Snapshot, StoredValue, quoted
from ._subscription import Feed, View
from ._values import seconds
from ._waiting import Backoff

_MAX_REVISION_BYTES = 512 << 20
_PROGRESS_MS = 2000
_STALE_AGE = 3


class Position(NamedTuple):
    """The newest revision that has been delivered completely."""

    revision: int
    epoch: int = 0
    cluster_id: int = 0

    def seen(self) -> Json:
        return {"revision": self.revision, "epoch": self.epoch}


async def _read(core: Core, keys: Json, deadline: float, further: Sequence[Json] = ()) -> tuple[Listing, Position]:
    """Reads all ranges at one revision. The deadline applies to the first page. Each further page has its own timeout."""
    first: Json = {"get": {"range": keys}}
    listing, request, unread = Listing(), first, list(further)
    while True:
        try:
            page = await core.transport.call("config/get", request, deadline if request is first else None)
        except RejectedError as error:
            if error.code not in HISTORY_CODES or now() > deadline:
                raise
            listing, request, unread = Listing(), dict(first), list(further)  # A repeated first page has a new timeout too.
            continue
        listing.extend(map(entry_from, page["entries"]))
        listing.revision = int(page["revision"])
        if not (request := page.get("next", {})):
            position = Position(listing.revision, int(page["epoch"]))
            if not unread:
                return listing, position
            request = {"get": {"range": unread.pop(0), **position.seen()}}


async def get(core: Core, key: Data, deadline: float) -> Entry | None:
    listing, _ = await _read(core, key_range(key, prefix=False), deadline)
    return listing[0] if listing else None


async def list_prefix(core: Core, prefix: Data, deadline: float) -> Listing:
    return (await _read(core, key_range(prefix, prefix=True), deadline))[0]


def _condition(expected: int | None) -> Json:
    return {} if expected is None else {"expected": expected}


async def put(core: Core, key: Data, value: Data, expected: int | None, ttl: float | None, deadline: float) -> int:
    fields = {"key": encode(key), "value": encode(value), **_condition(expected)}
    if ttl is not None:
        return await _put_expiring(core, fields, seconds("ttl", ttl, minimum=0.1), deadline)
    return int((await core.writer.write("config/put", {"put": fields}, deadline))["revision"])


async def _put_expiring(core: Core, fields: Json, ttl: float, deadline: float) -> int:
    """After an unknown outcome or a cancellation, the lease stays, because the key may have been written."""
    backoff = Backoff()
    while now() < deadline:
        lease = await core.leases.grant(ttl, deadline)
        core.leases.stop_renewing(lease)
        request = {"put": {**fields, "lease": lease.id}}
        try:
            return int((await core.writer.write("config/put", request, deadline))["revision"])
        except RejectedError as error:
            core.leases.revoke(lease)
            if error.code != "lease_not_found":
                raise
        await backoff.pause(deadline)
    raise unavailable(f"the key was not written in time, or within its ttl of {ttl:g} s")


async def delete(core: Core, key: Data, prefix: bool, expected: int | None, deadline: float) -> int:
    request = {"delete": {"range": key_range(key, prefix), **_condition(expected)}}
    return int((await core.writer.write("config/delete", request, deadline))["deleted"])


async def transact(core: Core, transaction: Json, deadline: float) -> TransactionResult:
    result = await core.writer.write("config/transact", {"transaction": transaction}, deadline)
    return transaction_result(result, int(result["revision"]))


class _Assembler:
    """Joins the events of one stream into complete revisions."""

    def __init__(self, keys: Json, position: Position | None, further_prefixes: Sequence[str] = ()) -> None:
        self.position = position
        self.size = 0
        self._changes: list[Change] = []
        self.request: Json = {"keys": {"range": keys, "options": {"progressMs": _PROGRESS_MS}}}
        if further_prefixes:
            self.request["keys"]["options"].update(furtherPrefixes=[encode(prefix) for prefix in further_prefixes])
        if position:
            self.request["keys"].update(startRevision=position.revision + 1)
        if position and (position.epoch or position.cluster_id):
            self.request["keys"].update(
                seen={"revision": position.revision, "epoch": position.epoch, "clusterId": position.cluster_id})

    def add(self, name: str, event: Json, size: int) -> list[Change]:
        """Returns the changes of complete revisions, and advances `position` past those revisions."""
        if name == "watching":
            seen = event["seen"]
            epoch = int(seen["epoch"]) or (self.position.epoch if self.position else 0)
            self.position = Position(int(event["startRevision"]) - 1, epoch, int(seen["clusterId"]))
        if name != "keys" or not self.position:
            return []
        self.size = size + (self.size if self._changes else 0)
        if self.size > _MAX_REVISION_BYTES:
            raise rejected("limit_exceeded", f"a revision is larger than {_MAX_REVISION_BYTES} bytes")
        self._changes += (Change(entry_from(one["entry"]), one["deleted"]) for one in event["changes"])
        if event["more"]:
            return []
        if (revision := int(event["nextRevision"]) - 1) >= self.position.revision:
            self.position = Position(revision, int(event["epoch"]), self.position.cluster_id)
        changes, self._changes = self._changes, []
        return changes


class KeyFeed(Feed[Revision]):
    def __init__(self, core: Core, keys: Json, start_revision: int | None) -> None:
        super().__init__(core)
        if start_revision is not None and start_revision < 1:
            raise rejected("invalid_argument", f"start_revision must be at least 1, not {start_revision}")
        self._keys = keys
        self._assembler = _Assembler(keys, Position(start_revision - 1) if start_revision else None)

    def request(self) -> Json:
        self._assembler = _Assembler(self._keys, self._assembler.position)
        return self._assembler.request

    def on_event(self, name: str, event: Json, size: int) -> None:
        if changes := self._assembler.add(name, event, size):
            groups = itertools.groupby(changes, lambda change: change.entry.mod_revision)
            self.deliver([Revision(number, tuple(group)) for number, group in groups], self._assembler.size)
        elif name == "watching":
            self.opened()


class KeyView(View[Snapshot]):
    def __init__(self, core: Core, prefix: Prefixes, on_change: Callable[[Snapshot], object] | None,
                 cache_file: Path | None, loop: Loop | None) -> None:
        self._scope = Scope(prefix)
        self._ranges = [key_range(one, prefix=True) for one in self._scope.prefixes]
        query = {"layers": self._ranges} if self._scope.has_layers else self._ranges[0]
        cache = None if cache_file is None else CacheFile(cache_file, query)
        super().__init__(core, f"the copy of {self._scope}", on_change, cache, loop)
        self._copy: Snapshot | None = None  # the cluster's keys, which are never taken from the cache file
        self._withheld: Snapshot | None = None  # the empty read of a cluster that has lost its data, with the kept keys
        self._assembler = _Assembler(self._ranges[0], None)
        # Set after the state, so that a child that was forked between the two repeats changes and misses none.
        self._position: Position | None = None

    def is_stale(self) -> bool:
        stream = self.stream
        is_live = stream and stream.has_leader and self.is_settled and self._outdated_since is None
        is_kept = self._withheld is not None or bool(self.state._kept)
        return self._is_from_cache or is_kept or (not is_live and self.age() > _STALE_AGE)

    def _encode(self, state: Snapshot) -> Json:
        return {"revision": state.revision, "entries": {key: value.text for key, value in state._values.items()}, "seen": state._seen}

    def _decode(self, data: Json) -> Snapshot:
        return self._cached_copy(data)

    def _cached_copy(self, data: Json) -> Snapshot:
        values = {key: StoredValue(text) for key, text in data["entries"].items()}
        seen = data.get("seen") or Position(data["revision"]).seen()  # missing before 0.6.0
        return Snapshot(values, data["revision"], self._scope, seen)

    async def _await_open(self, deadline: float) -> None:
        await self._await_read(deadline)
        await super()._await_open(deadline)

    async def _await_read(self, deadline: float) -> None:
        """Waits for the first read, and starts from the cache file if the cluster has lost its data."""
        if not await self.changed.until(lambda: self._copy is not None or self._withheld is not None or self.error,
                                        deadline):
            raise unavailable(self._last_failure)
        try:
            if self._withheld is not None:
                await self._start_from_cache(unavailable("the cluster has no settings"))
        except RejectedError as error:
            if self._withheld is not None and not self.error:
                self.core.runtime.warn(error.message)
                self._receive(Snapshot({}, self._withheld.revision, self._scope, Position(self._withheld.revision).seen()))

    def _receive(self, copy: Snapshot) -> None:
        self._copy, self._withheld = copy, None
        self._update(copy)

    def _update(self, copy: Snapshot) -> None:
        self.publish_confirmed(copy)

    async def _keep_lost_layers(self, read: Snapshot) -> Snapshot:
        """Adds the last keys of each layer that is empty because the cluster has lost its data."""
        empty = [prefix for prefix in self._scope.prefixes if not read._under(prefix)]
        last = self.state if self.is_open else None
        if empty and last is None and self._cache:
            with contextlib.suppress(Exception):  # An unusable file has no settings to keep.
                last = self._cached_copy((await self.core.runtime.in_thread(self._cache.load))[0])
        if last is None or not (kept := [prefix for prefix in empty if last._under(prefix)]):
            return read
        seen = (last if self._copy is None else self._copy)._seen
        history = await self.core.transport.call("cluster/compareHistory", {"seen": seen})
        # Without an epoch, the loss shows only until the new history reaches the revision.
        if not (history["lost"] or (self._withheld is not None and not seen["epoch"] and not history["restored"])):
            return read
        if (current := self._copy if self._withheld is None else self._withheld) is None or current._kept != kept:
            self.core.runtime.warn(f"the cluster has lost its data and has no key under {quoted(kept)}; "
                                   "keeping the last settings until you restore a backup or write a key there")
        values = {key: value for prefix in kept for key, value in last._under(prefix).items()}
        return Snapshot(read._values | values, read.revision, self._scope, seen, kept)

    async def prepare(self) -> None:
        if self._position is None:
            with self.core.streams.starting():
                listing, position = await _read(self.core, self._ranges[0], self.core.transport.deadline(), self._ranges[1:])
            values = {entry.key: StoredValue(entry.text) for entry in listing}
            copy = await self._keep_lost_layers(Snapshot(values, listing.revision, self._scope, position.seen()))
            self._outdated_since = now() - self.age()  # The read does not confirm the published state.
            self._confirmed = now()
            if copy._kept and not values:
                self._withheld = copy
                self.changed.notify()
            else:
                self._receive(copy)
            self._position, self.is_deferred = position, not self._has_watched

    def request(self) -> Json:
        self._assembler = _Assembler(self._ranges[0], self._position, self._scope.prefixes[1:])
        return self._assembler.request

    def on_event(self, name: str, event: Json, size: int) -> None:
        if changes := self._assembler.add(name, event, size):
            base = self._copy if self._withheld is None else self._withheld
            assert base is not None and self._assembler.position
            copy = base._with(changes, self._assembler.position.seen())
            if 0 < len(copy._kept) < len(base._kept):
                self.core.runtime.warn(f"still keeping the last settings under {quoted(copy._kept)} until you write a key there")
            self._receive(copy)
        self._position = self._assembler.position
        super().on_event(name, event, size)

    def recover(self, error: HoldfastError) -> bool:
        if code_of(error) in HISTORY_CODES:
            self._position = None
            return True
        return super().recover(error)
