"""Chooses the address for the next attempt, connects to that address, and keeps its idle connections."""
from __future__ import annotations

import contextlib
import errno
import random
from collections.abc import Container, Iterable
from dataclasses import dataclass, field

from ._clock import now
from ._connection import Connection
from ._errors import RejectedError, unavailable
from ._names import Name, Target
from ._options import Address, Options, parse_address
from ._outage import Outage
from ._runtime import Runtime
from ._waiting import Signal

_MAX_DISCOVERED = 100
_MAX_IDLE = 16
_CONNECT_TIMEOUT = 1


@dataclass(eq=False)
class Endpoint:
    """One IP address of a name. Behind a load balancer, each connection can reach a different member."""

    address: Address
    name: Name
    target: Target
    failures: int = 0
    avoid_until: float = 0
    generation: int = 0  # counts how often the connections were dropped
    # Renewals have their own connections, under the key True.
    idle: dict[bool, list[Connection]] = field(default_factory=lambda: {False: [], True: []})

    def __str__(self) -> str:
        ip = self.target.socket_address[0]
        return str(self.address) if ip == self.address.host else f"{self.address} ({ip})"

    def borrow(self, for_renewal: bool) -> Connection | None:
        while self.idle[for_renewal]:
            if (connection := self.idle[for_renewal].pop()).is_alive():
                return connection
            connection.close()
        return None

    def disconnect(self) -> None:
        self.generation += 1
        for connections in self.idle.values():
            while connections:
                connections.pop().close()


class Loan:
    """A connection that one attempt is using."""

    def __init__(self, endpoint: Endpoint, connection: Connection, for_renewal: bool) -> None:
        self.endpoint = endpoint
        self.connection = connection
        self.for_renewal = for_renewal
        self._generation = endpoint.generation

    def is_current(self) -> bool:
        """False if another attempt has left the endpoint since this connection last worked."""
        return self._generation == self.endpoint.generation

    def confirm(self) -> None:
        """Records that a stream still works, so that its next failure counts as a new failure."""
        self._generation = self.endpoint.generation


class Members:
    def __init__(self, runtime: Runtime, options: Options, outage: Outage) -> None:
        self._runtime = runtime
        self._options = options
        self._outage = outage
        self._names: dict[Address, Name] = {}
        self._endpoints: dict[tuple[Address, Target], Endpoint] = {}
        self._current: Endpoint | None = None
        self._last_failed: Endpoint | None = None
        self._failures = 0  # since the last success
        self._changed = Signal()

    async def resolve(self, deadline: float) -> None:
        """Waits until at least one address is known."""
        def errors() -> list[str]:
            return [name.error for name in self._names.values() if name.error]

        if self._endpoints:
            return
        if not self._names:
            self._set_names(self._options.addresses)
        self._refresh_unresolved()
        await self._changed.until(lambda: self._endpoints or errors(), deadline)
        if not self._endpoints:
            if len(errors()) == len(self._names):
                self._outage.record_failure(errors()[0])
            hosts = ", ".join(address.host for address in self._names)
            raise unavailable("; ".join(errors()) or f"the host name {hosts} could not be resolved in time")

    async def borrow(self, for_renewal: bool, deadline: float) -> Loan:
        """Tries all addresses of a name, and the addresses that have not failed yet, without a pause."""
        errors: dict[Endpoint, str] = {}
        while True:
            await self.resolve(deadline)
            endpoint = self._current or self._choose(errors)
            if idle := endpoint.borrow(for_renewal):
                return Loan(endpoint, idle, for_renewal)
            connection = Connection(self._runtime, endpoint.address, endpoint.target, for_renewal)
            loan = Loan(endpoint, connection, for_renewal)
            try:
                await connection.open(self._options, min(deadline, now() + _CONNECT_TIMEOUT))
                return loan
            except OSError as error:
                connection.close()
                if error.errno in (errno.EMFILE, errno.ENFILE):  # The member is not at fault.
                    raise unavailable(f"{error.strerror}: each watch and each waiting lock needs a connection, "
                                      "so watch a common prefix or raise the limit (ulimit -n)") from None
                self.leave(loan, error)
                is_repeated = endpoint in errors
                errors[endpoint] = f"{endpoint}: {error}"
                has_untried = len(errors) < len(endpoint.name.targets) or self._failures < len(self._endpoints)
                if is_repeated or not has_untried or now() >= deadline:
                    raise unavailable("; ".join(errors.values())) from None
            except BaseException:
                connection.close()
                raise

    def _choose(self, tried: Container[Endpoint]) -> Endpoint:
        # Counting at most three failures gives a member that was down for long its turn. Among equals,
        # min() returns the first, and the configured endpoints come first.
        self._current = min(self._endpoints.values(), key=lambda one: (
            one in tried, one is self._last_failed, one.avoid_until > now(), min(one.failures, 3), one.avoid_until))
        return self._current

    def succeeded(self, loan: Loan) -> None:
        self._outage.end()
        if loan.is_current():
            loan.endpoint.failures, loan.endpoint.avoid_until, self._failures = 0, 0, 0

    def leave(self, loan: Loan, error: Exception) -> None:
        """Makes the next attempt use a new connection. A burst of failures counts once."""
        if not loan.is_current():
            return
        self._failures += 1
        self._last_failed = endpoint = loan.endpoint
        endpoint.avoid_until = now() + min(0.05 * 2 ** endpoint.failures, 2) * random.uniform(0.5, 1)
        endpoint.failures = min(endpoint.failures + 1, 6)
        self._disconnect(endpoint)
        self._outage.record_failure(f"{endpoint}: {error}")
        endpoint.name.refresh()
        self._refresh_unresolved()

    def _disconnect(self, endpoint: Endpoint) -> None:
        endpoint.disconnect()
        if endpoint is self._current:
            self._current = None

    def give_back(self, loan: Loan) -> None:
        idle = loan.endpoint.idle[loan.for_renewal]
        is_wanted = loan.endpoint is self._current and loan.is_current() and len(idle) < _MAX_IDLE
        if is_wanted and loan.connection.recycle():
            idle.append(loan.connection)
        else:
            loan.connection.close()

    def discovered(self, endpoints: Iterable[str]) -> None:
        addresses = []
        for text in endpoints:
            with contextlib.suppress(RejectedError):
                addresses.append(parse_address(text))
        if addresses:
            self._set_names(self._options.addresses + addresses[:_MAX_DISCOVERED])

    def _set_names(self, addresses: Iterable[Address]) -> None:
        # An HTTP proxy resolves the member's name, so the client resolves only the proxy's name.
        self._names = {one: self._names.get(one)
                       or Name(self._runtime, self._options.proxies.get(one, one), self._update_endpoints)
                       for one in addresses}
        self._update_endpoints()
        self._refresh_unresolved()

    def _refresh_unresolved(self) -> None:
        for name in self._names.values():
            if not name.targets:
                name.refresh()

    def _update_endpoints(self) -> None:
        old = self._endpoints
        self._endpoints = {(address, target): old.get((address, target)) or Endpoint(address, name, target)
                           for address, name in self._names.items() for target in name.targets}
        for key in old.keys() - self._endpoints.keys():
            self._disconnect(old[key])
        self._changed.notify()
