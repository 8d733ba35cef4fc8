"""The blocking front end. Every object can be used from any thread."""
from __future__ import annotations

import contextlib
import inspect
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, TypeVar, cast, overload

from . import _holders, _keys
from ._clock import monotonic
from ._core import Call, Core, Operation, Resource
from ._errors import HoldfastError, LockLostError, RejectedError, invalid, rejected
from ._front import (BaseClient, BaseLock, BaseRegistration, BaseResolver, BaseSettings, BaseValidatedSettings,
                     BaseWatch, Blocking, Handle, deadline_after, instance_json, properties_json, replaces)
from ._locks import Candidacy, Hold
from ._model import (Compare, Data, Entry, Health, Leader, Listing, Revision, RunOutcome, Step, TransactionResult,
                     key_range, transaction_json)
from ._nesting import decorated_lock
from ._options import Path
from ._recipes import Campaigns, outcome_of_failed_claim, run_claim
from ._services import InstanceListener, Registrar, ServiceView
from ._settings import Prefixes, Snapshot, ValidatedSnapshot
from ._subscription import Feed
from ._terms import lock_terms
from ._validation import ValidatedView
from ._values import callback, flag, require_function, seconds

T = TypeVar("T")
R = TypeVar("R", bound=Resource)
H = TypeVar("H", bound="_Closing[Any]")
L = TypeVar("L", bound="Lock")
# Python runs a signal handler only between waits if the signal was delivered to another thread.
_SIGNAL_INTERVAL = 0.05
_OTHER_INTERVAL = 1  # Only the main thread runs signal handlers, and thousands of other threads may be waiting.


def _run(operation: Operation[T], stop: threading.Event | None = None) -> T:
    """Polls `stop`, because a signal handler that sets an event can deadlock with a wait for that event."""
    done = threading.Lock()  # Unlike an Event, a plain lock stays consistent if KeyboardInterrupt is raised.
    done.acquire()
    call = Call(operation, done.release)
    try:
        call.submit()
        is_polling = stop or threading.get_ident() == threading.main_thread().ident
        while not done.acquire(timeout=_SIGNAL_INTERVAL if is_polling else _OTHER_INTERVAL):
            if stop and stop.is_set():
                raise rejected("cancelled", "the stop event is set")
            if operation.core.runtime.is_inherited:  # A signal handler has forked.
                raise operation.core.closed_error()
    except BaseException:
        call.cancel()
        raise
    return call.result()


def _open(handle: H, stop: threading.Event | None = None) -> H:
    try:
        _run(handle._opening(), stop)
        handle._adopt()
        return handle
    except BaseException:
        handle._resource.core.runtime.post(handle._resource.abandon)
        raise


def _await_shutdown(core: Core) -> None:
    deadline = monotonic() + core.options.timeout
    while core.is_closing(deadline):
        time.sleep(0.001)


def _reject_coroutine_function(name: str, function: object) -> None:
    if inspect.iscoroutinefunction(function):
        raise invalid(f"{name} is async def, but this client is blocking: create a holdfast.aio.Client")


