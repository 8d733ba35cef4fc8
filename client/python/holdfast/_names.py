"""Resolves a host name to all its addresses, in the background."""
from __future__ import annotations

import asyncio
import contextlib
import encodings.idna  # noqa: F401  A fork during this import on the I/O thread would deadlock the child.
import math
import socket
from collections.abc import Callable
from typing import Any, NamedTuple

from ._clock import now
from ._options import Address
from ._runtime import AtClose, Runtime

_LOOKUP_INTERVAL = 1


class Target(NamedTuple):
    family: int
    socket_address: tuple[Any, ...]


def _resolve(address: Address, flags: int = 0) -> list[Target]:
    found = socket.getaddrinfo(*address, type=socket.SOCK_STREAM, flags=flags)
    return list(dict.fromkeys(Target(one[0], one[4]) for one in found))


class Name:
    """Keeps the last addresses of a host. An IP address needs no lookup."""

    def __init__(self, runtime: Runtime, address: Address, on_lookup: Callable[[], None]) -> None:
        self.targets: list[Target] = []
        self.error = ""  # why the last lookup failed
        with contextlib.suppress(OSError, UnicodeError):
            self.targets = _resolve(address, socket.AI_NUMERICHOST)
        self._is_numeric = bool(self.targets)
        self._runtime = runtime
        self._address = address
        self._on_lookup = on_lookup
        self._is_refreshing = False
        self._next_lookup = -math.inf

    def refresh(self) -> None:
        if not self._is_numeric and not self._is_refreshing:
            self._is_refreshing = True
            self._runtime.spawn(self._refresh(), AtClose.KEEP)

    async def _refresh(self) -> None:
        await asyncio.sleep(self._next_lookup - now())
        self._next_lookup = now() + _LOOKUP_INTERVAL
        try:
            self._runtime.prepare_connection(for_renewal=False)
            # The threads of loop.getaddrinfo() are not daemons, so a slow name server would delay the program's exit.
            self._runtime.launch_thread(self._look_up)
        except (OSError, RuntimeError) as error:
            self._finish([], str(error))

    def _look_up(self) -> None:
        targets, cause = [], "no address"
        try:
            targets = _resolve(self._address)
        except (OSError, UnicodeError) as error:
            cause = str(error)
        finally:
            self._runtime.post(lambda: self._finish(targets, cause))

    def _finish(self, targets: list[Target], cause: str) -> None:
        self._is_refreshing = False
        self.targets = targets or self.targets
        self.error = "" if targets else f"the host name {self._address.host} could not be resolved: {cause}"
        self._on_lookup()
