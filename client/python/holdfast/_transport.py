"""Sends requests to the cluster: attempts, retries, failover and event streams (docs/internals/client-protocol.md)."""
from __future__ import annotations

import contextlib
import errno
import json
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TypeVar

from ._clock import now
from ._connection import Connection
from ._errors import (AUTH_CODES, HoldfastError, RejectedError, UnknownOutcomeError, code_of, invalid,
                      is_transient, rejected, unavailable)
from ._login import Login
from ._members import Members
from ._model import Json
from ._options import Options
from ._runtime import Runtime
from ._values import milliseconds
from ._waiting import Backoff, Slots

T = TypeVar("T")
_MAX_CONCURRENT_CALLS = 64
_CONNECT_TIMEOUT = 1
_SAME_MEMBER_CODES = {"overloaded", "not_committed", "session_window_full"}
_INTERNAL_CODES = {"wrong_cluster", "corrupt", "storage", "state_differs", "internal"}
# These rejections prove nothing about an earlier attempt of the same write.
_INCONCLUSIVE_CODES = {"not_enabled", *AUTH_CODES, *_INTERNAL_CODES}
_to_json = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode


@dataclass
class Write:
    """Marks a call as a write, and records whether an attempt may have taken effect."""

    is_repeatable: bool = True
    is_ambiguous: bool = False


def _encode(request: Json, timeout: float) -> bytes:
    # The member's limit is slightly lower than the client's, so that the member's error arrives first.
    timeout_ms = max(1, milliseconds(min(timeout - min(timeout / 8, 0.2), 600)))
    try:
        return _to_json({**request, "call": {**request.get("call", {}), "timeoutMs": timeout_ms}}).encode()
    except (TypeError, ValueError) as error:
        raise invalid(f"an argument has an unsupported type or value: {error}") from None


def _decode(data: bytes | bytearray) -> Json:
    with contextlib.suppress(ValueError, RecursionError):
        if isinstance(result := json.loads(data), dict):
            return result
    raise ConnectionError("the response is not a JSON object")


def _error_from(body: Json, status: int) -> HoldfastError:
    error = body.get("error")
    if not isinstance(error, dict) or not isinstance(error.get("code"), str):
        return UnknownOutcomeError(f"status {status}: {error}")
    result = rejected(error["code"], error.get("message", ""), int(error.get("revision", 0)),
                      error.get("reason", ""))
    is_known = is_transient(result) or result.code == "disk_full" or result.code in _INTERNAL_CODES
    if result.code == "unknown" or (status >= 500 and not is_known):
        return UnknownOutcomeError(result.message)
    return result


async def _start(connection: Connection, method: str, body: bytes, token: str, deadline: float) -> None:
    """Returns after the header of a successful response. Redirects are errors."""
    status = await connection.post(method, body, token, deadline)
    if status != 200:
        content = await connection.read_body(deadline)
        if not content.lstrip().startswith(b"{"):
            raise ConnectionError(f"the response has status {status} and does not come from Holdfast")
        raise _error_from(_decode(content), status)


