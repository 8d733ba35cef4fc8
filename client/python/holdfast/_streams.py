"""Carries all watches of a client on as few streams as possible.

A stream's watches are fixed when the stream opens. New watches therefore get a new stream, which absorbs the
streams that are no larger, like the carry of a binary counter. Adding n watches one by one opens O(n log n) watches
on O(log n) connections. The remaining streams are merged when the set of watches has stopped changing.

A watch that follows a first read is deferred while the program is still starting, so that a start opens one stream.
"""
from __future__ import annotations

import asyncio
import contextlib
import copy
import math
import random
from collections.abc import Iterable, Iterator

from ._clock import now
from ._errors import HoldfastError, code_of, is_transient, reason_of, rejected
from ._model import Json
from ._runtime import Runtime
from ._transport import BAD_REQUEST, Transport, encode_json
from ._waiting import Timer

_HEARTBEAT = 0.5  # A hung member is left after three heartbeats.
_DISCOVERY_HEARTBEAT = 5
_MAX_WATCHES = 1000
_MAX_REQUEST_BYTES = 500 << 10  # 512 KiB, less the IDs and the other fields
_MERGE_DELAY = 1
_MERGE_DELAY_PER_WATCH = 0.01
_MANY_STREAMS = 12  # With more streams, new watches are collected for _BATCH_DELAY.
_BATCH_DELAY = 0.05
_QUIET_TIME = 0.1  # Deferred watches open after this time without a starting call or a new deferred watch.
_MAX_DEFERRAL = 1
_MAX_PINNED_STREAMS = 32
_LASTING_PINNED_STREAMS = 3  # may outlast a shortage, in addition to one per _MAX_WATCHES
_HEALTHY_TIME = 1
_SPREAD_DELAY = (60, 300)
_MAX_LOGINS = 2
_MAX_OPENING_STEP = 3  # limits the backoff while a caller waits for the watch


class Watcher:
    """Describes one watch and handles its events. No method may block or run application code."""

    is_open = True  # False while a caller waits for the first state
    is_discovery = False  # Discovery needs neither a login nor a fast failover.
    is_deferred = False  # No caller waits for the watch, so its next attempt can wait for other watches.
    is_settled = False  # The watch has its first state on this stream, and is not inside a split event.
    was_ended = False  # A member has ended the watch, and has not accepted it since.
    stream: _Stream | None = None
    failures = 0
    logins = 0
    _confirmed = 0.0

    async def prepare(self) -> None:
        """Returns when the watch can join a stream."""

    def request(self) -> Json:
        """Returns the watch for a new stream, and discards incomplete events."""
        raise NotImplementedError

    def on_event(self, name: str, event: Json, size: int) -> None:
        raise NotImplementedError

    def recover(self, error: HoldfastError) -> bool:
        """Returns True to open the watch again after the error."""
        return is_transient(error)

    @property
    def confirmed(self) -> float:
        """When a member with a leader last confirmed the watch. Any thread may read this property."""
        stream = self.stream
        return max(self._confirmed, stream.confirmed if stream and self.is_settled else 0)

    def set_settled(self, is_settled: bool) -> None:
        self._confirmed, self.is_settled = self.confirmed, is_settled

    def detach(self) -> None:
        if self.stream and self.is_settled and self.stream.confirmed >= self.stream.started + _HEALTHY_TIME:
            self.failures = 0
        self.set_settled(False)
        self.stream = None


class _Stream:
    """One request to streams/watch. The ID of a watch is its index."""

    def __init__(self, detour: int) -> None:
        self.detour = detour
        self.watchers: dict[str, Watcher] = {}  # including those that have left
        self.requests: list[Json] = []
        self.live: dict[Watcher, int] = {}  # with the size of each request
        self.has_unwanted = False  # The member still serves a watch that has left.
        self.has_leader = True
        self.cluster_id = 0
        self.started = math.inf
        self.confirmed = 0.0
        self.task: asyncio.Task[None]

    def add(self, watcher: Watcher, request: Json, size: int) -> None:
        watch_id = str(len(self.requests))
        self.requests.append({"id": watch_id, **request})
        self.watchers[watch_id], self.live[watcher], watcher.stream = watcher, size, self

    def find(self, watch_id: str) -> Watcher | None:
        watcher = self.watchers.get(watch_id)
        return watcher if watcher in self.live else None

    def load(self) -> float:
        """Returns the used fraction of a stream's capacity."""
        return max(len(self.live) / _MAX_WATCHES, sum(self.live.values()) / _MAX_REQUEST_BYTES)


