"""Sends requests to the cluster: attempts, retries, failover and event streams (docs/internals/client-protocol.md)."""
from __future__ import annotations

import contextlib
import json
import math
from collections.abc import Awaitable, Callable, Sized
from dataclasses import dataclass
from typing import TypeVar

from ._clock import now
from ._connection import Connection
from ._errors import (LOCKS_PAUSED, SESSION_EXPIRED, STATE_MACHINE_CODES, HoldfastError, RejectedError, UnknownOutcomeError,
                      code_of, invalid, is_transient, reason_of, rejected, unavailable)
from ._login import Login
from ._members import FIRST_EVENT_TIMEOUT, Loan, Members, SilentStreamError, Use
from ._model import Json
from ._options import Options
from ._outage import Outage
from ._runtime import Notifier, Runtime
from ._search import Search
from ._values import milliseconds
from ._waiting import Backoff, Slots

T = TypeVar("T")
MAX_CONCURRENT_CALLS = 64
_RESERVED_CALLS = 8
_URGENT_METHODS = {"locks/release", "locks/cancel", "leases/revoke", "leases/keepAlive", "registry/deregister"}
BAD_REQUEST = "bad_request"  # a reason that the client derives from the HTTP status
_HEALTHY_TIME = 1  # A stream that has had a leader for this time ends the search for a better member.
_PROBE_TIMEOUT = 0.25  # for the member
_PROBE_LIMIT = 1  # for the client
MIN_ATTEMPT_TIME = 0.05  # A shorter attempt would probably turn a certain failure into an unknown outcome.
_SAME_MEMBER_CODES = {"overloaded", "not_committed", "session_window_full"}
_SUSPECT_CODES = {"unavailable", "not_leader", "unknown"}
_INTERNAL_CODES = {"wrong_cluster", "corrupt", "storage", "state_differs", "internal"}
_to_json = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode


@dataclass
class Write:
    """Marks a call as a write, and records whether an attempt may have taken effect."""

    is_repeatable: bool = True
    is_ambiguous: bool = False


def _encode(request: Json, timeout: float) -> bytes:
    # The member's limit is slightly lower than the client's, so that the member's error arrives first.
    timeout_ms = max(1, milliseconds(min(timeout - min(timeout / 8, 0.2), 600)))
    return encode_json({**request, "call": {**request.get("call", {}), "timeoutMs": timeout_ms}})


def encode_json(value: Json) -> bytes:
    try:
        return _to_json(value).encode()
    except (TypeError, ValueError) as error:
        raise invalid(f"an argument has an unsupported type or value: {error}") from None


def _decode(data: bytes | bytearray) -> Json:
    try:
        if isinstance(result := json.loads(data.decode()), dict):
            return result
    except (ValueError, RecursionError):
        pass
    raise ConnectionError("the response is not a JSON object")


def error_from(body: Json, status: int) -> HoldfastError:
    error = body.get("error")
    if not isinstance(error, dict) or not isinstance(error.get("code"), str):
        return UnknownOutcomeError(f"status {status}: {error}")
    result = rejected(error["code"], error.get("message", ""), int(error.get("revision", 0)),
                      error.get("reason", ""))
    is_known = is_transient(result) or result.code == "disk_full" or result.code in _INTERNAL_CODES
    failure = UnknownOutcomeError(result.message) if result.code == "unknown" or (status >= 500 and not is_known) else result
    failure._makes_suspect = result.code in _SUSPECT_CODES and result.reason != LOCKS_PAUSED
    return failure


def _leaves_member(error: HoldfastError) -> bool:
    return is_transient(error) and code_of(error) not in _SAME_MEMBER_CODES and reason_of(error) != LOCKS_PAUSED


async def _start(connection: Connection, method: str, body: bytes, token: str, deadline: float) -> None:
    """Returns after the header of a successful response. Redirects are errors."""
    status = await connection.post(method, body, token, deadline)
    if status == 200:
        return
    content = await connection.read_body(deadline)
    is_bad_watch = status in (400, 413) and method == "streams/watch"
    if not content.lstrip().startswith(b"{"):
        message = f"the response has status {status} and does not come from Holdfast"
        raise rejected("unavailable", message, reason=BAD_REQUEST) if is_bad_watch else ConnectionError(message)
    error = error_from(_decode(content), status)
    if isinstance(error, RejectedError) and is_bad_watch:
        error.reason = BAD_REQUEST
    raise error


async def _finish_stream(connection: Connection) -> None:
    """Reads the end of the response, which makes the connection reusable."""
    with contextlib.suppress(OSError):
        await connection.read_body(now() + 0.05)


