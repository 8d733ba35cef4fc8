"""Keeps an instance registered, and follows the routable instances of a service."""
from __future__ import annotations

import asyncio
import bisect
import itertools
import random
from collections.abc import Callable, Iterable

from ._clock import now
from ._core import Core, Resource
from ._errors import (HoldfastError, RejectedError, UnknownOutcomeError, code_of, invalid, is_transient, rejected)
from ._leases import Lease
from ._model import Health, Instance, Json, instance_from
from ._runtime import AtClose, Loop, Notifier
from ._subscription import View
from ._transport import Write
from ._values import callback, names, seconds
from ._waiting import Signal

_RETRY_PAUSE = 0.2
_ABSENT_CODES = {"service_not_found", "instance_not_found", "not_holder", "lease_not_found"}
_MAX_DEPARTED = 10_000


def _health(health: Health, note: str) -> Json:
    if health not in ("passing", "warning", "critical"):
        raise invalid(f'health must be "passing", "warning" or "critical", not {health!r}')
    return {"health": health, "note": note}


class Registrar(Resource):
    """One task sends all registrations and marks, so that an older request cannot overwrite a newer one."""

    def __init__(self, core: Core, service: str, instance: Json, health: Health, ttl: float,
                 on_lost: Callable[[RejectedError], object] | None, loop: Loop | None) -> None:
        super().__init__(core)
        self.is_registered = False
        self.lease: Lease | None = None
        self._names: Json = {"service": service, "id": instance["id"]}
        self._instance = instance
        self._ttl = seconds("ttl", ttl, minimum=0.1)
        on_lost = callback("on_lost", on_lost)
        self._on_lost = on_lost and Notifier(core.runtime, on_lost, loop, backlog=16)
        self._wanted = self._stored = _health(health, "")  # compared by identity, because each mark counts
        self._refusal: tuple[Json, RejectedError] | None = None
        self._revision = 0
        self._checked = 0.0  # Only a renewal that was sent later shows that the instance is missing.
        self._may_be_registered = False
        self.end: RejectedError | None = None  # why the registration has ended
        self._reported_code = ""
        self._changed = Signal()
        self._task: asyncio.Task[None] | None = None
        self._removal: asyncio.Task[None] | None = None

    async def _open(self) -> None:
        await self._register()
        self.core.resources.add(self)
        self._task = self.core.runtime.spawn(self._maintain())

    async def _register(self) -> None:
        if self.lease is None or self.lease.has_ended:
            self.lease = await self.core.leases.grant(self._ttl)
            self.lease.on_change = self._changed.notify
        health = self._wanted
        request = {"service": self._names["service"], "instance": {**self._instance, **health, "lease": self.lease.id}}
        if self._revision:
            request["registeredAt"] = self._revision
        self._may_be_registered = True
        result = await self.core.transport.call("registry/register", request, write=Write())
        self._revision, self._stored, self._checked = int(result["revision"]), health, now()
        self.is_registered, self._reported_code = True, ""

    def _is_missing(self) -> bool:
        lease = self.lease
        return not lease or lease.has_ended or (lease.instances == 0 and lease.renewed > self._checked)

    async def _maintain(self) -> None:
        while not self.end:
            await self._changed.until(
                lambda: self._is_missing() or (self.is_registered and self._wanted is not self._stored))
            try:
                if self._is_missing():
                    self.is_registered = False
                    await self._register()
                else:
                    await self._mark()
            except HoldfastError as error:
                self._handle(error)
                await asyncio.sleep(_RETRY_PAUSE)
            self._changed.notify()

    async def _mark(self) -> None:
        assert self.lease
        health = self._wanted
        try:
            await self.core.transport.call("registry/mark", {**self._names, **health, "lease": self.lease.id},
                                           write=Write())
            self._stored = health
        except RejectedError as error:
            if error.code in _ABSENT_CODES:
                self.is_registered = False
                return await self._register()
            if is_transient(error):
                raise
            self._refusal = (health, error)
            self._wanted = self._stored if self._wanted is health else self._wanted

    def _handle(self, error: HoldfastError) -> None:
        if not isinstance(error, RejectedError) or is_transient(error):
            return
        if error.code == "lease_not_found" and self.lease:
            return self.core.leases.end(self.lease)
        if error.code == "not_enabled":
            self._revision = 0
            return
        if error.code == "not_holder":  # Another process has the ID. Try again after the next renewal.
            self._checked = now()
        elif error.code == "instance_not_found":  # An operator has deregistered the instance.
            self.end, self._may_be_registered = error, False
            self.stop()
        if error.code != self._reported_code:
            self._reported_code = error.code
            service, instance_id = self._names["service"], self._names["id"]
            self.core.runtime.warn(f"instance {instance_id!r} of {service!r} is not registered: {error}")
            if self._on_lost:
                self._on_lost.post(error)

    async def set_health(self, health: Health, note: str) -> None:
        if self.end:
            raise self.end
        self._wanted = wanted = _health(health, note)
        self._changed.notify()
        await self._changed.until(lambda: self._stored is self._wanted or self._stored is wanted or self.end,
                                  self.core.transport.deadline())
        if self._refusal and self._refusal[0] is wanted:
            raise self._refusal[1]
        if self._stored is not self._wanted and self._stored is not wanted:
            if self.end and self.end.code != "closed":
                raise self.end
            raise UnknownOutcomeError("the cluster has not confirmed the health yet")

    def on_dropped(self) -> None:
        """The instance stays registered until the client is closed."""

    def stop(self) -> None:
        self.end = self.end or rejected("closed", "the registration is closed")
        self.is_registered = False
        self.core.resources.discard(self)
        self._changed.notify()
        if self._task:
            self._task.cancel()
        if self.lease and not self._removal:
            self._removal = self.core.runtime.spawn(self._deregister(self.lease), AtClose.FINISH)

    async def close(self) -> None:
        self.stop()
        if self._removal:
            await asyncio.shield(self._removal)

    async def _deregister(self, lease: Lease) -> None:
        """An instance that disappears only with its lease counts as lost, and may keep receiving traffic."""
        request, retries = {**self._names, "lease": lease.id}, []
        try:
            if self._may_be_registered:
                await self.core.transport.call("registry/deregister", request, write=Write())
        except HoldfastError as error:
            if code_of(error) not in _ABSENT_CODES:
                retries.append(("registry/deregister", request))
                raise
        finally:
            self.core.leases.revoke(lease, *retries)


