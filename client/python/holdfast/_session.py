"""Numbers the client's writes, so that a repeated write takes effect once."""
from __future__ import annotations

from ._errors import SESSION_EXPIRED, RejectedError, unavailable
from ._lease_state import Lease
from ._leases import Leases
from ._model import Json
from ._transport import Transport, Write
from ._waiting import Signal, Slots

_WINDOW = 1024


class _Session:
    def __init__(self, lease: Lease) -> None:
        self.lease = lease
        self.next = 1
        self.open: dict[int, None] = {}  # in ascending order
        self.changed = Signal()

    def lowest_open(self) -> int:
        return next(iter(self.open), self.next)


class Writer:
    def __init__(self, transport: Transport, leases: Leases, ttl: float) -> None:
        self._transport = transport
        self._leases = leases
        self._ttl = ttl
        self._session: _Session | None = None
        self._granting = Slots(1)

    async def write(self, method: str, request: Json, deadline: float) -> Json:
        while True:
            try:
                session = await self._current(deadline)
            except RejectedError as error:
                if error.code != "disk_full":
                    raise
                # A full cluster grants no leases, but accepts deletes.
                return await self._transport.call(method, request, deadline, Write(is_repeatable=False))
            if not await session.changed.until(lambda: session.next - session.lowest_open() < _WINDOW, deadline):
                raise unavailable(f"an earlier write is {_WINDOW} writes behind and has no result yet")
            sequence = session.next
            session.next += 1
            session.open[sequence] = None
            call = {"session": session.lease.id, "sequence": sequence, "acknowledgedBelow": session.lowest_open()}
            try:
                return await self._transport.call(method, {**request, "call": call}, deadline, Write())
            except RejectedError as error:
                if error.reason != SESSION_EXPIRED:
                    raise
                self._leases.end(session.lease)
            finally:
                del session.open[sequence]
                session.changed.notify()

    async def _current(self, deadline: float) -> _Session:
        if not await self._granting.acquire(deadline):
            raise unavailable("no session was granted in time")
        try:
            if self._session is None or self._session.lease.has_ended:
                self._session = _Session(await self._leases.grant(self._ttl, deadline))
            return self._session
        finally:
            self._granting.release()

    def close(self) -> None:
        if self._session:
            self._leases.revoke(self._session.lease)
            self._session = None
