"""Transports for httpx that send a request for NAME.service.holdfast to an instance of the service NAME.

    httpx.Client(mounts={holdfast.httpx.SERVICES: holdfast.httpx.Transport(client)})

The README describes the rules for retries. Requests for other hosts pass through unchanged.
"""
from __future__ import annotations

import contextlib
import ssl
from collections.abc import AsyncIterator, Iterable, Iterator
from functools import partial
from typing import cast

import httpx

from . import aio
from ._errors import HoldfastError
from ._front import BaseResolver
from ._model import Instance
from ._routing import MAX_ATTEMPTS, Resolvers, is_idempotent, require_client, service_of
from ._sync import Client, Resolver

__all__ = ["SERVICES", "AsyncTransport", "Transport"]

SERVICES = "all://*.service.holdfast"
# Under asyncio, some versions of httpx do not wrap the errors of the ssl module.
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, ssl.SSLCertVerificationError)
# PoolTimeout and LocalProtocolError are not the fault of an instance.
_FAILURES = (*_NOT_SENT, httpx.NetworkError, httpx.ReadTimeout, httpx.WriteTimeout, httpx.RemoteProtocolError,
             ssl.SSLError)
_LIMITS = httpx.Limits(max_connections=100, max_keepalive_connections=100)  # Each instance needs a connection.


class Transport(httpx.BaseTransport):
    """The transport for `httpx.Client`.

    base: Sends the requests, and has the settings for TLS and pooling. It must not repeat a request that it has
        sent. Closing this transport closes `base`.
    resolvers: Resolvers with tags or a cache file. Any other service gets a resolver with its first request.
    """

    def __init__(self, client: Client, base: httpx.BaseTransport | None = None, *,
                 resolvers: Iterable[Resolver] = ()) -> None:
        require_client(client, Client, "holdfast.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or httpx.HTTPTransport(limits=_LIMITS)

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        if not (service := service_of(request.url.host)):
            return self._base.handle_request(request)
        with _resolving(request):
            resolver = self._resolvers.find(service) or self._resolvers.add(service, self._client.resolver(service))
        attempts = _Attempts(request, resolver)
        while True:
            routed = attempts.next()
            try:
                return attempts.watch(self._base.handle_request(routed))
            except _FAILURES as error:
                if not attempts.recover(error):
                    raise

    def close(self) -> None:
        self._resolvers.clear()
        self._base.close()


class AsyncTransport(httpx.AsyncBaseTransport):
    """The transport for `httpx.AsyncClient` under asyncio. The arguments are those of `Transport`."""

    def __init__(self, client: aio.Client, base: httpx.AsyncBaseTransport | None = None, *,
                 resolvers: Iterable[aio.Resolver] = ()) -> None:
        require_client(client, aio.Client, "holdfast.aio.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or httpx.AsyncHTTPTransport(limits=_LIMITS)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        if not (service := service_of(request.url.host)):
            return await self._base.handle_async_request(request)
        with _resolving(request):
            resolver = (self._resolvers.find(service)
                        or self._resolvers.add(service, await self._client.resolver(service)))
        attempts = _Attempts(request, resolver)
        while True:
            routed = attempts.next()
            try:
                return attempts.watch(await self._base.handle_async_request(routed))
            except _FAILURES as error:
                if not attempts.recover(error):
                    raise

    async def aclose(self) -> None:
        self._resolvers.clear()
        await self._base.aclose()


@contextlib.contextmanager
def _resolving(request: httpx.Request) -> Iterator[None]:
    """Reports an error of the SDK as httpx reports a failed DNS lookup."""
    try:
        yield
    except HoldfastError as error:
        raise httpx.ConnectError(f"cannot resolve {request.url.host}: {error}", request=request) from error


class _Attempts:
    """Routes copies of a request. The original keeps its URL, on which redirects and cookies depend."""

    def __init__(self, request: httpx.Request, resolver: BaseResolver) -> None:
        self._request = request
        self._resolver = resolver
        self._count = 0
        self._instance: Instance

    def next(self) -> httpx.Request:
        request = self._request
        with _resolving(request):
            self._instance = self._resolver.pick()
        self._count += 1
        url = request.url.copy_with(host=self._instance.address, port=self._instance.port)
        return httpx.Request(request.method, url, headers=request.headers, stream=request.stream,
                             extensions=request.extensions)

    def recover(self, error: Exception) -> bool:
        """Excludes the instance. Returns True if the request can be repeated."""
        request = self._request
        self._resolver.report_failure(self._instance)
        is_repeatable = is_idempotent(request.method, request.headers) and isinstance(request.stream, httpx.ByteStream)
        return self._count < MAX_ATTEMPTS and (is_repeatable or isinstance(error, _NOT_SENT))

    def watch(self, response: httpx.Response) -> httpx.Response:
        response.stream = _WatchedBody(response.stream, self._resolver, self._instance)
        return response


class _WatchedBody(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Excludes an instance that hangs or fails after it has sent the response header."""

    def __init__(self, stream: httpx.SyncByteStream | httpx.AsyncByteStream, resolver: BaseResolver,
                 instance: Instance) -> None:
        self._stream = stream
        self._report = partial(resolver.report_failure, instance)

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from cast(httpx.SyncByteStream, self._stream)
        except _FAILURES:
            self._report()
            raise

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            async for chunk in cast(httpx.AsyncByteStream, self._stream):
                yield chunk
        except _FAILURES:
            self._report()
            raise

    def close(self) -> None:
        cast(httpx.SyncByteStream, self._stream).close()

    async def aclose(self) -> None:
        await cast(httpx.AsyncByteStream, self._stream).aclose()
