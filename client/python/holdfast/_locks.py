"""Holds and releases locks and leaderships."""
from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Callable

from ._acquisition import Acquisition, withdraw
from ._clock import now
from ._core import Core, Resource
from ._errors import HoldfastError, LockLostError, RejectedError, code_of, invalid, is_transient, reason_of
from ._holders import HolderWatch
from ._lease_state import Claim, ClaimState
from ._leases import Send
from ._model import Json, TransactionResult, transaction_result
from ._nesting import Ownership, disown, enclosing_claims, find_own_hold
from ._outer_claim import OuterClaim
from ._reasons import LOST_CONTACT, reason_field
from ._runtime import AtClose, Loop, Notifier
from ._terms import check_reentry, locks_of
from ._transport import Write
from ._values import callback, flag, seconds
from ._waiting import Signal

_LOST = "was lost: "
_REJECTED = _LOST + "the cluster rejected its fencing token"
_LAPSED = _LOST + "its lease was not renewed in time"
_OVERDUE = _LOST + "its maximum hold time has passed"
_OUTER_ENDED = _LOST + "the enclosing hold has ended"
_GRANT_DELAY = 0.25  # The cluster counts the maximum hold time from the grant, so it can end the lease this much earlier.


def _downgrade(claim: Claim) -> Json:
    return {"lock": claim.lock, "lease": claim.lease.id, "token": claim.token}


