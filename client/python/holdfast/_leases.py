"""Grants, renews and revokes leases, and tracks how long each lease is safe."""
from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Callable

from ._clock import now
from ._errors import HoldfastError, unavailable
from ._model import Json
from ._runtime import AtClose, Runtime
from ._transport import Transport
from ._values import milliseconds

_SAFE_FRACTION = 0.9
_MAX_BATCH = 10_000
# Timers stop while the machine is suspended, so a timer must not be long if a loss is to be reported soon.
_MAX_TIMER = 0.25
_LATE_GRANT_TIME = 2
_SPARE_TIME = 0.1
_MAX_SPARES = 1024


class Lease:
    def __init__(self, lease_id: int, ttl: float, sent: float) -> None:
        self.id = lease_id
        self.ttl = ttl
        self.renewed = sent  # when the last acknowledged request was sent
        self.due = sent + ttl / 3
        self.instances: int | None = None  # the number of registered instances, as of `renewed`
        self.attempt = 0  # numbers the lock requests under this lease
        self.found_lock_free = False  # whether the last of those requests was granted without a wait
        self.has_ended = False
        self.guards_lock = False
        self.on_change: Callable[[], None] = lambda: None  # called after a renewal, a lapse and the end
        self._has_lapsed = False

    def safe_for(self) -> float:
        """Returns seconds. Any thread may call this method."""
        remaining = self.renewed + _SAFE_FRACTION * self.ttl - now()
        if remaining <= 0 and self.guards_lock:
            self._has_lapsed = True
        return 0 if self.has_ended or self._has_lapsed else max(0, remaining)


class Leases:
    def __init__(self, runtime: Runtime, transport: Transport) -> None:
        self._runtime = runtime
        self._transport = transport
        self._leases: set[Lease] = set()
        self._spares: dict[tuple[str, float], tuple[Lease, asyncio.TimerHandle]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._wake_time = math.inf

    async def grant(self, ttl: float, deadline: float, give_up: float = math.inf) -> Lease:
        """Returns a lease that is being renewed. The caller stops waiting at `give_up`."""
        # Only the response identifies the lease, so the request continues without the caller.
        task = self._runtime.spawn(self._grant(ttl, min(deadline, give_up + _LATE_GRANT_TIME)), AtClose.FINISH)
        try:
            await asyncio.wait([task], timeout=give_up - now() if give_up < deadline else None)
            if not task.done():
                raise unavailable(self._transport.outage.last_error or "no lease was granted in time")
        except (asyncio.CancelledError, HoldfastError):
            task.add_done_callback(self._revoke_unwanted)
            raise
        return task.result()

    async def _grant(self, ttl: float, deadline: float) -> Lease:
        sent = now()
        granted = await self._transport.call("leases/grant", {"ttlMs": milliseconds(ttl)}, deadline)
        lease = Lease(int(granted["lease"]), int(granted["ttlMs"]) / 1000, sent)
        self._leases.add(lease)
        self._wake_at(lease.due)
        return lease

    def _revoke_unwanted(self, task: asyncio.Task[Lease]) -> None:
        if not task.cancelled() and not task.exception():
            self.revoke(task.result())

    async def is_renewable(self, lease: Lease, give_up: float) -> bool:
        """True if the cluster confirms that the lease has neither expired nor been unlocked."""
        deadline = min(give_up, self._transport.deadline())
        try:
            result = await self._transport.call("leases/keepAlive", {"leases": [lease.id]}, deadline)
        except HoldfastError:
            return False
        return any(map(int, result["ttlMs"]))

    def monitor(self, lease: Lease) -> None:
        """Makes the lease guard a lock: a lapse is final, and is reported on time."""
        lease.guards_lock = True
        self._wake_at(now() + lease.safe_for())

    def stop_renewing(self, lease: Lease) -> None:
        self._leases.discard(lease)

    def end(self, lease: Lease) -> None:
        """Records that the cluster has reported the end of the lease."""
        self.stop_renewing(lease)
        lease.has_ended = True
        lease.on_change()

    def revoke(self, lease: Lease, *first: tuple[str, Json]) -> None:
        """Sends the requests in `first` and then revokes the lease, in the background and for at most a TTL."""
        async def send() -> None:
            deadline = max(now() + lease.ttl, self._transport.deadline())
            for method, request in [*first, ("leases/revoke", {"lease": lease.id})]:
                with contextlib.suppress(HoldfastError):  # The lease expires anyway.
                    await self._transport.call(method, request, deadline, attempt_limit=min(lease.ttl / 3, 2))

        self.stop_renewing(lease)
        if not lease.has_ended:
            self._runtime.spawn(send(), AtClose.FINISH)

    def keep_spare(self, lock: str, lease: Lease) -> None:
        """Delays the revocation after a release, so that the next request for the same lock needs no grant."""
        key = (lock, lease.ttl)
        if key in self._spares or len(self._spares) >= _MAX_SPARES:
            return self.revoke(lease)
        lease.guards_lock, lease.on_change = False, lambda: None
        timer = self._runtime.loop.call_later(_SPARE_TIME, lambda: self.revoke(self._spares.pop(key)[0]))
        self._spares[key] = (lease, timer)

    def take_spare(self, lock: str, ttl: float) -> Lease | None:
        if (lock, ttl) not in self._spares:
            return None
        lease, timer = self._spares.pop((lock, ttl))
        timer.cancel()
        return lease

    def revoke_spares(self) -> None:
        for lease in filter(None, [self.take_spare(*key) for key in list(self._spares)]):
            self.revoke(lease)

    def _wake_at(self, time: float) -> None:
        time = min(time, now() + _MAX_TIMER)
        if time < self._wake_time:
            if self._timer:
                self._timer.cancel()
            self._wake_time = time
            self._timer = self._runtime.loop.call_later(time - now(), self._tick)

    def _tick(self) -> None:
        self._wake_time = math.inf
        for lease in [one for one in self._leases if one.guards_lock and not one.safe_for()]:
            self.stop_renewing(lease)
            lease.on_change()
        time = now()
        if any(lease.due <= time for lease in self._leases):
            batch = [lease for lease in self._leases if lease.due <= time + lease.ttl / 6][:_MAX_BATCH]
            for lease in batch:
                lease.due = math.inf
            # Batches run concurrently, so that a short lease never waits for the attempt of a long lease.
            self._runtime.spawn(self._renew(batch), AtClose.KEEP)
        if self._leases:
            lapses = [time + lease.safe_for() for lease in self._leases if lease.guards_lock]
            self._wake_at(min(lapses + [lease.due for lease in self._leases]))

    async def _renew(self, batch: list[Lease]) -> None:
        sent = now()
        shortest = min(lease.ttl for lease in batch)
        timeout = min(max(shortest / 6, 0.05), 5)
        try:
            result = await self._transport.attempt("leases/keepAlive", {"leases": [one.id for one in batch]},
                                                   sent + timeout)
            for lease, ttl_ms, count in zip(batch, result["ttlMs"], result.get("instances") or [None] * len(batch)):
                if not int(ttl_ms):
                    self.end(lease)
                elif lease.safe_for() or not lease.guards_lock:
                    lease.renewed, lease.instances = sent, count
                    lease.ttl = int(ttl_ms) / 1000
                    lease.due = sent + lease.ttl / 3
                    lease.on_change()
        except HoldfastError:
            pass
        finally:
            for lease in batch:
                if lease.due == math.inf:
                    lease.due = now() + min(max(lease.ttl / 20, 0.005), 0.25)
            self._wake_at(min(lease.due for lease in batch))
