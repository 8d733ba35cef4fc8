"""Acquires, holds and releases locks, and observes elections."""
from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable, Iterable
from typing import Optional

from ._clock import now
from ._core import Core, Resource
from ._errors import (STATE_MACHINE_CODES, HoldfastError, LockLostError, RejectedError, UnknownOutcomeError, code_of,
                      invalid, is_transient, rejected, unavailable)
from ._leases import Lease
from ._model import Json, Leader, TransactionResult, transaction_result
from ._runtime import AtClose, Loop, Notifier
from ._subscription import Feed, Subscription
from ._transport import MIN_ATTEMPT_TIME, UNKNOWN_METHOD, Write
from ._values import callback, flag, milliseconds, names, seconds
from ._waiting import Backoff, Signal

_LOST = "was lost: "
_HEARTBEAT = 1
_MAX_ENQUEUE_TIME = 5  # A hung member must not delay a wait for half of a long timeout.
_WAIT_MARGIN = 0.5  # The cluster's clock can lag during an election.


def lock_terms(shared: bool, permits: int | None, also: Iterable[str], delay: float, once: str | None,
               at_least: float) -> Json:
    """Returns the fields of an acquire request that depend on the mode."""
    flag("shared", shared)
    if permits is not None and (shared or permits < 1):
        raise invalid("permits must be at least 1, and cannot be combined with shared")
    if once == "":
        raise invalid("once must name a run, such as today's date")
    terms = {"permits": permits, "also": names("also", also), "delayMs": milliseconds(seconds("delay", delay)),
             "once": once, "atLeastMs": milliseconds(seconds("at_least", at_least))}
    terms = {name: value for name, value in terms.items() if value}
    mode = "permit" if permits else "shared" if shared else "exclusive"
    # An old member would ignore these terms, but rejects the two special modes.
    if "atLeastMs" in terms:
        return {**terms, "mode": "withMinimumHold", "actualMode": mode}
    return {**terms, "mode": "exclusiveOnTerms" if terms and mode == "exclusive" else mode}


