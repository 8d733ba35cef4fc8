"""The asyncio front end. The methods are those of `holdfast.Client`, which documents their arguments.

The client's own thread does all I/O, so a blocked event loop cannot delay the renewal of a lease.
"""
from __future__ import annotations

import asyncio
import contextlib
import inspect
import math
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar, cast, overload

from . import _holders, _keys
from ._clock import monotonic
from ._core import Call, Core, Operation, Resource
from ._errors import HoldfastError, LockLostError, RejectedError, invalid
from ._front import (ONE_BLOCK, Asynchronous, BaseClient, BaseLock, BaseRegistration, BaseResolver, BaseSettings,
                     BaseValidatedSettings, BaseWatch, Handle, deadline_after, instance_json, misuse,
                     properties_json, replaces)
from ._locks import Candidacy, Hold
from ._model import (Compare, Data, Entry, Health, Leader, Listing, Revision, RunOutcome, Step, TransactionResult,
                     key_range, transaction_json)
from ._nesting import act_for, current_worker, decorated_lock
from ._options import Path
from ._recipes import Campaigns, outcome_of_failed_claim, run_claim
from ._runtime import Loop, logger
from ._services import InstanceListener, Registrar, ServiceView
from ._settings import Prefixes, Snapshot, ValidatedSnapshot
from ._subscription import Feed
from ._terms import lock_terms
from ._validation import ValidatedView
from ._values import callback, flag, require_function, seconds
from ._waiting import settle

__all__ = ["Client", "Leadership", "Lock", "Opening", "Registration", "Resolver", "Settings", "ValidatedSettings",
           "Watch", "current_lock"]

T = TypeVar("T")
R = TypeVar("R", bound=Resource)
H = TypeVar("H", bound="_Closing[Any]")
L = TypeVar("L", bound="Lock")
_MAX_SHUTDOWN_PAUSE = 0.02


async def _run(operation: Operation[T]) -> T:
    loop = asyncio.get_running_loop()
    done: asyncio.Future[bool] = loop.create_future()
    call = Call(operation, lambda: loop.call_soon_threadsafe(settle, done))
    try:
        call.submit()
        await done
    except BaseException:
        call.cancel()
        raise
    return call.result()


async def _sleep(delay: float) -> None:
    """Waits on a thread, because the timers of the application's event loop stop when a test freezes the time."""
    loop = asyncio.get_running_loop()
    done: asyncio.Future[bool] = loop.create_future()

    def wake() -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(settle, done)

    timer = threading.Timer(min(delay, threading.TIMEOUT_MAX), wake)
    timer.daemon = True
    try:
        timer.start()
    except RuntimeError:  # No thread can be started.
        return await asyncio.sleep(delay)
    try:
        await done
    finally:
        timer.cancel()
    timer.join()


async def _await_shutdown(core: Core) -> None:
    deadline, pause = monotonic() + core.options.timeout, 0.001
    while core.is_closing(deadline):
        await _sleep(pause)
        pause = min(2 * pause, _MAX_SHUTDOWN_PAUSE)


class _Closing(Handle[R], Asynchronous):
    async def __aenter__(self: H) -> H:
        self._enter()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._resource.record_error(error)
        await self._close(in_block=True)

    async def _close(self, in_block: bool) -> None:
        resource = self._resource
        try:
            await _run(self._closing())
        except HoldfastError as error:
            self._closing_failed(error, in_block)
        except BaseException:
            resource.core.runtime.post(resource.stop)
            raise


class Opening(Coroutine[Any, Any, H], Asynchronous):
    """A coroutine that returns a handle. `async with` enters the handle without a separate `await`."""

    if not TYPE_CHECKING:
        __aiter__ = misuse("open the watch first: `async with client.watch(key) as watch`, then iterate over `watch`")

    def __init__(self, create: Callable[[Loop], H]) -> None:
        self._coroutine = self._open(create)
        self._handle: H

    @staticmethod
    async def _open(create: Callable[[Loop], H]) -> H:
        handle = create(asyncio.get_running_loop())
        try:
            await _run(handle._opening())
            handle._adopt()
            return handle
        except BaseException:
            handle._resource.core.runtime.post(handle._resource.abandon)
            raise

    def __await__(self) -> Generator[Any, None, H]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> H:
        if inspect.getcoroutinestate(self._coroutine) != inspect.CORO_CREATED:
            raise invalid(f"this request has already been used: {ONE_BLOCK}")
        self._handle = await self._coroutine
        return await self._handle.__aenter__()

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._handle.__aexit__(kind, error, traceback)


