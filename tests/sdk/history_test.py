"""All SDKs and the holdfast command compete for locks and report their health over bad links. history.py judges the result."""
import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import tempfile
import threading
import time
import unittest

import history
import sdks
from bad_link import MAX_DELAY, BadLink
from cluster import FIXED_LEADER, eventually
from competitors import ELECTION, SERVICE, TIMEOUT_MS, CommandClient, CommandRequest, SdkClient, SdkRequest
from driver import Driver
from history import Acquisition, Claim, History, Instance, Report, Sample, Terms
from members import LIMIT, Members

SEED = os.environ.get("HISTORY_SEED", "1")
SECONDS = float(os.environ.get("HISTORY_SECONDS", "15"))
CLIENTS = os.environ.get("HISTORY_CLIENTS", ",".join([*sdks.SDKS, CommandClient.name])).split(",")
ROUND_SECONDS = 30  # The faults end after each round, so that a long run checks the final state many times.
READ_WRITE, SEMAPHORE, JOB = "catalog", "builds", "report"
OUTER, INNER = "accounts", "audit"  # Each request for OUTER also takes INNER, either atomically or nested.
RUN_SECONDS = 0.5  # The period after which JOB has a new run.
# The share of long holds for each lock. A fault can outlast the TTL of a long hold, and short holds cause many requests.
LOCKS = {"ledger": 0, "queue": 0.03, "migration": 0.5, ELECTION: 0.5, READ_WRITE: 0.05, SEMAPHORE: 0.2, JOB: 0.05, OUTER: 0.03}

Client = SdkClient | CommandClient
Request = SdkRequest | CommandRequest


def choose_terms(lock: str, choices: random.Random, run: str) -> Terms:
    return choices.choice({
        READ_WRITE: [Terms(), Terms(shared=True), Terms(shared=True)],
        SEMAPHORE: [Terms(permits=2)],
        JOB: [Terms(once=run)],
        OUTER: [Terms(), Terms(also=(INNER,))],
    }.get(lock, [Terms()]))