class Transport:
    def __init__(self, runtime: Runtime, options: Options) -> None:
        self.members = Members(options.addresses)
        self.login = Login(runtime, options, lambda request: self.call("auth/logIn", request))
        self._runtime = runtime
        self._options = options
        self._slots = Slots(_MAX_CONCURRENT_CALLS)

    def deadline(self) -> float:
        return now() + self._options.timeout

    def attempt_timeout(self, deadline: float, limit: float = math.inf) -> float:
        """Leaves time to repeat the request on another member."""
        remaining = deadline - now()
        return min(remaining, max(min(remaining / 2, limit), 0.5)) if len(self.members) > 1 else remaining

    async def call(self, method: str, request: Json, deadline: float | None = None,
                   write: Write | None = None, attempt_limit: float = math.inf) -> Json:
        """Repeats the request until it succeeds, is rejected or times out. Only a `write` can be unknown."""
        deadline = deadline or self.deadline()
        backoff = Backoff()
        cause: HoldfastError | None = None
        while True:
            limit = self.attempt_timeout(deadline, attempt_limit) if not write or write.is_repeatable else math.inf
            try:
                return await self._queued_attempt(method, request, deadline, limit)
            except UnknownOutcomeError as error:
                failure: HoldfastError = error
                if write:
                    write.is_ambiguous = True
                    if not write.is_repeatable:
                        raise
            except RejectedError as error:
                failure = error
                is_ambiguous = write and write.is_ambiguous
                has_expired = error.code == "lease_not_found" and "call" in request
                if is_ambiguous and (has_expired or error.code in _INCONCLUSIVE_CODES):
                    raise UnknownOutcomeError(f"a response was lost, and the retry failed: {error}") from None
                if not is_transient(error) and not (is_ambiguous and error.code in ("disk_full", "limit_exceeded")):
                    raise
            if cause is None or now() < deadline:  # An attempt that the deadline cut short hides the real cause.
                cause = failure
            await backoff.pause(deadline)
            if write and write.is_ambiguous:
                if now() >= deadline:
                    raise UnknownOutcomeError(f"{method} may have taken effect; the last error was: {cause}")
            elif now() >= deadline - 0.05:
                raise unavailable(cause)

    async def _queued_attempt(self, method: str, request: Json, deadline: float, limit: float) -> Json:
        # A login needs no slot, because the calls that occupy the slots may be waiting for the login.
        needs_slot = method != "auth/logIn"
        if needs_slot and not await self._slots.acquire(deadline - 0.05):
            raise unavailable(f"{_MAX_CONCURRENT_CALLS} other calls of this client are in progress")
        try:
            return await self.attempt(method, request, min(deadline, now() + limit))
        finally:
            if needs_slot:
                self._slots.release()

    async def attempt(self, method: str, request: Json, deadline: float) -> Json:
        async def exchange(connection: Connection, token: str) -> Json:
            await _start(connection, method, _encode(request, deadline - now()), token, deadline)
            return _decode(await connection.read_body(deadline))

        return await self._authenticated(exchange, deadline, method == "auth/logIn", method == "leases/keepAlive")

    async def stream(self, method: str, request: Json, heartbeat: float,
                     on_event: Callable[[str, Json, int], Awaitable[bool]], *,
                     deadline: float = math.inf, anonymous: bool = False) -> None:
        """Makes one attempt. Passes each event's name, data and size to `on_event`, until that returns True."""
        body = _encode({**request, "heartbeatMs": milliseconds(heartbeat)}, self._options.timeout)

        def silence_limit() -> float:
            return min(deadline, now() + 3 * heartbeat)

        async def exchange(connection: Connection, token: str) -> None:
            await _start(connection, method, body, token, min(silence_limit(), now() + 1.5))
            while True:
                name, data = await connection.read_event(silence_limit)
                event = _decode(data)
                if name == "ended":
                    raise _error_from(event, 200)
                if await on_event(name, event, len(data)):
                    break
                if name == "leaderLost" and len(self.members) > 1:
                    raise ConnectionError("the member has no leader")
            with contextlib.suppress(OSError):  # The end of the response makes the connection reusable.
                await connection.read_body(now() + 0.05)

        await self._authenticated(exchange, min(deadline, self.deadline()), anonymous, False)

    async def _authenticated(self, exchange: Callable[[Connection, str], Awaitable[T]], deadline: float,
                             anonymous: bool, for_renewal: bool) -> T:
        refreshes = 0
        while True:
            token = "" if anonymous else await self.login.token(deadline)
            try:
                return await self._on_member(exchange, token, deadline, for_renewal)
            except RejectedError as error:
                refreshes += 1
                if anonymous or refreshes > 2 or not self.login.refresh(token, error):
                    raise

    async def _on_member(self, exchange: Callable[[Connection, str], Awaitable[T]], token: str, deadline: float,
                         for_renewal: bool) -> T:
        member = self.members.choose()
        idle = member.borrow(for_renewal)
        connection = idle or Connection(self._runtime, member.address, for_renewal)
        is_sent = False
        try:
            if not idle:
                await connection.open(self._options, min(deadline, now() + _CONNECT_TIMEOUT))
            is_sent = True
            result = await exchange(connection, token)
            self.members.succeeded(member)
            return result
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE) and not is_sent:  # The member is not at fault.
                raise unavailable(f"{error.strerror}: each watch and each waiting lock needs a connection, "
                                  "so watch a common prefix or raise the limit (ulimit -n)") from None
            self.members.failed(member)
            message = f"{member.address}: {error}"
            raise (UnknownOutcomeError(message) if is_sent else unavailable(message)) from None
        except HoldfastError as error:
            if is_transient(error) and code_of(error) not in _SAME_MEMBER_CODES:
                self.members.failed(member)
            raise
        finally:
            self.members.give_back(member, connection, for_renewal)
