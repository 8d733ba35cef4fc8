"""Picks instances, excludes failing instances, and limits retries (docs/internals/client-protocol.md#routing)."""
from __future__ import annotations

import bisect
import itertools
import math
import os
import random
import threading
from collections.abc import Container, Iterable, Sequence
from typing import Literal

from ._clock import now
from ._model import Instance

Outcome = Literal["unreachable", "failure", "success"]
Key = tuple[str, str, int]
_MIN_EXCLUSION = 5.0
_MAX_EXCLUSION = 80.0
_PROBATION = 30  # An exclusion that starts within this time after the previous exclusion lasts twice as long.
_MAX_FAILURES = 3
_REQUESTS_PER_RETRY = 5
_MAX_CREDIT = 50 * _REQUESTS_PER_RETRY
_MAX_SKIPS = 10
_random = random.SystemRandom()  # differs between processes, even if the application seeds `random`


def key_of(instance: Instance) -> Key:
    return instance.id, instance.address, instance.port


class RetryBudget:
    """Has no lock that a fork could leave locked. A race between threads can only miscount one request or retry."""

    def __init__(self) -> None:
        self._credit = _MAX_CREDIT

    def add_request(self) -> None:
        self._credit = min(self._credit + 1, _MAX_CREDIT)

    def take_retry(self) -> bool:
        if self._credit < _REQUESTS_PER_RETRY:
            return False
        self._credit -= _REQUESTS_PER_RETRY
        return True


class History:
    """The results of the calls to one instance."""

    def __init__(self) -> None:
        self.failures = 0  # in a row
        self.tls_name = ""  # the name that the next TLS handshake tries first
        self._exclusion = (-math.inf, 0.0)  # The end and the length are one tuple, so that threads need no lock.

    def is_excluded(self) -> bool:
        return now() < self._exclusion[0]

    def exclude(self) -> None:
        (end, length), time = self._exclusion, now()
        if time >= end:
            length = min(2 * length, _MAX_EXCLUSION) if time < end + _PROBATION else _MIN_EXCLUSION
            self._exclusion = (time + length, length)


class Rotation:
    """A fixed list of instances, which any thread can use. Continues the histories and the budget of `previous`."""

    def __init__(self, instances: Iterable[Instance], previous: Rotation | None = None, near: str = "",
                 is_last_known: bool = False) -> None:
        self.instances = tuple(sorted(instances, key=lambda instance: instance.id))
        self.is_last_known = is_last_known and bool(self.instances)
        self.budget: RetryBudget = previous.budget if previous else RetryBudget()
        self._near = near
        self._candidates = [one for one in self.instances if one.weight] or self.instances
        self._preferred = self._nearest(self._candidates)
        self._bounds = list(itertools.accumulate(one.weight or 1 for one in self._preferred))
        self._turns = itertools.count(_random.getrandbits(32))
        self._excluding = threading.Lock()  # A forked child creates a new rotation, and therefore a new lock.
        known = previous._histories if previous else {}
        self._histories: dict[Key, History] = {key: known.get(key) or History() for key in map(key_of, self.instances)}

    def pick(self, tried: Container[Key] = ()) -> Instance:
        for _ in range(_MAX_SKIPS):  # Most picks end here, without a scan of the list.
            # Multiples of the golden ratio spread evenly, so even a short run of picks follows the weights.
            fraction = next(self._turns) * 0x9E3779B97F4A7C15 % 2**64
            instance = self._preferred[bisect.bisect_right(self._bounds, fraction * self._bounds[-1] >> 64)]
            if key_of(instance) not in tried and not self._is_excluded(instance):
                return instance
        untried = [one for one in self._candidates if key_of(one) not in tried] or self._candidates
        remaining = self._nearest([one for one in untried if not self._is_excluded(one)] or untried)
        return _random.choices(remaining, [one.weight or 1 for one in remaining])[0]

    def history(self, instance: Instance) -> History:
        """An instance that has left the list gets a temporary history."""
        return self._histories.get(key_of(instance)) or History()

    def record(self, instance: Instance, outcome: Outcome) -> None:
        history = self.history(instance)
        if outcome == "success":
            history.failures = 0
        elif outcome == "unreachable":
            history.exclude()
        elif not history.is_excluded():
            with self._excluding:
                history.failures += 1
                if history.failures >= _MAX_FAILURES and self._can_exclude_another():
                    history.exclude()

    def _can_exclude_another(self) -> bool:
        return sum(map(self._is_excluded, self._candidates)) < len(self._candidates) // 2

    def _is_excluded(self, instance: Instance) -> bool:
        return self._histories[key_of(instance)].is_excluded()

    def _nearest(self, instances: Sequence[Instance]) -> Sequence[Instance]:
        if not self._near:
            return instances
        ranks = {zone: (zone == self._near, len(os.path.commonprefix([zone, self._near])))
                 for zone in {one.zone for one in instances}}
        best = max(ranks.values(), default=None)
        return [one for one in instances if ranks[one.zone] == best]
