"""Requests a lock until the application can receive it, under as many leases as that takes."""
from __future__ import annotations

import enum
import math

from ._clock import now
from ._core import Core
from ._errors import (CLUSTER_UNAVAILABLE, LOCKS_PAUSED, STATE_MACHINE_CODES, HoldfastError, RejectedError, UnknownOutcomeError,
                      code_of, is_transient, reason_of, rejected, unavailable)
from ._lease_state import Claim, ClaimState, Lease
from ._model import Json
from ._nesting import inherited_leases, inherited_lock
from ._outer_claim import OuterClaim
from ._terms import locks_of
from ._transport import MIN_ATTEMPT_TIME
from ._values import milliseconds
from ._waiting import Backoff, Signal

_MAX_ENQUEUE_TIME = 5  # A hung member must not delay a wait for half of a long timeout.
_WAIT_MARGIN = 0.5  # The cluster's clock can lag during an election.


class _Progress(enum.IntEnum):
    """How far an acquisition has come under any of its leases."""

    STARTED = enum.auto()
    REUSED_LEASE = enum.auto()
    REACHED_CLUSTER = enum.auto()
    QUEUED = enum.auto()


def withdraw(core: Core, claim: Claim) -> None:
    """Removes a claim that the application has not used, without a lock delay, and revokes its lease."""
    if claim.state is ClaimState.NEW:
        core.leases.revoke(claim.lease)
    else:
        request = {"lock": claim.lock, "lease": claim.lease.id, "attempt": claim.attempt, "sequence": claim.sequence}
        core.leases.revoke(claim.lease, lambda send: send("locks/cancel", request))


def _read_grant(claim: Claim, grant: Json) -> int:
    """Returns the token, and records the rest of the response in the claim."""
    token = int(grant["token"])
    claim.run_token = token if grant.get("runStarted") else 0
    claim.outer_grant = grant if int(grant.get("outerLease", 0)) else None
    return token


