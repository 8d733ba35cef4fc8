"""Keeps an instance registered, and follows the routable instances of a service."""
from __future__ import annotations

import asyncio
import contextlib
import dataclasses
from collections.abc import Callable, Iterable

from ._cache import CacheFile
from ._clock import now
from ._core import Core, Resource
from ._errors import (HoldfastError, RejectedError, UnknownOutcomeError, code_of, invalid, is_transient, rejected,
                      unavailable)
from ._lease_state import Lease
from ._members import FIRST_EVENT_TIMEOUT
from ._model import Health, Instance, Json, instance_from
from ._options import Path
from ._reasons import reason_field
from ._rotation import Rotation
from ._runtime import AtClose, Loop, Notifier
from ._subscription import View
from ._transport import Write
from ._values import callback, flag, names, seconds
from ._waiting import BackgroundBackoff, Backoff, Signal

_RETRY_PAUSE = 0.2
_ABSENT_CODES = {"service_not_found", "instance_not_found", "not_holder", "lease_not_found"}
_MAX_DEPARTED = 10_000
_MAX_READ_WAIT = 0.5  # for the reads of other resolvers
InstanceListener = Callable[[tuple[Instance, ...]], object]


def _health(health: Health, note: str) -> Json:
    if health not in ("passing", "warning", "critical"):
        raise invalid(f'health must be "passing", "warning" or "critical", not {health!r}')
    return {"health": health, "note": note}


@dataclasses.dataclass
class _Update:
    """New properties that the cluster has neither accepted nor rejected."""

    instance: Json
    rejection: RejectedError | None = None
    callers: int = 0


