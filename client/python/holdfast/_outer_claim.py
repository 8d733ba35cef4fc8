"""Follows the hold of an enclosing command, for a nested reader."""
from __future__ import annotations

import asyncio
import math

from ._clock import now
from ._core import Core
from ._errors import HoldfastError, code_of, rejected
from ._holders import HolderWatch
from ._lease_state import Claim, ClaimState, Lease
from ._leases import MAX_TIMER
from ._model import Json
from ._runtime import AtClose

_POLLS_PER_SAFE_TIME = 6  # The holder renews after a third of the TTL, so about half of the TTL stays safe.
_MIN_POLL_PAUSE = 0.005
_MAX_POLL_PAUSE = 1


class OuterClaim(Claim):
    """Another process owns the token and the lease, so this client must never release, renew or revoke them."""

    def __init__(self, core: Core, terms: Json, grant: Json) -> None:
        super().__init__(terms, Lease(int(grant["outerLease"]), 0, sent=-math.inf, login=""), group=0)
        self.token, self.lease.claim = int(grant["token"]), self
        self._core = core
        self._watches = [HolderWatch(core, lock, self._on_holders) for lock in self.locks]
        self._tasks: list[asyncio.Task[None]] = []

    async def follow(self, deadline: float) -> None:
        """Returns when the safe time is known. Raises "lease_not_found" if the hold has already ended."""
        while not self.lease.safe_for():
            await self._refresh(deadline)
        self._tasks = [self._core.runtime.spawn(work, AtClose.KEEP) for work in (self._poll(), self._report_lapse())]
        for watch in self._watches:
            watch.start()

    def stop_following(self) -> None:
        for task in self._tasks:
            task.cancel()
        for watch in self._watches:
            watch.stop()

    async def _refresh(self, deadline: float) -> None:
        sent, lease = now(), self.lease
        shown = await self._core.transport.call("leases/show", {"lease": lease.id}, deadline,
                                                attempt_limit=lease.ttl / 6 or math.inf)
        remaining = int(shown["remainingMs"]) / 1000
        if not remaining or shown.get("unlocked") or not (shown["more"] or f"lock:{self.lock}" in shown["attached"]):
            raise rejected("lease_not_found", "the enclosing hold has ended")
        lease.observe(sent, int(shown["ttlMs"]) / 1000, remaining)

    async def _poll(self) -> None:
        while safe_for := self.lease.safe_for():
            await asyncio.sleep(min(max(safe_for / _POLLS_PER_SAFE_TIME, _MIN_POLL_PAUSE), _MAX_POLL_PAUSE))
            try:
                await self._refresh(self._core.transport.deadline())
            except HoldfastError as error:
                if code_of(error) == "lease_not_found":
                    self._end()

    async def _report_lapse(self) -> None:
        while safe_for := self.lease.safe_for():
            await asyncio.sleep(min(safe_for, MAX_TIMER))
        self.lease.on_change()

    def _on_holders(self, holders: list[Json]) -> None:
        """Detects a release, an unlock or a downgrade immediately. A user who may not read the lock only polls."""
        is_held = any(int(one["token"]) == self.token and not one.get("unlockedBy") for one in holders)
        if not is_held:
            self._end()

    def _end(self) -> None:
        self.state = ClaimState.LOST
        self.lease.on_change()