class Hold(Resource):
    """One acquisition of a lock.

    requested --> held --> released
                   |          ^
                   +--> lost -+     Closing the client signals the work as a loss does, but the lock stays held.
    """

    def __init__(self, core: Core, name: str, terms: Json, ttl: float, wait: float | None, owner: str | None,
                 on_lost: Callable[[LockLostError], object] | None, loop: Loop | None) -> None:
        super().__init__(core)
        if not isinstance(name, str):
            raise invalid(f"the name of a lock must be str, not {type(name).__name__}")
        self.name = name
        self.token = 0
        self.lease: Lease | None = None
        self.is_released = False  # set by the application's thread, before the release is sent
        self.on_signal: Callable[[], object] | None = None  # a front end's hook, called on the I/O thread
        self.stop_event: threading.Event | None = None  # ends the waits of the blocking front end
        self._terms: Json = {**terms, "lock": name, "owner": owner or core.owner}
        self._ttl = seconds("ttl", ttl, minimum=0.1)
        self._wait = math.inf if wait is None else seconds("wait", wait)
        self._wait_end = now() + self._wait
        self._may_queue = self._wait > 0 or "queue" in terms
        self._on_lost = callback("on_lost", on_lost)
        self._loop = loop
        self._loss = ""
        self._is_loss_logged = False
        self._is_held = False
        self._is_signalled = False
        self._is_downgrading = False
        self._may_have_claim = False
        self._may_have_lost_grant = False  # under an earlier lease
        self._is_queued = False
        # A wrong address fails quickly, but a candidate or a request that has had a lease outlasts outages.
        self._outlasts_outages = terms["mode"] == "candidate"
        self._is_lease_reusable = "atLeastMs" not in terms
        self._is_stopped = False
        self._release: asyncio.Task[None] | None = None
        self._changed = Signal()
        self._successor = ""

    def safe_for(self) -> float:
        if self._loss or self.is_released or self.core.is_closed or self.core.runtime.is_inherited:
            return 0
        return self.lease.safe_for() if self.lease else 0

    def loss(self) -> LockLostError:
        reason = self._find_loss() or ("has been released" if self.is_released else "belongs to a closed client")
        return LockLostError(f"lock {self.name!r} {reason}")

    def mark_released(self) -> None:
        """Records the end of the work. A lease that lapses later has harmed nothing."""
        self._loss = self._find_loss()
        self.is_released, self.guard = True, None

    def _find_loss(self) -> str:
        if self.core.runtime.is_inherited:
            return "belongs to the parent process"
        if self._loss or self.is_released or not self.lease or self.lease.safe_for():
            return self._loss
        return _LOST + "its lease " + ("has ended" if self.lease.has_ended else "was not renewed in time")

    @property
    def was_lost(self) -> bool:
        return bool(self._loss)

    # The methods above are for any thread, and the methods below are for the I/O thread.

    async def _open(self, deadline: float) -> None:
        end = self._wait_end + _WAIT_MARGIN if self._wait else deadline
        backoff = Backoff()
        while not self._is_stopped:
            had_claim = self._may_have_claim
            try:
                return await self._begin(await self._claim(deadline, end), end)
            except HoldfastError as error:
                self._is_lease_reusable = False  # A delayed attempt could still arrive.
                if code_of(error) == "lease_not_found" or self._has_foreign_lease(error):
                    self._may_have_lost_grant = self._may_have_claim
                    self._withdraw()
                elif not self._can_retry(error):
                    is_settled = code_of(error) in STATE_MACHINE_CODES
                    if is_settled and had_claim and "once" in self._terms and self.lease:
                        # The retry would have returned an earlier grant, unless an operator has unlocked that grant.
                        is_settled = await self.core.leases.is_renewable(self.lease, end)
                    raise self._outcome(error, is_settled) from None
                await backoff.pause(end)
                if now() >= end - MIN_ATTEMPT_TIME:
                    raise self._outcome(self._timeout(error), is_settled=False) from None
                deadline = self.core.transport.deadline()

    def _has_foreign_lease(self, error: HoldfastError) -> bool:
        """A rotated token can belong to another user than a reused lease does."""
        return (code_of(error) == "permission_denied" and self.lease is not None and self.lease.acquisitions > 1
                and self.lease.login != self.core.transport.login.current)

    def _can_retry(self, error: HoldfastError) -> bool:
        transport = self.core.transport
        if not is_transient(error):
            return self._is_queued and transport.login.awaits_secret(error)
        # If other calls succeed, this request has only waited too long for a connection.
        return self._outlasts_outages or now() - transport.outage.last_success < self.core.options.timeout / 2

    def _timeout(self, cause: object) -> HoldfastError:
        if self._is_queued:
            return rejected("wait_timed_out", f"lock {self.name!r} was not acquired within {self._wait:g} s")
        return unavailable(cause)

    def _outcome(self, error: HoldfastError, is_settled: bool) -> HoldfastError:
        """The cleanup undoes a claim, but not a `once` run. A response settles only the claim of its own lease."""
        if "once" in self._terms and (self._may_have_lost_grant or (self._may_have_claim and not is_settled)):
            return UnknownOutcomeError(f"the run {self._terms['once']!r} may have been granted to this client: {error}")
        return error

    async def _claim(self, deadline: float, end: float) -> Lease:
        """Makes one attempt to get the token. `deadline` limits the lease grant, and `end` limits all steps."""
        claims, had_claim, waiter = self.core.claims, self._may_have_claim, None
        if not await claims.admission.acquire(end - MIN_ATTEMPT_TIME):
            raise unavailable(self.core.transport.outage.last_error or "other lock requests are in progress")
        try:
            try:
                lease = self.lease = self.lease or await self._new_lease(deadline, end)
                self._may_have_claim = self._outlasts_outages = True
                waiter = claims.add(self.name, lease)
                response = await self._send_request(lease, end)
            finally:
                claims.admission.release()
            self.token = int(response["token"]) if response else 0
            if response and not self.token:
                self._is_queued = True
                self.token = await claims.wait(waiter, lease, int(response["revision"]), end)
            if not self.token:
                await self._wait_on_own_stream(lease, end)
            return lease
        except RejectedError:
            self._may_have_claim = had_claim or self._is_queued
            raise
        finally:
            if waiter:
                claims.remove(waiter)

    async def _new_lease(self, deadline: float, end: float) -> Lease:
        leases = self.core.leases
        if not (lease := leases.take_spare(self._ttl) if self._is_lease_reusable else None):
            # The wait for admission does not count while the cluster responds.
            deadline = max(deadline, self.core.transport.outage.last_success + self.core.options.timeout)
            lease = await leases.grant(self._ttl, deadline, end)
        lease.acquisitions += 1
        return lease

    def _request(self, lease: Lease) -> Json:
        acquire: Json = {**self._terms, "lease": lease.id, "attempt": self.core.claims.attempt(lease)}
        if self._may_queue:
            acquire["queue"] = True
        if self._may_queue and self._wait < math.inf:
            acquire["waitMs"] = max(1, milliseconds(self._wait_end - now()))
        return {"acquire": acquire}

    async def _send_request(self, lease: Lease, end: float) -> Json | None:
        """Returns when the claim is granted or queued. Returns None if the cluster does not support locks/enqueue."""
        if self._may_queue and not self.core.claims.can_enqueue():
            return None
        transport, method = self.core.transport, "locks/enqueue" if self._may_queue else "locks/acquire"
        try:
            return await transport.queued_attempt(method, self._request(lease), min(end, transport.deadline()),
                                                  _MAX_ENQUEUE_TIME if self._may_queue else math.inf)
        except RejectedError as error:
            if not self._may_queue or (error.code != "not_enabled" and error.reason != UNKNOWN_METHOD):
                raise
            self.core.claims.fall_back()
            return None

    async def _wait_on_own_stream(self, lease: Lease, end: float) -> None:
        def on_event(name: str, event: Json, _size: int) -> bool:
            if name == "granted":
                self.token = int(event["token"])
                return True
            self._is_queued |= name == "queued"
            return False

        await self.core.transport.stream("streams/acquire", self._request(lease), _HEARTBEAT, on_event, deadline=end)

    async def _begin(self, lease: Lease, deadline: float) -> None:
        """A grant can arrive long after it was made, so the work starts only under a recently renewed lease."""
        lease.on_change = self._changed.notify
        await self._changed.until(lambda: lease.has_ended or lease.safe_for() > lease.ttl / 3, deadline)
        if lease.has_ended:
            raise rejected("lease_not_found", "the lease ended during the wait")
        if lease.safe_for() <= lease.ttl / 3:
            raise unavailable("the lease could not be renewed")
        lease.on_change, self._is_held = self._check_lease, True
        self.core.leases.monitor(lease)
        self.core.resources.add(self)
        self.core.held_locks.add(self)

    def _withdraw(self) -> None:
        lease, self.lease = self.lease, None
        if lease and self._may_have_claim:
            request = {"lock": self.name, "lease": lease.id, "attempt": self.core.claims.attempt(lease)}
            self.core.leases.revoke(lease, ("locks/cancel", request))
        elif lease:
            self.core.leases.revoke(lease)

    def _check_lease(self) -> None:
        if not self.is_released and (reason := self._find_loss()):
            self._lose(reason)

    def _lose(self, reason: str = _LOST + "the cluster rejected its fencing token") -> LockLostError:
        self._loss = self._loss or reason
        self._log_loss()
        if self.lease and self._is_held:  # After a release, the lease may guard another lock.
            self.core.leases.stop_renewing(self.lease)
        self._may_have_claim = False  # Cancelling the claim would skip the lock delay.
        self._signal()
        self._forget()
        return self.loss()

    def _log_loss(self) -> None:
        if self._loss.startswith(_LOST) and not self._is_loss_logged:
            self._is_loss_logged = True
            self.core.runtime.warn(f"lost the lock {self.name!r}: {self._loss.removeprefix(_LOST)}")

    def _signal(self) -> None:
        if self._is_signalled:
            return
        self._is_signalled = True
        self._changed.notify()
        if hook := self.on_signal:
            hook()
        if self._on_lost and not self.is_released:
            Notifier(self.core.runtime, self._on_lost, self._loop, backlog=1).post(self.loss())

    def _forget(self) -> None:
        self._is_held = False
        self.core.resources.discard(self)
        self.core.held_locks.discard(self)
        self.core.runtime.changed.notify()

    async def wait_lost(self, deadline: float) -> bool:
        await self._changed.until(lambda: self._is_signalled or self._is_stopped, deadline)
        return not self.safe_for()

    def _held_lease(self) -> Lease:
        self._check_lease()
        if not self._is_held or self._is_stopped or not self.lease:
            raise self.loss()
        return self.lease

    async def transact(self, transaction: Json, deadline: float) -> TransactionResult:
        while True:
            await self._finish_downgrade(self._held_lease(), deadline)
            token = self.token
            fence = {"range": {"key": self.name}, "relation": "equal", "lockToken": token}
            fenced = {"compares": [fence], "then": [{"transaction": transaction}]}
            result = await self.core.writer.write("config/transact", {"transaction": fenced}, deadline)
            if result["succeeded"]:
                return transaction_result(result["steps"][0]["transaction"], int(result["revision"]))
            if token == self.token and not self._is_downgrading:
                raise self._lose()

    async def proclaim(self, value: str, deadline: float) -> None:
        self._held_lease()
        try:
            await self.core.writer.write("locks/proclaim", {"lock": self.name, "token": self.token, "value": value},
                                         deadline)
        except RejectedError as error:
            raise self._lose_if_rejected(error) from None

    def _lose_if_rejected(self, error: RejectedError) -> HoldfastError:
        is_lost = error.code in ("not_holder", "lock_not_found", "lease_not_found")
        return self._lose() if is_lost else error

    async def downgrade(self, deadline: float) -> None:
        lease = self._held_lease()
        write = Write(is_ambiguous=self._is_downgrading)
        self._is_downgrading, self._is_lease_reusable = True, False
        await self._finish_downgrade(lease, deadline, write)

    async def _finish_downgrade(self, lease: Lease, deadline: float, write: Write | None = None) -> None:
        """After a downgrade with an unknown outcome, only a repetition reveals the valid token."""
        if self._is_downgrading:
            request = {"lock": self.name, "lease": lease.id, "token": self.token}
            try:
                self.token = int((await self.core.transport.call("locks/downgrade", request, deadline, write))["token"])
                self._is_downgrading = False
            except RejectedError as error:
                self._is_downgrading = not write or write.is_ambiguous
                raise self._lose_if_rejected(error) from None

    def abandon(self) -> None:
        if not self._is_stopped:
            self._is_stopped = self.is_released = True
            self._forget()
            self._withdraw()

    def on_dropped(self) -> None:
        if self._is_held and not self._is_stopped:
            self.core.runtime.warn(f"lock {self.name!r} was garbage collected, and is being released: "
                                   "keep the lock in a variable, or use a with block")
            self._loss = "was garbage collected"
            self._signal()
        self.stop()

    def on_client_closed(self) -> None:
        if not self.is_released:
            self._signal()

    def stop(self) -> None:
        if lease := self._stop_holding():
            release = self._send_release(lease, self.core.transport.deadline())
            self._release = self.core.runtime.spawn(release, AtClose.FINISH)

    async def close(self, deadline: float) -> None:
        if lease := self._stop_holding():
            await self._send_release(lease, deadline)
        elif self._release:
            await asyncio.shield(self._release)

    def _stop_holding(self) -> Lease | None:
        """Returns the lease if the caller must send the release."""
        self._log_loss()  # The application's thread may have noticed the loss first.
        if self._is_stopped or not (self._is_held and self.lease):
            self.abandon()
            return None
        self._is_stopped = self.is_released = True
        self._changed.notify()
        return self.lease

    async def _send_release(self, lease: Lease, deadline: float) -> None:
        request: Json = {"lock": self.name, "successor": self._successor}
        write, retries, is_spare = Write(), [], False
        try:
            await self._finish_downgrade(lease, deadline)
            await self.core.transport.call("locks/release", {**request, "token": self.token}, deadline, write)
            is_spare = self._is_lease_reusable and not write.is_ambiguous and not self._loss
        except HoldfastError as error:
            if code_of(error) not in ("not_holder", "lock_not_found"):
                retries.append(("locks/release", {**request, "token": self.token}))
                raise
            if not (write.is_ambiguous and lease.safe_for()):
                raise self._lose() from None
        finally:
            if is_spare and not self.core.is_closed:
                self.core.leases.keep_spare(lease)
            else:
                self.core.leases.revoke(lease, *retries)
            self._forget()