class Hold(Resource):
    """One acquisition of a lock. The holds of a re-entered lock share one claim, which the last hold releases.

    requested --> held --> released
                   |          ^
                   +--> lost -+     Closing the client signals the work as a loss does, but the lock stays held.
    """

    def __init__(self, core: Core, name: str, terms: Json, ttl: float, wait: float | None, owner: str | None,
                 on_lost: Callable[[LockLostError], object] | None, loop: Loop | None, *,
                 reentrant: bool = False, outlast_outages: bool = False) -> None:
        super().__init__(core)
        if not isinstance(name, str):
            raise invalid(f"the name of a lock must be str, not {type(name).__name__}")
        if flag("reentrant", reentrant) and "once" in terms:
            raise invalid("once cannot be combined with reentrant, because a run is granted only once")
        self.name = name
        self.ownership: Ownership | None = None
        self.claim: Claim | None = None  # set when the lock is acquired
        self.is_released = False  # set by the application's thread, before the release is sent
        self.on_signal: Callable[[], object] | None = None  # a front end's hook, called on the I/O thread
        self.stop_event: threading.Event | None = None  # ends the waits of the blocking front end
        self._terms = {**terms, "lock": name, "owner": owner or core.owner}
        self._acquisition = Acquisition(core, self._terms, seconds("ttl", ttl, minimum=0.1),
                                        math.inf if wait is None else seconds("wait", wait),
                                        flag("outlast_outages", outlast_outages))
        self._enclosing = enclosing_claims(core)
        own_hold = find_own_hold(core, locks_of(self._terms)) if reentrant else None
        self._peers: list[Hold] = own_hold._peers if own_hold else []  # the open holds of the claim, which share this list
        self._on_lost = callback("on_lost", on_lost)
        self._loop = loop
        self._loss = ""
        self._is_held = False
        self._is_signalled = False
        self._is_stopped = False
        self._opening: asyncio.Task[object] | None = None
        self._release: asyncio.Task[None] | None = None
        self._changed = Signal()
        self._successor = ""

    @property
    def token(self) -> int:
        return self.claim.token if self.claim else 0

    def safe_for(self) -> float:
        if self._loss or self.is_released or self.core.is_closed or self.core.runtime.is_inherited:
            return 0
        return self.claim.lease.safe_for() if self.claim and self.claim.state is ClaimState.HELD else 0

    def loss(self, hint: str = "") -> LockLostError:
        reason = self._find_loss() or ("has been released" if self.is_released else "belongs to a closed client")
        error = LockLostError(f"lock {self.name!r} {reason}{'' if reason == _OVERDUE else hint}")
        error._is_misuse = not reason.startswith(_LOST)
        return error

    def is_over(self) -> bool:
        """True if the work has had a reason to stop, even if the signal has not been delivered yet."""
        return self.is_interrupted() or self.core.is_closed or bool(self._find_loss())

    def is_interrupted(self) -> bool:
        return False

    def record_error(self, error: BaseException | None) -> None:
        if error is not None and not self.is_over():
            super().record_error(error)

    def mark_released(self) -> None:
        """Records the end of the work. A lease that lapses later has harmed nothing."""
        self._loss = self._find_loss()
        self.is_released, self.guard = True, None
        disown(self)

    def _find_loss(self) -> str:
        if self.core.runtime.is_inherited:
            return "belongs to the parent process"
        if self._loss or self.is_released or not (claim := self.claim):
            return self._loss
        if claim.state is not ClaimState.LOST and claim.lease.safe_for():
            return ""
        if now() >= claim.hold_end - _GRANT_DELAY:
            return _OVERDUE
        if claim.state is ClaimState.LOST:
            return _OUTER_ENDED if isinstance(claim, OuterClaim) else _REJECTED
        return _LOST + "its lease has ended" if claim.lease.has_ended else _LAPSED

    @property
    def was_lost(self) -> bool:
        return bool(self._loss)

    # The methods above are for any thread, and the methods below are for the I/O thread.

    async def _open(self, deadline: float) -> None:
        if self._is_stopped:
            return
        self.claim = self._reenter() if self._peers else await self._acquire(deadline)
        self._enclosing.clear()  # Otherwise overlapping holds would form an endless chain of references.
        self._peers.append(self)
        self._is_held = True
        self.core.resources.add(self)
        self.core.held_locks.add(self)

    def _reenter(self) -> Claim:
        claim = self._peers[0]._held_claim()
        check_reentry(claim.terms, claim.is_downgrading or claim.is_downgraded, self._terms)
        return claim

    async def _acquire(self, deadline: float) -> Claim:
        for outer in self._enclosing:
            if outer.state is ClaimState.HELD and outer.lease.safe_for():
                self._acquisition.nest_in(outer)
        self._opening = asyncio.current_task()
        try:
            claim = await self._acquisition.run(deadline)
        finally:
            self._opening = None
        claim.lease.on_change = self._check_lease
        self.core.leases.monitor(claim.lease)
        return claim

    def _check_lease(self) -> None:
        for hold in self._peers:
            if not hold.is_released and (reason := hold._find_loss()):
                hold._lose(reason)
                return

    def _lose(self, reason: str = _REJECTED) -> LockLostError:
        if self._is_held:  # After a release, the lease may guard another lock.
            self._stop_renewing()
        for hold in self._peers if self in self._peers else [self]:
            hold._loss = hold._loss or reason
            hold._log_loss()
            hold._signal()
            hold._forget()
        return self.loss()

    def _stop_renewing(self) -> None:
        if isinstance(self.claim, OuterClaim):
            self.claim.stop_following()
        elif self.claim:
            self.core.leases.stop_renewing(self.claim.lease)

    def _log_loss(self) -> None:
        if self._loss.startswith(_LOST) and self.claim and not self.claim.is_loss_logged:
            self.claim.is_loss_logged = True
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

    def _held_claim(self) -> Claim:
        self._check_lease()
        if not self._is_held or self._is_stopped or not self.claim:
            raise self.loss()
        return self.claim

    async def transact(self, transaction: Json, deadline: float) -> TransactionResult:
        while True:
            claim = self._held_claim()
            await self._finish_downgrade(claim, deadline)
            token = claim.token
            fence = {"range": {"key": self.name}, "relation": "equal", "lockToken": token}
            fenced = {"compares": [fence], "then": [{"transaction": transaction}]}
            result = await self.core.writer.write("config/transact", {"transaction": fenced}, deadline)
            if result["succeeded"]:
                return transaction_result(result["steps"][0]["transaction"], int(result["revision"]))
            if token == claim.token and not claim.is_downgrading:
                raise self._lose()

    def _lose_if_rejected(self, error: RejectedError) -> HoldfastError:
        is_lost = error.code in ("not_holder", "lock_not_found", "lease_not_found")
        return self._lose() if is_lost else error

    async def downgrade(self, deadline: float) -> None:
        claim = self._held_claim()
        if len(self._peers) > 1 or isinstance(claim, OuterClaim):
            raise invalid(f"lock {self.name!r} cannot be downgraded while a reentrant request or an enclosing command "
                          "shares its token")
        write = Write(is_ambiguous=claim.is_downgrading)
        claim.is_downgrading = True
        await self._finish_downgrade(claim, deadline, write)
        self._check_lease()
        if self._loss:  # The response arrived after the loss.
            raise self.loss()

    async def _finish_downgrade(self, claim: Claim, deadline: float, write: Write | None = None) -> None:
        """After a downgrade with an unknown outcome, only a repetition reveals the valid token."""
        if claim.is_downgrading:
            try:
                result = await self.core.transport.call("locks/downgrade", _downgrade(claim), deadline, write)
                claim.token, claim.is_downgrading, claim.is_downgraded = int(result["token"]), False, True
            except RejectedError as error:
                claim.is_downgrading = not write or write.is_ambiguous
                raise self._lose_if_rejected(error) from None

    def _leave(self) -> None:
        self._is_stopped = self.is_released = True
        self._changed.notify()
        disown(self)
        if self in self._peers:
            self._peers.remove(self)
            for hold in self._peers:
                hold.failure = hold.failure or self.failure

    def abandon(self) -> None:
        if self._is_stopped:
            return
        self._leave()
        self._forget()
        if self._opening:
            self._opening.cancel()
        if not self.claim or self._peers:
            return
        if isinstance(self.claim, OuterClaim):  # The outer holder ends the claim.
            self._stop_renewing()
        elif self._loss == _OVERDUE:
            self._stop_renewing()
            if "delayMs" not in self.claim.terms:  # A release would skip the lock delay.
                release = self.core.transport.call("locks/release", {"lock": self.claim.lock, "token": self.token})
                self.core.runtime.spawn(release, AtClose.FINISH)
        elif self._loss:  # Cancelling the claim would skip the lock delay.
            self.core.leases.revoke(self.claim.lease, reason=LOST_CONTACT if self._loss == _LAPSED else None)
        else:
            withdraw(self.core, self.claim)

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
        if claim := self._stop_holding():
            release = self._send_release(claim, self.core.transport.deadline())
            self._release = self.core.runtime.spawn(release, AtClose.FINISH)

    async def close(self, deadline: float) -> None:
        if claim := self._stop_holding():
            await self._send_release(claim, deadline)
        elif self._release:
            await asyncio.shield(self._release)

    def _stop_holding(self) -> Claim | None:
        """Returns the claim if the caller must send the release."""
        self._log_loss()  # The application's thread may have noticed the loss first.
        is_last = self._peers == [self] and not isinstance(self.claim, OuterClaim)
        if not (is_last and self._is_held and self.claim) or self._loss in (_LAPSED, _OVERDUE):
            self.abandon()
            return None
        self._leave()
        self.claim.state = ClaimState.RELEASING
        return self.claim

    async def _send_release(self, claim: Claim, deadline: float) -> None:
        async def repeat(send: Send) -> None:
            """A revocation without a release would start the lock delay."""
            token = (await send("locks/downgrade", _downgrade(claim)))["token"] if claim.is_downgrading else claim.token
            await send("locks/release", {**request, "token": token})

        request: Json = {"lock": claim.lock, "successor": self._successor, **reason_field(self.failure)}
        write, must_repeat, is_confirmed = Write(), False, False
        try:
            await self._finish_downgrade(claim, deadline)
            await self.core.transport.call("locks/release", {**request, "token": claim.token}, deadline, write)
            is_confirmed = True
        except HoldfastError as error:
            if must_repeat := code_of(error) not in ("not_holder", "lock_not_found"):
                raise
            is_copy = write.is_ambiguous or reason_of(error) == "already_released"  # A proxy can repeat a request.
            if not (is_copy and claim.lease.safe_for()):
                raise self._lose() from None
        finally:
            if is_confirmed:
                self.core.leases.keep_idle(claim)
            else:
                self.core.leases.revoke(claim.lease, repeat if must_repeat else None)
            self._forget()