def _require_finished(name: str, result: T) -> T:
    """A lambda can hide a coroutine function. The error is not a rejection, because the lock was granted."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result):
        raise TypeError(f"{name} returned an awaitable, which a blocking client cannot run: use holdfast.aio.Client")
    return result


class _Closing(Handle[R], Blocking):
    def __enter__(self: H) -> H:
        self._enter()
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._resource.record_error(error)
        self._close(in_block=True)

    def _close(self, in_block: bool) -> None:
        resource = self._resource
        try:
            _run(self._closing())
        except HoldfastError as error:
            self._closing_failed(error, in_block)
        except BaseException:
            resource.core.runtime.post(resource.stop)
            raise


class Lock(BaseLock, _Closing[Hold]):
    """A held lock. Leaving the `with` block releases the lock, and raises LockLostError if it was lost."""

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the lock is not safe, and returns False if the timeout passes first."""
        hold, deadline = self._resource, deadline_after(timeout)
        try:
            return not self.is_safe() or _run(Operation(hold.core, lambda _: hold.wait_lost(deadline)), hold.stop_event)
        except RejectedError:  # The client was closed, or lead() was stopped.
            return True

    def transact(self, then: Iterable[Step], *, compares: Iterable[Compare] = (),
                 otherwise: Iterable[Step] = ()) -> TransactionResult:
        """Runs a transaction only if this lock is still held. Otherwise raises LockLostError."""
        return _run(self._transaction(compares, then, otherwise))

    def downgrade(self) -> None:
        """Turns an exclusive hold into a shared hold with a new token, atomically."""
        _run(self._write(self._resource.downgrade))

    def release(self) -> None:
        """Releases the lock. Raises LockLostError if the lock was lost. Further calls do nothing."""
        self._close(in_block=False)

    def __enter__(self: L) -> L:
        self._enter()
        if not self.is_safe():
            error = self._lost_before_block()
            self.__exit__(None, error, None)
            raise error
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            super().__exit__(kind, error, traceback)
        except LockLostError:
            if replaces(error):
                raise

    def _supervise(self: L, name: str, work: Callable[[L], T]) -> T:
        try:
            return _require_finished(name, work(self))
        except BaseException as error:
            self._resource.record_error(error)
            raise

    def _release_quietly(self) -> None:
        """Only logs a failure, which must not replace the result of finished work."""
        with contextlib.suppress(LockLostError):
            self._close(in_block=True)

    def _close(self, in_block: bool) -> None:
        hold = self._resource
        if hold.is_released:
            hold.core.runtime.post(hold.stop)  # in case the first call was interrupted
            return
        try:
            hold.mark_released()
            super()._close(in_block or hold.was_lost)
        except BaseException:
            hold.core.runtime.post(hold.stop)
            raise
        _await_shutdown(hold.core)
        if hold.was_lost:
            raise hold.loss()


def current_lock() -> Lock:
    """Returns the lock of the innermost running function with the decorator `Client.locked`.

    In an `async def` function, the result is a `holdfast.aio.Lock`, as `holdfast.aio.current_lock()` declares.
    """
    return cast(Lock, decorated_lock())


class Leadership(Lock):
    """The leadership of an election. Releasing it resigns."""

    @property
    def asked_to_resign(self) -> bool:
        return cast(Candidacy, self._resource).is_asked_to_resign

    def proclaim(self, value: str) -> None:
        """Changes the value that observers receive."""
        hold = cast(Candidacy, self._resource)
        _run(self._write(partial(hold.proclaim, value)))


class Watch(BaseWatch[T], _Closing[Feed[T]]):
    """An iterator that ends when the watch or its client is closed."""

    def next(self, timeout: float | None = None) -> T:
        """Returns the next item. Raises TimeoutError after the timeout, and RejectedError if the watch has ended."""
        deadline = deadline_after(timeout)
        while True:
            with contextlib.suppress(IndexError):  # Another thread has taken the item.
                if self._has_item():
                    return self._resource.items.popleft()
            if not _run(self._waiting(deadline)):
                raise TimeoutError(f"no change within {timeout} s")

    def __iter__(self) -> Watch[T]:
        return self

    def __next__(self) -> T:
        try:
            return self.next()
        except RejectedError as error:
            if self._ends_iteration(error):
                raise StopIteration from None
            raise

    def close(self) -> None:
        self._close(in_block=False)


class Settings(BaseSettings, _Closing[_keys.KeyView]):
    """A live copy of the keys under a prefix. Reads come from memory, also during an outage."""

    def close(self) -> None:
        self._close(in_block=False)


class ValidatedSettings(BaseValidatedSettings[T], Settings):
    """Settings that keep their last valid state if the validation function rejects an update."""


