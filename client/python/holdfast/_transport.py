"""Sends requests to the cluster: attempts, retries, failover and event streams (docs/internals/client-protocol.md)."""
from __future__ import annotations

import contextlib
import json
import math
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TypeVar

from ._clock import now
from ._connection import Connection
from ._errors import (LOCKS_PAUSED, STATE_MACHINE_CODES, UNSUPPORTED_CODES, HoldfastError, RejectedError, UnknownOutcomeError,
                      code_of, invalid, is_transient, reason_of, rejected, unavailable)
from ._login import Login
from ._members import FIRST_EVENT_TIMEOUT, Loan, Members, SilentStreamError, Use
from ._model import Json
from ._options import Options
from ._outage import Outage
from ._runtime import Notifier, Runtime
from ._values import milliseconds
from ._waiting import Backoff, Slots

T = TypeVar("T")
MAX_CONCURRENT_CALLS = 64
_RESERVED_CALLS = 8
_URGENT_METHODS = {"locks/release", "locks/cancel", "leases/revoke", "leases/keepAlive", "registry/deregister"}
# Reasons that the client derives from the HTTP status.
BAD_REQUEST = "bad_request"
UNKNOWN_METHOD = "unknown_method"
_LEADER_WAIT = 1
MIN_ATTEMPT_TIME = 0.05  # A shorter attempt would probably turn a certain failure into an unknown outcome.
_SAME_MEMBER_CODES = {"overloaded", "not_committed", "session_window_full"}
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
    if result.code == "unknown" or (status >= 500 and not is_known):
        return UnknownOutcomeError(result.message)
    return result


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
    if isinstance(error, RejectedError):
        if is_bad_watch:
            error.reason = BAD_REQUEST
        elif status == 404 and error.code == "invalid_argument":
            error.reason = UNKNOWN_METHOD
    raise error


class Transport:
    def __init__(self, runtime: Runtime, options: Options) -> None:
        listener = options.on_availability
        notifier = Notifier(runtime, listener, options.callback_loop, backlog=None) if listener else None
        self.outage = Outage(runtime.warn, notifier.post if notifier else lambda _: None)
        self.members = Members(runtime, options, self.outage)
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
                if "reason" in request and error.code in UNSUPPORTED_CODES:  # A reason must never keep a lock held.
                    request = {name: value for name, value in request.items() if name != "reason"}
                    continue
                failure = error
                is_ambiguous = write and write.is_ambiguous
                if not is_transient(error) and not (is_ambiguous and error.code in ("disk_full", "limit_exceeded")):
                    has_expired = error.code == "lease_not_found" and "call" in request
                    if is_ambiguous and (has_expired or error.code not in STATE_MACHINE_CODES):
                        raise UnknownOutcomeError(f"a response was lost, and the retry failed: {error}") from None
                    raise
            if cause is None or now() < deadline:  # An attempt that the deadline cut short hides the real cause.
                cause = failure
            await backoff.pause(deadline)
            if write and write.is_ambiguous:
                if now() >= deadline:
                    raise UnknownOutcomeError(f"{method} may have taken effect; the last error was: {cause}")
            elif now() >= deadline - MIN_ATTEMPT_TIME:
                raise unavailable(cause)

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

    async def stream(self, method: str, request: Json, heartbeat: float,
                     on_event: Callable[[str, Json, int], bool], *,
                     on_ended: Callable[[str, HoldfastError, bool], bool] | None = None,
                     deadline: float = math.inf, anonymous: bool = False, detour: int = 0) -> None:
        """Makes one attempt. Passes each event's name, data and size to `on_event`, until that returns True.

        `on_ended` receives the ID and the error of a watch that has ended, and whether a new token can help.
        It returns True if no watch is left.
        """
        body = _encode({**request, "heartbeatMs": milliseconds(heartbeat)}, self._options.timeout)

        async def exchange(loan: Loan, token: str) -> None:
            connection, leave_at = loan.connection, math.inf  # `leave_at` is finite while the member has no leader
            interval = heartbeat  # A member with many streams chooses a longer interval.

            def silence_limit() -> float:
                return min(deadline, leave_at, now() + 3 * interval)

            first_event_by = min(deadline, now() + FIRST_EVENT_TIMEOUT + self.members.link_delay)
            try:
                await _start(connection, method, body, token, first_event_by)
                await connection.await_event(silence_limit)
            except TimeoutError:
                raise SilentStreamError("no response in time") from None
            started = now()
            while True:
                try:
                    name, data = await connection.read_event(silence_limit)
                except TimeoutError:
                    if leave_at < math.inf:
                        raise ConnectionError("the member has no leader") from None
                    raise
                self.outage.record_stream_event()
                event = _decode(data)
                if name == "ended":
                    error = error_from(event, 200)
                    if not on_ended or "id" not in event:
                        raise error
                    if _leaves_member(error):
                        self.members.leave(loan, error)
                    has_new_login = isinstance(error, RejectedError) and self.login.refresh(token, error)
                    if on_ended(event["id"], error, has_new_login):
                        # The member now closes the stream, which must not count as a failure.
                        raise rejected("closed", "all watches have ended")
                    continue
                if name in ("started", "heartbeat"):
                    interval = int(event.get("heartbeatMs", 0)) / 1000 or interval
                if name == "leaderLost":
                    # An established stream moves immediately. A new stream waits, in case no member has a leader.
                    leave_at = started + _LEADER_WAIT * random.uniform(0.5, 1)
                elif name == "leaderFound":
                    leave_at = math.inf
                elif leave_at == math.inf and (name == "heartbeat" or now() > started + 3 * heartbeat):
                    # A busy stream has no heartbeats. Its first events prove nothing, because leaderLost can follow.
                    loan.confirm()
                    self.members.succeeded(loan)
                if on_event(name, event, len(data)):
                    break
            with contextlib.suppress(OSError):  # The end of the response makes the connection reusable.
                await connection.read_body(now() + 0.05)

        connected_by = self.deadline() + 2 * self.members.link_delay
        await self._authenticated(exchange, min(deadline, connected_by), anonymous, Use.STREAM, detour=detour)

    async def _authenticated(self, exchange: Callable[[Loan, str], Awaitable[T]], deadline: float,
                             anonymous: bool, use: Use, on_loan: Callable[[Loan], None] | None = None, detour: int = 0) -> T:
        refreshes = 0
        while True:
            token = "" if anonymous else await self.login.token(deadline)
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
            self.members.succeeded(loan)
            return result
        except OSError as error:
            self.members.leave(loan, error)
            raise UnknownOutcomeError(f"{loan.endpoint}: {error}") from None
        except HoldfastError as error:
            if code_of(error) in STATE_MACHINE_CODES:
                self.members.succeeded(loan)
            elif code_of(error) == "overloaded":
                self.members.overloaded(loan)
            elif _leaves_member(error) and not loan.keeps_member:
                self.members.leave(loan, error)
            raise
        finally:
            self.members.give_back(loan)
