"""Delivers the results of a watch as a queue or as a live copy."""
from __future__ import annotations

import asyncio
import collections
import contextlib
from collections.abc import Callable
from typing import Generic, TypeVar

from ._cache import CacheFile
from ._clock import now
from ._core import Core, Resource
from ._errors import AUTH_CODES, HoldfastError, RejectedError, code_of, is_transient, rejected, unavailable
from ._model import Json
from ._runtime import Loop, Notifier
from ._streams import Watcher
from ._values import callback
from ._waiting import Signal

T = TypeVar("T")
_MAX_QUEUED_BYTES = 4 << 20


class Subscription(Resource, Watcher):
    """A watch that is closed with its handle or its client."""

    def __init__(self, core: Core) -> None:
        super().__init__(core)
        self.is_open = False
        self.error: HoldfastError | None = None  # why the subscription has ended
        self.changed = Signal()
        self._task: asyncio.Task[None] | None = None
        self._last_failure: object = "no response in time"

    def recover(self, error: HoldfastError) -> bool:
        self._last_failure = error
        return is_transient(error) or (self.is_open and self.core.transport.login.awaits_secret(error))

    def opened(self) -> None:
        self.is_open = True
        self.changed.notify()

    def start(self) -> None:
        self.core.resources.add(self)
        self._task = self.core.runtime.spawn(self._run())

    async def _open(self, deadline: float) -> None:
        self.start()
        await self._await_open(deadline)

    async def _await_open(self, deadline: float) -> None:
        if not await self.changed.until(lambda: self.is_open or self.error, deadline):
            raise unavailable(self._last_failure)
        if self.error and not self.is_open:
            raise self.error

    def stop(self) -> None:
        if self._task:
            self._task.cancel()
        self._end(rejected("closed", "the watch is closed"))

    def _end(self, error: HoldfastError) -> None:
        self.core.resources.discard(self)
        self.error = self.error or error
        self.changed.notify()

    async def _run(self) -> None:
        self._end(await self.core.streams.run(self))


class Feed(Subscription, Generic[T]):
    """Queues items for an iterator. The consumer removes an item itself, so a cancelled wait loses nothing."""

    def __init__(self, core: Core) -> None:
        super().__init__(core)
        self.items: collections.deque[T] = collections.deque()
        self._queued_bytes = 0

    def deliver(self, items: list[T], size: int) -> None:
        """While the queue is full, the watch is suspended, and the backlog stays in the cluster's history."""
        self._queued_bytes = size + (self._queued_bytes if self.items else 0)
        self.items.extend(items)
        self.changed.notify()
        if self._queued_bytes > _MAX_QUEUED_BYTES:
            self.core.streams.suspend(self)

    async def prepare(self) -> None:
        await self.changed.until(lambda: not self.items or self._queued_bytes <= _MAX_QUEUED_BYTES)

    async def wait(self, deadline: float) -> bool:
        self.changed.notify()
        return await self.changed.until(lambda: self.items or self.error, deadline)


