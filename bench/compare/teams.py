#!/usr/bin/env python3
"""Runs twenty teams on three members, while one team commits one fault after another: see README.md."""
import argparse
import asyncio
import dataclasses
import itertools
import multiprocessing
import os
import pathlib
import resource
import sys
import time
from typing import Any, Awaitable

from clusters import Failed, Holdfast, die_with_parent, exit_on_sigterm
from team_client import Link, password_of
from team_faults import BASELINE, FAULTS, LOST_CONNECTION, TEAM, Fault, Offender

TREE = pathlib.Path(__file__).resolve().parents[2]
OTHER_TEAMS = [f"team{number}" for number in range(19)]
MEMORY_BYTES = 256 << 20
LEASE_MS = 10_000
ROUND_SECONDS = 0.5
ROUNDS_PER_LOGIN = 10


class SharedCluster(Holdfast):
    """The members have default options, and find their memory limit as they would in a container."""

    def command(self, node: int) -> list[str]:
        return ["prlimit", f"--data={MEMORY_BYTES}", *super().command(node)]


async def add_teams(endpoint: str, needs_quota: bool) -> dict[str, str]:
    """Returns each user's token."""
    link = Link(endpoint, "")
    tokens = {}
    for team in ["root", TEAM, *OTHER_TEAMS]:
        scopes = [{"kind": kind, "begin": f"{team}{low}", "end": f"{team}{high}"}
                  for kind, low, high in (("keys", "/", "0"), ("locks", "/", "0"), ("services", "-", "."))]
        await link.call("auth/change", action="addUser", name=team, password=password_of(team))
        await link.call("auth/change", action="addRole", name=team)
        await link.call("auth/change", action="grantRights", name=team, rights=[scope | {"read": True, "write": True} for scope in scopes])
        await link.call("auth/change", action="grantRoles", name=team, items=[team])
        tokens[team] = (await link.call("auth/issueToken", user=team, ttlMs=365 * 86_400_000))["token"]
        if team == TEAM and needs_quota:
            await link.call("cluster/setQuota", name=team, scopes=scopes, bytes=10 << 20)
    await link.call("auth/change", action="enable")
    return tokens