class Registrar(Resource):
    """One task sends and numbers all registrations and marks, so that an older request cannot overwrite a newer one."""

    def __init__(self, core: Core, service: str, instance: Json, health: Health, ttl: float, shared: bool,
                 outlast_outages: bool, on_lost: Callable[[RejectedError], object] | None, loop: Loop | None) -> None:
        super().__init__(core)
        self.is_registered = False
        self.lease: Lease | None = None
        self._names: Json = {"service": service, "id": instance["id"]}
        self._label = f"instance {instance['id']!r} of {service!r}"
        self._instance = instance
        self._update: _Update | None = None
        self._is_shared = flag("shared", shared)
        self._outlasts_outages = flag("outlast_outages", outlast_outages)
        self._ttl = seconds("ttl", ttl, minimum=0.1)
        on_lost = callback("on_lost", on_lost)
        self._on_lost = on_lost and Notifier(core.runtime, on_lost, loop, backlog=16)
        self._wanted = self._stored = _health(health, "")  # compared by identity, because each mark counts
        self._refusal: tuple[Json, RejectedError] | None = None
        self._revision = 0
        self._sequence = 0  # of the last request that has succeeded
        self._checked = 0.0  # Only a renewal that was sent later shows that the instance is missing or outdated.
        self._may_be_registered = False
        self._is_unsettled = False  # The last registration has neither succeeded nor been rejected.
        self.end: RejectedError | None = None  # why the registration has ended
        self._reported_code = ""
        self._backoff = BackgroundBackoff(core.transport.outage.pauses)
        self._changed = Signal()
        self._task: asyncio.Task[None] | None = None
        self._removal: asyncio.Task[None] | None = None

    async def _open(self, deadline: float) -> None:
        outage = self.core.transport.outage
        try:
            if self._outlasts_outages and outage.was_awaited:
                raise unavailable(outage.describe())
            with self.core.streams.starting():
                await self._register(deadline)
        except HoldfastError as error:
            if not (self._outlasts_outages and is_transient(error)):
                raise
            outage.was_awaited = True
            self.core.runtime.warn(f"{self._label} will be registered in the background: {error}")
        self.core.resources.add(self)
        self._task = self.core.runtime.spawn(self._maintain())

    async def _register(self, deadline: float, backoff: Backoff | None = None) -> None:
        was_unsettled, self._is_unsettled = self._is_unsettled, True
        if self.lease is None or self.lease.has_ended:
            self.lease = await self.core.leases.grant(self._ttl, deadline, backoff=backoff)
            self.lease.on_change = self._changed.notify
        health, update = self._wanted, self._update
        instance = update.instance if update else self._instance
        request = {"service": self._names["service"], "instance": {**instance, **health, "lease": self.lease.id}}
        if self._is_shared:
            request["shared"] = True
        if self._revision:
            request["registeredAt"] = self._revision
        self._may_be_registered = True
        try:
            result = await self._send("registry/register", request, deadline, backoff)
        except RejectedError as error:
            if not update or not self._rejects_update(error):
                raise
            update.rejection, self._update, self._is_unsettled = error, None, was_unsettled
            if not update.callers:
                self.core.runtime.warn(f"the update of {self._label} was rejected: {error}")
            return
        if update and update.instance is instance:
            self._update = None
        self._revision, self._stored, self._instance = int(result["revision"]), health, instance
        self.is_registered, self._is_unsettled, self._reported_code = True, False, ""

    def _rejects_update(self, error: RejectedError) -> bool:
        """False if the registration will be repeated with the same properties, or has ended."""
        return not (is_transient(error) or error.code in ("lease_not_found", "instance_not_found"))

    async def _send(self, method: str, request: Json, deadline: float | None = None,
                    backoff: Backoff | None = None) -> Json:
        assert self.lease
        sequence = self.lease.next_sequence()
        result = await self.core.transport.call(method, request | {"sequence": sequence}, deadline, Write(), backoff=backoff)
        self._sequence, self._checked = sequence, now()
        return result

    async def _register_again(self, is_lost: bool) -> None:
        if self.is_registered and is_lost:
            self.is_registered = False
            has_ended = self.lease and self.lease.has_ended
            reason = "its lease has ended" if has_ended else "the instance was removed or replaced"
            self.core.runtime.warn(f"lost the registration of {self._label}: {reason}")
        await self._register(self.core.transport.deadline(), self._backoff)
        self._backoff = BackgroundBackoff(self.core.transport.outage.pauses)

    def _is_missing(self) -> bool:
        lease = self.lease
        return not lease or lease.has_ended or (lease.instances == 0 and lease.renewed > self._checked)

    def _is_outdated(self) -> bool:
        """True after a restore."""
        lease = self.lease
        return lease is not None and lease.renewed > self._checked and (lease.stored_sequence or 0) < self._sequence

    def _must_register(self) -> bool:
        return self._is_unsettled or self._update is not None or self._is_missing() or self._is_outdated()

    async def _maintain(self) -> None:
        while not self.end:
            await self._changed.until(
                lambda: self._must_register() or (self.is_registered and self._wanted is not self._stored))
            try:
                if self._must_register():
                    await self._register_again(is_lost=self._is_missing())
                else:
                    await self._mark()
            except HoldfastError as error:
                self._handle(error)
                await (self._backoff.pause() if self._must_register() else asyncio.sleep(_RETRY_PAUSE))
            self._changed.notify()

    async def _mark(self) -> None:
        assert self.lease
        health = self._wanted
        try:
            await self._send("registry/mark", {**self._names, **health, "lease": self.lease.id})
            self._stored = health
        except RejectedError as error:
            if error.code in _ABSENT_CODES:
                return await self._register_again(is_lost=True)
            if is_transient(error):
                raise
            self._refusal = (health, error)
            self._wanted = self._stored if self._wanted is health else self._wanted

    def _handle(self, error: HoldfastError) -> None:
        if not isinstance(error, RejectedError) or is_transient(error):
            return
        self._is_unsettled = False
        if error.code == "lease_not_found" and self.lease:
            return self.core.leases.end(self.lease)
        if error.code == "not_holder":  # Another process has the ID. Try again after the next renewal.
            self._checked = now()
        elif error.code == "instance_not_found":  # An operator has deregistered the instance.
            self.end, self._may_be_registered = error, False
            self.stop()
        if error.code != self._reported_code:
            self._reported_code = error.code
            self.core.runtime.warn(f"{self._label} is not registered: {error}")
            if self._on_lost:
                self._on_lost.post(error)

    async def set_health(self, health: Health, note: str, deadline: float) -> None:
        if self.end:
            raise self.end
        self._wanted = wanted = _health(health, note)
        self._changed.notify()
        await self._changed.until(lambda: self._stored is self._wanted or self._stored is wanted or self.end, deadline)
        if self._refusal and self._refusal[0] is wanted:
            raise self._refusal[1]
        if self._stored is not self._wanted and self._stored is not wanted:
            raise self._unconfirmed("the health")

    async def update(self, changes: Json, deadline: float) -> None:
        """Updates are sent one at a time, so that a rejection affects only one. During an outage, they are merged."""
        await self._changed.until(lambda: not self._update or self.end, deadline)
        if self.end:
            raise self.end
        self._update = update = self._update or _Update(self._instance)
        update.instance = {**update.instance, **changes}
        update.callers += 1
        self._changed.notify()
        try:
            await self._changed.until(lambda: self._update is not update or self.end, deadline)
        finally:
            update.callers -= 1
        if update.rejection:
            raise update.rejection
        if self._update is update:
            raise self._unconfirmed("the update")

    def _unconfirmed(self, change: str) -> HoldfastError:
        if self.end and self.end.code != "closed":
            return self.end
        return UnknownOutcomeError(f"the cluster has not confirmed {change} yet")

    def on_dropped(self) -> None:
        """The instance stays registered until the client is closed."""

    def on_client_closed(self) -> None:
        self.failure = self.failure or self.core.failure
        self.stop()

    def stop(self, deadline: float | None = None) -> None:
        self.end = self.end or rejected("closed", "the registration is closed")
        self.is_registered = False
        self.core.resources.discard(self)
        self._changed.notify()
        if self._task:
            self._task.cancel()
        if self.lease and not self._removal:
            self._removal = self.core.runtime.spawn(self._deregister(self.lease, deadline), AtClose.FINISH)

    async def close(self, deadline: float) -> None:
        self.stop(deadline)
        if self._removal:
            await asyncio.shield(self._removal)

    async def _deregister(self, lease: Lease, deadline: float | None) -> None:
        """An instance that disappears only with its lease counts as lost, and may keep receiving traffic."""
        request = {**self._names, "lease": lease.id, "sequence": lease.next_sequence(), **reason_field(self.failure)}
        must_repeat = False
        try:
            if self._may_be_registered:
                await self.core.transport.call("registry/deregister", request, deadline, Write())
        except HoldfastError as error:
            if must_repeat := code_of(error) not in _ABSENT_CODES:
                raise
        finally:
            self.core.leases.revoke(lease, (lambda send: send("registry/deregister", request)) if must_repeat else None)


