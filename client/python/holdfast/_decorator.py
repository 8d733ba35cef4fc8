"""The decorator `Client.locked`. The kind of the function selects the front end, so one client serves both kinds."""
from __future__ import annotations

import functools
import inspect
import re
import string
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, Protocol, TypeVar, Union, cast, overload

from . import _sync, aio
from ._errors import LockBusyError, invalid
from ._front import BaseClient
from ._nesting import as_decorated_lock
from ._values import signature

P = ParamSpec("P")
T = TypeVar("T")
Function = Callable[..., Any]
Name = Union[str, Callable[..., str]]
_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+>")


class Skipping(Protocol):
    """A decorator that adds None to the results of the function."""

    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, T]], /) -> Callable[P, Coroutine[Any, Any, T | None]]: ...

    @overload
    def __call__(self, function: Callable[P, T], /) -> Callable[P, T | None]: ...


def _namer(option: str, name: Name, function: Function) -> Callable[..., str]:
    """Returns a function from the arguments of a call to the name."""
    if callable(name):
        return name
    if not isinstance(name, str):
        raise invalid(f"{option} must be a string or a function, not {type(name).__name__}")
    declared = signature(function)
    try:
        fields = [re.split(r"[.\[]", field)[0] for _, field, _, _ in string.Formatter().parse(name) if field is not None]
    except ValueError as error:
        raise invalid(f"{option} {name!r} is not a format string: {error}; double a literal brace") from None
    if unknown := [field for field in fields if field not in declared.parameters]:
        raise invalid(f"{option} {name!r} contains {{{unknown[0]}}}, but the function has no such parameter: "
                      "name a parameter, or double a literal brace")

    def format_name(*args: Any, **kwargs: Any) -> str:
        bound = declared.bind(*args, **kwargs)
        bound.apply_defaults()
        text = name.format_map(bound.arguments)
        if _ADDRESS.search(text) and not all(isinstance(bound.arguments[field], str) for field in fields):
            raise invalid(f"{option} {text!r} contains an object's address, which differs between processes: "
                          "use an attribute of the object, such as {order.id}")
        return text

    return format_name


def _require_finished(result: T) -> T:
    """Another decorator can hide the kind of the function, and a coroutine can lack an `await`."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.iscoroutine(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError(f"the function returned a {type(result).__name__}, which would run after the release of the lock: "
                        "finish the work in the function, and put @client.locked(...) directly above it")
    return result


def decorator(client: BaseClient, name: Name, skips: bool, options: dict[str, Any]) -> Callable[[Function], Function]:
    signature(_sync.Client.lock).bind(client, name, **options)  # raises TypeError for a misspelled option
    if skips:
        options = {"wait": 0, **options}
    if isinstance(also := options.get("also", ()), (str, bytes)):
        raise invalid(f"also must be a list of names, such as [{also!r}]")
    also = list(also)  # An iterator would serve only the first call.

    def is_skipped(error: LockBusyError) -> bool:
        return skips and not error.reason

    def decorate(function: Any = None, /, *call_args: object, **call_kwargs: object) -> Function:
        if call_args or call_kwargs or not callable(function) or isinstance(function, staticmethod):
            raise invalid("@client.locked(NAME) needs the name of a lock, and must be directly above a function, "
                          "below @staticmethod, @classmethod or @property")
        if inspect.isgeneratorfunction(inner := inspect.unwrap(function)) or inspect.isasyncgenfunction(inner):
            raise invalid("a generator would run after the release of the lock: use `with client.lock(...)` in its body")
        further = [_namer("a name in also", one, function) for one in also]
        namers = {"name": _namer("the lock name", name, function)}
        if options.get("once") is not None:
            namers["once"] = _namer("once", options["once"], function)

        def request(args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
            named = {option: namer(*args, **kwargs) for option, namer in namers.items()}
            return options | named | {"also": [namer(*args, **kwargs) for namer in further]}

        @functools.wraps(function)
        def run(*args: Any, **kwargs: Any) -> Any:
            try:
                lock = _sync.Client.lock(cast(_sync.Client, client), **request(args, kwargs))
            except LockBusyError as error:
                if is_skipped(error):
                    return None
                raise
            with lock, as_decorated_lock(lock):
                return _require_finished(function(*args, **kwargs))

        @functools.wraps(function)
        async def run_async(*args: Any, **kwargs: Any) -> Any:
            try:
                lock = await aio.Client.lock(cast(aio.Client, client), **request(args, kwargs))
            except LockBusyError as error:
                if is_skipped(error):
                    return None
                raise
            async with lock:
                with as_decorated_lock(lock):
                    return _require_finished(await function(*args, **kwargs))

        return run_async if inspect.iscoroutinefunction(function) else run

    return decorate
