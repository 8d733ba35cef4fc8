"""The selector of the I/O thread's event loop."""
from __future__ import annotations

import asyncio
import math
import select
import selectors

from ._clock import now
from ._waiting import Timer, settle


class Poller(selectors.PollSelector):
    """Lets a task wait for a socket, at a fraction of the CPU time of `add_reader()` and `call_later()`.

    A forked child would share an epoll instance with its parent. poll() has no such state.
    """

    def __init__(self) -> None:
        super().__init__()
        self._sockets = select.poll()
        self._waits: dict[int, tuple[asyncio.Future[bool], float]] = {}  # by descriptor, with the deadline
        self._timer = Timer(self._expire)

    async def wait(self, descriptor: int, writing: bool, deadline: float) -> None:
        """Returns when the descriptor is ready. Raises TimeoutError at the deadline."""
        ready: asyncio.Future[bool] = asyncio.Future()
        self._timer.set_by(deadline)
        self._sockets.register(descriptor, select.POLLOUT if writing else select.POLLIN)
        self._waits[descriptor] = ready, deadline
        try:
            if not await ready:
                raise TimeoutError("no response in time")
        finally:
            del self._waits[descriptor]
            self._sockets.unregister(descriptor)

    def _expire(self) -> None:
        time = now()
        for ready, deadline in self._waits.values():
            if deadline <= time:
                settle(ready, False)
        self._timer.set_by(min((deadline for _, deadline in self._waits.values() if deadline > time), default=math.inf))

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        """Resumes the tasks whose sockets are ready, and returns the events that the loop itself handles."""
        for key in self.get_map().values():  # The loop registers only the reader of its wake-up socket.
            self._sockets.register(key.fd, select.POLLIN)
        readable = []
        for descriptor, _ in self._sockets.poll(None if timeout is None else max(0, math.ceil(timeout * 1000))):
            if descriptor in self._waits:
                settle(self._waits[descriptor][0])
            else:
                readable.append((self.get_key(descriptor), selectors.EVENT_READ))
        return readable
