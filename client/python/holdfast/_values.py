"""Parses the text of settings and environment variables, and validates arguments."""
from __future__ import annotations

import annotationlib
import inspect
import math
import re
from collections.abc import Callable, Iterable
from fractions import Fraction
from typing import TypeVar

from ._errors import invalid

T = TypeVar("T")
_BOOLEANS = {"true": True, "yes": True, "on": True, "1": True,
             "false": False, "no": False, "off": False, "0": False}
_UNIT_MS = {"d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1}
_DURATION = re.compile("".join(rf"(?:(\d+(?:\.\d+)?){unit})?" for unit in _UNIT_MS), re.ASCII)
_MAX_SECONDS = 9e9  # the members count nanoseconds in 63 bits


def trimmed(text: str) -> str:
    return text.strip().removeprefix("\ufeff").strip()


def parse_str(text: str) -> str:
    if re.search("[\udc80-\udcff]", text):
        raise ValueError("is not UTF-8 text")
    return text


def parse_int(text: str) -> int:
    if not re.fullmatch(r"[+-]?[0-9]{1,100}", trimmed(text)):
        raise ValueError("is not an integer")
    return int(trimmed(text))


def parse_float(text: str) -> float:
    text = trimmed(text)
    if not re.fullmatch(r"[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?", text, re.ASCII) or math.isinf(float(text)):
        raise ValueError("is not a finite number")
    return float(text)


def parse_bool(text: str) -> bool:
    value = _BOOLEANS.get(trimmed(text).lower())
    if value is None:
        raise ValueError("is not true/false, yes/no, on/off or 1/0")
    return value


def parse_duration(text: str) -> float:
    """Returns seconds. A number without a unit counts as seconds."""
    text = trimmed(text)
    match = _DURATION.fullmatch(text + "s" if text.replace(".", "").isdigit() else text) if len(text) < 100 else None
    parts = [Fraction(count) * unit for count, unit in zip(match.groups(), _UNIT_MS.values()) if count] if match else []
    if not parts or any(part.denominator != 1 for part in parts) or sum(parts) > _MAX_SECONDS * 1000:
        raise ValueError("is not a duration in whole milliseconds, such as 500ms, 1.5s or 1m30s")
    return int(sum(parts)) / 1000


def seconds(name: str, value: object, minimum: float = 0) -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)) or not minimum <= value <= _MAX_SECONDS:
        raise invalid(f"{name} must be a number of seconds from {minimum:g} to {_MAX_SECONDS:g}, not {value!r}")
    return value


def milliseconds(duration: float) -> int:
    return max(0, round(duration * 1000))


def flag(name: str, value: object) -> bool:
    """A string such as "false" would count as true."""
    if not isinstance(value, bool):
        raise invalid(f"{name} must be True or False, not {value!r}")
    return value


def callback(name: str, value: T) -> T:
    if value is None:
        return value
    if (call := getattr(value, "__call__", None)) is None:
        raise invalid(f"{name} must be a function, not {type(value).__name__}")
    if any(map(inspect.iscoroutinefunction, [value, call])):
        raise invalid(f"{name} must be a plain function, not async def: let it set an Event or create a task")
    return value


def signature(function: Callable[..., object], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Accepts annotations with undefined names, such as a method's own class or an import under TYPE_CHECKING."""
    return inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=annotationlib.Format.FORWARDREF)


def require_function(name: str, value: object, argument: str) -> None:
    """Rejects a wrong signature early. The call would fail only after an election, or would use up a run."""
    if not callable(value):
        raise invalid(f"{name} must be a function, not {type(value).__name__}")
    try:
        declared = signature(value, follow_wrapped=False)
    except (TypeError, ValueError):
        return  # Some built-in functions have no signature, and an annotation can be invalid.
    try:
        declared.bind(None)
    except TypeError:
        raise invalid(f"{name} must accept one argument, {argument}") from None


def names(name: str, values: Iterable[str]) -> list[str]:
    """A string is iterable too, and would silently become one name per character."""
    if isinstance(values, (str, bytes)):
        raise invalid(f"{name} must be a list of strings, such as [{values!r}]")
    return list(values)
