"""The clock for leases and deadlines. Unlike `time.monotonic()`, it runs while the machine is suspended."""
from __future__ import annotations

import time


class PortableClock:
    """Advances by the larger of the elapsed monotonic and wall time. For systems without CLOCK_BOOTTIME."""

    def __init__(self) -> None:
        # One tuple, so that concurrent readers need no lock.
        self._reading = (time.monotonic(), time.time(), 0.0)

    def __call__(self) -> float:
        last_monotonic, last_wall, total = self._reading
        monotonic, wall = time.monotonic(), time.time()
        total += max(monotonic - last_monotonic, wall - last_wall)
        self._reading = (monotonic, wall, total)
        return total


_BOOTTIME: int | None = getattr(time, "CLOCK_BOOTTIME", None)
_portable = PortableClock()


def now() -> float:
    """Returns seconds since an arbitrary start."""
    return _portable() if _BOOTTIME is None else time.clock_gettime(_BOOTTIME)