class Registration(BaseRegistration, _Closing[Registrar]):
    """Keeps an instance registered until the registration or its client is closed."""

    def set_health(self, health: Health, note: str = "") -> None:
        """Reports the instance's health. After UnknownOutcomeError, the client keeps sending the report."""
        registrar = self._resource
        _run(Operation(registrar.core, partial(registrar.set_health, health, note), is_write=True))

    def update(self, *, weight: int | None = None, tags: Iterable[str] | None = None,
               metadata: Mapping[str, str] | None = None, zone: str | None = None,
               version: str | None = None) -> None:
        """Replaces the given properties, and keeps the others. A rejected update changes nothing.

        After UnknownOutcomeError, the client keeps sending the new properties.
        """
        _run(self._updating(properties_json(weight, tags, metadata, zone, version)))

    def drain(self, wait: float) -> None:
        """Deregisters the instance, and sleeps for `wait` seconds while callers notice. Keep serving meanwhile.

        A failure to deregister is raised after the wait.
        """
        seconds("wait", wait)
        try:
            self.close()
        except HoldfastError:
            self._is_drained = True
            time.sleep(wait)
            raise
        time.sleep(wait)

    def close(self) -> None:
        """Deregisters the instance."""
        self._close(in_block=False)


class Resolver(BaseResolver, _Closing[ServiceView]):
    """Balances requests over the instances of a service."""

    def close(self) -> None:
        self._close(in_block=False)


