"""Picks instances by weight, and excludes an instance for a while after a failed call."""
from __future__ import annotations

import bisect
import itertools
import math
import random
from collections.abc import Iterable

from ._clock import now
from ._model import Instance

_MIN_EXCLUSION = 5.0
_MAX_EXCLUSION = 80.0
_PROBATION = 30  # A failure within this time after an exclusion doubles the exclusion.
_MAX_SKIPS = 10
_random = random.SystemRandom()  # differs between processes, even if the application seeds `random`


def _key(instance: Instance) -> tuple[str, str, int]:
    return instance.id, instance.address, instance.port


class _Exclusion:
    def __init__(self) -> None:
        self._period = (-math.inf, 0.0)  # The end and the length are one tuple, so that threads need no lock.

    def is_active(self) -> bool:
        return now() < self._period[0]

    def start(self) -> None:
        (end, length), time = self._period, now()
        if time >= end:
            length = min(2 * length, _MAX_EXCLUSION) if time < end + _PROBATION else _MIN_EXCLUSION
            self._period = (time + length, length)


class Rotation:
    """A fixed list of instances, which any thread can use without a lock. Continues the exclusions of `previous`."""

    def __init__(self, instances: Iterable[Instance], previous: Rotation | None = None) -> None:
        self.instances = tuple(sorted(instances, key=lambda instance: instance.id))
        self._candidates = [one for one in self.instances if one.weight] or self.instances
        self._bounds = list(itertools.accumulate(one.weight or 1 for one in self._candidates))
        self._turns = itertools.count(_random.getrandbits(32))
        known = previous._exclusions if previous else {}
        self._exclusions: dict[tuple[str, str, int], _Exclusion] = {
            key: known.get(key) or _Exclusion() for key in map(_key, self.instances)}

    def pick(self) -> Instance:
        for _ in range(_MAX_SKIPS):
            # Multiples of the golden ratio spread evenly, so even a short run of picks follows the weights.
            fraction = next(self._turns) * 0x9E3779B97F4A7C15 % 2**64
            instance = self._candidates[bisect.bisect_right(self._bounds, fraction * self._bounds[-1] >> 64)]
            if self._is_usable(instance):
                return instance
        remaining = list(filter(self._is_usable, self._candidates))
        if not remaining:
            return instance
        return _random.choices(remaining, [one.weight or 1 for one in remaining])[0]

    def report_failure(self, instance: Instance) -> None:
        if exclusion := self._exclusions.get(_key(instance)):
            exclusion.start()

    def _is_usable(self, instance: Instance) -> bool:
        return not self._exclusions[_key(instance)].is_active()