@dataclasses.dataclass
class Outcome:
    latencies_ms: list[float] = dataclasses.field(default_factory=list)
    failures: list[str] = dataclasses.field(default_factory=list)
    lost: int = 0
    first_row: str = ""

    def p99_ms(self) -> float:
        return sorted(self.latencies_ms)[len(self.latencies_ms) * 99 // 100]


class Team:
    """Holds a lock and an instance throughout. In each round it writes, locks, registers and opens a watch."""

    def __init__(self, name: str, endpoint: str, token: str, outcome: Outcome) -> None:
        self.name, self.link, self.outcome = name, Link(endpoint, token), outcome
        self.lease = self.token = ""

    async def register(self, instance: str, port: int) -> None:
        await self.link.call("registry/register", service=f"{self.name}-web",
                             instance={"id": instance, "address": "127.0.0.1", "port": port, "lease": self.lease})

    async def start(self) -> None:
        self.lease = (await self.link.call("leases/grant", ttlMs=LEASE_MS))["lease"]
        self.token = (await self.link.call("locks/acquire", acquire={"lock": f"{self.name}/leader", "lease": self.lease}))["token"]
        await self.register("steady", 80)
        await self.log_in()

    async def log_in(self) -> None:
        await self.link.call("auth/logIn", user=self.name, password=password_of(self.name))

    async def timed(self, request: Awaitable[Any]) -> Any:
        started = time.monotonic()
        result = await request
        self.outcome.latencies_ms.append(1000 * (time.monotonic() - started))
        return result

    async def run_round(self, number: int) -> None:
        call, lock = self.link.call, f"{self.name}/job"
        await self.timed(call("leases/keepAlive", leases=[self.lease]))
        await self.timed(call("config/put", put={"key": f"{self.name}/state", "value": str(number)}))
        lease = (await self.timed(call("leases/grant", ttlMs=LEASE_MS)))["lease"]
        await self.timed(call("locks/acquire", acquire={"lock": lock, "lease": lease, "once": str(number)}))
        await self.timed(call("leases/revoke", lease=lease))
        await self.timed(self.register("changing", 1000 + number))
        stream = Link(self.link.endpoint, self.link.token)
        accepted = await self.timed(stream.watch([f"{self.name}/state"]))
        stream.close()
        if not accepted:
            raise Failed("a watch was rejected")
        if number % ROUNDS_PER_LOGIN == 0:
            await self.timed(self.log_in())

    async def work(self, delay: float, is_over: asyncio.Event) -> None:
        await asyncio.sleep(delay)
        for number in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
            pause = asyncio.create_task(asyncio.sleep(ROUND_SECONDS))
            try:
                await self.run_round(number)
            except (Failed, *LOST_CONNECTION) as error:
                self.outcome.failures.append(f"{self.name}: {error!r}")
            await pause
        holds = (await self.link.call("locks/check", lock=f"{self.name}/leader", token=self.token))["holds"]
        instances = (await self.link.call("registry/resolve", service=f"{self.name}-web", filter={"id": "steady"}))["instances"]
        self.outcome.lost += (not holds) + (not instances)


def offend(fault: Fault, endpoint: str, token: str, counts: Any) -> None:
    """Runs in a child process at a low priority, so that the load generator itself does not delay the other teams."""
    def count(attempts: int, successes: int) -> None:
        counts[0] += attempts
        counts[1] += successes
    die_with_parent()
    os.nice(19)
    asyncio.run(fault.run(Offender(endpoint, token, count)))


async def measure(endpoint: str, fault: Fault, counts: Any, seconds: float, limit_seconds: float) -> Outcome:
    tokens = await add_teams(endpoint, fault.needs_quota)
    outcome, is_over = Outcome(), asyncio.Event()
    teams = [Team(name, endpoint, tokens[name], outcome) for name in OTHER_TEAMS]
    for team in teams:
        await team.start()
    operator = Link(endpoint, tokens["root"])
    offender = multiprocessing.get_context("spawn").Process(target=offend, args=(fault, endpoint, tokens[TEAM], counts))
    offender.start()
    try:
        working = asyncio.gather(*(team.work(ROUND_SECONDS * n / len(teams), is_over) for n, team in enumerate(teams)))
        started = time.monotonic()
        await asyncio.sleep(seconds)
        while counts[0] < fault.attempts and time.monotonic() - started < limit_seconds and offender.is_alive():
            await asyncio.sleep(0.5)
        if not offender.is_alive():
            raise Failed("the faulty team's process has exited")
        first = (await operator.call("cluster/clients"))["accounts"][0]
        outcome.first_row = f"{first['user'] or first['address']} ({first['resource']})"
        is_over.set()
        await working
    finally:
        offender.kill()
        offender.join()
    return outcome


def run_fault(name: str, fault: Fault, options: argparse.Namespace) -> Outcome:
    counts = multiprocessing.get_context("spawn").RawArray("q", 2)
    with SharedCluster(options.bin, options.scratch) as cluster:
        endpoint = cluster.leader()
        if endpoint is None:
            raise Failed("the cluster has no leader")
        outcome = asyncio.run(measure(endpoint, fault, counts, options.seconds, options.limit))
    print(f"| {name} | {counts[0]:,} | {counts[1]:,} | {outcome.p99_ms():.1f} ms | {len(outcome.failures)} | {outcome.lost} | "
          f"{outcome.first_row} |", flush=True)
    for failure in outcome.failures[:3]:
        print(failure, file=sys.stderr)
    return outcome


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=f"default: all of {', '.join(FAULTS)}")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"))
    parser.add_argument("--seconds", type=float, default=15, help="the shortest time for each fault")
    parser.add_argument("--limit", type=float, default=60, help="the longest time for each fault, in seconds")
    options = parser.parse_args()
    if unknown := set(options.faults) - set(FAULTS):
        parser.error(f"unknown faults: {', '.join(sorted(unknown))}")
    exit_on_sigterm()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print("| Fault | Attempts | Accepted | Others' p99 | Failed rounds | Lost | First row of `top` |\n|---|---|---|---|---|---|---|")
    run_fault("one busy connection", BASELINE, options)
    outcomes = [run_fault(name, FAULTS[name], options) for name in options.faults or FAULTS]
    return int(any(one.failures or one.lost or not one.first_row.startswith(TEAM) for one in outcomes))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failed as error:
        sys.exit(f"teams.py: {error}")
