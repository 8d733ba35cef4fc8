"""Grants, renews, reuses and revokes leases."""
from __future__ import annotations

import asyncio
import contextlib
import math
import random
from collections.abc import Awaitable, Callable

from ._clock import now
from ._errors import HoldfastError, rejected, unavailable
from ._idle_leases import IdleLeases
from ._lease_state import Claim, ClaimState, Lease
from ._members import Loan
from ._model import Json
from ._reasons import reason_field
from ._runtime import AtClose, Runtime
from ._transport import Transport
from ._values import milliseconds
from ._waiting import Backoff, Timer

_REQUIRED_LEVEL = 14
_MAX_BATCH = 10_000
# Timers stop while the machine is suspended, so a timer must not be long if a loss is to be reported soon.
MAX_TIMER = 0.25
_MAX_LATE_TIME = 5
_MAX_RENEWAL_TIME = 30
_LATE_GRANT_TIME = 2
_SPARE_CLOSE_TIME = 0.25
Send = Callable[[str, Json], Awaitable[Json]]  # takes a method and a request


class Leases:
    def __init__(self, runtime: Runtime, transport: Transport) -> None:
        self._runtime = runtime
        self._transport = transport
        self._leases: set[Lease] = set()
        self._idle = IdleLeases(self._give_up)
        self._is_closed = False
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
        if int(granted.get("featureLevel", 0)) < _REQUIRED_LEVEL:
            self.revoke(lease)
            raise rejected("not_enabled", f"the cluster is below feature level {_REQUIRED_LEVEL}, which this SDK needs; "
                                          "upgrade all members to 0.8.0 or later, and run them without --hold-feature-level")
        self._leases.add(lease)
        self._transport.members.start_renewals()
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
        """Reports a lapse on time, once the lease guards a lock."""
        self._wake_at(now() + lease.safe_for())

    def stop_renewing(self, lease: Lease) -> None:
        self._leases.discard(lease)

    def end(self, lease: Lease) -> None:
        """Records that the cluster has reported the end of the lease."""
        self.stop_renewing(lease)
        lease.has_ended = True
        lease.on_change()

    def revoke(self, lease: Lease, first: Callable[[Send], Awaitable[object]] | None = None,
               reason: Json | None = None) -> None:
        """Runs `first` and then revokes the lease, in the background and for at most a TTL."""
        deadline = max(now() + lease.ttl, self._transport.deadline())

        async def send(method: str, request: Json) -> Json:
            return await self._transport.call(method, request, deadline, attempt_limit=min(lease.ttl / 2, 2))

        async def clean_up() -> None:
            if first:
                with contextlib.suppress(HoldfastError):
                    await first(send)
            # After a failure, the lease expires.
            await send("leases/revoke", {"lease": lease.id, **reason_field(reason)})

        self.stop_renewing(lease)
        if not lease.has_ended:
            self._runtime.spawn(clean_up(), AtClose.FINISH)

    def keep_idle(self, claim: Claim) -> None:
        """Keeps the lease for the next lock request. The cluster must have confirmed the end of the claim."""
        lease = claim.lease
        # With a pin, a pending request would be nested in the next hold.
        if lease.pins or lease not in self._leases or self._is_closed:
            return self.revoke(lease)
        lease.claim, lease.on_change = None, lambda: None
        lease.finished_attempt = claim.attempt
        self._idle.add(lease)

    def take_idle(self, ttl: float, outlasts_release: bool) -> Lease | None:
        lease, members = self._idle.take(ttl, self._transport.login.current, outlasts_release), self._transport.members
        # After a pause, only the renewals have a connection. They keep it if another lock depends on them.
        if lease and members.is_pool_empty() and not any(one.claim for one in self._leases):
            members.pool_renewal_connection()
        return lease

    def close_idle(self) -> None:
        self._is_closed = True
        self._idle.clear()

    def _give_up(self, lease: Lease, is_spare: bool) -> None:
        """The application must not notice a spare, so its revocation is one quiet attempt that barely delays a close."""
        if not is_spare:
            return self.revoke(lease)
        if not lease.has_ended:
            self.end(lease)
            attempt = self._transport.attempt("leases/revoke", {"lease": lease.id}, self._transport.deadline(),
                                              on_loan=Loan.mute)
            task = self._runtime.spawn(attempt, AtClose.KEEP)
            self._runtime.spawn(asyncio.wait([task], timeout=_SPARE_CLOSE_TIME), AtClose.FINISH)

    def _wake_at(self, time: float) -> None:
        self._timer.set_by(min(time, now() + MAX_TIMER))

    def _tick(self) -> None:
        for lease in [one for one in self._leases if one.guards_lock and not one.safe_for()]:
            self.stop_renewing(lease)
            lease.on_change()
        for lease in [one for one in self._leases if one.finished_attempt and not one.safe_for()]:
            self._give_up(lease, is_spare=True)
        time = now()
        if any(lease.due <= time for lease in self._leases):
            batch = [lease for lease in self._leases if lease.due <= time + lease.ttl / 6][:_MAX_BATCH]
            for lease in batch:
                lease.requested, lease.due = time, math.inf
            # Batches run concurrently, so that a short lease never waits for the attempt of a long lease.
            self._runtime.spawn(self._renew(batch, time), AtClose.KEEP)
        if self._leases:
            lapses = [time + lease.safe_for() for lease in self._leases if lease.guards_lock]
            self._wake_at(min(lapses + [lease.due for lease in self._leases]))
        else:
            self._transport.members.end_renewals()

    async def _renew(self, batch: list[Lease], sent: float) -> None:
        """Makes one attempt. A late attempt stays open, because a slow link looks like a hung member."""
        members = self._transport.members
        loan: Loan | None = None

        def track(borrowed: Loan) -> None:
            nonlocal loan
            loan = borrowed
            if all(lease.finished_attempt for lease in batch):
                loan.mute()

        def try_another_member() -> None:
            if self._retry(batch, sent, 0) and loan:
                members.leave_late_renewal(loan)

        beliefs = [lease.belief() for lease in batch]
        request = {"leases": [lease.id for lease in batch]} | ({"claims": beliefs} if any(beliefs) else {})
        shortest = min(lease.ttl for lease in batch)
        late = max(min(shortest / 6, _MAX_LATE_TIME), min(1.25 * members.round_trip, shortest / 3), 0.05)
        pause = random.uniform(0.5, 1) * min(lease.retry_pause() for lease in batch)
        timer = self._runtime.loop.call_later(late + pause, try_another_member)
        try:
            result = await self._transport.renew(request, late, min(shortest * 2 / 3, _MAX_RENEWAL_TIME), track)
            for index, lease in enumerate(batch):
                if lease in self._leases:
                    self._apply(lease, sent, beliefs[index], result, index)
        except HoldfastError:
            timer.cancel()
            lapse = now() + min((lease.safe_for() for lease in batch if lease.guards_lock), default=math.inf)
            pause -= await self._transport.search.wait(lapse - pause)
        finally:
            timer.cancel()
            self._retry(batch, sent, pause)

    def _retry(self, batch: list[Lease], sent: float, pause: float) -> bool:
        """Schedules another attempt for the leases that still wait for this attempt. Returns False without any."""
        waiting = [lease for lease in batch if lease.requested == sent and lease.due == math.inf]
        for lease in waiting:
            lease.failures += 1
            self._schedule(lease, now() + pause)
        return bool(waiting)

    def _schedule(self, lease: Lease, due: float) -> None:
        lease.due = due
        self._wake_at(due)

    def _apply(self, lease: Lease, sent: float, belief: Json, result: Json, index: int) -> None:
        """Applies the lease's part of a response. Responses can arrive in any order."""
        ttl, claim = int(result["ttlMs"][index]) / 1000, lease.claim
        verdict = result["claims"][index] if result.get("claims") else {}
        is_lost = verdict.get("status") == "lost"
        is_current = belief == lease.belief()  # Otherwise the renewal has crossed a change of the claim.
        if not ttl and not is_lost:
            self.end(lease)
        elif claim and is_lost and is_current:
            claim.state = ClaimState.LOST
            self.stop_renewing(lease)
            lease.on_change()
        elif is_lost and is_current:
            self._give_up(lease, is_spare=True)
        elif not ttl:
            self._schedule(lease, now())
        elif sent > lease.renewed and (lease.safe_for() or not lease.guards_lock):
            self._transport.members.round_trip = now() - sent
            lease.renewed, lease.ttl = sent, ttl
            lease.instances, lease.stored_sequence = (int(result[name][index]) if result.get(name) else None
                                                      for name in ("instances", "sequences"))
            # A response supersedes the retries of its attempt, but not a newer regular attempt.
            if lease.failures or lease.requested == sent:
                lease.failures = 0
                self._schedule(lease, sent + ttl / 3)
            if claim and is_current:
                claim.confirm(verdict)
            lease.on_change()
