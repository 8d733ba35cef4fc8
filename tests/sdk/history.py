"""What the history test records, and the rules that a history must obey. All times are from time.monotonic()."""
import dataclasses
import itertools
import math
from collections.abc import Iterator

ORPHAN_LIMIT = 15.0  # Seconds. A stall, a delay and a late copy can each postpone a renewal, and one TTL follows.
TRANSIENT = {"unavailable", "unknown"}
# The errors with which each kind of request may end, in addition to a cancellation by the application.
ALLOWED_ERRORS = {"unlimited": TRANSIENT, "limited": TRANSIENT | {"wait_timed_out"}, "try": TRANSIENT | {"lock_held", "wait_timed_out"}}


@dataclasses.dataclass(frozen=True)
class Terms:
    """The default is an exclusive lock. The fields have the names of the adapter protocol."""

    shared: bool = False
    permits: int = 0
    also: tuple[str, ...] = ()
    once: str = ""


@dataclasses.dataclass
class Acquisition:
    """One request of an application for a lock. A client has at most one acquisition per lock at a time."""

    client: str
    lock: str
    kind: str  # A key of ALLOWED_ERRORS.
    started: float
    terms: Terms = Terms()
    outer: "Acquisition | None" = None  # The hold in which the request is nested.
    was_cancelled: bool = False
    outcome: str = ""
    token: int = 0
    granted: float = math.inf  # When the grant was received.
    last_safe: float = -math.inf  # When the last check that returned "safe" was sent.
    ended: float = math.inf  # When the request failed, or the release returned.


@dataclasses.dataclass
class Report:
    """One health report. A client sends its reports one at a time."""

    client: str
    health: str
    started: float
    confirmed: float = math.inf


@dataclasses.dataclass
class Claim:
    lease: str
    token: int = 0  # 0 for a waiter.


@dataclasses.dataclass
class Instance:
    lease: str
    health: str


@dataclasses.dataclass
class Sample:
    """The state of the cluster. Each lock and each instance was read at some time between `began` and `ended`."""

    began: float
    ended: float
    claims: dict[str, list[Claim]]  # By lock. The holders come first, and then the queue.
    instances: dict[str, Instance]  # By client.


@dataclasses.dataclass
class History:
    """The first sample precedes the faults, and the last sample follows the clients' last request."""

    acquisitions: list[Acquisition] = dataclasses.field(default_factory=list)
    reports: list[Report] = dataclasses.field(default_factory=list)
    samples: list[Sample] = dataclasses.field(default_factory=list)
    faults_ended: float = math.inf

    def requests(self) -> list[Acquisition]:
        """Returns each acquisition once for each of its locks."""
        return [dataclasses.replace(one, lock=lock) for one in self.acquisitions for lock in (one.lock, *one.terms.also)]

    def grants(self) -> list[Acquisition]:
        return [one for one in self.requests() if one.token]

    def pairs_of_grants(self) -> Iterator[tuple[Acquisition, Acquisition]]:
        return ((first, second) for first, second in itertools.permutations(self.grants(), 2) if first.lock == second.lock)

    def claims_between(self, lock: str, start: float, end: float) -> Iterator[list[Claim]]:
        return (sample.claims.get(lock, []) for sample in self.samples if start < sample.began and sample.ended < end)

    def holders(self) -> Iterator[tuple[Sample, str, Claim]]:
        return ((sample, lock, claim) for sample in self.samples for lock, claims in sample.claims.items() for claim in claims
                if claim.token)

    def leases(self) -> dict[tuple[str, int], str]:
        """Returns the lease of each lock and token."""
        return {(lock, claim.token): claim.lease for _, lock, claim in self.holders()}


def exclusion(history: History) -> Iterator[str]:
    """A lock is safe only while the cluster lists its token, and before a later grant needs its place."""
    grants = history.grants()
    for grant in grants:
        rivals = [one for one in grants if one.lock == grant.lock and one.token < grant.token and grant.granted < one.last_safe
                  and not (one.terms.shared and grant.terms.shared)]
        if len(rivals) >= (grant.terms.permits or 1):
            yield f"{rivals} stayed safe after the grant of {grant}"
        if any(grant.token not in (claim.token for claim in claims)
               for claims in history.claims_between(grant.lock, grant.granted, grant.last_safe)):
            yield f"{grant} was safe while the cluster did not list its token"


def tokens(history: History) -> Iterator[str]:
    """Each token is granted once, and is higher than every token that was granted before its request."""
    for first, second in history.pairs_of_grants():
        if first.granted <= second.granted and first.token == second.token:
            yield f"{second} repeats the token of {first}"
        elif first.granted < second.started and first.token > second.token:
            yield f"{second} has a lower token than {first}"


