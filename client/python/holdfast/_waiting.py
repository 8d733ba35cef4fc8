"""Ways to wait on the I/O thread. A deadline is a value of `now()`."""
from __future__ import annotations

import asyncio
import collections
import math
import random
from collections.abc import Callable

from ._clock import now

_BACKGROUND_PAUSES = (0.02, 0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 5)


def settle(future: asyncio.Future[bool], value: bool = True) -> None:
    if not future.done():
        future.set_result(value)


async def wait(future: asyncio.Future[bool], deadline: float) -> bool:
    """Returns the future's result, or False at the deadline."""
    if deadline == math.inf:
        return await future
    timer = future.get_loop().call_later(deadline - now(), settle, future, False)
    try:
        return await future
    finally:
        timer.cancel()


class Signal:
    """A condition variable."""

    def __init__(self) -> None:
        self._waiters: set[asyncio.Future[bool]] = set()

    def notify(self) -> None:
        for waiter in self._waiters:
            settle(waiter)

    async def until(self, condition: Callable[[], object], deadline: float = math.inf) -> bool:
        """Returns False if the condition is still false at the deadline."""
        while not condition():
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.add(waiter)
            try:
                if not await wait(waiter, deadline):
                    return bool(condition())
            finally:
                self._waiters.discard(waiter)
        return True


class Timer:
    """Calls a function after a delay. Setting the timer replaces its earlier delay."""

    def __init__(self, function: Callable[[], None]) -> None:
        self._function = function
        self._handle: asyncio.TimerHandle | None = None
        self._due = math.inf

    @property
    def is_set(self) -> bool:
        return self._handle is not None

    def set(self, delay: float) -> None:
        self.cancel()
        self._handle, self._due = asyncio.get_running_loop().call_later(delay, self._fire), now() + delay

    def cancel(self) -> None:
        if self._handle:
            self._handle.cancel()
        self._handle, self._due = None, math.inf

    def set_by(self, time: float) -> None:
        """Makes the timer fire at `time` at the latest."""
        if time < self._due:
            self.set(time - now())

    def _fire(self) -> None:
        self._handle, self._due = None, math.inf
        self._function()


class Slots:
    """A fair semaphore. Urgent callers go first, and can use `reserved` further slots."""

    def __init__(self, count: int, reserved: int = 0) -> None:
        self._free = count  # negative while reserved slots are in use
        self._reserved = reserved
        self._waiters: collections.deque[asyncio.Future[bool]] = collections.deque()
        self._urgent: collections.deque[asyncio.Future[bool]] = collections.deque()

    async def acquire(self, deadline: float, is_urgent: bool = False) -> bool:
        if self._free > (-self._reserved if is_urgent else 0):
            self._free -= 1
            return True
        waiter = asyncio.get_running_loop().create_future()
        (self._urgent if is_urgent else self._waiters).append(waiter)
        try:
            return await wait(waiter, deadline)
        except asyncio.CancelledError:
            if not waiter.cancelled() and waiter.result():
                self.release()
            raise

    def release(self) -> None:
        while self._urgent or (self._waiters and self._free >= 0):
            if not (waiter := (self._urgent or self._waiters).popleft()).done():
                waiter.set_result(True)
                return
        self._free += 1


class Backoff:
    """The pauses between attempts: 20 ms at first, doubling up to 500 ms, with jitter."""

    def __init__(self) -> None:
        self._pause = 0.02

    async def pause(self, deadline: float = math.inf, elapsed: float = 0) -> None:
        """`elapsed` is the time that the caller has already waited."""
        await asyncio.sleep(min(self._pause * random.uniform(0.5, 1) - elapsed, deadline - now()))
        self._pause = min(2 * self._pause, 0.5)


class Pauses:
    """The pauses of background work, which double up to 5 s, with jitter.

    Tasks at the same step share one pause, so the watches of a broken stream resume on one new stream.
    """

    def __init__(self) -> None:
        self._pending: dict[int, tuple[Timer, Signal]] = {}

    async def wait(self, step: int, deadline: float = math.inf) -> None:
        step = min(step, len(_BACKGROUND_PAUSES) - 1)
        if step not in self._pending:
            self._pending[step] = Timer(lambda: self._pending.pop(step)[1].notify()), Signal()
        timer, ended = self._pending[step]
        if not timer.is_set:
            timer.set(_BACKGROUND_PAUSES[step] * random.uniform(0.5, 1))
        await ended.until(lambda: not timer.is_set, deadline)

    def shorten(self) -> None:
        """Ends all pauses within a second."""
        end = now() + random.random()
        for timer, _ in self._pending.values():
            timer.set_by(end)


class BackgroundBackoff(Backoff):
    def __init__(self, pauses: Pauses) -> None:
        self._pauses = pauses
        self._step = 0

    async def pause(self, deadline: float = math.inf, elapsed: float = 0) -> None:
        """Ignores `elapsed`, because other tasks share the pause."""
        self._step += 1
        await self._pauses.wait(self._step, deadline)