class Acquisition:
    """Any thread creates the object, which starts the wait limit. The I/O thread runs its methods."""

    def __init__(self, core: Core, terms: Json, ttl: float, wait: float, outlast_outages: bool) -> None:
        self._core = core
        self._terms = terms
        self._ttl = ttl
        self._wait = wait
        self._wait_end = now() + wait
        self._may_queue = wait > 0 or "queue" in terms
        self._outlast_outages = outlast_outages or terms["mode"] == "candidate"
        self._inside = inherited_leases()
        self._around: list[int] = []
        self._pinned: list[Lease] = []
        self._claim: Claim | None = None
        self._changed = Signal()
        self._progress = _Progress.STARTED
        self._may_have_lost_grant = False  # under an earlier lease

    def nest_in(self, claim: Claim) -> None:
        """Names an enclosing hold in the request. In `inside`, a hold of the same lock would be shared."""
        if not isinstance(claim, OuterClaim):
            (self._around if claim.covers_any(locks_of(self._terms)) else self._inside).append(claim.lease.id)
            claim.lease.pins += 1
            self._pinned.append(claim.lease)

    def _unpin(self) -> None:
        """A withdrawn request can stay queued for a while, so it keeps its pins."""
        while self._pinned:
            self._pinned.pop().pins -= 1

    async def run(self, deadline: float) -> Claim:
        """Returns a held claim, or leaves no claim behind."""
        end = self._wait_end + _WAIT_MARGIN if self._wait else deadline
        backoff, first_end = Backoff(), min(end, deadline)
        try:
            while True:
                had_claim = self._may_have_claim()
                try:
                    await self._pursue(deadline, end)
                    return await self._accept(end)
                except HoldfastError as error:
                    if not self._recover(error):
                        raise self._outcome(error, await self._is_settled(error, had_claim, end)) from None
                    await self._core.transport.pause(backoff, end)
                    if now() >= (end if self._outlasts_outages() else first_end) - MIN_ATTEMPT_TIME:
                        raise self._outcome(self._timeout(error), is_settled=False) from None
                    deadline = self._core.transport.deadline()
        except BaseException as error:
            if self._claim and self._claim.state is ClaimState.NEW and code_of(error) == "lock_held":
                self._unpin()
                self._core.leases.keep_idle(self._claim)
            else:
                self._withdraw()
            raise

    async def _pursue(self, deadline: float, end: float) -> None:
        """Makes one attempt. A renewal can end it, because a proxy may hold back the response or the stream."""
        def is_decided() -> bool:
            claim = self._claim
            return claim is not None and (claim.lease.has_ended or claim.state in (
                ClaimState.GRANTED, ClaimState.DISPUTED, ClaimState.LOST))

        if self._claim and self._claim.state is ClaimState.DISPUTED:
            self._claim.state = ClaimState.REQUESTED
        if is_decided():
            return
        request = self._core.runtime.spawn(self._request(deadline, end))
        request.add_done_callback(lambda _: self._changed.notify())
        try:
            await self._changed.until(lambda: request.done() or is_decided())
        finally:
            request.cancel()
        if not is_decided():
            request.result()

    async def _accept(self, end: float) -> Claim:
        assert self._claim
        claim = self._claim
        self._advance(_Progress.REACHED_CLUSTER)
        await self._await_safe_grant(claim, end)
        while claim.defers_run and claim.run_token != claim.token:
            await self._start_run(claim, end)
            await self._await_safe_grant(claim, end)
        if claim.outer_grant:
            outer = OuterClaim(self._core, self._terms, claim.outer_grant)
            await outer.follow(min(end, self._core.transport.deadline()))
            self._core.leases.revoke(claim.lease)
            claim = outer
        self._unpin()
        claim.accept()
        return claim

    async def _await_safe_grant(self, claim: Claim, end: float) -> None:
        """A grant can arrive long after it was made, so the work starts only under a recently renewed lease."""
        lease = claim.lease

        def is_pending() -> bool:
            return claim.state is ClaimState.GRANTED and not lease.has_ended and lease.safe_for() <= lease.ttl / 3

        if not await self._changed.until(lambda: not is_pending(), min(end, claim.accept_by)):
            if claim.accept_by < end:  # Otherwise a client with a very slow link would block the other waiters.
                claim.state = ClaimState.LOST
            raise unavailable("the lease could not be renewed")
        if lease.has_ended:
            raise rejected("lease_not_found", "the lease ended during the wait")
        if claim.state is not ClaimState.GRANTED:
            raise UnknownOutcomeError("the cluster has not confirmed the request")

    async def _start_run(self, claim: Claim, end: float) -> None:
        token = claim.token
        try:
            await self._core.transport.call("locks/startRun", {"lock": claim.lock, "token": token},
                                            min(end, claim.accept_by), attempt_limit=_MAX_ENQUEUE_TIME)
        except RejectedError as error:
            if error.code == "lock_held":
                claim.token = 0  # Another holder has the run, so this grant has used up nothing.
            elif is_transient(error) or error.code in ("not_holder", "lock_not_found"):
                claim.state = ClaimState.LOST
            raise
        claim.run_token = token

    def _recover(self, error: HoldfastError) -> bool:
        """Prepares the next attempt. Returns False if the error ends the acquisition."""
        claim, transport, code = self._claim, self._core.transport, code_of(error)
        if claim:
            # A rotated token can belong to another user than a reused lease does.
            is_foreign = code == "permission_denied" and claim.lease.login != transport.login.current
            is_reused = claim.lease.sequence > 1
            if claim.state is ClaimState.LOST or code == "lease_not_found" or (is_reused and is_foreign):
                self._may_have_lost_grant |= self._may_have_claim()
                self._withdraw()
                return True
        return is_transient(error) or (self._progress is _Progress.QUEUED and transport.login.awaits_secret(error))

    def _outlasts_outages(self) -> bool:
        """A wrong address fails quickly, except in a campaign and with `outlast_outages`."""
        if self._progress >= _Progress.REACHED_CLUSTER or self._outlast_outages:
            return True
        # If other calls succeed, this request has only waited too long for a connection.
        return now() - self._core.transport.outage.last_success < self._core.options.timeout / 2

    def _advance(self, progress: _Progress) -> None:
        self._progress = max(self._progress, progress)

    def _withdraw(self) -> None:
        claim, self._claim = self._claim, None
        if claim:
            withdraw(self._core, claim)

    def _may_have_claim(self) -> bool:
        return self._claim is not None and self._claim.state is not ClaimState.NEW

    def _timeout(self, cause: object) -> HoldfastError:
        if self._progress is _Progress.QUEUED:
            return rejected("wait_timed_out", f"lock {self._terms['lock']!r} was not acquired within {self._wait:g} s, "
                                              "and the cluster has not responded", reason=CLUSTER_UNAVAILABLE)
        return unavailable(cause)

    async def _is_settled(self, error: HoldfastError, had_claim: bool, end: float) -> bool:
        """True if the error proves that the current claim was never granted."""
        claim = self._claim
        if code_of(error) not in STATE_MACHINE_CODES or not claim or claim.token:
            return False
        # The retry would have returned an earlier grant, unless an operator has unlocked that grant.
        return not (had_claim and "once" in self._terms) or await self._core.leases.is_renewable(claim.lease, end)

    def _outcome(self, error: HoldfastError, is_settled: bool) -> HoldfastError:
        """The cleanup undoes a claim, but not a `once` run. A response settles only the claim of its own lease."""
        if "once" in self._terms and (self._may_have_lost_grant or (self._may_have_claim() and not is_settled)):
            return UnknownOutcomeError(f"the run {self._terms['once']!r} may have been granted to this client: {error}")
        # A timeout would suggest that another client holds the lock.
        return unavailable(error) if reason_of(error) == LOCKS_PAUSED else error

    async def _request(self, deadline: float, end: float) -> None:
        """Returns when the lock is granted. `deadline` limits the lease grant, and `end` limits all steps."""
        claims, had_claim, waiter = self._core.claims, self._may_have_claim(), None
        if not await claims.admission.acquire(end - MIN_ATTEMPT_TIME):
            raise unavailable(self._core.transport.outage.last_error or "other lock requests are in progress")
        try:
            try:
                claim = self._claim = self._claim or await self._new_claim(deadline, end)
                if claim.state in (ClaimState.NEW, ClaimState.QUEUED):
                    claim.state = ClaimState.REQUESTED
                waiter = claims.add(claim)
                response = await self._send(claim, end)
            finally:
                claims.admission.release()
            if not (token := _read_grant(claim, response)):
                self._queued(claim)
                token = await claims.wait(waiter, int(response["revision"]), end)
            claim.granted(token)
        except RejectedError:
            if self._claim and self._claim.state is ClaimState.REQUESTED and not had_claim:
                self._claim.state = ClaimState.NEW
            raise
        finally:
            if waiter:
                claims.remove(waiter)

    async def _new_claim(self, deadline: float, end: float) -> Claim:
        core = self._core
        outlasts_release = "once" in self._terms or "atLeastMs" in self._terms
        if self._progress is _Progress.STARTED and (lease := core.leases.take_idle(self._ttl, outlasts_release)):
            self._advance(_Progress.REUSED_LEASE)
        else:
            # The wait for admission does not count while the cluster responds.
            deadline = max(deadline, core.transport.outage.last_success + core.options.timeout)
            lease = await core.leases.grant(self._ttl, deadline, end)
            self._advance(_Progress.REACHED_CLUSTER)
        lease.on_change = self._changed.notify
        lease.claim = Claim(self._terms, lease, core.claims.group)
        lease.claim.defers_run = "once" in self._terms and self._may_queue
        return lease.claim

    def _queued(self, claim: Claim) -> None:
        # A dispatcher can hand its permits to other threads or tasks.
        if self._around and self._progress < _Progress.QUEUED and "permits" not in self._terms:
            self._core.runtime.warn(f"a request for the lock {claim.lock!r} waits for its own holder: release the lock first")
        elif self._progress < _Progress.QUEUED and (lock := inherited_lock()) in claim.locks:
            self._core.runtime.warn(f"a request for the lock {lock!r} waits for its own holder: "
                                    "an enclosing holdfast command holds the lock, so remove one of the two requests")
        self._advance(_Progress.QUEUED)
        claim.queued()

    def _body(self, claim: Claim) -> Json:
        acquire: Json = {**self._terms, "lease": claim.lease.id, "attempt": claim.attempt, "sequence": claim.sequence}
        fields = {"inside": self._inside, "around": self._around, "deferRun": claim.defers_run}
        acquire |= {name: value for name, value in fields.items() if value}
        if self._may_queue:
            acquire["queue"] = True
        if self._may_queue and self._wait < math.inf:
            acquire["waitMs"] = max(1, milliseconds(self._wait_end - now()))
        return {"acquire": acquire}

    async def _send(self, claim: Claim, end: float) -> Json:
        """Returns when the claim is granted or queued."""
        transport, method = self._core.transport, "locks/enqueue" if self._may_queue else "locks/acquire"
        return await transport.queued_attempt(method, self._body(claim), min(end, transport.deadline()),
                                              _MAX_ENQUEUE_TIME if self._may_queue else math.inf)
