"""Transports for httpx that send a request for NAME.service.holdfast to an instance of the service NAME.

    httpx.Client(mounts={holdfast.httpx.SERVICES: holdfast.httpx.Transport(client)})

docs/internals/client-protocol.md#routing has the rules for failures, retries and TLS. Other requests pass through unchanged.
"""
from __future__ import annotations

import asyncio
import contextlib
import ssl
from collections.abc import AsyncIterator, Iterable, Iterator
from typing import Any, cast

import httpcore
import httpx

from . import aio
from ._errors import HoldfastError
from ._front import BaseResolver
from ._routing import Attempts, Resolvers, Stage, TlsPolicy, is_idempotent, require_client, service_of
from ._sync import Client, Resolver

__all__ = ["SERVICES", "AsyncTransport", "Transport"]

SERVICES = "all://*.service.holdfast"
# PoolTimeout and LocalProtocolError are not the fault of an instance. Under asyncio, some versions of httpx do not
# wrap the errors of the ssl module.
_FAILURES = (httpx.NetworkError, httpx.ReadTimeout, httpx.WriteTimeout, httpx.RemoteProtocolError, ssl.SSLError)
_LIMITS = httpx.Limits(max_connections=100, max_keepalive_connections=100)  # Each instance needs a connection.


class Transport(httpx.BaseTransport):
    """The transport for `httpx.Client`.

    base: Sends the requests, and has the settings for TLS and pooling. It must not repeat a request that it has
        sent. Closing this transport closes `base`. Only an `httpx.HTTPTransport` without a proxy can verify the
        service's name. Any other base verifies the instance's address.
    resolvers: Resolvers with tags, a zone or a cache file. Any other service gets a resolver with its first request.
    require_service_name: Reject a certificate that is valid only for the instance's address.
    """

    def __init__(self, client: Client, base: httpx.BaseTransport | None = None, *,
                 resolvers: Iterable[Resolver] = (), require_service_name: bool = False) -> None:
        require_client(client, Client, "holdfast.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or httpx.HTTPTransport(limits=_LIMITS)
        self._tls = TlsPolicy(require_service_name, _is_direct(self._base), "an httpx.HTTPTransport without a proxy")

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        if not (service := service_of(request.url.host)):
            return self._base.handle_request(request)
        with _resolving(request):
            resolver = self._resolvers.find(service) or self._resolvers.add(service, self._client.resolver(service))
        with contextlib.closing(_Call(request, resolver, self._tls)) as call:
            while True:
                routed = call.next_request(call.trace)
                try:
                    return call.watch(self._base.handle_request(routed))
                except Exception as error:
                    if not call.recover(error):
                        raise

    def close(self) -> None:
        self._resolvers.clear()
        self._base.close()


class AsyncTransport(httpx.AsyncBaseTransport):
    """The transport for `httpx.AsyncClient` under asyncio. The arguments are those of `Transport`."""

    def __init__(self, client: aio.Client, base: httpx.AsyncBaseTransport | None = None, *,
                 resolvers: Iterable[aio.Resolver] = (), require_service_name: bool = False) -> None:
        require_client(client, aio.Client, "holdfast.aio.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or httpx.AsyncHTTPTransport(limits=_LIMITS)
        self._tls = TlsPolicy(require_service_name, _is_direct(self._base),
                              "an httpx.AsyncHTTPTransport without a proxy")

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        if not (service := service_of(request.url.host)):
            return await self._base.handle_async_request(request)
        with _resolving(request):
            resolver = (self._resolvers.find(service)
                        or self._resolvers.add(service, await self._client.resolver(service)))
        with contextlib.closing(_Call(request, resolver, self._tls)) as call:
            while True:
                routed = call.next_request(call.trace_async)
                try:
                    return call.watch(await self._base.handle_async_request(routed))
                except asyncio.CancelledError:
                    call.record_cancellation()
                    raise
                except Exception as error:
                    if not call.recover(error):
                        raise

    async def aclose(self) -> None:
        self._resolvers.clear()
        await self._base.aclose()


def _is_direct(base: object) -> bool:
    """True if `base` opens its connections with httpcore, directly to the host of the URL."""
    return type(getattr(base, "_pool", None)) in (httpcore.ConnectionPool, httpcore.AsyncConnectionPool)


@contextlib.contextmanager
def _resolving(request: httpx.Request) -> Iterator[None]:
    """Reports an error of the SDK as httpx reports a failed DNS lookup."""
    try:
        yield
    except HoldfastError as error:
        raise httpx.ConnectError(f"cannot resolve {request.url.host}: {error}", request=request) from error


class _Call:
    """Routes copies of a request. The original keeps its URL, on which redirects and cookies depend.

    httpcore selects a pooled connection by the URL's host and port, and ignores the name that was verified. A request
    that verifies the service's name therefore gets a placeholder host, which is unique for the service and the
    address. The trace callback replaces the placeholder when httpcore connects.
    """

    def __init__(self, request: httpx.Request, resolver: BaseResolver, tls: TlsPolicy) -> None:
        self._request = request
        self._is_in_memory = isinstance(request.stream, httpx.ByteStream)
        self._attempts = Attempts(resolver, tls if request.url.scheme == "https" else None,
                                  self._is_in_memory and is_idempotent(request.method, request.headers))
        self._has_trace = tls.can_verify_name  # Another base may never call the trace callback.
        self._last_step = ""

    def next_request(self, trace: object) -> httpx.Request:
        request, attempts = self._request, self._attempts
        with _resolving(request):
            instance = attempts.next()
        self._last_step = ""
        host = instance.address
        if attempts.tls_name:
            host = f"{host.encode().hex()}.{attempts.tls_name}.invalid"
        return httpx.Request(request.method, request.url.copy_with(host=host, port=instance.port),
                             headers=request.headers, extensions={**request.extensions, "trace": trace},
                             stream=request.stream if self._is_in_memory else _RequestBody(request.stream, attempts))

    def trace(self, event: str, arguments: dict[str, Any]) -> Any:
        if event.endswith(".started"):
            self._last_step = event.split(".")[1]
            if self._attempts.tls_name and self._last_step == "connect_tcp":
                arguments["host"] = self._attempts.instance.address
            elif self._attempts.tls_name and self._last_step == "start_tls":
                arguments["server_hostname"] = self._attempts.tls_name
        original = self._request.extensions.get("trace")
        return original(event, arguments) if original else None

    async def trace_async(self, event: str, arguments: dict[str, Any]) -> None:
        if pending := self.trace(event, arguments):
            await pending

    def close(self) -> None:
        self._attempts.close()

    def record_cancellation(self) -> None:
        if self._last_step or not self._has_trace:  # Otherwise the request was still waiting for the pool.
            self._attempts.record("failure")

    def recover(self, error: Exception) -> bool:
        """Records the outcome. Returns True if the request must be repeated."""
        stage: Stage
        if self._last_step == "start_tls":
            stage = "handshake"
        elif isinstance(error, (httpx.ConnectError, httpx.ConnectTimeout)):
            stage = "connect"
        elif isinstance(error, _FAILURES):
            stage = "exchange"
        else:
            return False
        return self._attempts.recover(error, stage)

    def watch(self, response: httpx.Response) -> httpx.Response:
        self._attempts.on_response(response.status_code)
        if response.is_closed:  # The base has already read the body.
            self._attempts.record("success")
        response.stream = _ResponseBody(response.stream, self._attempts)
        return response


class _RequestBody(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Marks the times at which the attempt waits for the application's body, and not for the instance."""

    def __init__(self, stream: object, attempts: Attempts) -> None:
        self._stream = stream
        self._attempts = attempts

    def __iter__(self) -> Iterator[bytes]:
        return self._attempts.read_body(cast(httpx.SyncByteStream, self._stream))

    async def __aiter__(self) -> AsyncIterator[bytes]:
        self._attempts.is_reading_body = True
        async for chunk in cast(httpx.AsyncByteStream, self._stream):
            self._attempts.is_reading_body = False
            yield chunk
            self._attempts.is_reading_body = True
        self._attempts.is_reading_body = False


class _ResponseBody(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Records the outcome of the attempt. httpx also closes a body that it has read to the end."""

    def __init__(self, stream: object, attempts: Attempts) -> None:
        self._stream = stream
        self._attempts = attempts
        self._is_cancelled = False

    def __iter__(self) -> Iterator[bytes]:
        try:
            yield from cast(httpx.SyncByteStream, self._stream)
        except _FAILURES:
            self._attempts.record("failure")
            raise

    async def __aiter__(self) -> AsyncIterator[bytes]:
        has_data = False
        try:
            async for chunk in cast(httpx.AsyncByteStream, self._stream):
                has_data = has_data or bool(chunk)
                yield chunk
        except asyncio.CancelledError:
            self._is_cancelled = True
            if not has_data:  # A later cancellation has no outcome, because the caller may be ending a long stream.
                self._attempts.record("failure")
            raise
        except _FAILURES:
            self._attempts.record("failure")
            raise

    def close(self) -> None:
        self._attempts.record("success")
        cast(httpx.SyncByteStream, self._stream).close()

    async def aclose(self) -> None:
        if not self._is_cancelled:
            self._attempts.record("success")
        await cast(httpx.AsyncByteStream, self._stream).aclose()
