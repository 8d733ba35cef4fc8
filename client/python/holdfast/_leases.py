"""Grants, renews and revokes leases, and tracks how long each lease is safe."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import math
import random
from collections.abc import Callable

from ._clock import now
from ._errors import HoldfastError, unavailable
from ._model import Json
from ._runtime import AtClose, Runtime
from ._transport import Transport
from ._values import milliseconds
from ._waiting import Backoff, Timer

_SAFE_FRACTION = 0.9
_MAX_BATCH = 10_000
# Timers stop while the machine is suspended, so a timer must not be long if a loss is to be reported soon.
_MAX_TIMER = 0.25
_LATE_GRANT_TIME = 2
_SPARE_TIME = 1
_MAX_ACQUISITIONS = 2 ** 32 - 1


class Lease:
    def __init__(self, lease_id: int, ttl: float, sent: float, login: str) -> None:
        self.id = lease_id
        self.ttl = ttl
        self.renewed = sent  # when the last acknowledged request was sent
        self.due = sent + ttl / 3
        self.instances: int | None = None  # the number of registered instances, as of `renewed`
        self.login = login  # the access token at the time of the grant
        self.acquisitions = 0  # counts the lock requests under this lease
        self.failures = 0  # of renewals in a row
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

    def retry_pause(self) -> float:
        """Only a held lock needs a quick renewal. A new leader restarts the TTLs of the other leases."""
        first = min(max(self.ttl / 20, 0.005), 0.25)
        return first if self.guards_lock else min(first * (1 << min(self.failures, 20)), self.ttl / 6)


class Leases:
    def __init__(self, runtime: Runtime, transport: Transport) -> None:
        self._runtime = runtime
        self._transport = transport
        self._leases: set[Lease] = set()
        # By TTL in milliseconds, with the time at which each lease is revoked, in ascending order.
        self._spares: dict[int, collections.deque[tuple[float, Lease]]] = collections.defaultdict(collections.deque)
        self._spare_timer = Timer(lambda: self.revoke_spares(now()))
        self._timer = Timer(self._tick)

    async def grant(self, ttl: float, deadline: float, give_up: float = math.inf,
                    backoff: Backoff | None = None) -> Lease:
        """Returns a lease that is being renewed. The caller stops waiting at `give_up`."""
        # Only the response identifies the lease, so the request continues without the caller.
        task = self._runtime.spawn(self._grant(ttl, min(deadline, give_up + _LATE_GRANT_TIME), backoff), AtClose.FINISH)
        try:
            await asyncio.wait([task], timeout=give_up - now() if give_up < deadline else None)
            if not task.done():
                raise unavailable(self._transport.outage.last_error or "no lease was granted in time")
        except (asyncio.CancelledError, HoldfastError):
            task.add_done_callback(self._revoke_unwanted)
            raise
        return task.result()

    async def _grant(self, ttl: float, deadline: float, backoff: Backoff | None) -> Lease:
        sent = now()
        granted = await self._transport.call("leases/grant", {"ttlMs": milliseconds(ttl)}, deadline, backoff=backoff)
        lease = Lease(int(granted["lease"]), int(granted["ttlMs"]) / 1000, sent, self._transport.login.current)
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

    def keep_spare(self, lease: Lease) -> None:
        """Delays the revocation after a confirmed release, so that the next lock request needs no grant."""
        lease.guards_lock, lease.on_change = False, lambda: None
        self._spares[milliseconds(lease.ttl)].append((end := now() + _SPARE_TIME, lease))
        self._spare_timer.set_by(end)

    def take_spare(self, ttl: float) -> Lease | None:
        """Returns the most recent spare, so that the surplus of a burst is revoked."""
        spares = self._spares.get(milliseconds(ttl))
        while spares:
            _, lease = spares.pop()
            if (lease.safe_for() > lease.ttl / 2 and lease.login == self._transport.login.current
                    and lease.acquisitions < _MAX_ACQUISITIONS):
                return lease
            self.revoke(lease)
        return None

    def revoke_spares(self, due_by: float = math.inf) -> None:
        for ttl_ms, spares in list(self._spares.items()):
            while spares and spares[0][0] <= due_by:
                self.revoke(spares.popleft()[1])
            if spares:
                self._spare_timer.set_by(spares[0][0])
            else:
                del self._spares[ttl_ms]

    def _wake_at(self, time: float) -> None:
        self._timer.set_by(min(time, now() + _MAX_TIMER))

    def _tick(self) -> None:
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
                    lease.renewed, lease.instances, lease.failures = sent, count, 0
                    lease.ttl = int(ttl_ms) / 1000
                    lease.due = sent + lease.ttl / 3
                    lease.on_change()
        except HoldfastError:
            pass
        finally:
            jitter = random.uniform(0.5, 1)
            for lease in batch:
                if lease.due == math.inf:
                    lease.due = now() + jitter * lease.retry_pause()
                    lease.failures += 1
            self._wake_at(min(lease.due for lease in batch))
