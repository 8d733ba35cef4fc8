"""Produces the situations of situations.md. Each method `when_SITUATION` yields what it observes."""
import contextlib
import threading
import time
from collections.abc import Callable, Iterator

from cluster import eventually
from driver import Driver
from members import LIMIT, Members
from request_proxy import Request, RequestProxy
from scenario import LONG_TTL_MS, SHORT_TTL_MS, Scenario, throughout, until

Observations = Iterator[str]
LOCK_DELAY_MS = 50_000  # Starts if a lock is lost or its lease is revoked, but not after a release.


def observe(word: str, is_true: object) -> str:
    return word if is_true else "not " + word


def becomes(word: str, condition: Callable[[], object], limit: float = LIMIT) -> str:
    with contextlib.suppress(AssertionError):
        return observe(word, eventually(condition, word, limit))
    return observe(word, False)


def stays(word: str, condition: Callable[[], object], milliseconds: int) -> str:
    with contextlib.suppress(AssertionError):
        throughout(milliseconds / 1000, condition, word)
        return word
    return observe(word, False)


class Rendezvous:
    """A barrier for the rows of one fault. Unlike threading.Barrier, it does not wait for a row that has ended."""

    def __init__(self, rows: int) -> None:
        self.changed = threading.Condition()  # Guards the fields below.
        self.rows, self.waiting, self.passed = rows, 0, 0
        self.has_failed = False

    def meet(self, action: Callable[[], object]) -> None:
        """Waits for the other rows. One of the rows then runs `action` before any row continues."""
        with self.changed:
            step = self.passed
            self.waiting += 1
            self.changed.wait_for(lambda: self.passed > step or self.waiting == self.rows)
            if self.passed == step:
                self.waiting, self.passed = 0, step + 1
                self.changed.notify_all()
                try:
                    action()
                except Exception:
                    self.has_failed = True
                    raise
            assert not self.has_failed, "the fault failed, and another row reports the cause"

    def leave(self) -> None:
        with self.changed:
            self.rows -= 1
            self.changed.notify_all()


class Situations(Scenario):
    """The rows of a subclass run concurrently. They share a client, a proxy and the fault, and each row has its own names."""

    has_own_cluster = False
    timeout_ms = 20_000
    ttl_ms = SHORT_TTL_MS
    cluster: Members
    proxy: RequestProxy
    client: Driver
    rendezvous: Rendezvous

    def prepare(self) -> None:
        """Runs once. Each row then gets a copy of this object."""
        self.proxy = RequestProxy(self.cluster.client_ports["n1"])
        self.requests: list[Request] = []
        self.proxy.on_request = self.record
        self.addCleanup(self.proxy.refuse)
        self.client = self.connect(endpoints=[self.proxy.address], discovery=False, timeout_ms=self.timeout_ms)
        until(lambda: self.client.outcome(self.client.send("get", key=self.key)) == "ok", "the client connects")

    def record(self, request: Request) -> None:
        self.requests.append(request)

    def own_requests(self) -> list[Request]:
        """Returns the requests that name the row's lock or service."""
        return [request for request in self.requests if self.name.encode() in request.data]

    def start_fault(self) -> None:
        raise NotImplementedError

    @contextlib.contextmanager
    def fault(self) -> Iterator[None]:
        self.rendezvous.meet(self.start_fault)
        yield
        self.rendezvous.meet(self.proxy.heal)

    # Steps

    def await_stream(self) -> None:
        """A client opens the stream when it has learned that its request is queued."""
        if self.sdk.uses_http:
            until(self.proxy.watch_streams, "the waiter opens a stream")

    def holder(self) -> dict:
        return next(iter(self.cluster.lock_state(self.name)["holders"]), {})

    def wait_behind_holder(self, op: str = "lock", **options: object) -> tuple[int, str]:
        """Returns the handle and the lease of the client's request."""
        self.cluster.call("locks/acquire", acquire=self.other_claim(op))
        request = self.enqueue(self.client, op, **options)
        return request, self.cluster.waiters(self.name)[0]

    def other_claim(self, op: str = "lock") -> dict:
        return {"lock": self.name, "lease": self.cluster.grant(), "mode": "candidate" if op == "campaign" else "exclusive", "queue": True}

    def release_holder(self) -> int:
        """Releases the lock as another client, and returns the released token."""
        token = int(self.holder()["token"])
        self.cluster.call("locks/release", lock=self.name, token=token)
        return token

    def register(self, ttl_ms: int) -> int:
        return self.client.open("register", service=self.name, instance="one", address="127.0.0.1", port=8081, ttl_ms=ttl_ms)

    # Observations

    def release(self, lock: int) -> str:
        return self.client.outcome(self.client.send("release", handle=lock))

    def health(self) -> str:
        return self.cluster.instances(self.name).get("one", {}).get("health", "not registered")

    def emits(self, word: str, handle: int, event: str, limit: float = LIMIT) -> str:
        return becomes(word, lambda: any(one["event"] == event for one in self.client.events(handle)), limit)

    def signalled(self, handle: int, limit: float = LIMIT) -> str:
        return self.emits("signalled", handle, "interrupted", limit)

    def held(self, lock: int, milliseconds: int) -> str:
        return stays("held", lambda: self.cluster.tokens(self.name) == [self.client.token(lock)], milliseconds)

    def safe(self, lock: int, milliseconds: int = 0) -> str:
        return stays("safe", lambda: self.client.is_safe(lock), milliseconds)

    def released(self) -> str:
        result = becomes("released", lambda: not self.holder())
        return "lock delay started" if self.cluster.lock_state(self.name)["delayMs"] else result

    def revoked(self, lease: str) -> str:
        return becomes("lease revoked", lambda: lease not in self.cluster.leases())

    def same_lease(self, lease: str) -> str:
        return "same lease" if self.holder().get("lease") == lease else "new lease"

    def higher_token(self, token: int, earlier: int) -> str:
        return "higher token" if token > earlier else f"token {token} after {earlier}"

    def lease_after_release(self) -> str:
        """Makes several cycles, because a loaded machine can miss the second for which a lease stays idle."""
        leases = []
        for _ in range(5):
            lock = self.hold(self.client, ttl_ms=LONG_TTL_MS + 1)  # No other row has this TTL, so no other row takes the lease.
            leases.append(self.holder()["lease"])
            self.client.release(lock)
        return "new lease" if len(set(leases)) == len(leases) else "same lease"