class Round:
    """A period of faults, and the recovery from these faults."""

    def __init__(self, cluster: Members, seed: str, seconds: float) -> None:
        self.cluster, self.seed = cluster, seed
        self.history = History()
        self.sample()
        self.end = time.monotonic() + seconds
        self.has_healed, self.is_over = threading.Event(), threading.Event()

    def run(self, links: dict[Client, BadLink]) -> None:
        with concurrent.futures.ThreadPoolExecutor(1 + len(links) * (len(LOCKS) + 2)) as pool:
            sampler = pool.submit(self.keep_sampling)
            try:
                faults = [pool.submit(link.run, f"{self.seed} {client.name}", self.end) for client, link in links.items()]
                tasks = [pool.submit(self.report_health, client) for client in links]
                tasks += [pool.submit(self.compete, client, lock) for client in links for lock in LOCKS]
                for fault in faults:
                    fault.result()
                self.history.faults_ended = time.monotonic()
                self.has_healed.set()
                for task in tasks + [pool.submit(link.join) for link in links.values()]:
                    task.result()
            finally:
                self.has_healed.set()
                self.is_over.set()
            sampler.result()
        self.settle()

    def settle(self) -> None:
        """Samples until the state is final. If it never is, the rules report what is wrong."""
        reported = {report.client: report.health for report in self.history.reports}

        def is_final() -> bool:
            time.sleep(0.1)
            sample = self.sample()
            return not any(sample.claims.values()) and {name: one.health for name, one in sample.instances.items()} == reported
        with contextlib.suppress(AssertionError):
            eventually(is_final, "the state is final", LIMIT)

    def read_state(self) -> tuple[dict[str, list[Claim]], dict[str, Instance]]:
        claims = {lock["lock"]: [Claim(one["lease"], int(one.get("token", 0))) for one in lock["holders"] + lock["queue"]]
                  for lock in self.cluster.call("locks/show")["locks"]}
        return claims, {name: Instance(one["lease"], one["health"]) for name, one in self.cluster.instances(SERVICE).items()}

    def sample(self) -> Sample:
        began = time.monotonic()
        claims, instances = self.read_state()
        sample = Sample(began, time.monotonic(), claims, instances)
        self.history.samples.append(sample)
        return sample

    def keep_sampling(self) -> None:
        while not self.is_over.wait(0.1):
            self.sample()

    def report_health(self, client: Client) -> None:
        choices = random.Random(f"{self.seed} {client.name} health")
        while not self.has_healed.wait(choices.uniform(0, 1)):
            self.report(client, choices)

    def report(self, client: Client, choices: random.Random) -> bool:
        report = Report(client.name, choices.choice(["passing", "warning", "critical"]), time.monotonic())
        self.history.reports.append(report)
        if is_confirmed := client.report(report.health):
            report.confirmed = time.monotonic()
        return is_confirmed

    def compete(self, client: Client, lock: str) -> None:
        choices = random.Random(f"{self.seed} {client.name} {lock}")

        def new_record(kind: str, run: str) -> Acquisition:
            return Acquisition(client.name, lock, kind, time.monotonic(), choose_terms(lock, choices, run))
        while not self.has_healed.wait(choices.uniform(0, 1.5)):
            kind, = choices.choices(["unlimited", "limited", "try"], [1, 0, 0] if lock == ELECTION else [4, 1, 1])
            patience = 2 * choices.random() ** 3 if choices.random() < 0.25 else None
            is_long = choices.random() < LOCKS.get(lock, 0)
            hold = choices.uniform(1, 3) * MAX_DELAY if is_long else choices.uniform(0, 0.1)
            self.acquire(client, new_record(kind, run=str(time.monotonic() // RUN_SECONDS)), patience, hold)
        # A request can still fail on a connection from the time of the faults.
        while (now := time.monotonic()) < self.end + LIMIT:
            if self.acquire(client, new_record("unlimited", run=f"{client.name} {now}"), patience=None, hold=0).token:
                return
            time.sleep(0.1)

    def acquire(self, client: Client, record: Acquisition, patience: float | None, hold: float,
                outer: Request | None = None) -> Acquisition:
        """Cancels the request after `patience` seconds, or else when the time for the recovery has passed."""
        self.history.acquisitions.append(record)
        request = client.request(record.lock, record.kind, record.terms, outer)
        if not request.ends_within(max(0, self.end + LIMIT - record.started) if patience is None else patience):
            record.was_cancelled = True
            request.cancel()
        record.outcome, record.token = request.result()
        if record.token:
            record.granted = time.monotonic()
            self.sample()  # Shows the lease of the token, also if the hold is short.
            if record.lock == OUTER and not record.terms.also:
                inner = Acquisition(client.name, INNER, "unlimited", time.monotonic(), outer=record)
                self.acquire(client, inner, patience=None, hold=hold, outer=request)
            self.work(request, record, until=record.granted + hold)
            request.release()
        record.ended = time.monotonic()
        return record

    def work(self, request: Request, record: Acquisition, until: float) -> None:
        while True:
            asked = time.monotonic()
            if not request.is_safe():
                return
            record.last_safe = asked
            if asked > until or self.has_healed.wait(0.03):
                return


class Competition(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = self.enterContext(contextlib.ExitStack())
        commands = {name: sdks.SDKS[name].adapter() for name in CLIENTS if name != CommandClient.name}
        self.cluster = self.stack.enter_context(Members(3, options=FIXED_LEADER))  # An election would restart all TTLs.
        self.links: dict[Client, BadLink] = {}
        for name in CLIENTS:
            link = self.stack.enter_context(contextlib.closing(BadLink(self.cluster.client_ports.values())))
            environment = self.cluster.environment(",".join(link.endpoints))
            if name == CommandClient.name:
                client = CommandClient(self.stack, environment, self.cluster.dir)
            else:
                driver = Driver(commands[name], environment | sdks.VARIABLES)
                self.stack.callback(driver.stop)
                client = SdkClient(name, driver, endpoints=link.endpoints, discovery=False, timeout_ms=TIMEOUT_MS)
            eventually(client.register, f"{name} registers", LIMIT)
            self.links[client] = link
        eventually(lambda: self.cluster.instances(SERVICE).keys() == set(CLIENTS), "all clients are registered", LIMIT)

    def save(self, recorded: History) -> pathlib.Path:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-history."))
        (directory / "history.json").write_text(json.dumps(dataclasses.asdict(recorded)))
        for name, log in [(client.name, client.log()) for client in self.links] + [(n, self.cluster.log(n)) for n in self.cluster.names]:
            (directory / f"{name}.log").write_text(log)
        return directory

    def test_the_history_obeys_the_rules(self) -> None:
        outcomes: collections.Counter[str] = collections.Counter()
        rounds = max(1, round(SECONDS / ROUND_SECONDS))
        for number in range(1, rounds + 1):
            current = Round(self.cluster, f"{SEED} {number}", SECONDS / rounds)
            try:
                current.run(self.links)
                if violations := history.violations(current.history):
                    self.fail("\n".join([f"{len(violations)} violations:", *violations[:20]]))
            except Exception:
                print(f"round {number} of HISTORY_SEED={SEED} failed; its history and the logs are in {self.save(current.history)}")
                raise
            under_faults = [one for one in current.history.acquisitions if one.ended < current.end]
            outcomes.update(one.outcome for one in under_faults)
            print(f"round {number} of {rounds}: {len(under_faults)} requests under faults, "
                  f"recovered in {time.monotonic() - current.end:.1f} s", flush=True)
        injected = sum((link.injected for link in self.links.values()), collections.Counter())
        print(f"outcomes under faults: {dict(outcomes)}\nfaults and fates of requests: {dict(injected)}", flush=True)
        self.assertTrue(outcomes["ok"] and injected["repeated"], "the run was too short to test anything")