class Rotation:
    """An immutable list of instances, from which any thread can pick without a lock."""

    def __init__(self, instances: Iterable[Instance]) -> None:
        self.instances = tuple(sorted(instances, key=lambda instance: instance.id))
        weights = [instance.weight for instance in self.instances]
        self._bounds = list(itertools.accumulate(weights if any(weights) else [1] * len(weights)))
        self._turns = itertools.count(random.getrandbits(32))

    def pick(self) -> Instance:
        # Multiples of the golden ratio spread evenly, so even a short run of picks follows the weights.
        fraction = next(self._turns) * 0x9E3779B97F4A7C15 % 2**64
        return self.instances[bisect.bisect_right(self._bounds, fraction * self._bounds[-1] >> 64)]


class ServiceView(View[Rotation]):
    def __init__(self, core: Core, service: str, tags: Iterable[str]) -> None:
        super().__init__(core, f"the resolver of {service!r}", None, None)
        self.service = service
        self._tags = set(names("tags", tags))
        self._cluster_id = 0
        self._listed: dict[str, Instance] = {}
        self._departed: dict[str, Instance] = {}  # may be used again if all leases expire
        self._batch: dict[str, Json] = {}
        self._is_first_batch = True

    async def request(self) -> Json:
        self._batch, self._is_first_batch = {}, True
        # The first list needs no quorum, so that a program can start during an election or an outage.
        return {"service": {"service": self.service, "routable": True, "clusterId": self._cluster_id,
                            "linearizable": self.is_open}}

    async def on_event(self, name: str, event: Json, size: int) -> None:
        self.track_age(name)
        if name == "started":
            self._cluster_id = self._cluster_id or int(event["clusterId"])
        elif name == "service":
            self._batch.update((change["instance"]["id"], change) for change in event["changes"])
            if event["complete"]:
                self._apply(event["lost"])

    def _apply(self, lost: list[str]) -> None:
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
        self._batch, self._is_first_batch = {}, False
        while len(self._departed) > _MAX_DEPARTED:
            del self._departed[next(iter(self._departed))]
        last_known = (one for one in map(self._departed.get, lost) if one and not one.strict_health)
        self.publish(Rotation(one for one in self._listed.values() or last_known if self._tags.issubset(one.tags)))

    def recover(self, error: HoldfastError) -> bool:
        if code_of(error) == "history_changed":  # Another cluster serves these addresses, as after a restore.
            self._cluster_id = 0
            return True
        return super().recover(error)