class NoFault(Situations):
    def when_a_ttl_is_negative(self) -> Observations:
        yield self.client.outcome(self.lock(self.client, ttl_ms=-1000))

    def when_a_named_run_is_requested_again(self) -> Observations:
        self.client.release(self.hold(self.client, once="monday"))
        yield self.client.outcome(self.lock(self.client, once="monday"))
        yield "next run " + self.client.outcome(self.lock(self.client, once="tuesday"))

    def when_a_lock_is_requested_after_a_release(self) -> Observations:
        yield self.lease_after_release()

    def when_a_request_is_cancelled_after_its_grant(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=self.ttl_ms, delay_ms=LOCK_DELAY_MS)
        self.client.call("cancel", handle=lock)
        yield self.held(lock, self.ttl_ms + 600)
        yield self.signalled(lock, limit=0)
        yield self.release(lock)
        yield self.released()

    def when_another_client_releases_the_token_of_a_holder(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=self.ttl_ms)
        self.release_holder()
        yield self.signalled(lock)
        yield self.safe(lock)
        yield self.release(lock)

    def when_run_once_loses_its_lock(self) -> Observations:
        run = self.client.send("run_once", name=self.name, run="monday", ttl_ms=self.ttl_ms)
        self.client.event(run, "started")
        self.cluster.revoke(self.holder()["lease"])
        until(lambda: any(self.name in line for line in self.client.logged("lost the lock")), "the loss is logged")
        yield self.signalled(run, limit=5)
        self.client.call("finish", handle=run)
        yield self.client.response(run).get("ok", {}).get("outcome") or self.client.outcome(run)

    def when_the_work_of_lead_loses_another_lock(self) -> Observations:
        lead = self.client.send("lead", name=self.name, ttl_ms=LONG_TTL_MS, value="me")
        token = self.client.event(lead, "started")["token"]
        other = self.client.open("lock", name=self.key, ttl_ms=self.ttl_ms)
        self.cluster.revoke(self.cluster.lock_state(self.key)["holders"][0]["lease"])
        self.client.event(other, "interrupted")
        self.client.call("finish", handle=lead, release=other)
        until(lambda: self.client.events(lead) or not self.client.is_pending(lead), "lead campaigns again or ends")
        yield "started again" if self.client.is_pending(lead) else self.client.outcome(lead)
        yield self.higher_token(int(self.holder().get("token", 0)), token)


