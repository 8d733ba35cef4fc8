"""Tracks whether the cluster responds, and reports the start and the end of an outage, once each."""
from __future__ import annotations

import math
from collections.abc import Callable

from ._clock import now
from ._waiting import Pauses

_MIN_DURATION = 2  # An election or a failover is shorter.
_MIN_BUFFERED_STREAMS = 4  # A load balancer can send several streams to a hung member before it notices.


class Outage:
    def __init__(self, warn: Callable[[str], None], notify: Callable[[bool], None]) -> None:
        self.last_error = ""
        self.last_success = -math.inf
        self.pauses = Pauses()
        self.was_awaited = False  # A start has waited for this outage, so later starts use their fallbacks immediately.
        self._warn = warn
        self._notify = notify
        self._start: float | None = None
        self._is_logged = False
        self._buffered_streams = 0  # since a stream last delivered an event

    def inherit(self, parent: Outage) -> None:
        """A child that was forked during a reported outage must report the end of that outage."""
        self.was_awaited = parent.was_awaited
        if parent._is_logged:
            self._start, self._is_logged = parent._start, True

    def describe(self) -> str:
        return self.last_error or "no member with a leader has responded"

    def record_failure(self, error: str) -> None:
        self.last_error = error
        if self._start is None:
            self._start = now()
        elif not self._is_logged and now() - self._start >= _MIN_DURATION:
            self._is_logged = True
            self._warn(f"the cluster is unavailable: {error}")
            self._notify(False)

    def record_buffered_stream(self, address: str) -> None:
        """A stream has stayed silent although a call to its address succeeds, which is not an outage."""
        self._buffered_streams += 1
        if self._buffered_streams == _MIN_BUFFERED_STREAMS:
            self._warn(f"streams from {address} stay silent while calls work, so a proxy probably buffers the "
                       "responses: disable response buffering for /v1/streams/ in the proxy")

    def record_stream_event(self) -> None:
        self._buffered_streams = 0

    def end(self) -> None:
        """Call this only for a response that shows that the cluster has a leader."""
        self.last_success, self.was_awaited = now(), False
        if self._start is None:
            return
        self.pauses.shorten()
        if self._is_logged:
            self._warn(f"the cluster is available again after {now() - self._start:.1f} s")
            self._notify(True)
        self.last_error, self._start, self._is_logged = "", None, False