class Streams:
    def __init__(self, runtime: Runtime, transport: Transport) -> None:
        self._runtime = runtime
        self._transport = transport
        self._results: dict[Watcher, asyncio.Future[HoldfastError | None]] = {}
        self._batch: dict[Watcher, None] = {}
        self._streams: list[_Stream] = []  # oldest first
        self._detour = 0  # New streams skip this many addresses, because members had no capacity for a watch.
        self._batch_timer = Timer(self._open_batch)
        self._starting_calls = 0
        self._deferred_until = math.inf  # finite while the batch contains a deferred watch
        self._deferral_timer = Timer(self._open_batch)
        self._merge_timer = Timer(self._merge)
        self._spread_timer = Timer(self._spread)

    async def run(self, watcher: Watcher) -> HoldfastError:
        """Keeps the watch open until the task is cancelled. Returns an error from which the watch cannot recover."""
        while True:
            if error := await self._attempt(watcher):
                if not watcher.recover(error):
                    return error
                if code_of(error) == "history_changed":  # A restore has ended the outage that raised the backoff.
                    watcher.failures = 0
                step = watcher.failures if watcher.is_open else min(watcher.failures, _MAX_OPENING_STEP)
                watcher.failures = step + 1
                await self._transport.outage.pauses.wait(step)

    def suspend(self, watcher: Watcher) -> None:
        """Takes the watch off its stream until `prepare()` has returned again."""
        self._remove(watcher, None)

    @contextlib.contextmanager
    def starting(self) -> Iterator[None]:
        """Surrounds a first read or a registration, which more watches are likely to follow."""
        self._starting_calls += 1
        self._schedule_deferred()
        try:
            yield
        finally:
            self._starting_calls -= 1
            self._schedule_deferred()

    def _schedule_deferred(self) -> None:
        if (remaining := self._deferred_until - now()) < math.inf:
            self._deferral_timer.set(remaining if self._starting_calls else min(remaining, _QUIET_TIME))

    async def _attempt(self, watcher: Watcher) -> HoldfastError | None:
        try:
            await watcher.prepare()
            self._results[watcher] = self._runtime.loop.create_future()
            self._batch[watcher] = None
            if watcher.is_deferred:
                watcher.is_deferred = False
                self._deferred_until = min(self._deferred_until, now() + _MAX_DEFERRAL)
                self._schedule_deferred()
            elif not self._batch_timer.is_set:
                self._batch_timer.set(_BATCH_DELAY if len(self._streams) > _MANY_STREAMS else 0)
            return await self._results[watcher]
        except Exception as error:
            return _watch_error(error)
        finally:
            self._remove(watcher, None)

    def _remove(self, watcher: Watcher, error: HoldfastError | None, has_ended: bool = False) -> None:
        """Ends the watcher's attempt. Without an error, the next attempt follows immediately."""
        if (result := self._results.pop(watcher, None)) and not result.done():
            result.set_result(error)
        self._batch.pop(watcher, None)
        if stream := watcher.stream:
            watcher.detach()
            del stream.live[watcher]
            stream.has_unwanted |= not has_ended
            if not stream.live:
                self._close([stream])
            self._merge_later(postpones=not has_ended)

    def _open_batch(self) -> None:
        batch, self._batch, self._deferred_until = list(self._batch), {}, math.inf
        # A watch that keeps failing must not interrupt the other watches with each retry.
        is_retry = all(watcher.was_ended for watcher in batch)
        for stream in [] if is_retry else self._unpinned()[::-1]:
            if len(stream.live) <= min(len(batch), _MAX_WATCHES - len(batch)) and self._can_reopen(stream):
                batch = self._close([stream]) + batch  # A member that is short of memory rejects the last watches.
        self._open(batch)
        self._merge_later(postpones=not is_retry)

    def _unpinned(self) -> list[_Stream]:
        """A stream that was open during a shortage is not merged, because its watches could be rejected."""
        return [stream for index, stream in enumerate(self._streams) if stream.detour == self._detour or index >= _MAX_PINNED_STREAMS]

    def _skip_address(self, stream: _Stream) -> None:
        if stream.detour == self._detour:
            self._detour += 1

    def _can_reopen(self, stream: _Stream) -> bool:
        return (stream.has_leader and not self._transport.outage.last_error
                and all(watcher.is_settled for watcher in stream.live))

    def _merge_later(self, postpones: bool = True) -> None:
        if postpones or not self._merge_timer.is_set:
            self._merge_timer.set(_MERGE_DELAY + _MERGE_DELAY_PER_WATCH * len(self._results))

    def _merge(self) -> None:
        def is_wasteful(streams: list[_Stream]) -> bool:
            return (any(stream.has_unwanted for stream in streams)
                    or len(streams) > math.ceil(math.fsum(stream.load() for stream in streams)))

        unpinned = self._unpinned()
        for pinned in [stream for stream in self._streams if stream.has_unwanted and stream not in unpinned]:
            if self._can_reopen(pinned):  # frees the capacity of the removed watches
                self._open(self._close([pinned]), pinned.detour)
            else:
                self._merge_later()
        partial = [stream for stream in unpinned if stream.has_unwanted or stream.load() < 1]
        ready = [stream for stream in partial if self._can_reopen(stream)]
        if len(ready) < len(partial) and is_wasteful(partial):
            self._merge_later()
        if is_wasteful(ready):
            self._open(self._close(ready))

    def _spread_later(self) -> None:
        self._spread_timer.set(random.uniform(*_SPREAD_DELAY))

    def _spread(self) -> None:
        """Without this move, a member that has restarted would stay without clients."""
        pinned = len(self._streams) - len(self._unpinned())
        if self._transport.outage.last_error or not all(map(self._can_reopen, self._streams)):
            self._spread_later()
        elif not pinned or pinned > _LASTING_PINNED_STREAMS + len(self._results) // _MAX_WATCHES:
            self._detour = 0
            self._transport.members.spread()
            self._open(self._close(self._streams))

    def _close(self, streams: Iterable[_Stream]) -> list[Watcher]:
        """Returns the watchers that need a new stream."""
        watchers: list[Watcher] = []
        for stream in list(streams):
            self._streams.remove(stream)
            if stream.live or stream.has_unwanted:  # Otherwise the member ends the response, and the connection is reusable.
                stream.task.cancel()
            watchers += stream.live
            stream.live.clear()
        for watcher in watchers:
            watcher.detach()
        return watchers

    def _open(self, watchers: list[Watcher], detour: int | None = None) -> None:
        stream, total = None, 0
        for watcher in watchers:
            try:
                request = watcher.request()
                size = len(encode_json(request))
            except HoldfastError as error:
                self._remove(watcher, error)
                continue
            if not stream or len(stream.live) == _MAX_WATCHES or total + size > _MAX_REQUEST_BYTES:
                stream, total = _Stream(self._detour if detour is None else detour), 0
                stream.task = self._runtime.spawn(self._read(stream))
                self._streams.append(stream)
            stream.add(watcher, request, size)
            total += size

    async def _read(self, stream: _Stream) -> None:
        def on_event(name: str, event: Json, size: int) -> None:
            self._dispatch(stream, name, event, size)

        def on_ended(watch_id: str, error: HoldfastError, has_new_login: bool) -> bool:
            if watcher := stream.find(watch_id):
                watcher.was_ended = True
                if code_of(error) == "overloaded" or (stream.detour and is_transient(error)):
                    self._skip_address(stream)
                watcher.logins = watcher.logins + 1 if has_new_login and watcher.logins < _MAX_LOGINS else 0
                self._remove(watcher, None if watcher.logins else error, has_ended=True)
                if is_transient(error):
                    self._spread_later()
            return not stream.live

        is_discovery = all(watcher.is_discovery for watcher in stream.live)
        try:
            await self._transport.watch(stream.requests, _DISCOVERY_HEARTBEAT if is_discovery else _HEARTBEAT, on_event, on_ended,
                                        anonymous=is_discovery, detour=stream.detour)
        except Exception as error:
            self._fail(stream, _watch_error(error))

    def _fail(self, stream: _Stream, error: HoldfastError) -> None:
        watchers = self._close([stream]) if stream.live else []
        if reason_of(error) == BAD_REQUEST and len(stream.requests) > 1:
            # Halving finds the invalid watch without a connection for each watch.
            self._open(watchers[::2])
            self._open(watchers[1::2])
            return self._merge_later()
        for watcher in watchers:
            self._remove(watcher, copy.copy(error))
        if is_transient(error):
            if stream.detour:
                self._skip_address(stream)
            self._spread_later()

    def _dispatch(self, stream: _Stream, name: str, event: Json, size: int) -> None:
        if name == "started":
            stream.started, stream.cluster_id = now(), int(event["clusterId"])
        elif name in ("leaderLost", "leaderFound"):
            stream.has_leader = name == "leaderFound"
        elif stream.has_leader and (name == "heartbeat" or now() > stream.started + _HEARTBEAT):
            stream.confirmed = now()  # A busy stream has no heartbeats, so any event confirms all its watches.
        if not (watcher := stream.find(event.get("id", ""))):
            return
        request = stream.requests[int(event["id"])]
        if name == "watching":
            watcher.is_settled, watcher.logins = "keys" in request, 0  # A watch of keys has no first state.
            watcher.was_ended = False
        elif name in request:  # The data of a watch has the name of its kind.
            watcher.set_settled(event.get("complete", not event.get("more")))
        try:
            watcher.on_event(name, event, size)
        except Exception as error:
            self._remove(watcher, _watch_error(error))


def _watch_error(error: Exception) -> HoldfastError:
    if isinstance(error, HoldfastError):
        return error
    return rejected("internal", f"the watch received an unexpected event: {error!r}")
