"""Keeps a watch open across member failures, and delivers its results as a queue or as a live copy."""
from __future__ import annotations

import asyncio
import collections
from collections.abc import Callable
from typing import Generic, TypeVar

from ._clock import now
from ._core import Core, Resource
from ._errors import AUTH_CODES, HoldfastError, code_of, is_transient, rejected, unavailable
from ._model import Json
from ._runtime import Loop, Notifier
from ._values import callback
from ._waiting import Backoff, Signal

T = TypeVar("T")
_HEARTBEAT = 0.5  # A hung member is left after three heartbeats.
_MAX_QUEUED_BYTES = 4 << 20


class Subscription(Resource):
    """Subclasses describe the watch and handle its events."""

    def __init__(self, core: Core) -> None:
        super().__init__(core)
        self.is_open = False
        self.error: HoldfastError | None = None  # why the subscription has ended
        self.changed = Signal()
        self._task: asyncio.Task[None] | None = None
        self._last_failure: object = "no response in time"

    async def request(self) -> Json:
        """Returns the watch for a new stream."""
        raise NotImplementedError

    async def on_event(self, name: str, event: Json, size: int) -> None:
        raise NotImplementedError

    def recover(self, error: HoldfastError) -> bool:
        """Returns True to open a new stream after the error."""
        awaits_secret = self.is_open and code_of(error) in AUTH_CODES and self.core.transport.login.can_recover
        return is_transient(error) or (awaits_secret and code_of(error) != "permission_denied")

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
        async def on_event(name: str, event: Json, size: int) -> bool:
            await self.on_event(name, event, size)
            return False

        backoff = Backoff()
        while True:
            started = now()
            try:
                watches = [{"id": "0", **await self.request()}]
                await self.core.transport.stream("streams/watch", {"watches": watches}, _HEARTBEAT, on_event)
            except HoldfastError as error:
                self._last_failure = error
                if not self.recover(error):
                    return self._end(error)
            except Exception as error:
                return self._end(rejected("internal", f"the watch received an unexpected event: {error!r}"))
            if now() - started >= 1:
                backoff = Backoff()
            await backoff.pause()


class Feed(Subscription, Generic[T]):
    """Queues items for an iterator. The consumer removes an item itself, so a cancelled wait loses nothing."""

    def __init__(self, core: Core) -> None:
        super().__init__(core)
        self.items: collections.deque[T] = collections.deque()
        self._queued_bytes = 0

    async def deliver(self, items: list[T], size: int) -> None:
        """While the queue is full, the stream is not read, so the member keeps the backlog."""
        self._queued_bytes = size + (self._queued_bytes if self.items else 0)
        self.items.extend(items)
        self.changed.notify()
        if self._queued_bytes > _MAX_QUEUED_BYTES:
            await self.changed.until(lambda: not self.items)

    async def wait(self, deadline: float) -> bool:
        self.changed.notify()
        return await self.changed.until(lambda: self.items or self.error, deadline)


class View(Subscription, Generic[T]):
    """Keeps an immutable `state` current, through any failure and in a forked child."""

    def __init__(self, core: Core, label: str, on_change: Callable[[T], object] | None,
                 loop: Loop | None) -> None:
        super().__init__(core)
        self.state: T
        self.confirmed = now()
        self._label = label
        self._on_change = callback("on_change", on_change)
        self._loop = loop
        self._notifier: Notifier[T] | None = None
        self._is_watching = self._has_leader = False
        self._reported_code = ""

    def publish(self, state: T) -> None:
        self.state = state
        if self.is_open and self._on_change:
            self._notifier = self._notifier or Notifier(self.core.runtime, self._on_change, self._loop, backlog=1)
            self._notifier.post(state)
        self.opened()

    def track_age(self, name: str) -> None:
        if name == "started":
            self._is_watching, self._has_leader = False, True
        elif name == "watching":
            self._is_watching, self._reported_code = True, ""
        elif name in ("leaderLost", "leaderFound"):
            self._has_leader = name == "leaderFound"
        elif self._is_watching and self._has_leader:
            self.confirmed = now()

    def recover(self, error: HoldfastError) -> bool:
        if self.is_open and not is_transient(error) and code_of(error) != self._reported_code:
            self._reported_code = code_of(error)
            self.core.runtime.warn(f"{self._label} is not being updated, and keeps retrying: {error}")
        return self.is_open or is_transient(error)

    def on_dropped(self) -> None:
        if self._on_change is None:
            self.stop()

    def on_forked(self, successor: Core) -> None:
        if self.is_open:
            self.core, self.changed, self._task, self._notifier = successor, Signal(), None, None
            successor.resources.add(self)  # in case the child forks again before the thread has started
            successor.start()
            successor.runtime.post(self.start)