class View(Subscription, Generic[T]):
    """Keeps an immutable `state` current, through any failure and in a forked child."""

    _reports_first_state = False

    def __init__(self, core: Core, label: str, on_change: Callable[[T], object] | None, cache: CacheFile | None,
                 loop: Loop | None) -> None:
        super().__init__(core)
        self.state: T
        self._confirmed = now()
        self._outdated_since: float | None = None  # set while `state` is older than the data of the watch
        self._cache = cache
        self._origin: Json = {}  # further fields of the cache file's data, which describe `state`
        self._is_from_cache = False
        self._has_watched = False
        self._label = label
        self._on_change = callback("on_change", on_change)
        self._loop = loop
        self._notifier: Notifier[T] | None = None
        self._reported_code = ""

    def age(self) -> float:
        since = self._outdated_since
        return now() - (self.confirmed if since is None else since)

    def is_stale(self) -> bool:
        raise NotImplementedError

    def _encode(self, state: T) -> Json:
        """Returns the data of the cache file."""
        raise NotImplementedError

    def _decode(self, data: Json) -> T:
        raise NotImplementedError

    # The methods above are for any thread, and the methods below are for the I/O thread.

    def start(self) -> None:
        super().start()
        if self._cache:
            self._cache.start(self.core.runtime, self)

    async def _open(self, deadline: float) -> None:
        outage = self.core.transport.outage
        self.start()
        try:
            if outage.was_awaited and self._prefers_cache():
                with contextlib.suppress(RejectedError):  # A start without a usable file waits as usual.
                    return await self._start_from_cache(unavailable(outage.describe()))
            await self._await_open(deadline)
        except RejectedError as error:
            if error.code != "unavailable":
                await self.close(self.core.transport.deadline())  # waits for the deletion of the cache file
                raise
            await self._fall_back_to_cache(error)

    def _prefers_cache(self) -> bool:
        """True if the cache file is the best source of data during an outage."""
        return self._cache is not None

    async def _fall_back_to_cache(self, cause: RejectedError) -> None:
        """Starts from the file after a wait for the cluster."""
        await self._start_from_cache(cause)
        self.core.transport.outage.was_awaited |= self._is_from_cache and not self._has_watched

    async def _start_from_cache(self, cause: RejectedError) -> None:
        """Without a usable file, raises `cause` with the reason."""
        if not self._cache:
            raise cause
        cache, runtime = self._cache, self.core.runtime
        try:
            data, current_at = await runtime.in_thread(cache.load)
            state = await runtime.in_thread(lambda: self._decode(data))
            if cache.is_denied:
                raise ValueError("the cluster has denied the access")
        except Exception as problem:
            if self.is_open:  # The cluster has responded in the meantime.
                return
            message = f"{cause.message}; the cache file {cache.path} cannot be used: {problem}"
            raise self.error or rejected(cause.code, message) from cause.__cause__
        if self.error:
            raise self.error
        if not self.is_open:
            self._outdated_since, self._is_from_cache = current_at, True
            runtime.warn(f"{self._label} starts from the cache file {cache.path}, {self.age():.0f} s old: {cause}")
            self.publish(state)

    async def close(self, deadline: float) -> None:
        self.stop()
        if self._cache:
            await self._cache.wait_closed(deadline)

    def _end(self, error: HoldfastError) -> None:
        super()._end(error)
        if self._cache:
            self._cache.close()

    def publish_confirmed(self, state: T, outdated_since: float | None = None) -> None:
        """Publishes and caches a state that comes from a member with a leader."""
        self.state = state  # set first, so that no thread takes the previous state for current
        self._outdated_since, self._is_from_cache = outdated_since, False
        if self._cache:
            origin = self._origin
            self._cache.store(lambda: self._encode(state) | origin)
        self.publish(state)

    def publish(self, state: T) -> None:
        self.state = state
        if self._on_change and (self.is_open or self._reports_first_state):
            self._notifier = self._notifier or Notifier(self.core.runtime, self._on_change, self._loop, backlog=1)
            self._notifier.post(state)
        self.opened()

    def on_event(self, name: str, event: Json, size: int) -> None:
        if name == "watching":
            self._reported_code, self._has_watched = "", True
            if self._cache:
                self._cache.set_denied(False)

    def _check_denial(self, error: HoldfastError | None) -> None:
        """Rejected credentials delete the cache file only at the start, because they may be being rotated.

        A start from the cache file continues in the background, until the cluster accepts the watch.
        """
        code = code_of(error) if error else ""
        is_starting = not self.is_open or (self._is_from_cache and not self._has_watched)
        if self._cache and (code == "permission_denied" or (code in AUTH_CODES and is_starting)):
            self._cache.set_denied(True)

    def recover(self, error: HoldfastError) -> bool:
        self._check_denial(error)
        if self.is_open and not is_transient(error) and code_of(error) != self._reported_code:
            self._reported_code = code_of(error)
            self.core.runtime.warn(f"{self._label} is not being updated, and keeps retrying: {error}")
        return super().recover(error) or self.is_open

    def on_dropped(self) -> None:
        if self._on_change is None:
            self.stop()

    def on_forked(self, successor: Core) -> None:
        if self.is_open:
            self.detach()
            self.core, self.changed, self._task, self._notifier = successor, Signal(), None, None
            successor.resources.add(self)  # in case the child forks again before the thread has started
            successor.start()
            successor.runtime.post(self.start)
