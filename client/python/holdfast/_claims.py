"""Reports the outcomes of a client's queued lock requests, which all share one claims watch."""
from __future__ import annotations

import asyncio
import secrets

from ._errors import HoldfastError, RejectedError, UnknownOutcomeError, is_transient, rejected
from ._lease_state import Claim
from ._model import Json
from ._runtime import Runtime
from ._streams import Streams, Watcher
from ._transport import MAX_CONCURRENT_CALLS, Transport, error_from
from ._waiting import Signal, Slots, Timer

_Key = tuple[str, int, int]  # lock, lease and attempt
_LINGER_TIME = 30


class Waiter:
    """The newest report about one claim."""

    def __init__(self, key: _Key) -> None:
        self.key = key
        self.revision = -1
        self.claim: Json | None = None  # None if the claim was missing at `revision`
        self.changed = Signal()

    def report(self, revision: int, claim: Json | None) -> None:
        if revision >= self.revision:
            self.revision, self.claim = revision, claim
            self.changed.notify()

    def token_since(self, revision: int) -> int:
        """Returns 0 while the claim waits. An earlier report comes from a lagging member, and proves nothing."""
        if self.revision < revision:
            return 0
        if self.claim is None:
            raise UnknownOutcomeError("the request has left the queue")
        if self.claim.get("error"):
            raise error_from(self.claim, 200)
        return int(self.claim.get("token", 0))


class Claims(Watcher):
    def __init__(self, runtime: Runtime, transport: Transport, streams: Streams) -> None:
        # Held from the lease grant until the request is queued. A burst of requests waits here instead of in the
        # connection pool, where the timeout of a call would apply.
        self.admission = Slots(MAX_CONCURRENT_CALLS)
        self.group = 1 + secrets.randbelow(2 ** 31 - 1)  # The application may have seeded `random`.
        self._runtime = runtime
        self._transport = transport
        self._streams = streams
        self._waiters: dict[_Key, Waiter] = {}
        self._queued = 0
        self._snapshot: dict[_Key, Json] = {}
        self._snapshot_revision = 0
        self._login = ""  # the token with which the watch was started
        self._task: asyncio.Task[HoldfastError] | None = None
        self._linger_timer = Timer(self._stop_if_idle)

    def add(self, claim: Claim) -> Waiter:
        """Must precede the request, because an event can arrive before the response."""
        waiter = Waiter((claim.lock, claim.lease.id, claim.attempt))
        self._waiters[waiter.key] = waiter
        return waiter

    def remove(self, waiter: Waiter) -> None:
        del self._waiters[waiter.key]

    async def wait(self, waiter: Waiter, revision: int, deadline: float) -> int:
        """Returns the token of a claim that was queued at `revision`. Raises the error of a rejected watch."""
        if self._login != self._transport.login.current:  # A watch reports only what its own user may see.
            self._login = self._transport.login.current
            self._streams.suspend(self)
        task = self._task = self._task or self._runtime.spawn(self._watch())
        self._queued += 1
        try:
            if not await waiter.changed.until(lambda: waiter.token_since(revision) or self._task is not task, deadline):
                raise UnknownOutcomeError("no response in time")
        finally:
            self._queued -= 1
            if not self._queued:
                self._linger_timer.set(_LINGER_TIME)
        if token := waiter.token_since(revision):
            return token
        error = task.result()
        assert isinstance(error, RejectedError)  # The watch recovers from every other error.
        raise rejected(error.code, f"cannot watch the queued lock request: {error.message}")

    async def _watch(self) -> HoldfastError:
        error = await self._streams.run(self)
        self._task = None
        for waiter in self._waiters.values():
            waiter.changed.notify()
        return error

    def _stop_if_idle(self) -> None:
        if self._task and not self._queued:
            self._task.cancel()
            self._task = None

    def request(self) -> Json:
        self._snapshot = {}
        return {"claims": {"group": self.group}}

    def on_event(self, name: str, event: Json, size: int) -> None:
        if name != "claims":
            return
        revision = int(event["revision"])
        claims = {(claim["lock"], int(claim["lease"]), int(claim["attempt"])): claim for claim in event["claims"]}
        if not event.get("snapshot"):
            for key, claim in claims.items():
                if waiter := self._waiters.get(key):
                    waiter.report(revision, claim)
            return
        if revision != self._snapshot_revision:
            self._snapshot, self._snapshot_revision = {}, revision
        self._snapshot.update(claims)
        if not event.get("more"):
            for key, waiter in self._waiters.items():
                waiter.report(revision, self._snapshot.get(key))
            self._snapshot = {}

    def recover(self, error: HoldfastError) -> bool:
        return is_transient(error) or self._transport.login.awaits_secret(error)
