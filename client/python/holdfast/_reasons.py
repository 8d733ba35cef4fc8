"""The reasons of releases, deregistrations and revocations (docs/internals/client-protocol.md#reasons)."""
from __future__ import annotations

import concurrent.futures

from ._model import Json

LOST_CONTACT: Json = {"kind": "lostContact"}
_MAX_TEXT = 200


def reason_field(reason: Json | None) -> Json:
    return {"reason": reason} if reason else {}


def failed(text: object) -> Json:
    """An exception in place of the text contributes only its type, because its message may contain secrets."""
    text = type(text).__name__ if isinstance(text, BaseException) else str(text)
    return {"kind": "failed", "text": text[:_MAX_TEXT].encode(errors="replace").decode()}


def failure_from(error: BaseException | None) -> Json | None:
    """Returns None for a requested stop, such as KeyboardInterrupt, a cancellation or an exit with status 0."""
    if isinstance(error, SystemExit):
        status = error.code if isinstance(error.code, int) else error.code is not None
        return failed(f"exit status {status:d}") if status else None
    is_failure = isinstance(error, Exception) and not isinstance(error, concurrent.futures.CancelledError)
    return failed(error) if is_failure else None