def queue_order(history: History) -> Iterator[str]:
    """Two claims that were in the queue together are granted in that order, unless the later claim is nested.

    A request that changes its lease has a new claim."""
    leases = history.leases()
    for first, second in history.pairs_of_grants():
        if first.token > second.token and not second.outer:
            order = [leases.get((one.lock, one.token)) for one in (first, second)]
            together = history.claims_between(first.lock, max(first.started, second.started), min(first.granted, second.granted))
            if any([claim.lease for claim in claims if claim.lease in order] == order for claims in together):
                yield f"{second} overtook {first}"


def nesting(history: History) -> Iterator[str]:
    """A nested request does not wait for a free lock. All clients lock in one order, so its outer hold blocks the earlier waiters."""
    leases = history.leases()
    for inner in history.grants():
        if inner.outer and any(Claim(leases.get((inner.lock, inner.token), "")) in claims and not claims[0].token
                               for claims in history.claims_between(inner.lock, inner.started, min(inner.granted, inner.outer.last_safe))):
            yield f"{inner} waited for a free lock"


def runs(history: History) -> Iterator[str]:
    """A run starts at most once. A waiter skips a run only if another request has started the run or has no definite outcome."""
    for lock, run in {(one.lock, one.terms.once) for one in history.acquisitions if one.terms.once}:
        requests = [one for one in history.acquisitions if (one.lock, one.terms.once) == (lock, run)]
        if len(started := [one for one in requests if one.token]) > 1:
            yield f"{started} started the same run"
        first_use = min((one.started for one in requests if one.outcome in ("ok", "unknown", "cancelled")), default=math.inf)
        for one in requests:
            if one.outcome == "lock_held" and one.kind != "try" and one.ended < first_use:
                yield f"{one} skipped a run that no client had started"


def orphans(history: History) -> Iterator[str]:
    """A claim that no application uses does not last, does not return, and does not remain."""
    grants = {(grant.lock, grant.token): grant for grant in history.grants()}
    first_seen: dict[tuple[str, int], float] = {}
    for sample, lock, claim in history.holders():
        unused_since = first_seen.setdefault((lock, claim.token), sample.ended)
        if (grant := grants.get((lock, claim.token))) and grant.granted < sample.ended:
            unused_since = grant.ended
        if sample.began - unused_since > ORPHAN_LIMIT:
            yield f"{claim} held {lock} for more than {ORPHAN_LIMIT:g} s without an application"

    leases, requests = history.leases(), history.requests()
    for key, grant in grants.items():
        next_request = min((one.started for one in requests
                            if (one.client, one.lock) == (grant.client, grant.lock) and one.started > grant.started), default=math.inf)
        if any(claim.lease == leases.get(key) and claim.token != grant.token
               for claims in history.claims_between(grant.lock, grant.granted, next_request) for claim in claims):
            yield f"the finished request {grant} claimed its lock again"

    for lock, claims in history.samples[-1].claims.items():
        if claims:
            yield f"{claims} remain on {lock}"


def outcomes(history: History) -> Iterator[str]:
    """A late copy of a request must not make a request fail in a way that the application has not asked for."""
    for one in history.acquisitions:
        allowed = {"ok"} | ALLOWED_ERRORS[one.kind]
        if one.was_cancelled:
            allowed.add("cancelled")
        if one.terms.once:
            allowed.add("lock_held")
        if one.outer and one.outer.last_safe < one.ended:  # The loss of the outer lock can cancel its task or context.
            allowed |= {"cancelled", "lost"}
        if one.outcome not in allowed:
            yield f"{one} has an unexpected outcome"


def progress(history: History) -> Iterator[str]:
    """After the faults, every client acquires each of its outermost locks."""
    served = {(grant.client, grant.lock) for grant in history.grants() if grant.started > history.faults_ended}
    for client, lock in {(one.client, one.lock) for one in history.acquisitions if not one.outer} - served:
        yield f"{client} did not acquire {lock} after the faults"


def health(history: History) -> Iterator[str]:
    """A confirmed report stays until the next report, and every instance ends with the health that it reported last."""
    for client, registered in history.samples[0].instances.items():
        reports = [report for report in history.reports if report.client == client]
        for report, end in zip(reports, [later.started for later in reports[1:]] + [math.inf]):
            listed = (sample.instances.get(client) for sample in history.samples if report.confirmed < sample.began and sample.ended < end)
            # While a client registers under a new lease, it may accept a report and send it later.
            if any(one and one.lease == registered.lease and one.health != report.health for one in listed):
                yield f"{report} was undone"
    for client, report in {report.client: report for report in history.reports}.items():
        if not (final := history.samples[-1].instances.get(client)) or final.health != report.health:
            yield f"the last report was {report}, but the cluster lists {final}"


RULES = (exclusion, tokens, queue_order, nesting, runs, orphans, outcomes, progress, health)


def violations(history: History) -> list[str]:
    return sorted({f"{rule.__name__}: {violation}" for rule in RULES for violation in rule(history)})