class Client(BaseClient, Blocking):
    """A connection to a cluster. Callbacks run on separate threads, and may use the client."""

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._core.begin_close(error)
        self.close()

    def close(self) -> None:
        """Ends all waits, watches and registrations, and frees the client's threads and descriptors.

        The work under a held lock is signalled as after a loss, but the lock stays held until its block exits.
        The client then finishes closing.
        """
        core = self._core
        core.begin_close()
        _await_shutdown(core)

    def get(self, key: Data) -> Entry | None:
        core = self._core
        return _run(Operation(core, partial(_keys.get, core, key)))

    def list(self, prefix: Data) -> Listing:
        """Returns all keys with the prefix, as of one revision."""
        core = self._core
        return _run(Operation(core, partial(_keys.list_prefix, core, prefix)))

    def put(self, key: Data, value: Data, *, expected: int | None = None, ttl: float | None = None) -> int:
        """Returns the new revision. `expected` is the `mod_revision` that the key must have, or 0 for a new key.

        ttl: The key is deleted after this time, even if the client has closed. A later put replaces the TTL.
        """
        core = self._core
        return _run(Operation(core, partial(_keys.put, core, key, value, expected, ttl), is_write=True))

    def delete(self, key: Data, *, prefix: bool = False, expected: int | None = None) -> int:
        """Returns the number of deleted keys."""
        core = self._core
        return _run(Operation(core, partial(_keys.delete, core, key, prefix, expected), is_write=True))

    def transact(self, then: Iterable[Step], *, compares: Iterable[Compare] = (),
                 otherwise: Iterable[Step] = ()) -> TransactionResult:
        """Atomically runs `then` if all comparisons are true, and `otherwise` if not."""
        core, transaction = self._core, transaction_json(compares, then, otherwise)
        return _run(Operation(core, partial(_keys.transact, core, transaction), is_write=True))

    def watch(self, key: Data, *, prefix: bool = False, start_revision: int | None = None) -> Watch[Revision]:
        """Delivers each revision once. A gap raises RejectedError with "compacted" or "history_changed"."""
        return _open(Watch(self, _keys.KeyFeed(self._core, key_range(key, prefix), start_revision)))

    @overload
    def follow(self, prefix: Prefixes, *, validate: None = None, on_change: Callable[[Snapshot], object] | None = None,
               cache_file: Path | None = None) -> Settings: ...

    @overload
    def follow(self, prefix: Prefixes, *, validate: Callable[[Snapshot], T],
               on_change: Callable[[ValidatedSnapshot[T]], object] | None = None,
               cache_file: Path | None = None) -> ValidatedSettings[T]: ...

    def follow(self, prefix: Prefixes, *, validate: Callable[[Snapshot], object] | None = None,
               on_change: Callable[[Any], object] | None = None, cache_file: Path | None = None) -> Settings:
        """Reads the keys and keeps the copy current. A slow `on_change` skips to the newest snapshot.

        prefix: A prefix, or a list of up to 32 layers, of which a later one overrides an earlier one. With a list, the
            getters take the name that follows the prefix.
        validate: Converts a snapshot to the application's type, on a separate thread. An exception rejects the
            update, and the last valid settings stay. The snapshot's getters raise ValueError for a malformed value.
        cache_file: Stores the last valid settings, for a start during an outage or after a bad edit.
        """
        if validate is None:
            return _open(Settings(self, _keys.KeyView(self._core, prefix, on_change, cache_file, None)))
        return _open(ValidatedSettings(self, ValidatedView(self._core, prefix, validate, on_change, cache_file, None)))

    def lock(self, name: str, *, ttl: float = 10, wait: float | None = None, shared: bool = False,
             permits: int | None = None, also: Iterable[str] = (), delay: float = 0, once: str | None = None,
             keep: float | None = None, at_least: float = 0, at_most: float | None = None,
             reentrant: bool = False, outlast_outages: bool = False, owner: str | None = None,
             on_lost: Callable[[LockLostError], object] | None = None) -> Lock:
        """Acquires a lock. docs/guides/locks.md describes the modes.

        ttl: How long the lock stays held after this process dies.
        wait: The longest wait, after which LockBusyError is raised. 0 only tries, and None has no limit.
            A request fails after `timeout` if no member responds, but a wait that has begun outlasts outages.
            During an outage, a positive wait ends at most 0.5 s late.
        shared, permits: Acquire the lock as a reader, or as a semaphore with this number of permits.
        also: Further locks that are acquired atomically.
        delay: How long the lock stays unavailable after a loss.
        once: The name of a run, which is granted at most once.
        keep: How long the cluster remembers the run, from 1 s to the default of 30 days.
        at_least: How long the lock stays taken after the grant, even if it is released.
        at_most: The lock is lost after this time, and is free after its release or its lease.
        reentrant: If this thread or task holds the lock, share that hold and its token. The last release frees it.
        outlast_outages: Keep trying for `wait` instead of `timeout` if no member responds.
        on_lost: Called when the work must stop.
        """
        terms = lock_terms(shared, permits, also, delay, once, at_least, at_most, keep)
        return _open(Lock(self, Hold(self._core, name, terms, ttl, wait, owner, on_lost, None,
                                     reentrant=reentrant, outlast_outages=outlast_outages)))

    def campaign(self, name: str, value: str, *, ttl: float = 10, wait: float | None = None,
                 owner: str | None = None, on_lost: Callable[[LockLostError], object] | None = None,
                 on_resign: Callable[[], object] | None = None) -> Leadership:
        """Waits until this candidate is elected, through any outage. `on_resign` reports a request to resign."""
        hold = Candidacy(self._core, name, {"mode": "candidate", "value": value}, ttl, wait, owner, on_lost, None)
        hold.on_resign = callback("on_resign", on_resign)
        return _open(Leadership(self, hold))

    def lead(self, name: str, work: Callable[[Leadership], T], *, value: str = "", ttl: float = 10,
             owner: str | None = None, stop: threading.Event | None = None) -> T | None:
        """Runs `work` on this thread whenever this candidate is elected.

        The work must return when `is_safe()` is false or `wait_lost()` returns True. That happens after a loss, a
        request to resign, `stop` and `close()`. The leadership is released only after the work has returned.

        The client campaigns again after a loss, a resignation, a temporary error of the SDK, and the loss of another
        lock that the work holds. Work that ends for another reason ends this call with its result or exception.

        stop: Makes this call return None. Another thread or a signal handler may set the event. With asyncio,
            cancel the task instead.
        """
        require_function("work", work, "the leadership")
        _reject_coroutine_function("work", work)
        campaigns = Campaigns(self._core, name, value, ttl, owner, stop)
        while not campaigns.is_stopped:
            term = campaigns.next_term()
            try:
                _run(campaigns.pause(), stop)
                leadership = _open(Leadership(self, term), stop)
            except HoldfastError as error:
                if campaigns.survives_campaign_error(error):
                    continue
                raise
            try:
                campaigns.elected()
                if leadership.is_safe():
                    result = leadership._supervise("work", work)
                    if not term.is_over():
                        return result
            except Exception as error:
                if not campaigns.survives_work_error(term, error):
                    raise
            finally:
                leadership._release_quietly()
        return None

    def run_once(self, name: str, run: str, job: Callable[[Lock], object], *, ttl: float = 10,
                 wait: float | None = None, owner: str | None = None, keep: float | None = None,
                 at_most: float | None = None, outlast_outages: bool = False,
                 raise_if_lost: bool = False) -> RunOutcome:
        """Runs `job` under the lock `name`, unless a client has already claimed `run`. A failed job is not repeated.

        Returns "ran", "claimed_elsewhere", or "unknown" if a lost response may have claimed the run for this
        client. The job has then not run here, and may never run.

        wait: The longest wait for an earlier run that still holds the lock, after which LockBusyError is raised.
        keep: How long the cluster remembers the run, from 1 s to the default of 30 days.
        at_most, outlast_outages: The same as in `lock()`.
        raise_if_lost: Raise LockLostError instead of returning "ran" if the lock was lost during the job.
        """
        require_function("job", job, "the lock")
        _reject_coroutine_function("job", job)
        flag("raise_if_lost", raise_if_lost)
        hold = run_claim(self._core, name, run, ttl, wait, owner, keep, at_most, outlast_outages)
        try:
            lock = _open(Lock(self, hold))
        except HoldfastError as error:
            if outcome := outcome_of_failed_claim(error):
                return outcome
            raise
        try:
            lock._supervise("job", job)
        finally:
            lock._release_quietly()
        if raise_if_lost and hold.was_lost:
            raise hold.loss()
        return "ran"

    def leader(self, name: str) -> Leader | None:
        core = self._core
        return _run(Operation(core, partial(_holders.leader, core, name)))

    def observe(self, name: str) -> Watch[Leader | None]:
        """Delivers the current leader, and then each change. A short leadership may be skipped."""
        return _open(Watch(self, _holders.LeaderFeed(self._core, name)))

    def register(self, service: str, *, id: str, address: str, port: int, ttl: float = 10, weight: int = 1,
                 tags: Iterable[str] = (), metadata: Mapping[str, str] | None = None,
                 ports: Mapping[str, int] | None = None, zone: str = "", version: str = "",
                 health: Health = "passing", strict_health: bool = False, check_ttl: float | None = None,
                 shared: bool = False, outlast_outages: bool = False,
                 on_lost: Callable[[RejectedError], object] | None = None) -> Registration:
        """Registers an instance, and registers it again after its lease has expired.

        check_ttl: The instance becomes critical unless `set_health()` is called within this interval.
        shared: Several workers register this instance, which stays listed until the last worker leaves.
        outlast_outages: If the cluster is unavailable for the client's timeout, return anyway and register the
            instance in the background. A rejection within the timeout is raised, and a later one goes to `on_lost`.
            If an earlier start has already waited for the same outage, the call returns immediately.
        on_lost: Called if the instance cannot be registered again. "instance_not_found" means that an operator
            has deregistered the instance, which is final. "not_holder" means that another process uses the ID.
        """
        instance = instance_json(id, address, port, weight, tags, metadata, ports, zone, version, strict_health,
                                 check_ttl)
        return _open(Registration(
            self, Registrar(self._core, service, instance, health, ttl, shared, outlast_outages, on_lost, None)))

    def resolver(self, service: str, *, tags: Iterable[str] = (), on_change: InstanceListener | None = None,
                 cache_file: Path | None = None, near: str = "") -> Resolver:
        """Follows the routable instances that have all the tags. Keep the resolver for later requests.

        on_change: Receives the first list of instances, and then each different list.
        cache_file: Stores the list, for a start during an outage.
        near: The caller's zone. `pick()` prefers this zone, and then the zones with the longest common prefix.
        """
        return _open(Resolver(self, ServiceView(self._core, service, tags, on_change, cache_file, near=near)))
