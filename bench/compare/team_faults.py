"""The faults that one team commits in teams.py. Each runs until it is cancelled, and counts its attempts."""
import asyncio
import collections
import contextlib
import dataclasses
import functools
import itertools
from typing import Any, Callable, Coroutine

from team_client import Json, Link, password_of

TEAM = "faulty"
VALUE = "v" * 1000
POLLED_KEYS = 100
READ_KEYS = 1000
LOST_CONNECTION = (OSError, asyncio.IncompleteReadError)


@dataclasses.dataclass
class Offender:
    endpoint: str
    token: str
    count: Callable[[int, int], None]  # receives the numbers of attempts and of successes

    def link(self) -> Link:
        return Link(self.endpoint, self.token)

    async def flood(self, method: str, body: Callable[[int], Json], connections: int, depth: int = 1) -> None:
        numbers = itertools.count()

        async def repeat(link: Link) -> None:
            while True:
                try:
                    responses = await link.pipeline(method, [body(next(numbers)) for _ in range(depth)])
                    self.count(depth, sum(status == 200 for status, _ in responses))
                except LOST_CONNECTION:
                    link.close()
        await asyncio.gather(*(repeat(self.link()) for _ in range(connections)))


async def poll(keys: int, connections: int, offender: Offender) -> None:
    await offender.link().pipeline("config/put", [{"put": {"key": f"{TEAM}/settings/{n}", "value": VALUE}} for n in range(keys)])
    await offender.flood("config/get", lambda _: {"get": {"range": {"prefix": f"{TEAM}/settings/"}}}, connections)


async def leak_watches(offender: Offender) -> None:
    leaked = []
    for stream in itertools.count():
        link = offender.link()
        accepted = await link.watch([f"{TEAM}/job/{stream}/{n}" for n in range(1000)])
        offender.count(1000, accepted)
        if accepted:
            leaked.append(link)
        else:
            link.close()


async def leak_connections(offender: Offender) -> None:
    leaked: collections.deque[Link] = collections.deque()
    while True:
        leaked.append(offender.link())
        with contextlib.suppress(*LOST_CONNECTION):
            [(status, _)] = await leaked[-1].pipeline("config/get", [{"get": {"range": {"key": f"{TEAM}/settings"}}}])
            offender.count(1, status == 200)
        while leaked and (leaked[0].streams is None or leaked[0].streams[0].at_eof()):
            leaked.popleft().close()
        await asyncio.sleep(0.001)


async def leak_leases(offender: Offender) -> None:
    await offender.flood("leases/grant", lambda _: {"ttlMs": 86_400_000}, connections=64, depth=50)


async def leak_keys(offender: Offender) -> None:
    await offender.flood("config/put", lambda n: {"put": {"key": f"{TEAM}/log/{n}", "value": VALUE}}, connections=64, depth=20)


async def leak_runs(offender: Offender) -> None:
    async def work(worker: int) -> None:
        link = offender.link()
        for day in itertools.count():
            lease = (await link.call("leases/grant", ttlMs=30_000))["lease"]
            claims = [{"acquire": {"lock": f"{TEAM}/job-{worker}-{n}", "lease": lease, "once": str(day)}} for n in range(20)]
            responses = await link.pipeline("locks/acquire", claims)
            offender.count(len(claims), sum(status == 200 for status, _ in responses))
            await link.call("leases/revoke", lease=lease)
    await asyncio.gather(*(work(worker) for worker in range(64)))


async def log_in_for_every_request(offender: Offender) -> None:
    await offender.flood("auth/logIn", lambda _: {"user": TEAM, "password": password_of(TEAM)}, connections=64, depth=20)


@dataclasses.dataclass
class Fault:
    run: Callable[[Offender], Coroutine[Any, Any, None]]
    attempts: int = 0  # ten times the number that exhausts a member without limits; 0: the fault is a rate
    needs_quota: bool = False


BASELINE = Fault(functools.partial(poll, POLLED_KEYS, 1))
FAULTS = {
    "watches": Fault(leak_watches, 600_000),
    "connections": Fault(leak_connections, 30_000),
    "leases": Fault(leak_leases, 1_600_000),
    "logins": Fault(log_in_for_every_request, 500_000),
    "runs": Fault(leak_runs, 700_000, needs_quota=True),
    "keys": Fault(leak_keys, 400_000, needs_quota=True),
    "pollers": Fault(functools.partial(poll, POLLED_KEYS, 2000)),
    "readers": Fault(functools.partial(poll, READ_KEYS, 10)),
}
