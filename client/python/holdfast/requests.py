"""An adapter for requests that sends a request for NAME.service.holdfast to an instance of the service NAME.

    session.mount("http://", holdfast.requests.Adapter(client))

docs/internals/client-protocol.md#routing has the rules for failures, retries and TLS. Other requests pass through unchanged.
"""
# The type stubs of requests are a separate package, which may be missing.
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

import contextlib
import copy
import functools
import io
import traceback
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from urllib.parse import urlsplit

import requests
from requests.adapters import BaseAdapter, HTTPAdapter
from urllib3.exceptions import ConnectTimeoutError, DecodeError, ProtocolError, ReadTimeoutError, SSLError

from ._errors import HoldfastError
from ._options import Address
from ._routing import (Attempts, Resolvers, Stage, TlsPolicy, is_certificate_error, is_idempotent, require_client,
                       service_of)
from ._sync import Client, Resolver

__all__ = ["Adapter"]

_BLOCK_BYTES = 1 << 16
_MAX_POOLS = 100  # Each instance needs a pool.


class Adapter(BaseAdapter):
    """The transport adapter for `requests.Session`. Requests for services bypass proxies.

    base: Sends the requests, and has the settings for pooling. It must not repeat a request that it has sent.
        Closing this adapter closes `base`. Only an `HTTPAdapter` can verify the service's name. Any other base
        verifies the instance's address.
    resolvers: Resolvers with tags, a zone or a cache file. Any other service gets a resolver with its first request.
    require_service_name: Reject a certificate that is valid only for the instance's address.
    """

    def __init__(self, client: Client, base: BaseAdapter | None = None, *, resolvers: Iterable[Resolver] = (),
                 require_service_name: bool = False) -> None:
        super().__init__()
        require_client(client, Client, "holdfast.Client")
        self._client = client
        self._resolvers = Resolvers(resolvers)
        self._base = base or HTTPAdapter(pool_connections=_MAX_POOLS)
        self._tls = TlsPolicy(require_service_name, isinstance(self._base, HTTPAdapter), "an HTTPAdapter")

    def send(self, request: requests.PreparedRequest, stream: bool = False, timeout: Any = None, verify: Any = True,
             cert: Any = None, proxies: Any = None) -> requests.Response:
        options: dict[str, Any] = {"stream": stream, "timeout": timeout, "verify": verify, "cert": cert}
        url = urlsplit(request.url or "")
        if not (service := service_of(url.hostname or "")):
            return self._base.send(request, proxies=proxies, **options)
        is_in_memory = request.body is None or isinstance(request.body, (str, bytes))
        with _resolving(service, request):
            resolver = self._resolvers.find(service) or self._resolvers.add(service, self._client.resolver(service))
        attempts = Attempts(resolver, self._tls if url.scheme == "https" else None,
                            is_in_memory and is_idempotent(request.method or "", request.headers))
        with attempts:
            while True:
                with _resolving(service, request):
                    attempts.next()
                base = _verifying(self._base, attempts.tls_name) if attempts.tls_name else self._base
                try:
                    response: requests.Response = base.send(_routed(request, attempts), proxies={}, **options)
                except Exception as error:
                    if not (stage := _failed_stage(attempts.causes(error))) or not attempts.recover(error, stage):
                        raise
                else:
                    # Redirects and authentication continue with the name of the service.
                    vars(response).update(url=request.url, request=request, connection=self)
                    attempts.on_response(request.method or "", response.status_code, response.headers)
                    _watch_body(response.raw, attempts)
                    return response

    def close(self) -> None:
        self._resolvers.clear()
        self._base.close()


@contextlib.contextmanager
def _resolving(service: str, request: requests.PreparedRequest) -> Iterator[None]:
    """Reports an error of the SDK as requests reports a failed DNS lookup."""
    try:
        yield
    except HoldfastError as error:
        raise requests.ConnectionError(f"cannot resolve {service!r}: {error}", request=request) from error


def _verifying(base: Any, name: str) -> Any:
    """Returns a copy of an HTTPAdapter that verifies `name`. The copy shares the pools, whose keys include the name."""
    adapter = object.__new__(type(base))  # copy.copy() would drop the attributes of a subclass.
    vars(adapter).update(vars(base), poolmanager=copy.copy(base.poolmanager))
    adapter.poolmanager.connection_pool_kw = {**base.poolmanager.connection_pool_kw, "server_hostname": name}
    return adapter


def _routed(request: requests.PreparedRequest, attempts: Attempts) -> requests.PreparedRequest:
    url = urlsplit(request.url or "")
    routed = request.copy()
    routed.url = url._replace(netloc=str(Address(attempts.instance.address, attempts.instance.port))).geturl()
    routed.headers.setdefault("Host", url.netloc.rpartition("@")[2])
    routed.headers.pop("Proxy-Authorization", None)  # After a redirect, the session adds the proxy's password.
    body: Any = request.body
    if hasattr(body, "read"):
        if not isinstance(body, io.TextIOBase):  # The library chooses the encoding of a text file.
            vars(routed).update(body=attempts.read_body(_blocks(body)))
    elif isinstance(body, Iterator):
        vars(routed).update(body=attempts.read_body(body))
    return routed


def _blocks(file: Any) -> Iterator[bytes]:
    while block := file.read(_BLOCK_BYTES):
        yield block


def _failed_stage(causes: list[BaseException]) -> Stage | None:
    """Returns None for an error that no instance caused."""
    # ConnectTimeoutError includes a refused connection and a failed lookup.
    if any(isinstance(one, (ConnectTimeoutError, requests.ConnectTimeout)) for one in causes):
        return "connect"
    # A timeout or a reset has the same type during and after the handshake, so only the traceback shows the stage.
    functions = (frame.f_code.co_name for one in causes for frame, _ in traceback.walk_tb(one.__traceback__))
    if any(map(is_certificate_error, causes)) or "do_handshake" in functions:
        return "handshake"
    is_failure = isinstance(causes[0], (requests.ConnectionError, requests.Timeout))
    return "exchange" if is_failure else None


def _watch_body(raw: Any, attempts: Attempts) -> None:
    """Records the outcome of the attempt when the response body ends, fails or is closed."""
    if not hasattr(raw, "stream"):
        return attempts.record("success")
    stream, close, readers = raw.stream, raw.close, 0

    def watched(read: Callable[..., bytes | None], *arguments: Any, **options: Any) -> bytes | None:
        nonlocal readers
        readers += 1
        try:
            with attempts.reading_response((DecodeError, ProtocolError, ReadTimeoutError, SSLError)):
                data = read(*arguments, **options)
        finally:
            readers -= 1
        if getattr(raw, "closed", False):
            attempts.record("success")
        return data

    def watched_stream(*arguments: Any, **options: Any) -> Iterator[bytes]:
        chunks = stream(*arguments, **options)
        try:
            while (chunk := watched(next, chunks, None)) is not None:
                yield chunk
        finally:
            attempts.record("success")

    def watched_close() -> None:
        if not readers:  # urllib3 closes a broken body before it raises the error.
            attempts.record("success")
        close()

    def watched_shutdown(shutdown: Callable[[], None]) -> None:
        attempts.end_response()
        shutdown()

    raw.stream, raw.close = watched_stream, watched_close
    if hasattr(raw, "shutdown"):  # Another thread can cancel a read with this method. A custom base may lack it.
        raw.shutdown = functools.partial(watched_shutdown, raw.shutdown)
    for name in ("read", "read1"):  # An application can bypass stream() through `response.raw`.
        if hasattr(raw, name):
            setattr(raw, name, functools.partial(watched, getattr(raw, name)))