class Candidacy(Hold):
    """A hold of an election, which also watches for a request to resign."""

    is_asked_to_resign = False
    on_resign: Callable[[], object] | None = None
    _watch: _ElectionWatch | None = None

    async def _open(self, deadline: float) -> None:
        await super()._open(deadline)
        self._watch = _ElectionWatch(self.core, self.name, self._on_holder)
        self._watch.start()

    def _on_holder(self, holder: Json) -> None:
        if int(holder["token"]) == self.token and holder["askedToResign"]:
            self._successor = holder["successor"]
            was_asked, self.is_asked_to_resign = self.is_asked_to_resign, True
            if not was_asked and self.on_resign:
                notifier = Notifier[Callable[[], object]](self.core.runtime, lambda call: call(), self._loop, 1)
                notifier.post(self.on_resign)

    def _forget(self) -> None:
        if self._watch:
            self._watch.stop()
        super()._forget()


def _holders(result: Json) -> list[Json]:
    return [holder for lock in result["locks"] for holder in lock["holders"]]


def _leader_from(result: Json) -> Leader | None:
    return next((Leader(one["value"], one["owner"], int(one["token"])) for one in _holders(result)), None)


def _election(name: str) -> Json:
    if not name:
        raise invalid("the name of an election must not be empty")
    return {"lock": name, "holdersOnly": True}


async def leader(core: Core, name: str, deadline: float) -> Leader | None:
    return _leader_from(await core.transport.call("locks/inspect", _election(name), deadline))


class _ElectionWatch(Subscription):
    def __init__(self, core: Core, name: str, on_holder: Callable[[Json], None]) -> None:
        super().__init__(core)
        self.is_open = True
        self._name = name
        self._on_holder = on_holder

    def request(self) -> Json:
        return {"locks": _election(self._name)}

    def on_event(self, name: str, event: Json, size: int) -> None:
        for holder in _holders(event) if name == "locks" else ():
            self._on_holder(holder)


class LeaderFeed(Feed[Optional[Leader]]):
    def __init__(self, core: Core, name: str) -> None:
        super().__init__(core)
        self._request = {"locks": _election(name)}
        self._last: Leader | None = None

    def request(self) -> Json:
        return self._request

    def on_event(self, name: str, event: Json, size: int) -> None:
        if name == "locks" and ((current := _leader_from(event)) != self._last or not self.is_open):
            self._last = current
            self.opened()
            self.deliver([current], size)
