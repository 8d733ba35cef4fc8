"""Ways to wait on the I/O thread. A deadline is a value of `now()`.

`asyncio.wait_for()` is avoided, because it can swallow a cancellation before Python 3.12.
"""
from __future__ import annotations

import asyncio
import collections
import math
import random
from collections.abc import Callable

from ._clock import now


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


class Slots:
    """A fair semaphore."""

    def __init__(self, count: int) -> None:
        self._free = count
        self._waiters: collections.deque[asyncio.Future[bool]] = collections.deque()

    async def acquire(self, deadline: float) -> bool:
        if self._free:
            self._free -= 1
            return True
        waiter = asyncio.get_running_loop().create_future()
        self._waiters.append(waiter)
        try:
            return await wait(waiter, deadline)
        except asyncio.CancelledError:
            if not waiter.cancelled() and waiter.result():
                self.release()
            raise

    def release(self) -> None:
        while self._waiters:
            if not (waiter := self._waiters.popleft()).done():
                waiter.set_result(True)
                return
        self._free += 1


class Backoff:
    """The pauses between attempts: 20 ms at first, doubling up to 500 ms, with jitter."""

    def __init__(self) -> None:
        self._pause = 0.02

    async def pause(self, deadline: float = math.inf) -> None:
        await asyncio.sleep(min(self._pause * random.uniform(0.5, 1), deadline - now()))
        self._pause = min(2 * self._pause, 0.5)