class Transport:
    def __init__(self, runtime: Runtime, options: Options, held_locks: Sized) -> None:
        listener = options.on_availability
        notifier = Notifier(runtime, listener, options.callback_loop, backlog=None) if listener else None
        self.outage = Outage(runtime.warn, notifier.post if notifier else lambda _: None)
        self.members = Members(runtime, options, self.outage, held_locks)
        self.search = Search(runtime, self.members, self.outage, self._probe)
        self.login = Login(runtime, options, lambda request: self.call("auth/logIn", request))
        self._options = options
        self._slots = Slots(MAX_CONCURRENT_CALLS, _RESERVED_CALLS)

    def deadline(self) -> float:
        return now() + self._options.timeout

    def attempt_timeout(self, deadline: float, limit: float = math.inf) -> float:
        """Leaves time to repeat the request on another member."""
        remaining = deadline - now()
        return min(remaining, max(min(remaining / 2, limit), 0.5) + self.members.round_trip)

    async def call(self, method: str, request: Json, deadline: float | None = None,
                   write: Write | None = None, attempt_limit: float = math.inf, backoff: Backoff | None = None) -> Json:
        """Repeats the request until it succeeds, is rejected or times out. Only a `write` can be unknown."""
        deadline = deadline or self.deadline()
        backoff = backoff or Backoff()
        cause: HoldfastError | None = None
        while True:
            try:
                return await self.queued_attempt(method, request, deadline,
                                                 attempt_limit if not write or write.is_repeatable else None)
            except UnknownOutcomeError as error:
                failure: HoldfastError = error
                if write:
                    write.is_ambiguous = True
                    if not write.is_repeatable:
                        raise
            except RejectedError as error:
                failure = error
                is_ambiguous = write and write.is_ambiguous
                if not is_transient(error) and not (is_ambiguous and error.code in ("disk_full", "limit_exceeded")):
                    if is_ambiguous and (error.reason == SESSION_EXPIRED or error.code not in STATE_MACHINE_CODES):
                        raise UnknownOutcomeError(f"a response was lost, and the retry failed: {error}") from None
                    raise
            if cause is None or now() < deadline:  # An attempt that the deadline cut short hides the real cause.
                cause = failure
            await self.pause(backoff, deadline)
            if write and write.is_ambiguous:
                if now() >= deadline:
                    raise UnknownOutcomeError(f"{method} may have taken effect; the last error was: {cause}")
            elif now() >= deadline - MIN_ATTEMPT_TIME:
                raise unavailable(cause)

    async def pause(self, backoff: Backoff, deadline: float) -> None:
        """Waits after a failed attempt. A running probe extends the pause, so that the next attempt reaches the better member."""
        elapsed = await self.search.wait(deadline - 2 * MIN_ATTEMPT_TIME)  # leaves time for a last attempt
        await backoff.pause(deadline, elapsed)

    async def _probe(self, connection: Connection) -> bool:
        """Returns True for a definite result. A probe never logs in, because a login is expensive for the cluster."""
        round_trip = self.members.round_trip
        body = encode_json({"leases": [], "call": {"timeoutMs": milliseconds(_PROBE_TIMEOUT + round_trip)}})
        deadline = now() + _PROBE_LIMIT + round_trip + self.members.link_delay
        try:
            await _start(connection, "leases/keepAlive", body, self.login.current, deadline)
            _decode(await connection.read_body(deadline))
        except (OSError, HoldfastError) as error:
            return isinstance(error, HoldfastError) and not is_transient(error)
        return True

    async def queued_attempt(self, method: str, request: Json, deadline: float, limit: float | None) -> Json:
        """Without a `limit`, the attempt can use all the remaining time."""
        await self.members.resolve(deadline)
        # A login needs no slot, because the calls that occupy the slots may be waiting for the login.
        needs_slot = method != "auth/logIn"
        if needs_slot and not await self._slots.acquire(deadline - MIN_ATTEMPT_TIME, method in _URGENT_METHODS):
            raise unavailable(f"{MAX_CONCURRENT_CALLS} other calls of this client are in progress")
        try:
            if limit is not None:
                deadline = now() + self.attempt_timeout(deadline, limit)
            return await self.attempt(method, request, deadline)
        finally:
            if needs_slot:
                self._slots.release()

    async def attempt(self, method: str, request: Json, deadline: float,
                      on_loan: Callable[[Loan], None] | None = None) -> Json:
        async def exchange(loan: Loan, token: str) -> Json:
            await _start(loan.connection, method, _encode(request, deadline - now()), token, deadline)
            return _decode(await loan.connection.read_body(deadline))

        use = Use.RENEWAL if method == "leases/keepAlive" else Use.CALL
        return await self._authenticated(exchange, deadline, method == "auth/logIn", use, on_loan)

    async def renew(self, request: Json, late: float, limit: float, on_loan: Callable[[Loan], None]) -> Json:
        """Makes one attempt. The member has `late` seconds. A new connection and the response each have `limit`."""
        async def exchange(loan: Loan, token: str) -> Json:
            deadline = now() + limit
            await _start(loan.connection, "leases/keepAlive", _encode(request, late), token, deadline)
            return _decode(await loan.connection.read_body(deadline))

        return await self._authenticated(exchange, now() + limit, False, Use.RENEWAL, on_loan)

    async def watch(self, watches: list[Json], heartbeat: float, on_event: Callable[[str, Json, int], None],
                    on_ended: Callable[[str, HoldfastError, bool], bool], anonymous: bool, detour: int) -> None:
        """Makes one attempt at streams/watch. Passes each event's name, data and size to `on_event`, until an error.

        `on_ended` receives the ID and the error of a watch that has ended, and whether a new token can help.
        It returns True if no watch is left.
        """
        body = _encode({"watches": watches, "heartbeatMs": milliseconds(heartbeat)}, self._options.timeout)

        async def exchange(loan: Loan, token: str) -> None:
            connection, has_leader, is_proven = loan.connection, True, False
            interval = heartbeat  # A member with many streams chooses a longer interval.

            def silence_limit() -> float:
                return now() + 3 * interval

            first_event_by = now() + FIRST_EVENT_TIMEOUT + self.members.link_delay
            try:
                await _start(connection, "streams/watch", body, token, first_event_by)
                await connection.await_event(silence_limit)
            except TimeoutError:
                raise SilentStreamError("no response in time") from None
            started = now()
            while True:
                name, data = await connection.read_event(silence_limit)
                self.outage.record_stream_event()
                event = _decode(data)
                if name == "ended":
                    error = error_from(event, 200)
                    if "id" not in event:
                        if error._makes_suspect:
                            await _finish_stream(connection)
                        raise error
                    self._on_error_response(loan, error)
                    has_new_login = isinstance(error, RejectedError) and self.login.refresh(token, error)
                    if on_ended(event["id"], error, has_new_login):
                        if error._makes_suspect:
                            await _finish_stream(connection)
                        # The member now closes the stream, which must not count as a failure.
                        raise rejected("closed", "all watches have ended")
                    continue
                if name in ("started", "heartbeat"):
                    interval = int(event.get("heartbeatMs", 0)) / 1000 or interval
                if name == "leaderLost":
                    has_leader = False
                    self.search.lost_leader(loan)
                elif name == "leaderFound":
                    has_leader = is_proven = True
                    self.search.succeeded(loan)
                elif has_leader and (name == "heartbeat" or now() > started + 3 * heartbeat):
                    # A busy stream has no heartbeats. Its first events prove nothing, because leaderLost can follow.
                    loan.confirm()
                    self.members.succeeded(loan)
                    # Later events prove nothing, because a partitioned member sends leaderLost only after about 2 s.
                    if not is_proven and now() >= started + _HEALTHY_TIME:
                        is_proven = True
                        self.search.succeeded(loan)
                on_event(name, event, len(data))

        connected_by = self.deadline() + 2 * self.members.link_delay
        await self._authenticated(exchange, connected_by, anonymous, Use.STREAM, detour=detour)

    async def _authenticated(self, exchange: Callable[[Loan, str], Awaitable[T]], deadline: float,
                             anonymous: bool, use: Use, on_loan: Callable[[Loan], None] | None = None, detour: int = 0) -> T:
        refreshes = 0
        while True:
            get_token = self.login.renewal_token if use is Use.RENEWAL and not refreshes else self.login.token
            token = "" if anonymous else await get_token(deadline)
            try:
                return await self._on_member(exchange, token, deadline, use, on_loan, detour)
            except RejectedError as error:
                refreshes += 1
                if anonymous or refreshes > 2 or not self.login.refresh(token, error):
                    raise

    async def _on_member(self, exchange: Callable[[Loan, str], Awaitable[T]], token: str, deadline: float,
                         use: Use, on_loan: Callable[[Loan], None] | None, detour: int) -> T:
        if now() >= deadline:
            raise unavailable("the call timed out before its request was sent")
        loan = await self.members.borrow(use, deadline, on_loan, detour)
        try:
            result = await exchange(loan, token)
            self._succeeded(loan)
            return result
        except OSError as error:
            self.members.leave(loan, error)
            raise UnknownOutcomeError(f"{loan.endpoint}: {error}") from None
        except HoldfastError as error:
            if code_of(error) in STATE_MACHINE_CODES:
                self._succeeded(loan)
            elif code_of(error) == "overloaded":
                self.members.overloaded(loan)
            else:
                self._on_error_response(loan, error)
            raise
        finally:
            self.search.forget(loan)
            self.members.give_back(loan)

    def _succeeded(self, loan: Loan) -> None:
        self.members.succeeded(loan)
        self.search.succeeded(loan)

    def _on_error_response(self, loan: Loan, error: HoldfastError) -> None:
        if error._makes_suspect:
            self.search.failed(loan, error)
        elif _leaves_member(error):
            self.members.leave(loan, error)
