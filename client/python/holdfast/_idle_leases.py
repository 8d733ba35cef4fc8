"""Keeps the leases of finished claims, so that the next lock request needs no grant."""
from __future__ import annotations

import collections
from collections.abc import Callable
from typing import NamedTuple

from ._clock import now
from ._lease_state import Lease
from ._values import milliseconds
from ._waiting import Timer

_IDLE_TIME = 1
_SPARE_TTLS = 30
_MAX_SPARE_TIME = 300
_MAX_SPARES = 4
_MAX_ACQUISITIONS = 2 ** 32 - 1


class _Idle(NamedTuple):
    lease: Lease
    since: float


class IdleLeases:
    """An idle lease stays for a second. The newest lease of each TTL is a spare, which stays for minutes."""

    def __init__(self, give_up: Callable[[Lease, bool], None]) -> None:
        """`give_up` receives each lease that will not be reused, and whether that lease was a spare."""
        self._give_up = give_up
        self._by_ttl: dict[int, collections.deque[_Idle]] = {}  # by milliseconds, with the oldest lease first
        self._timer = Timer(self._expire)

    def add(self, lease: Lease) -> None:
        self._by_ttl.setdefault(milliseconds(lease.ttl), collections.deque()).append(_Idle(lease, now()))
        self._timer.set_by(now() + _IDLE_TIME)

    def take(self, ttl: float, login: str, outlasts_release: bool) -> Lease | None:
        """Returns the newest lease, so that the surplus of a burst is revoked."""
        queue = self._by_ttl.get(milliseconds(ttl))
        while queue:
            # An outage may have begun since. It would leave a run or a minimum hold time in doubt, whereas a lease
            # grant fails harmlessly.
            if outlasts_release and now() - queue[-1].since > _IDLE_TIME:
                break
            lease = queue.pop().lease
            if lease.safe_for() > lease.ttl / 2 and lease.login == login and lease.sequence < _MAX_ACQUISITIONS:
                lease.finished_attempt = 0
                return lease
            self._give_up(lease, not queue)
        return None

    def clear(self) -> None:
        spares = self._spares()
        while self._by_ttl:
            for lease, _ in self._by_ttl.popitem()[1]:
                self._give_up(lease, lease in spares)

    def _spares(self) -> set[Lease]:
        newest = sorted((queue[-1] for queue in self._by_ttl.values() if queue), key=lambda idle: idle.since)
        return {lease for lease, _ in newest[-_MAX_SPARES:]}

    def _expire(self) -> None:
        spares = self._spares()
        for ttl_ms, queue in list(self._by_ttl.items()):
            while queue:
                lease, since = queue[0]
                end = since + (min(_SPARE_TTLS * lease.ttl, _MAX_SPARE_TIME) if lease in spares else _IDLE_TIME)
                if end > now():
                    self._timer.set_by(end)
                    break
                self._give_up(queue.popleft().lease, lease in spares)
            if not queue:
                del self._by_ttl[ttl_ms]
