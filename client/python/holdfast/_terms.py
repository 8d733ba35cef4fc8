"""Builds and compares the terms of lock requests."""
from __future__ import annotations

import math
from collections.abc import Iterable

from ._errors import invalid
from ._model import Json
from ._values import flag, milliseconds, names, seconds


def lock_terms(shared: bool, permits: int | None, also: Iterable[str], delay: float, once: str | None,
               at_least: float, at_most: float | None, keep: float | None) -> Json:
    """Returns the fields of an acquire request that depend on the mode."""
    flag("shared", shared)
    if permits is not None and (shared or permits < 1):
        raise invalid("permits must be at least 1, and cannot be combined with shared")
    if once == "":
        raise invalid("once must name a run, such as today's date")
    terms = {"permits": permits, "also": names("also", also), "delayMs": milliseconds(seconds("delay", delay)),
             "once": once, "atLeastMs": milliseconds(seconds("at_least", at_least)),
             "atMostMs": None if at_most is None else milliseconds(seconds("at_most", at_most, minimum=0.001)),
             "keepMs": None if keep is None else milliseconds(seconds("keep", keep, minimum=1))}
    terms = {name: value for name, value in terms.items() if value}
    return {**terms, "mode": "permit" if permits else "shared" if shared else "exclusive"}


def locks_of(terms: Json) -> list[str]:
    return [terms["lock"], *terms.get("also", ())]


def check_reentry(held: Json, is_downgraded: bool, wanted: Json) -> None:
    """Rejects a request that needs more than the hold has. Waiting for the rest would deadlock."""
    mode = "shared" if is_downgraded else held["mode"]
    if missing := [lock for lock in locks_of(wanted) if lock not in locks_of(held)]:
        problem = f"does not include the lock {missing[0]!r}"
    elif wanted["mode"] != mode and (mode, wanted["mode"]) != ("exclusive", "shared"):
        problem = f"has the mode {mode}, not {wanted['mode']}"
    elif wanted.get("permits") != held.get("permits"):
        problem = f"has {held['permits']} permits, not {wanted['permits']}"
    elif wanted.get("delayMs", 0) > held.get("delayMs", 0):
        problem = "has a shorter lock delay than the request"
    elif wanted.get("atLeastMs", 0) > held.get("atLeastMs", 0):
        problem = "has a shorter minimum hold time than at_least"
    elif wanted.get("atMostMs", math.inf) < held.get("atMostMs", math.inf):
        problem = "can last longer than at_most"
    else:
        return
    raise invalid(f"lock {wanted['lock']!r} cannot be re-entered, because the caller's hold {problem}: "
                  "change the first request, or release the lock first")
