"""What the client knows about a lease and about its lock claim. Nothing here sends a request."""
from __future__ import annotations

import enum
import math
from collections.abc import Callable

from ._clock import now
from ._model import Json
from ._terms import locks_of

_SAFE_FRACTION = 0.9


class Lease:
    def __init__(self, lease_id: int, ttl: float, sent: float, login: str) -> None:
        self.id = lease_id
        self.ttl = ttl
        self.login = login  # the access token at the time of the grant
        self.sequence = 0  # counts the acquisitions, or the requests of a registration
        self.claim: Claim | None = None
        self.finished_attempt = 0  # of the last claim, while the lease is idle
        self.pins = 0  # the pending requests that are nested in this lease
        self.has_ended = False
        self.on_change: Callable[[], None] = lambda: None  # called after a renewal, a lapse and the end
        # The last acknowledged request: when it was sent, and what the cluster had stored under the lease.
        self.renewed = sent
        self.instances: int | None = None
        self.stored_sequence: int | None = None
        # The schedule of the renewals.
        self.requested = sent  # when the newest attempt was sent
        self.due = sent + ttl / 3  # infinite until the newest attempt has a result or is late
        self.failures = 0  # failed or late attempts in a row
        self._has_lapsed = False

    @property
    def guards_lock(self) -> bool:
        claim = self.claim
        return claim is not None and claim.state in (ClaimState.HELD, ClaimState.RELEASING)

    def safe_for(self) -> float:
        """Returns seconds. Any thread may call this method."""
        claim = self.claim
        hold_end = claim.hold_end if claim and claim.state is ClaimState.HELD else math.inf
        remaining = min(self.renewed + _SAFE_FRACTION * self.ttl, hold_end) - now()
        if remaining <= 0 and self.guards_lock:
            self._has_lapsed = True
        return 0 if self.has_ended or self._has_lapsed else max(0, remaining)

    def observe(self, sent: float, ttl: float, remaining: float) -> None:
        """Extends the safe time of a lease that another process renews. A lapsed lock stays lost."""
        if self.safe_for() or not self.guards_lock:
            self.ttl, self.renewed = ttl, max(self.renewed, sent - _SAFE_FRACTION * (ttl - remaining))

    def retry_pause(self) -> float:
        """Only a held lock needs a quick renewal. A new leader restarts the TTLs of the other leases."""
        first = min(max(self.ttl / 20, 0.005), 0.25)
        return first if self.guards_lock else min(first * (1 << min(self.failures, 20)), self.ttl / 6)

    def next_sequence(self) -> int:
        """Returns the number that orders a new request after all earlier requests of this lease."""
        self.sequence += 1
        return self.sequence

    def belief(self) -> Json:
        """Returns the lease's entry in the `claims` of a renewal."""
        claim = self.claim
        if self.finished_attempt:
            return {"attempt": self.finished_attempt, "finished": True}
        if not claim or claim.state is ClaimState.RELEASING:
            return {}
        if claim.state is not ClaimState.HELD:
            return {"attempt": claim.attempt}
        downgrade = {"downgrading": True} if claim.is_downgrading else {}
        return {"attempt": claim.attempt, "token": claim.token, **downgrade}


class ClaimState(enum.Enum):
    """A grant can skip the states before GRANTED, and any state can change to LOST.

    NEW <--> REQUESTED --> QUEUED --> GRANTED --> HELD --> RELEASING
                 ^           |           |
                 +------- DISPUTED <-----+
    """

    NEW = enum.auto()  # No request can have created the claim.
    REQUESTED = enum.auto()
    QUEUED = enum.auto()
    GRANTED = enum.auto()  # The application has not received the token.
    DISPUTED = enum.auto()  # A renewal has contradicted an earlier report, so the request must be repeated.
    HELD = enum.auto()
    RELEASING = enum.auto()
    LOST = enum.auto()


class Claim:
    """One acquisition under one lease."""

    def __init__(self, terms: Json, lease: Lease, group: int) -> None:
        self.terms = terms
        self.lock: str = terms["lock"]
        self.locks = locks_of(terms)
        self.lease = lease
        self.sequence = lease.next_sequence()
        self.attempt = group << 32 | self.sequence
        self.state = ClaimState.NEW
        self.token = 0  # of the last grant, even if that grant was discarded
        self.accept_by = math.inf  # when a grant that the application has not received is given back
        self.hold_end = math.inf  # when the maximum hold time ends
        self.defers_run = False
        self.run_token = 0  # the token for which the cluster has recorded a deferred run
        self.outer_grant: Json | None = None  # the response that has made the request a nested reader
        self.is_downgrading = False  # A downgrade of `token` has no definite result.
        self.is_downgraded = False
        self.is_loss_logged = False

    def covers_any(self, locks: list[str]) -> bool:
        return any(lock in self.locks for lock in locks)

    def queued(self) -> None:
        if self.state is ClaimState.REQUESTED:
            self.state = ClaimState.QUEUED

    def granted(self, token: int) -> None:
        if self.state in (ClaimState.REQUESTED, ClaimState.QUEUED, ClaimState.DISPUTED):
            self.state, self.token, self.accept_by = ClaimState.GRANTED, token, now() + self.lease.ttl

    def accept(self) -> None:
        self.state, self.hold_end = ClaimState.HELD, now() + self.terms.get("atMostMs", math.inf) / 1000

    def confirm(self, verdict: Json) -> None:
        """Applies the verdict of a renewal that has extended the lease."""
        status, state = verdict.get("status"), self.state
        if state is ClaimState.GRANTED and status == "held":
            self.token = int(verdict["token"])
        elif status == "held":
            self.granted(int(verdict["token"]))
        elif (state is ClaimState.GRANTED and status in ("waiting", "absent")
              or state is ClaimState.QUEUED and status == "absent"):
            self.state = ClaimState.DISPUTED