class Candidacy(Hold):
    """A hold of an election, which also watches for a request to resign and for a value that a restore has undone."""

    is_asked_to_resign = False
    on_resign: Callable[[], object] | None = None
    _watch: HolderWatch | None = None
    _value = ""  # the newest known proclamation
    _value_revision = 0

    def is_interrupted(self) -> bool:
        return self.is_asked_to_resign

    async def _open(self, deadline: float) -> None:
        await super()._open(deadline)
        self._watch = HolderWatch(self.core, self.name, self._on_holders)
        self._watch.start()

    async def proclaim(self, value: str, deadline: float) -> None:
        self._held_claim()
        try:
            done = await self.core.writer.write("locks/proclaim", {"lock": self.name, "token": self.token, "value": value}, deadline)
        except RejectedError as error:
            raise self._lose_if_rejected(error) from None
        self._remember(value, int(done["revision"]))

    def _remember(self, value: str, revision: int) -> None:
        if revision >= self._value_revision:
            self._value, self._value_revision = value, revision

    async def _proclaim_again(self) -> None:
        """The cluster ignores the request if it has a newer value."""
        request = {"lock": self.name, "token": self.token, "value": self._value, "valueRevision": self._value_revision}
        while self._is_held:
            try:
                await self.core.transport.call("locks/proclaim", request)
            except HoldfastError as error:
                if is_transient(error):
                    continue
            return

    def _on_holders(self, holders: list[Json]) -> None:
        for holder in holders:
            if int(holder["token"]) == self.token:
                self._on_holder(holder)

    def _on_holder(self, holder: Json) -> None:
        self._remember(holder["value"], int(holder.get("valueRevision", 0)))
        if holder["value"] != self._value:
            self.core.runtime.spawn(self._proclaim_again())
        if holder["askedToResign"]:
            self._successor = holder["successor"]
            was_asked, self.is_asked_to_resign = self.is_asked_to_resign, True
            if not was_asked and self.on_resign:
                notifier = Notifier[Callable[[], object]](self.core.runtime, lambda call: call(), self._loop, 1)
                notifier.post(self.on_resign)

    def _forget(self) -> None:
        if self._watch:
            self._watch.stop()
        super()._forget()