class _Block:
    """Cancels the task that runs the block of a lock, but never after the block has been left."""

    def __init__(self, task: asyncio.Task[Any] | None) -> None:
        self._loop = asyncio.get_running_loop()
        self._task = task
        self._has_cancelled = False
        self._earlier_requests = task.cancelling() if task else 0

    def interrupt(self) -> None:
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(self.cancel_once)

    def cancel_once(self) -> None:
        if self._task and not self._has_cancelled:
            self._has_cancelled = self._task.cancel()

    def leave(self) -> bool:
        """Returns True if only the loss has cancelled the task."""
        task, self._task = self._task, None
        return self._has_cancelled and task is not None and task.uncancel() <= self._earlier_requests


class _AnyioScope:
    """Passes a cancellation by anyio, as in FastAPI, to the work's task. Does nothing if the program lacks anyio.

    Unlike `Task.cancel()`, anyio respects shields and waits for threads. It also cancels the caller repeatedly.
    """

    def __init__(self) -> None:
        self._anyio: Any = sys.modules.get("anyio")
        self.scope: Any = self._anyio.CancelScope() if self._anyio else contextlib.nullcontext()

    def is_caller_cancelled(self) -> bool:
        return bool(self._anyio) and self._anyio.current_effective_deadline() == -math.inf

    async def cancel_and_wait(self, task: asyncio.Task[Any]) -> None:
        self.scope.cancel()
        with self._anyio.CancelScope(shield=True):
            while not task.done():
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.wait([task])


class Lock(BaseLock, _Closing[Hold]):
    """A held lock. A loss cancels the `async with` block, which then raises LockLostError."""

    _block: _Block | None = None

    async def wait_lost(self, timeout: float | None = None) -> bool:
        hold, deadline = self._resource, deadline_after(timeout)
        try:
            return not self.is_safe() or await _run(Operation(hold.core, lambda _: hold.wait_lost(deadline)))
        except RejectedError:  # The client was closed.
            return True

    async def transact(self, then: Iterable[Step], *, compares: Iterable[Compare] = (),
                       otherwise: Iterable[Step] = ()) -> TransactionResult:
        return await _run(self._transaction(compares, then, otherwise))

    async def downgrade(self) -> None:
        await _run(self._write(self._resource.downgrade))

    async def release(self) -> None:
        """The release completes in the background if the task is cancelled."""
        await self._close(in_block=False)

    async def __aenter__(self: L) -> L:
        self._enter()
        self._block = block = _Block(asyncio.current_task())
        self._resource.on_signal = block.interrupt
        if not self.is_safe():
            error = self._lost_before_block()
            await self.__aexit__(None, error, None)
            raise error
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        is_own_cancellation = self._block and self._block.leave() and isinstance(error, asyncio.CancelledError)
        self._block = self._resource.on_signal = None
        try:
            await super().__aexit__(kind, error, traceback)
        except LockLostError:
            if is_own_cancellation or replaces(error):
                raise

    async def _supervise(self: L, work: Callable[[L], Awaitable[T]]) -> T:
        """Runs the work to its end. Raises LockLostError if the lock's signal has cancelled the work.

        The work has its own task, so it cannot swallow the caller's cancellation or confuse it with the signal.
        """
        async def run() -> T:
            act_for(caller)
            try:
                with anyio.scope:
                    result = work(self)
                    return await result if inspect.isawaitable(result) else result
                raise asyncio.CancelledError  # The scope has absorbed its cancellation.
            except BaseException as error:
                if not cancellation:
                    self._resource.record_error(error)
                raise

        cancellation: asyncio.CancelledError | None = None
        caller, anyio = current_worker(), _AnyioScope()
        task = asyncio.create_task(run())
        block = _Block(task)
        self._resource.on_signal = block.interrupt
        if not self.is_safe():
            task.cancel()
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError as error:
                is_repeated, cancellation = bool(cancellation), error
                if anyio.is_caller_cancelled():
                    self._resource.on_signal = None
                    await anyio.cancel_and_wait(task)
                elif is_repeated:  # Only a repeated cancellation interrupts the work's cleanup.
                    task.cancel()
                else:
                    block.cancel_once()
        if cancellation:
            if not task.cancelled() and (failure := task.exception()):
                logger.warning("the work under %r failed while it was stopping", self, exc_info=failure)
            raise cancellation
        if task.cancelled() and not self.is_safe():
            raise self._resource.loss()
        return task.result()

    async def _release_quietly(self) -> None:
        """Only logs a failure, which must not replace the result of finished work."""
        with contextlib.suppress(LockLostError):
            await self._close(in_block=True)

    async def _close(self, in_block: bool) -> None:
        hold = self._resource
        if hold.is_released:
            return
        hold.on_signal = None
        hold.mark_released()
        await super()._close(in_block or hold.was_lost)
        await _await_shutdown(hold.core)
        if hold.was_lost:
            raise hold.loss()


def current_lock() -> Lock:
    """Returns the lock of the innermost running `async def` function with the decorator `Client.locked`."""
    return cast(Lock, decorated_lock())


