"""An adapter for requests that sends a request for NAME.service.holdfast to an instance of the service NAME.

    session.mount("http://", holdfast.requests.Adapter(client))

The README describes the rules for retries. Requests for other hosts pass through unchanged.
"""
# The type stubs of requests are a separate package, which may be missing.
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any
from urllib.parse import urlsplit

import requests
from requests.adapters import BaseAdapter, HTTPAdapter
from urllib3.exceptions import ConnectTimeoutError, ProtocolError, ReadTimeoutError, SSLError

from ._errors import HoldfastError
from ._front import BaseResolver
from ._model import Instance
from ._options import Address
from ._routing import MAX_ATTEMPTS, Resolvers, is_idempotent, require_client, service_of
from ._sync import Client, Resolver

__all__ = ["Adapter"]

# For a chunked body, requests 2.28 does not wrap the error that urllib3 raises for any failure to connect.
_FAILURES = (requests.ConnectionError, requests.Timeout, ConnectTimeoutError)
_MAX_POOLS = 100  # Each instance needs a pool.


class Adapter(BaseAdapter):
    """The transport adapter for `requests.Session`. Requests for services bypass proxies.

    base: Sends the requests, and has the settings for pooling. It must not repeat a request that it has sent.
        Closing this adapter closes `base`.
    resolvers: Resolvers with tags or a cache file. Any other service gets a resolver with its first request.
    """

    def __init__(self, client: Client, base: BaseAdapter | None = None, *, resolvers: Iterable[Resolver] = ()) -> None:
        super().__init__()
        require_client(client, Client, "holdfast.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or HTTPAdapter(pool_connections=_MAX_POOLS)

    def send(self, request: requests.PreparedRequest, stream: bool = False, timeout: Any = None, verify: Any = True,
             cert: Any = None, proxies: Any = None) -> requests.Response:
        options: dict[str, Any] = {"stream": stream, "timeout": timeout, "verify": verify, "cert": cert}
        if not (service := service_of(urlsplit(request.url or "").hostname or "")):
            return self._base.send(request, proxies=proxies, **options)
        attempts = 0
        while True:
            resolver, instance = self._pick(service, request)
            attempts += 1
            try:
                response = self._base.send(_routed(request, instance), proxies={}, **options)
            except _FAILURES as error:
                resolver.report_failure(instance)
                if attempts == MAX_ATTEMPTS or not _can_repeat(request, error):
                    raise
            else:
                # Redirects and authentication continue with the name of the service.
                vars(response).update(url=request.url, request=request, connection=self)
                _watch_body(response.raw, resolver, instance)
                return response

    def close(self) -> None:
        self._resolvers.clear()
        self._base.close()

    def _pick(self, service: str, request: requests.PreparedRequest) -> tuple[BaseResolver, Instance]:
        try:
            resolver = self._resolvers.find(service) or self._resolvers.add(service, self._client.resolver(service))
            return resolver, resolver.pick()
        except HoldfastError as error:
            raise requests.ConnectionError(f"cannot resolve {service!r}: {error}", request=request) from error


def _routed(request: requests.PreparedRequest, instance: Instance) -> requests.PreparedRequest:
    url, routed = urlsplit(request.url or ""), request.copy()
    routed.url = url._replace(netloc=str(Address(instance.address, instance.port))).geturl()
    routed.headers.setdefault("Host", url.netloc.rpartition("@")[2])
    routed.headers.pop("Proxy-Authorization", None)  # After a redirect, the session adds the proxy's password.
    return routed


def _can_repeat(request: requests.PreparedRequest, error: Exception) -> bool:
    cause = getattr(error.args[0], "reason", error) if error.args else error
    if isinstance(cause, (ConnectTimeoutError, requests.ConnectTimeout)):  # includes a refused connection
        return True
    is_in_memory = request.body is None or isinstance(request.body, (str, bytes))
    return is_in_memory and is_idempotent(request.method or "", request.headers)


def _watch_body(raw: Any, resolver: BaseResolver, instance: Instance) -> None:
    """Excludes an instance that hangs or fails after it has sent the response header."""
    def watched(*arguments: Any, **options: Any) -> Iterator[bytes]:
        try:
            yield from original(*arguments, **options)
        except (ProtocolError, ReadTimeoutError, SSLError):
            resolver.report_failure(instance)
            raise

    if hasattr(raw, "stream"):
        original, raw.stream = raw.stream, watched
