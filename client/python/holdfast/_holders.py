"""Reads and watches the holders of a lock or an election."""
from __future__ import annotations

from collections.abc import Callable
from typing import Optional

from ._core import Core
from ._errors import invalid
from ._model import Json, Leader
from ._subscription import Feed, Subscription


def _holders(result: Json) -> list[Json]:
    return [holder for lock in result["locks"] for holder in lock["holders"]]


def _leader_from(result: Json) -> Leader | None:
    return next((Leader(one["value"], one["owner"], int(one["token"])) for one in _holders(result)), None)


def _election(name: str) -> Json:
    if not name:
        raise invalid("the name of an election must not be empty")
    return {"lock": name, "holdersOnly": True}


async def leader(core: Core, name: str, deadline: float) -> Leader | None:
    return _leader_from(await core.transport.call("locks/inspect", _election(name), deadline))


class HolderWatch(Subscription):
    """Reports each list of holders."""

    def __init__(self, core: Core, name: str, on_holders: Callable[[list[Json]], None]) -> None:
        super().__init__(core)
        self.is_open = True
        self._name = name
        self._on_holders = on_holders

    def request(self) -> Json:
        return {"locks": _election(self._name)}

    def on_event(self, name: str, event: Json, size: int) -> None:
        if name == "locks":
            self._on_holders(_holders(event))


class LeaderFeed(Feed[Optional[Leader]]):
    def __init__(self, core: Core, name: str) -> None:
        super().__init__(core)
        self._request = {"locks": _election(name)}
        self._last: Leader | None = None

    def request(self) -> Json:
        return self._request

    def on_event(self, name: str, event: Json, size: int) -> None:
        if name == "locks" and ((current := _leader_from(event)) != self._last or not self.is_open):
            self._last = current
            self.opened()
            self.deliver([current], size)