class Leadership(Lock):
    @property
    def asked_to_resign(self) -> bool:
        return cast(Candidacy, self._resource).is_asked_to_resign

    async def proclaim(self, value: str) -> None:
        hold = cast(Candidacy, self._resource)
        await _run(self._write(partial(hold.proclaim, value)))


class Watch(BaseWatch[T], _Closing[Feed[T]]):
    """An asynchronous iterator. Cancelling a wait loses no item."""

    if not TYPE_CHECKING:
        __iter__ = misuse("this watch is for asyncio: use `async for`")

    async def next(self, timeout: float | None = None) -> T:
        deadline = deadline_after(timeout)
        while not self._has_item():
            if not await _run(self._waiting(deadline)):
                raise TimeoutError(f"no change within {timeout} s")
        return self._resource.items.popleft()

    def __aiter__(self) -> Watch[T]:
        return self

    async def __anext__(self) -> T:
        try:
            return await self.next()
        except RejectedError as error:
            if self._ends_iteration(error):
                raise StopAsyncIteration from None
            raise

    async def close(self) -> None:
        await self._close(in_block=False)


class Settings(BaseSettings, _Closing[_keys.KeyView]):
    async def close(self) -> None:
        await self._close(in_block=False)


class ValidatedSettings(BaseValidatedSettings[T], Settings):
    """Settings that keep their last valid state if the validation function rejects an update."""


class Registration(BaseRegistration, _Closing[Registrar]):
    async def set_health(self, health: Health, note: str = "") -> None:
        registrar = self._resource
        await _run(Operation(registrar.core, partial(registrar.set_health, health, note), is_write=True))

    async def update(self, *, weight: int | None = None, tags: Iterable[str] | None = None,
                     metadata: Mapping[str, str] | None = None, zone: str | None = None,
                     version: str | None = None) -> None:
        await _run(self._updating(properties_json(weight, tags, metadata, zone, version)))

    async def drain(self, wait: float) -> None:
        seconds("wait", wait)
        try:
            await self.close()
        except HoldfastError:
            self._is_drained = True
            await _sleep(wait)
            raise
        await _sleep(wait)

    async def close(self) -> None:
        await self._close(in_block=False)


class Resolver(BaseResolver, _Closing[ServiceView]):
    async def close(self) -> None:
        await self._close(in_block=False)


