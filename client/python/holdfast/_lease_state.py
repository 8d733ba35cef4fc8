"""What the client knows about a lease and about its lock claim. Nothing here sends a request."""
from __future__ import annotations

import enum
import math
from collections.abc import Callable

from ._clock import now
from ._model import Json

_SAFE_FRACTION = 0.9
_ORDER_LEVEL = 12  # the feature level that introduces `sequence`, `claims` and `reason`


def supports_order(response: Json) -> bool:
    return int(response.get("featureLevel", 0)) >= _ORDER_LEVEL


class Lease:
    def __init__(self, lease_id: int, ttl: float, sent: float, login: str, is_ordered: bool) -> None:
        self.id = lease_id
        self.ttl = ttl
        self.login = login  # the access token at the time of the grant
        self.is_ordered = is_ordered  # The cluster accepts `sequence`, `claims` and `reason`.
        self.sequence = 0  # counts the acquisitions, or the requests of a registration
        self.claim: Claim | None = None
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
        remaining = self.renewed + _SAFE_FRACTION * self.ttl - now()
        if remaining <= 0 and self.guards_lock:
            self._has_lapsed = True
        return 0 if self.has_ended or self._has_lapsed else max(0, remaining)

    def retry_pause(self) -> float:
        """Only a held lock needs a quick renewal. A new leader restarts the TTLs of the other leases."""
        first = min(max(self.ttl / 20, 0.005), 0.25)
        return first if self.guards_lock else min(first * (1 << min(self.failures, 20)), self.ttl / 6)

    def next_order(self) -> Json:
        """Returns the field that orders a new request after all earlier requests of this lease."""
        self.sequence += 1
        return {"sequence": self.sequence} if self.is_ordered else {}

    def reason_field(self, reason: Json | None) -> Json:
        """`Transport.call` repeats a request without this field if the cluster rejects the field."""
        return {"reason": reason} if reason and self.is_ordered else {}

    def belief(self) -> Json:
        """Returns the lease's entry in the `claims` of a renewal."""
        claim = self.claim
        if not claim or not self.is_ordered or claim.state is ClaimState.RELEASING:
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

    def __init__(self, lock: str, lease: Lease, group: int) -> None:
        self.lock = lock
        self.lease = lease
        # Fixed even if the feature level rises, because a first `sequence` would cancel the existing claim.
        self.order = lease.next_order()
        self.attempt = group << 32 | lease.sequence
        self.state = ClaimState.NEW
        self.token = 0  # of the last grant, even if that grant was discarded
        self.accept_by = math.inf  # when a grant that the application has not received is given back
        self.is_downgrading = False  # A downgrade of `token` has no definite result.

    def queued(self) -> None:
        if self.state is ClaimState.REQUESTED:
            self.state = ClaimState.QUEUED

    def granted(self, token: int) -> None:
        if self.state in (ClaimState.REQUESTED, ClaimState.QUEUED, ClaimState.DISPUTED):
            self.state, self.token, self.accept_by = ClaimState.GRANTED, token, now() + self.lease.ttl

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