class Closing(Situations):
    def when_a_lock_is_held_during_close(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=self.ttl_ms, delay_ms=LOCK_DELAY_MS)
        lease, close = self.holder()["lease"], self.client.send("close")
        held = self.held(lock, self.ttl_ms + 600)
        yield self.signalled(lock, limit=0)
        if held == "held":
            yield held
            yield self.release(lock)
        self.client.result(close)
        yield self.released()
        yield self.revoked(lease)


class Outage(Situations):
    timeout_ms = 4000

    def prepare(self) -> None:
        super().prepare()
        self.last_steps: list[Callable[[], object]] = []  # These run directly before the outage.

    def start_fault(self) -> None:
        for step in self.last_steps:
            step()
        self.proxy.refuse()

    def progress(self, request: int) -> str:
        """A call that must fail at its timeout has a margin of twice that time."""
        return self.client.outcome(request) if self.client.responds_within(request, 3 * self.timeout_ms / 1000) else "waits"

    def when_a_lock_request_starts_during_an_outage(self) -> Observations:
        with self.fault():
            yield self.progress(self.lock(self.client))

    def when_a_request_with_a_long_wait_limit_starts_during_an_outage(self) -> Observations:
        with self.fault():
            yield self.progress(self.lock(self.client, wait_ms=60_000))

    def when_a_lock_request_with_an_idle_lease_starts_during_an_outage(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=LONG_TTL_MS + 1)
        self.last_steps.append(lambda: self.client.release(lock))
        with self.fault():
            yield self.progress(self.lock(self.client, ttl_ms=LONG_TTL_MS + 1))

    def when_a_campaign_starts_during_an_outage(self) -> Observations:
        with self.fault():
            campaign = self.client.send("campaign", name=self.name, ttl_ms=LONG_TTL_MS, value="me")
            yield self.progress(campaign)
        yield self.client.outcome(campaign)

    def when_lead_starts_during_an_outage(self) -> Observations:
        with self.fault():
            lead = self.client.send("lead", name=self.name, ttl_ms=LONG_TTL_MS, value="me")
            yield self.progress(lead)
        yield self.emits("started", lead, "started")

    def when_a_waiter_meets_an_outage(self) -> Observations:
        lock, lease = self.wait_behind_holder()
        self.await_stream()
        with self.fault():
            yield self.progress(lock)
        if not self.client.is_pending(lock):
            yield becomes("left the queue", lambda: not self.cluster.waiters(self.name))
            return
        self.release_holder()
        yield self.client.outcome(lock)
        yield self.same_lease(lease)

    def when_a_release_meets_an_outage(self) -> Observations:
        lock = self.hold(self.client, delay_ms=LOCK_DELAY_MS)
        with self.fault():
            yield self.release(lock)
        yield self.released()


class MissedGrant(Situations):
    def start_fault(self) -> None:
        self.await_stream()
        self.proxy.refuse()

    def when_a_waiter_misses_its_grant(self) -> Observations:
        lock, _ = self.wait_behind_holder()
        with self.fault():
            self.release_holder()
            token = int(self.holder()["token"])
        yield self.client.outcome(lock)
        yield observe("same token", self.client.token(lock) == token)

    def when_a_waiter_is_cancelled_after_a_missed_grant(self) -> Observations:
        lock, lease = self.wait_behind_holder(delay_ms=LOCK_DELAY_MS)
        with self.fault():
            self.release_holder()
            self.client.call("cancel", handle=lock)
            yield self.client.outcome(lock)
        yield self.released()
        yield self.revoked(lease)

    def when_another_client_releases_a_missed_grant(self) -> Observations:
        lock, lease = self.wait_behind_holder()
        with self.fault():
            self.release_holder()
            self.release_holder()
        yield self.client.outcome(lock)
        yield self.same_lease(lease)

    def when_a_run_misses_its_grant_and_loses_its_lease(self) -> Observations:
        lock, lease = self.wait_behind_holder(once="monday")
        with self.fault():
            self.release_holder()
            self.cluster.revoke(lease)
        yield self.client.outcome(lock)
        yield self.same_lease(lease)

    def when_a_run_misses_the_end_of_its_wait(self) -> Observations:
        """The next snapshot lacks the claim, so the client repeats its request."""
        lock, lease = self.wait_behind_holder(once="monday", wait_ms=LONG_TTL_MS)
        with self.fault():
            # A higher attempt shortens the wait only in the cluster. After its own limit, the client would have only 500 ms left.
            shorter = {"lease": lease, "owner": self.cluster.lock_state(self.name)["queue"][0]["owner"], "attempt": 2 ** 63, "waitMs": 1}
            self.cluster.call("locks/acquire", acquire={"lock": self.name, "queue": True, "once": "monday", "deferRun": True} | shorter,
                              tolerate=["wait_timed_out"])
            self.assertFalse(self.cluster.waiters(self.name))
        yield self.client.outcome(lock)


