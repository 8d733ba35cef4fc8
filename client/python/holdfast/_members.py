"""Chooses the member for the next attempt, and keeps idle connections to that member."""
from __future__ import annotations

import contextlib
import random
from collections.abc import Iterable
from dataclasses import dataclass, field

from ._clock import now
from ._connection import Connection
from ._errors import RejectedError
from ._options import Address, parse_address

_MAX_DISCOVERED = 100
_MAX_IDLE = 16


@dataclass(eq=False)
class Member:
    address: Address
    failures: int = 0
    avoid_until: float = 0
    # Renewals have their own connections, under the key True.
    idle: dict[bool, list[Connection]] = field(default_factory=lambda: {False: [], True: []})

    def borrow(self, for_renewal: bool) -> Connection | None:
        while self.idle[for_renewal]:
            if (connection := self.idle[for_renewal].pop()).is_alive():
                return connection
            connection.close()
        return None

    def disconnect(self) -> None:
        for connections in self.idle.values():
            while connections:
                connections.pop().close()


class Members:
    def __init__(self, configured: list[Address]) -> None:
        self._configured = configured
        self._members = {address: Member(address) for address in configured}
        self._current: Member | None = None

    def __len__(self) -> int:
        return len(self._members)

    def choose(self) -> Member:
        if self._current is None:
            # Counting at most three failures gives a member that was down for long its turn. Among equals,
            # min() returns the first, and the configured members come first.
            self._current = min(self._members.values(),
                                key=lambda one: (one.avoid_until > now(), min(one.failures, 3), one.avoid_until))
        return self._current

    def succeeded(self, member: Member) -> None:
        member.failures, member.avoid_until = 0, 0

    def failed(self, member: Member) -> None:
        member.avoid_until = now() + min(0.05 * 2 ** member.failures, 2) * random.uniform(0.5, 1)
        member.failures = min(member.failures + 1, 6)
        member.disconnect()
        if member is self._current:
            self._current = None

    def give_back(self, member: Member, connection: Connection, for_renewal: bool) -> None:
        if member is self._current and len(member.idle[for_renewal]) < _MAX_IDLE and connection.recycle():
            member.idle[for_renewal].append(connection)
        else:
            connection.close()

    def discovered(self, endpoints: Iterable[str]) -> None:
        addresses = []
        for text in endpoints:
            with contextlib.suppress(RejectedError):
                addresses.append(parse_address(text))
        if not addresses:
            return
        old = self._members
        self._members = {address: old.get(address) or Member(address)
                         for address in self._configured + addresses[:_MAX_DISCOVERED]}
        for address in old.keys() - self._members.keys():
            self.failed(old[address])
