"""The rules that the transports for httpx and requests share: service hosts, their resolvers, and retries."""
from __future__ import annotations

import collections
import contextlib
from collections.abc import Container, Iterable

from ._errors import invalid, rejected
from ._front import BaseResolver

MAX_ATTEMPTS = 3
_SUFFIX = ".service.holdfast"
_MAX_SERVICES = 256


def service_of(host: str) -> str | None:
    host = host.lower().removesuffix(".")
    return host.removesuffix(_SUFFIX) if host.endswith(_SUFFIX) else None


def is_idempotent(method: str, headers: Container[str]) -> bool:
    """PUT and DELETE need a key too, because a delayed first attempt could undo the caller's next request."""
    return method in ("GET", "HEAD", "OPTIONS") or "Idempotency-Key" in headers


def require_client(client: object, kind: type, name: str) -> None:
    if not isinstance(client, kind):
        raise invalid(f"this transport needs a {name}, not {type(client).__module__}.{type(client).__name__}")


class Resolvers:
    """The application's resolvers, and the most recently used resolvers that a transport has opened.

    A dropped resolver closes when its last request has ended. There is no lock that a fork could leave locked.
    """

    def __init__(self, given: Iterable[BaseResolver]) -> None:
        listed = list(given) if isinstance(given, Iterable) else None
        if listed is None or not all(isinstance(one, BaseResolver) for one in listed):
            raise invalid('resolvers must be a list of open resolvers, such as [client.resolver("web")]')
        self._given = {one._resource.service.lower(): one for one in listed}
        self._opened: collections.OrderedDict[str, BaseResolver] = collections.OrderedDict()

    def find(self, service: str) -> BaseResolver | None:
        """Fails if the resolver has been closed, because its list is not being updated."""
        with contextlib.suppress(KeyError):
            self._opened.move_to_end(service)
        resolver = self._given.get(service) or self._opened.get(service)
        if resolver and resolver._resource.error:
            raise rejected("closed", "the resolver or its client is closed")
        return resolver

    def add(self, service: str, resolver: BaseResolver) -> BaseResolver:
        resolver = self._opened.setdefault(service, resolver)  # A concurrent request may have been faster.
        if len(self._opened) > _MAX_SERVICES:
            self._opened.popitem(last=False)
        return resolver

    def clear(self) -> None:
        self._opened.clear()
