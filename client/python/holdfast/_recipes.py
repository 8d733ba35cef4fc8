"""The decisions of `lead` and `run_once`, which both front ends share (docs/internals/client-protocol.md#recipes)."""
from __future__ import annotations

import threading

from ._clock import now
from ._core import Core, Operation
from ._errors import HoldfastError, LockLostError, UnknownOutcomeError, code_of, invalid, is_transient
from ._locks import Candidacy, Hold
from ._model import Json, RunOutcome
from ._runtime import logger
from ._terms import lock_terms
from ._waiting import BackgroundBackoff

_HEALTHY_TERM = 1  # A term of this length resets the pause between campaigns.
_MAX_CAUSES = 16  # Causes can form a cycle.


class Term(Candidacy):
    """A leadership under `lead`. A request to resign or to stop signals the work, but the lock stays held."""

    def is_interrupted(self) -> bool:
        return self.is_asked_to_resign or bool(self.stop_event and self.stop_event.is_set())

    def safe_for(self) -> float:
        return 0 if self.is_interrupted() else super().safe_for()

    def _on_holder(self, holder: Json) -> None:
        super()._on_holder(holder)
        if self.is_asked_to_resign:
            self._signal()


class Campaigns:
    """The state of one `lead` call. The core is fixed, so a child that the work has forked does not campaign."""

    def __init__(self, core: Core, name: str, value: str, ttl: float, owner: str | None,
                 stop: threading.Event | None = None) -> None:
        if stop is not None and not isinstance(stop, threading.Event):
            raise invalid(f"stop must be a threading.Event, not {type(stop).__module__}.{type(stop).__name__}")
        self._core = core
        self._name = name
        self._terms = {"mode": "candidate", "value": value}
        self._ttl = ttl
        self._owner = owner
        self._stop = stop
        self._backoff = BackgroundBackoff(core.transport.outage.pauses)
        self._elected_at: float | None = None
        self._needs_pause = False

    @property
    def is_stopped(self) -> bool:
        return bool(self._stop and self._stop.is_set())

    def pause(self) -> Operation[None]:
        """Waits only if the previous campaign or its work has failed."""
        async def wait(_deadline: float) -> None:
            if self._needs_pause:
                self._needs_pause = False
                await self._backoff.pause()

        return Operation(self._core, wait)

    def next_term(self) -> Term:
        term = Term(self._core, self._name, self._terms, self._ttl, None, self._owner, None, None)
        term.stop_event = self._stop
        return term

    def elected(self) -> None:
        self._elected_at = now()

    def survives_campaign_error(self, error: HoldfastError) -> bool:
        if self.is_stopped:
            return True
        return (is_transient(error) or code_of(error) in ("cancelled", "disk_full")) and self._retry_later(error)

    def survives_work_error(self, term: Term, error: Exception) -> bool:
        if not term.is_over():
            return _is_caused_by_outage(error) and self._retry_later(error)
        if not isinstance(error, LockLostError) and code_of(error) != "closed":
            logger.warning("the work of the leader of %r failed while it was stopping", self._name, exc_info=error)
        return True

    def _retry_later(self, error: Exception) -> bool:
        logger.warning("campaigning for %r again after an error: %s", self._name, error)
        if self._elected_at is not None and now() - self._elected_at >= _HEALTHY_TERM:
            self._backoff = BackgroundBackoff(self._core.transport.outage.pauses)
        self._elected_at, self._needs_pause = None, True
        return True


def _is_caused_by_outage(error: BaseException | None, depth: int = 0) -> bool:
    if error is None or depth == _MAX_CAUSES:
        return False
    if isinstance(error, LockLostError):  # The work has lost another lock.
        return not error._is_misuse
    if isinstance(error, HoldfastError):
        return is_transient(error)
    causes = error.exceptions if isinstance(error, BaseExceptionGroup) else (error.__cause__,)
    return all(_is_caused_by_outage(cause, depth + 1) for cause in causes)


def run_claim(core: Core, name: str, run: str, ttl: float, wait: float | None, owner: str | None,
              keep: float | None, at_most: float | None, outlast_outages: bool) -> Hold:
    """The request always queues. Otherwise "lock_held" could also mean that an earlier run still holds the lock."""
    if not isinstance(run, str) or not run:
        raise invalid(f'run must be a non-empty string, such as "2027-01-31", not {run!r}')
    terms = lock_terms(shared=False, permits=None, also=(), delay=0, once=run, at_least=0, at_most=at_most, keep=keep)
    return Hold(core, name, {**terms, "queue": True}, ttl, wait, owner, None, None, outlast_outages=outlast_outages)


def outcome_of_failed_claim(error: HoldfastError) -> RunOutcome | None:
    if isinstance(error, UnknownOutcomeError):
        return "unknown"
    return "claimed_elsewhere" if code_of(error) == "lock_held" else None