class BufferedStreams(Situations):
    def when_a_waiter_receives_no_events(self) -> Observations:
        self.proxy.buffer_streams()
        lock, lease = self.wait_behind_holder(ttl_ms=self.ttl_ms)
        yield becomes("logged", lambda: self.client.logged("probably buffers"), LIMIT if self.sdk.uses_http else 0)
        self.release_holder()
        yield self.client.outcome(lock)
        yield self.same_lease(lease)


class SlowLink(Situations):
    ttl_ms = 9000  # A response arrives 2.1 s before the end of safety.

    def start_fault(self) -> None:
        self.proxy.slow_down(round_trip=self.ttl_ms / 3000)

    def when_a_holder_has_a_slow_link(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=self.ttl_ms, delay_ms=LOCK_DELAY_MS)
        with self.fault():
            yield self.safe(lock, self.ttl_ms * 3 // 2)
            yield self.release(lock)
            yield self.released()

    def when_a_standby_has_a_slow_link(self) -> Observations:
        campaign, lease = self.wait_behind_holder("campaign", ttl_ms=self.ttl_ms, value="me")
        with self.fault():
            time.sleep(self.ttl_ms / 1500)  # Too little of the lease remains safe, unless a slow renewal has counted.
            self.release_holder()
            yield self.client.outcome(campaign)
            yield self.same_lease(lease)
            yield self.safe(campaign, self.ttl_ms)

    def when_a_lock_request_starts_on_a_slow_link(self) -> Observations:
        with self.fault():
            lock = self.lock(self.client, ttl_ms=self.ttl_ms)
            yield self.client.outcome(lock)
            yield self.safe(lock, self.ttl_ms)


class NoResponses(Situations):
    ttl_ms = 3000

    def start_fault(self) -> None:
        self.proxy.withhold_responses()

    def when_a_standby_receives_no_responses(self) -> Observations:
        campaign, _ = self.wait_behind_holder("campaign", ttl_ms=self.ttl_ms, value="me")
        successor = self.other_claim("campaign")
        self.cluster.call("locks/enqueue", acquire=successor)
        self.await_stream()
        with self.fault():
            self.release_holder()
            yield becomes("successor elected", lambda: self.holder().get("lease") == successor["lease"])
        yield stays("waits", lambda: self.client.is_pending(campaign), 1000)  # The old grant arrives in this time.
        token = self.release_holder()
        yield self.client.outcome(campaign)
        yield self.higher_token(self.client.token(campaign), token)


class LateCopies(Situations):
    def prepare(self) -> None:
        self.doubled: list[str] = []  # A copy overtakes each request that contains one of these names.
        super().prepare()

    def record(self, request: Request) -> None:
        super().record(request)
        if any(name.encode() in request.data for name in self.doubled):
            self.repeat(request)

    def last_request(self) -> Request:
        return self.own_requests()[-1]

    def repeat(self, request: Request) -> None:
        self.assertTrue(self.proxy.repeat(request, LIMIT), "the member does not respond to the copy")

    def when_a_lock_request_arrives_after_the_release(self) -> Observations:
        ttl_ms = LONG_TTL_MS + 1
        lock = self.hold(self.client, ttl_ms=ttl_ms)
        request = self.last_request()
        self.client.release(lock)
        self.repeat(request)
        yield observe("free", not self.holder())
        yield self.higher_token(self.client.token(self.hold(self.client, ttl_ms=ttl_ms)), self.client.token(lock))

    def when_a_lock_request_arrives_during_the_next_hold(self) -> Observations:
        ttl_ms = LONG_TTL_MS + 2
        first = self.hold(self.client, ttl_ms=ttl_ms)
        request = self.last_request()
        self.client.release(first)
        second = self.client.open("lock", name=self.key, ttl_ms=ttl_ms)
        self.repeat(request)
        yield observe("free", not self.holder())
        yield self.release(second)

    def when_a_release_arrives_twice(self) -> Observations:
        lock = self.hold(self.client, delay_ms=LOCK_DELAY_MS)
        self.doubled.append(self.name)
        yield self.release(lock)
        yield self.released()

    def when_a_health_report_arrives_after_a_newer_report(self) -> Observations:
        registration = self.register(LONG_TTL_MS)
        self.client.call("set_health", handle=registration, health="critical")
        request = self.last_request()
        self.client.call("set_health", handle=registration, health="passing")
        self.repeat(request)
        yield self.health()

    def when_a_registration_arrives_after_a_health_report(self) -> Observations:
        registration = self.register(LONG_TTL_MS)
        request = self.last_request()
        self.client.call("set_health", handle=registration, health="critical")
        self.repeat(request)
        yield self.health()


class Restores(Situations):
    has_own_cluster = True
    ttl_ms = 12_000  # The restore must end before the safety of a lease does.

    def save_backup(self) -> None:
        self.rendezvous.meet(lambda: self.cluster.ok("snapshot", "save", self.cluster.dir / "backup"))

    def restore_backup(self) -> None:
        self.rendezvous.meet(lambda: self.cluster.restore(self.cluster.dir / "backup"))

    def continue_wait(self, lock: int) -> Observations:
        yield becomes("queued again", lambda: self.cluster.waiters(self.name))
        self.release_holder()
        yield self.client.outcome(lock)


class Restore(Restores):
    """The rows that depend on a reused lease have their own TTLs."""

    def when_the_backup_has_a_lock_that_is_still_held(self) -> Observations:
        lock = self.hold(self.client, ttl_ms=self.ttl_ms)
        self.save_backup()
        self.restore_backup()
        yield self.safe(lock, self.ttl_ms)
        yield self.release(lock)

    def when_the_backup_has_a_lock_that_was_released(self) -> Observations:
        ttl_ms = self.ttl_ms + 1
        lock, token = self.hold(self.client, ttl_ms=ttl_ms), self.cluster.acquire(self.key)
        self.save_backup()
        self.client.release(lock)
        waiter = self.lock(self.client, name=self.key, ttl_ms=ttl_ms)
        until(lambda: self.cluster.waiters(self.key), "the request joins the queue")
        self.restore_backup()
        yield self.released()
        self.cluster.call("locks/release", lock=self.key, token=token)
        yield "waiter " + self.client.outcome(waiter)

    def when_the_backup_has_an_earlier_hold_of_a_waiter(self) -> Observations:
        ttl_ms = self.ttl_ms + 2
        lock = self.hold(self.client, ttl_ms=ttl_ms)
        self.save_backup()
        self.cluster.call("locks/enqueue", acquire=self.other_claim())
        self.client.release(lock)
        waiter, token = self.enqueue(self.client, ttl_ms=ttl_ms), int(self.holder()["token"])
        self.restore_backup()
        yield self.client.outcome(waiter)
        yield self.higher_token(self.client.token(waiter), token)

    def when_the_backup_lacks_the_grant_of_a_holder(self) -> Observations:
        lock, _ = self.wait_behind_holder(ttl_ms=self.ttl_ms)
        self.save_backup()
        self.release_holder()
        self.client.result(lock)
        self.restore_backup()
        yield self.signalled(lock)
        yield self.safe(lock)
        yield self.release(lock)

    def when_the_backup_lacks_the_claim_of_a_waiter(self) -> Observations:
        self.cluster.acquire(self.name)
        self.save_backup()
        lock = self.enqueue(self.client, ttl_ms=self.ttl_ms)
        self.restore_backup()
        yield from self.continue_wait(lock)

    def when_the_backup_has_an_older_health(self) -> Observations:
        registration = self.register(self.ttl_ms)
        self.save_backup()
        self.client.call("set_health", handle=registration, health="critical")
        self.restore_backup()
        yield becomes("critical", lambda: self.health() == "critical")


class Denial(Situations):
    has_own_cluster = True

    def prepare(self) -> None:
        self.cluster.enable()
        self.cluster.add_user("ana", "read keys:app/ services:web")
        self.client = self.connect(user="ana", password_file=str(self.cluster.password_file("ana")))

    def when_a_permission_is_restored_after_a_denial(self) -> Observations:
        settings, instances = self.cluster.dir / "settings", self.cluster.dir / "instances"
        self.cluster.register("web", "one")
        self.client.open("follow", prefix="app/", cache_file=str(settings))
        self.client.open("resolver", service="web", cache_file=str(instances))
        until(lambda: settings.exists() and instances.exists(), "the files are written")
        self.cluster.ok("user", "revoke", "ana", "ana")
        until(lambda: not settings.exists() and not instances.exists(), "the files are deleted")
        self.cluster.ok("user", "grant", "ana", "ana")
        yield becomes("cached again", lambda: settings.exists() and instances.exists(), limit=15)