def _skipping_repeats(listener: InstanceListener) -> Callable[[Rotation], None]:
    """Compares at delivery, because the changes that arrive during a call can cancel each other out."""
    last: tuple[Instance, ...] | None = None

    def deliver(rotation: Rotation) -> None:
        nonlocal last
        if rotation.instances != last:
            last = rotation.instances
            listener(last)

    return deliver


class ServiceView(View[Rotation]):
    _reports_first_state = True

    def __init__(self, core: Core, service: str, tags: Iterable[str], on_change: InstanceListener | None = None,
                 cache_file: Path | None = None, loop: Loop | None = None, linearizable: bool = True,
                 near: str = "") -> None:
        if not isinstance(near, str):
            raise invalid(f'near must be the name of a zone, such as "eu-1a", not {near!r}')
        self._near = near
        self._tags = set(names("tags", tags))
        cache = None if cache_file is None else CacheFile(cache_file, {"service": service, "tags": sorted(self._tags)})
        listener = None if on_change is None else _skipping_repeats(callback("on_change", on_change))
        super().__init__(core, f"the resolver of {service!r}", listener, cache, loop)
        self.service = service
        self.state = Rotation(())
        self._linearizable = linearizable
        self._must_read = linearizable
        self._has_read_failed = False
        self._is_current = False
        self._has_logged_last_known = False
        self._cluster_id = 0
        self._listed: dict[str, Instance] = {}
        self._departed: dict[str, Instance] = {}  # may be used again if all leases expire
        self._batch: dict[str, Json] = {}
        self._is_first_batch = True

    def is_stale(self) -> bool:
        stream = self.stream  # None while the watch moves to another stream
        return not self._is_current or bool(stream and not stream.has_leader) or self.error is not None

    def _encode(self, state: Rotation) -> Json:
        return {"instances": [dataclasses.asdict(one) for one in state.instances]}

    def _decode(self, data: Json) -> Rotation:
        return Rotation((Instance(**one | {"tags": tuple(one["tags"])}) for one in data["instances"]), near=self._near)

    def _prefers_cache(self) -> bool:
        return bool(self._listed)  # An empty file must not hide the instances of a member without a leader.

    async def _open(self, deadline: float) -> None:
        if self._cache:  # The first list may report the cached instances as lost.
            with contextlib.suppress(Exception):  # An unusable file is reported only if the start depends on it.
                data, _ = await self.core.runtime.in_thread(self._cache.load)
                self._listed = {one.id: one for one in self._decode(data).instances}
                self._origin = {name: data[name] for name in ("clusterId", "revision")}  # Older files lack both.
        skips_wait = self.core.transport.outage.was_awaited
        await super()._open(deadline)
        if skips_wait and self._is_from_cache and self._origin.get("clusterId", "0") != "0":
            self.core.runtime.spawn(self._improve_on_cache())

    async def _improve_on_cache(self) -> None:
        """Replaces the cached instances with a newer list of any member, unless a linearizable list arrives first."""
        fallback = self._start_fallback()
        try:
            await self.changed.until(lambda: not self._is_from_cache or self.error or fallback.is_open or fallback.error)
        finally:
            fallback.stop()
        if self._is_from_cache and not self.error and fallback.is_open and fallback._supersedes(self._origin):
            self.publish(Rotation(fallback.state.instances, self.state, self._near))

    def _start_fallback(self) -> ServiceView:
        fallback = ServiceView(self.core, self.service, self._tags, linearizable=False, near=self._near)
        fallback.changed = self.changed
        fallback.start()
        return fallback

    async def _await_open(self, deadline: float) -> None:
        halfway = (now() + deadline) / 2
        # The fallback is requested early, because hung members can take up the second half of the time. It
        # shares the stream of the linearizable watch, so both reach the same members without another connection.
        await self.changed.until(lambda: self.is_open or self.error or self._has_read_failed, halfway)
        if not self.is_open and not self.error:
            await self._fall_back(halfway, deadline)
        await super()._await_open(deadline)

    async def _fall_back(self, halfway: float, deadline: float) -> None:
        """Starts with the cache file or the list of any member, unless a linearizable list arrives by `halfway`."""
        fallback = self._start_fallback()
        try:
            await self.changed.until(lambda: self.is_open or self.error or fallback.is_open, deadline)
        finally:
            fallback.stop()
        if not self.is_open:
            self._check_denial(fallback.error)
        if fallback.is_open and not await self.changed.until(lambda: self.is_open or self.error, halfway):
            if self._prefers_cache() and fallback._supersedes(self._origin):
                self.core.transport.outage.was_awaited = True
            elif self._prefers_cache():
                with contextlib.suppress(HoldfastError):
                    await self._fall_back_to_cache(unavailable("no member with a leader has responded"))
            if not self.is_open and not self.error:
                self._listed = fallback._listed
                self.publish(fallback.state)

    def _supersedes(self, cached: Json) -> bool:
        """True if this list is not empty, and is a newer list of the cache file's cluster."""
        is_same_cluster = self._origin["clusterId"] == cached.get("clusterId")
        return bool(self.state.instances and is_same_cluster and self._origin["revision"] > cached["revision"])

    async def prepare(self) -> None:
        if not self._must_read:
            return
        self._must_read = False
        with self.core.streams.starting():
            page = await self._read()
        # Only the watch reports the lost instances, and shows a list with several pages at one revision.
        if page.get("instances") and not page.get("next"):
            self._batch = {one["id"]: {"instance": one, "removed": False} for one in page["instances"]}
            self._apply([], int(page["revision"]))
            self.is_deferred = True
        elif not page:
            self._has_read_failed = True
            self.is_deferred = not self.is_open  # The fallback opens the stream for both watches.
            self.changed.notify()

    async def _read(self) -> Json:
        """Makes one attempt, which leaves a hung member as soon as a stream would. The watch retries and reports errors."""
        transport, request = self.core.transport, {"service": self.service, "routable": True, "page": {}}
        if not await self.core.resolver_reads.acquire(now() + _MAX_READ_WAIT):
            return {}
        try:
            deadline = now() + FIRST_EVENT_TIMEOUT + 3 * transport.members.link_delay
            return await transport.attempt("registry/resolve", request, deadline)
        except HoldfastError:
            return {}
        finally:
            self.core.resolver_reads.release()

    def publish(self, state: Rotation) -> None:
        if self._linearizable and state.is_last_known != self._has_logged_last_known:
            self._has_logged_last_known = state.is_last_known
            self.core.runtime.warn(
                f"{self._label} is using the last known instances ({len(state.instances)}): all leases have expired"
                if state.is_last_known else f"{self._label} stopped using the last known instances")
        super().publish(state)

    def request(self) -> Json:
        self._batch, self._is_first_batch = {}, True
        return {"service": {"service": self.service, "routable": True, "clusterId": self._cluster_id,
                            "linearizable": self._linearizable}}

    def on_event(self, name: str, event: Json, size: int) -> None:
        super().on_event(name, event, size)
        if name == "watching" and self.stream:
            self._cluster_id = self._cluster_id or self.stream.cluster_id
        elif name == "service":
            self._batch.update((change["instance"]["id"], change) for change in event["changes"])
            if event["complete"]:
                self._apply(event["lost"], int(event["revision"]))

    def _apply(self, lost: list[str], revision: int) -> None:
        if self._is_from_cache:
            self._listed = {one.id: one for one in self.state.instances}
        if self._is_first_batch:
            self._departed.update(self._listed)
            self._listed = {}
        for instance_id, change in self._batch.items():
            last = self._listed.pop(instance_id, None) or self._departed.get(instance_id)
            self._departed.pop(instance_id, None)
            if not change["removed"]:
                self._listed[instance_id] = instance_from(change["instance"])
            elif last and not change["unroutable"]:
                self._departed[instance_id] = last
        leases = {key: change["instance"].get("lease") for key, change in self._batch.items() if not change["removed"]}
        self._batch, self._is_first_batch = {}, False
        while len(self._departed) > _MAX_DEPARTED:
            del self._departed[next(iter(self._departed))]
        last_known = (one for one in map(self._departed.get, lost) if one and not one.strict_health)
        instances = (one for one in self._listed.values() or last_known if self._tags.issubset(one.tags))
        if self._linearizable and not self._is_current:
            self._confirmed = now()
        self.state = Rotation(instances, self.state, self._near, is_last_known=not self._listed, leases=leases)
        self._origin = {"clusterId": str(self._cluster_id), "revision": revision}  # The ID is 0 until the watch opens.
        self._is_current = True  # set before the listener runs
        self.publish_confirmed(self.state)

    def on_forked(self, successor: Core) -> None:
        self._is_current = False
        # Each child starts at its own position.
        self.state = Rotation(self.state.instances, self.state, self._near, self.state.is_last_known)
        self.state.forget_open_calls()
        super().on_forked(successor)

    def recover(self, error: HoldfastError) -> bool:
        self._is_current = False
        if code_of(error) == "history_changed":  # Another cluster serves these addresses, as after a restore.
            self._cluster_id = 0
            return True
        return super().recover(error)
