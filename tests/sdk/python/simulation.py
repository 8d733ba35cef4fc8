"""Runs a client on a clock that only the test advances, against a member in memory."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import itertools
import json
import math
import threading
import time
import types
from typing import Any
from unittest import mock

from sdk_case import PATIENCE, holdfast

from holdfast._runtime import EventLoop

Json = dict[str, Any]
NO_LEADER = {"error": {"code": "unavailable"}}


class Request:
    def __init__(self, connection: MemoryConnection, data: bytes, sent: float) -> None:
        head, _, body = data.partition(b"\r\n\r\n")
        self.connection, self.sent = connection, sent
        self.method, self.body = head.split()[1].decode().removeprefix("/v1/"), json.loads(body)
        if self.method == "leases/keepAlive" and not self.body["leases"]:
            self.method = "probe"
        self.head, self.port = head.decode(), connection.address.port


class MemoryConnection(holdfast._connection.Connection):
    """Replaces only the socket. No bytes are in transit, so the client is idle whenever its event loop is idle."""

    def __init__(self, simulation: Simulation, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._simulation = simulation
        self._input: collections.deque[bytes] = collections.deque()
        self._has_input = holdfast._waiting.Signal()

    def deliver(self, text: str) -> None:
        self._input.append(text.encode())
        self._runtime.post(self._has_input.notify)

    def close(self) -> None:
        self.is_open = False

    def interrupt(self) -> None:
        self.deliver("")

    def is_alive(self) -> bool:
        return self.is_open

    async def _connect(self, proxy: object, deadline: float) -> None:
        if self.address.port in self._simulation.refusing:
            raise ConnectionRefusedError("connection refused")
        self.is_open = True
        self._simulation.connections.append(self)

    async def _send(self, request: bytes, deadline: float) -> None:
        self._simulation.receive(self, request)

    async def _receive(self, deadline: float) -> bytes:
        if not await self._has_input.until(lambda: self._input, deadline):
            raise TimeoutError("no response in time")
        return self._input.popleft()


class Simulation:
    """Serves one client until `stack` closes. Times are seconds since the start.

    The member responds immediately, except to the methods in `withheld`. Every pause with jitter has its longest duration.
    The probes of the search for a better member have the method "probe".
    """

    def __init__(self, stack: contextlib.ExitStack, has_boottime: bool = True) -> None:
        self.now = 0.0
        self.wall_clock_offset = 0.0
        self.withheld = {"leases/keepAlive", "streams/watch"}
        self.leaderless = {"probe"}  # the methods that fail with `unavailable`
        self.refusing: set[int] = set()  # ports
        self.connections: list[MemoryConnection] = []
        self._suspended = 0.0
        self._requests: list[Request] = []
        self._received = threading.Condition()
        self._leases = itertools.count(1)
        self._goal: tuple[float, threading.Event] | None = None
        self._loop: asyncio.AbstractEventLoop

        stack.enter_context(mock.patch("holdfast._clock.time", types.SimpleNamespace(clock_gettime=self._read_clock)))
        if not has_boottime:
            stack.enter_context(mock.patch.multiple(holdfast._clock, _BOOTTIME=None, _portable=holdfast._clock.PortableClock()))
        stack.enter_context(mock.patch("random.uniform", max))
        stack.enter_context(mock.patch("holdfast._members.Connection", functools.partial(MemoryConnection, self)))
        stack.enter_context(mock.patch("holdfast._runtime.EventLoop", self._create_loop))

    # The clock

    def advance_to(self, target: float) -> None:
        """Fires each timer on time. Returns when the client is idle, and its callback threads have finished."""
        is_reached = threading.Event()
        self._loop.call_soon_threadsafe(setattr, self, "_goal", (target, is_reached))
        assert is_reached.wait(PATIENCE), "the client does not become idle"
        for thread in threading.enumerate():
            if thread.name == "holdfast-callback" and thread.is_alive():
                thread.join(PATIENCE)

    def run_freely(self) -> None:
        """Fires the timers until the client's thread ends. Returns immediately."""
        self._loop.call_soon_threadsafe(setattr, self, "_goal", (math.inf, threading.Event()))

    def settle(self) -> None:
        self.advance_to(self.now)

    def suspend(self, seconds: float) -> None:
        """Time passes, but not for the timers."""
        self.settle()
        self.now += seconds
        self._suspended += seconds

    def _read_clock(self, clock: int) -> float:
        return self.now + {time.CLOCK_BOOTTIME: 0, time.CLOCK_MONOTONIC: -self._suspended,
                           time.CLOCK_REALTIME: self.wall_clock_offset}[clock]

    def _create_loop(self, poller: Any) -> asyncio.AbstractEventLoop:
        poll = poller.select
        poller.select = lambda timeout: poll(0 if self._skip(timeout) else None)
        self._loop = EventLoop(poller)
        return self._loop

    def _skip(self, timeout: float | None) -> bool:
        """Replaces the loop's wait for its next timer. Returns False if the loop must wait for another thread."""
        if timeout == 0:
            self.now += 1e-9  # Otherwise a timer that rounding has made early would be set again forever.
            return True
        if self._goal:
            target, is_reached = self._goal
            if timeout is not None and self.now + timeout <= target:
                self.now += timeout
                return True
            self.now, self._goal = max(self.now, target), None
            is_reached.set()
        return False

    # The member

    def received(self, method: str) -> list[Request]:
        return [request for request in self._requests if request.method == method]

    def await_request(self, method: str) -> Request:
        """Returns the first request, which another thread has caused."""
        with self._received:
            assert self._received.wait_for(lambda: self.received(method), PATIENCE), f"no request of {method} arrives"
        self.settle()
        return self.received(method)[0]

    def respond(self, request: Request, status: int = 200, **fields: Any) -> None:
        """`fields` replace the fields of the usual response."""
        self._respond(request, status, fields)
        self.settle()

    def send_event(self, stream: Request, name: str, **data: Any) -> None:
        head = "HTTP/1.1 200 OK\r\n\r\n" if name == "started" else ""
        stream.connection.deliver(f"{head}event: {name}\ndata: {json.dumps(data)}\n\n")
        self.settle()

    def receive(self, connection: MemoryConnection, data: bytes) -> None:
        request = Request(connection, data, self.now)
        if request.method not in self.withheld:
            self._respond(request, *((503, NO_LEADER) if request.method in self.leaderless else (200, {})))
        with self._received:
            self._requests.append(request)
            self._received.notify_all()

    def _respond(self, request: Request, status: int, fields: Json) -> None:
        body = json.dumps(self._usual_response(request) | fields)
        request.connection.deliver(f"HTTP/1.1 {status} Status\r\nContent-Length: {len(body)}\r\n\r\n{body}")

    def _usual_response(self, request: Request) -> Json:
        if request.method == "leases/grant":
            return {"lease": next(self._leases), "ttlMs": request.body["ttlMs"], "featureLevel": 14}
        if request.method == "leases/keepAlive":
            grants = self.received("leases/grant")
            return {"ttlMs": [grants[lease - 1].body["ttlMs"] for lease in request.body["leases"]]}
        return {"token": 7, "revision": 1}