class Client(BaseClient, Asynchronous):
    """A connection to a cluster, for any event loop. A callback runs on the loop of the call that set it."""

    def _callback_loop(self) -> Loop | None:
        try:
            return asyncio.get_running_loop()
        except RuntimeError:
            return None

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._core.begin_close(error)
        await self.close()

    async def close(self) -> None:
        core = self._core
        core.begin_close()
        await _await_shutdown(core)

    async def get(self, key: Data) -> Entry | None:
        core = self._core
        return await _run(Operation(core, partial(_keys.get, core, key)))

    async def list(self, prefix: Data) -> Listing:
        core = self._core
        return await _run(Operation(core, partial(_keys.list_prefix, core, prefix)))

    async def put(self, key: Data, value: Data, *, expected: int | None = None, ttl: float | None = None) -> int:
        core = self._core
        return await _run(Operation(core, partial(_keys.put, core, key, value, expected, ttl), is_write=True))

    async def delete(self, key: Data, *, prefix: bool = False, expected: int | None = None) -> int:
        core = self._core
        return await _run(Operation(core, partial(_keys.delete, core, key, prefix, expected), is_write=True))

    async def transact(self, then: Iterable[Step], *, compares: Iterable[Compare] = (),
                       otherwise: Iterable[Step] = ()) -> TransactionResult:
        core, transaction = self._core, transaction_json(compares, then, otherwise)
        return await _run(Operation(core, partial(_keys.transact, core, transaction), is_write=True))

    def watch(self, key: Data, *, prefix: bool = False,
              start_revision: int | None = None) -> Opening[Watch[Revision]]:
        return Opening(lambda _: Watch(self, _keys.KeyFeed(self._core, key_range(key, prefix), start_revision)))

    @overload
    def follow(self, prefix: Prefixes, *, validate: None = None, on_change: Callable[[Snapshot], object] | None = None,
               cache_file: Path | None = None) -> Opening[Settings]: ...

    @overload
    def follow(self, prefix: Prefixes, *, validate: Callable[[Snapshot], T],
               on_change: Callable[[ValidatedSnapshot[T]], object] | None = None,
               cache_file: Path | None = None) -> Opening[ValidatedSettings[T]]: ...

    def follow(self, prefix: Prefixes, *, validate: Callable[[Snapshot], object] | None = None,
               on_change: Callable[[Any], object] | None = None, cache_file: Path | None = None) -> Opening[Any]:
        def create(loop: Loop) -> Settings:
            if validate is None:
                return Settings(self, _keys.KeyView(self._core, prefix, on_change, cache_file, loop))
            return ValidatedSettings(self, ValidatedView(self._core, prefix, validate, on_change, cache_file, loop))

        return Opening(create)

    def lock(self, name: str, *, ttl: float = 10, wait: float | None = None, shared: bool = False,
             permits: int | None = None, also: Iterable[str] = (), delay: float = 0, once: str | None = None,
             keep: float | None = None, at_least: float = 0, at_most: float | None = None,
             reentrant: bool = False, outlast_outages: bool = False, owner: str | None = None,
             on_lost: Callable[[LockLostError], object] | None = None) -> Opening[Lock]:
        terms = lock_terms(shared, permits, also, delay, once, at_least, at_most, keep)
        return Opening(lambda loop: Lock(self, Hold(self._core, name, terms, ttl, wait, owner, on_lost, loop,
                                                    reentrant=reentrant, outlast_outages=outlast_outages)))

    def campaign(self, name: str, value: str, *, ttl: float = 10, wait: float | None = None,
                 owner: str | None = None, on_lost: Callable[[LockLostError], object] | None = None,
                 on_resign: Callable[[], object] | None = None) -> Opening[Leadership]:
        def create(loop: Loop) -> Leadership:
            terms = {"mode": "candidate", "value": value}
            hold = Candidacy(self._core, name, terms, ttl, wait, owner, on_lost, loop)
            hold.on_resign = callback("on_resign", on_resign)
            return Leadership(self, hold)

        return Opening(create)

    async def lead(self, name: str, work: Callable[[Leadership], Awaitable[T]], *, value: str = "", ttl: float = 10,
                   owner: str | None = None) -> T:
        """The work is cancelled when it must stop. A cancelled call waits for the work, and then resigns."""
        require_function("work", work, "the leadership")
        campaigns = Campaigns(self._core, name, value, ttl, owner)
        while True:
            term = campaigns.next_term()
            try:
                await _run(campaigns.pause())
                leadership = await Opening(lambda _: Leadership(self, term))
            except HoldfastError as error:
                if campaigns.survives_campaign_error(error):
                    continue
                raise
            try:
                campaigns.elected()
                result = await leadership._supervise(work)
                if not term.is_over():
                    return result
            except Exception as error:
                if not campaigns.survives_work_error(term, error):
                    raise
            finally:
                await leadership._release_quietly()

    async def run_once(self, name: str, run: str, job: Callable[[Lock], Awaitable[object]], *, ttl: float = 10,
                       wait: float | None = None, owner: str | None = None, keep: float | None = None,
                       at_most: float | None = None, outlast_outages: bool = False,
                       raise_if_lost: bool = False) -> RunOutcome:
        """A loss of the lock cancels the job, and this call then raises LockLostError."""
        require_function("job", job, "the lock")
        flag("raise_if_lost", raise_if_lost)
        hold = run_claim(self._core, name, run, ttl, wait, owner, keep, at_most, outlast_outages)
        try:
            lock = await Opening(lambda _: Lock(self, hold))
        except HoldfastError as error:
            if outcome := outcome_of_failed_claim(error):
                return outcome
            raise
        try:
            await lock._supervise(job)
        finally:
            await lock._release_quietly()
        if raise_if_lost and hold.was_lost:
            raise hold.loss()
        return "ran"

    async def leader(self, name: str) -> Leader | None:
        core = self._core
        return await _run(Operation(core, partial(_holders.leader, core, name)))

    def observe(self, name: str) -> Opening[Watch[Leader | None]]:
        return Opening(lambda _: Watch(self, _holders.LeaderFeed(self._core, name)))

    def register(self, service: str, *, id: str, address: str, port: int, ttl: float = 10, weight: int = 1,
                 tags: Iterable[str] = (), metadata: Mapping[str, str] | None = None,
                 ports: Mapping[str, int] | None = None, zone: str = "", version: str = "",
                 health: Health = "passing", strict_health: bool = False, check_ttl: float | None = None,
                 shared: bool = False, outlast_outages: bool = False,
                 on_lost: Callable[[RejectedError], object] | None = None) -> Opening[Registration]:
        instance = instance_json(id, address, port, weight, tags, metadata, ports, zone, version, strict_health,
                                 check_ttl)
        return Opening(lambda loop: Registration(
            self, Registrar(self._core, service, instance, health, ttl, shared, outlast_outages, on_lost, loop)))

    def resolver(self, service: str, *, tags: Iterable[str] = (), on_change: InstanceListener | None = None,
                 cache_file: Path | None = None, near: str = "") -> Opening[Resolver]:
        return Opening(lambda loop: Resolver(
            self, ServiceView(self._core, service, tags, on_change, cache_file, loop, near=near)))
