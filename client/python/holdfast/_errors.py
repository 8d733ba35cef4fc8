"""The errors of the SDK. A call succeeds, is rejected, or has an unknown outcome."""
from __future__ import annotations


class HoldfastError(Exception):
    """The base class of the SDK's errors."""

    _makes_suspect = False  # A member has responded with this error, and may lack a leader.


class RejectedError(HoldfastError):
    """The request had no effect. `code` is listed in docs/reference/errors.md, or is "closed"."""

    def __init__(self, code: str, message: str, revision: int = 0, reason: str = "") -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        self.revision = revision
        self.reason = reason

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class InvalidArgumentError(RejectedError, ValueError):
    """An argument, an option or an environment variable is invalid."""


class LockBusyError(RejectedError):
    """The lock was not granted within the wait limit, or the `once` run has already been granted.

    If `reason` is "cluster_unavailable", the wait has ended during an outage, and the lock may be free.
    """


class UnknownOutcomeError(HoldfastError):
    """The request may have taken effect, or may take effect later."""


class LockLostError(HoldfastError):
    """The lock does not protect the work any more. Another client may hold the lock."""

    _is_misuse = False  # The lock was used after its release, or outside its process or client.


_CLASSES = {"invalid_argument": InvalidArgumentError, "lock_held": LockBusyError,
            "wait_timed_out": LockBusyError}
_TEMPORARY = {"unavailable", "not_leader", "not_committed", "stopping", "overloaded", "session_window_full"}
AUTH_CODES = {"not_logged_in", "invalid_token", "wrong_password", "permission_denied"}
LOCKS_PAUSED = "locks_paused"  # the reason while a restored cluster grants no locks
CLUSTER_UNAVAILABLE = "cluster_unavailable"  # the reason if the cluster has not reported the end of a wait
SESSION_EXPIRED = "session_expired"  # the reason if the missing lease is the session of the write
HISTORY_CODES = {"compacted", "history_changed"}
# Any other rejection proves nothing about an earlier attempt of the same write.
STATE_MACHINE_CODES = {"key_not_found", "revision_mismatch", "lease_not_found", "lock_held", "lease_exists",
                       "not_holder", "wait_timed_out", "cancelled", "service_not_found", "instance_not_found",
                       "compacted", "future_revision"}


def rejected(code: str, message: str, revision: int = 0, reason: str = "") -> RejectedError:
    return _CLASSES.get(code, RejectedError)(code, message, revision, reason)


def invalid(message: str) -> RejectedError:
    return rejected("invalid_argument", message)


def unavailable(cause: object) -> RejectedError:
    return rejected("unavailable", cause.message if isinstance(cause, RejectedError) else str(cause))


def code_of(error: BaseException) -> str:
    return error.code if isinstance(error, RejectedError) else ""


def reason_of(error: BaseException) -> str:
    return error.reason if isinstance(error, RejectedError) else ""


def is_transient(error: BaseException) -> bool:
    """True if a later attempt can succeed, whether or not this attempt took effect."""
    return isinstance(error, UnknownOutcomeError) or code_of(error) in _TEMPORARY
