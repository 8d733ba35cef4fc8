"""The applications' work during one step, and the checks that the step has cost them nothing."""
import collections
import concurrent.futures
import contextlib
import dataclasses
import random
import time
from collections.abc import Callable, Iterator

import history
import sdks
from applications import COUNTERS, Application, Write
from cluster import eventually
from competitors import ELECTION
from deployment import RECOVERY_LIMIT, Deployment
from history import Acquisition, Claim, Instance
from history_test import OUTER, READ_WRITE, SEMAPHORE, Request, Round
from members import LIMIT

LOCKS = ("ledger", ELECTION, READ_WRITE, SEMAPHORE, OUTER)
STEP_LIMIT = 600.0  # Seconds for which a lock request waits during a step.


@dataclasses.dataclass(frozen=True)
class Step:
    action: Callable[[Deployment, "Workload"], None]
    rejections: tuple[str, ...] = ()  # The errors with which new locks and writes may fail until the cluster is healthy.
    is_idle: bool = False  # The applications only keep their locks, instances and watches until the cluster is healthy.


class Workload(Round):
    """A round of the history test, with an operator's step in place of the faults."""

    def __init__(self, cluster: Deployment, applications: list[Application], seed: str) -> None:
        self.applications = applications
        self.choices = random.Random(seed)
        self.writes: dict[Write, str] = {}  # The outcome of each write.
        super().__init__(cluster, seed, STEP_LIMIT)

    def accompany(self, step: Step) -> None:
        with contextlib.ExitStack() as stack:
            if not step.is_idle:
                stack.enter_context(self.running())
            step.action(self.cluster, self)
            self.cluster.await_healthy()
            self.sample()
            if step.is_idle:
                stack.enter_context(self.running())
        self.settle()
        self.await_watches()
        violations = [*self.lock_violations(step), *self.instance_violations(), *self.write_violations(step)]
        assert not violations, "\n".join([f"{len(violations)} violations:", *violations[:20]])
        for application in self.applications:
            application.watched.clear()
            application.forget_step()

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """When the block ends, every application must lock, write and report its health once more."""
        lock = self.choices.choice(LOCKS)
        with concurrent.futures.ThreadPoolExecutor(2 * len(self.applications)) as pool:
            # The locks of the three APIs do not exclude each other.
            tasks = [pool.submit(self.compete, one, lock if one.name in sdks.SDKS else one.name) for one in self.applications]
            tasks += [pool.submit(self.write_and_report, one) for one in self.applications]
            try:
                yield
                self.end = self.history.faults_ended = time.monotonic()
                self.has_healed.set()
                for task in concurrent.futures.as_completed(tasks, RECOVERY_LIMIT):
                    task.result()
            except BaseException:
                self.has_healed.set()
                for application in self.applications:
                    application.driver.kill()  # Ends the requests for locks that will never be released.
                raise

    def write_and_report(self, application: Application) -> None:
        choices = random.Random(f"{self.seed} {application.name} writes")

        def succeeds() -> bool:
            write, outcome = application.write()
            self.writes[write] = outcome
            return self.report(application, choices) and outcome == "ok"
        while not self.has_healed.wait(choices.uniform(0, 1.5)):
            succeeds()
        eventually(succeeds, f"{application.name} writes and reports its health", LIMIT)

    def work(self, request: Request, record: Acquisition, until: float) -> None:
        self.has_healed.wait(min(0.1, until - time.monotonic()))
        record.last_safe = time.monotonic()
        assert request.is_safe(), f"{record} was lost"

    def read_state(self) -> tuple[dict[str, list[Claim]], dict[str, Instance]]:
        """Adds the locks and instances that are keys. Checks and omits the locks that are held for the whole run."""
        claims, instances = super().read_state()
        for entry in self.cluster.entries("shop/locks/"):
            claims.setdefault(entry["key"].split("/")[2], []).append(Claim(entry["lease"], int(entry["createRevision"])))
        for entry in self.cluster.entries("shop/instances/"):
            instances[entry["key"].split("/")[2]] = Instance(entry["lease"], entry["value"])
        for one in self.applications:
            assert [claim.token for claim in claims.pop(one.held_lock, [])] == [one.token], f"{one.name} lost the lock {one.held_lock}"
        return claims, instances

    def await_watches(self) -> None:
        """Waits until a new write has reached every application."""
        key, value = COUNTERS + "marker", str(time.monotonic_ns() // 1000)
        self.cluster.write({key: value})
        for one in self.applications:
            eventually(lambda: one.has_received((key, value.encode().hex())), f"the watches of {one.name} are current", RECOVERY_LIMIT)

    def lock_violations(self, step: Step) -> Iterator[str]:
        judged = [one for one in self.history.acquisitions if one.outcome not in step.rejections]
        yield from history.violations(dataclasses.replace(self.history, acquisitions=judged))
        for one in self.applications:
            if one.driver.events(one.hold.handle) or not one.hold.is_safe():
                yield f"{one.name} stopped the work under the lock {one.held_lock}"

    def instance_violations(self) -> Iterator[str]:
        for one in self.applications:
            leases = {instance.lease if (instance := sample.instances.get(one.name)) else None for sample in self.history.samples}
            if None in leases or len(leases) > 1:
                yield f"{one.name} lost its instance, whose leases were {leases}"

    def write_violations(self, step: Step) -> Iterator[str]:
        """All watches report the same changes, which contain each acknowledged write once and lead to the state of every member."""
        first, *others = (one for one in self.applications if one.watch)
        yield from (f"{one.name} and {first.name} watched different changes" for one in others if one.watched != first.watched)
        counts = collections.Counter(first.watched)
        for write, outcome in self.writes.items():
            if outcome not in ("ok", *history.TRANSIENT, *step.rejections):
                yield f"the write {write} failed with {outcome}"
            if counts[write] not in {"ok": [1], "unknown": [0, 1]}.get(outcome, [0]):
                yield f"the write {write} had the outcome {outcome}, and took effect {counts[write]} times"
        for name in self.cluster.names:
            entries = eventually(lambda: self.cluster.send(name, "config/get", {"get": {"range": {"prefix": COUNTERS}}}).get("entries"),
                                 f"{name} serves a read", LIMIT)
            if (stored := {entry["key"]: entry["value"].encode().hex() for entry in entries}) != dict(first.watched):
                yield f"{name} stores {stored}, but the watches reported {dict(first.watched)}"
