"""An exception for each status code. The names and numbers are those of gRPC."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

__all__ = [
    "Aborted", "AlreadyExists", "Attempt", "Cancelled", "DataLoss", "DeadlineExceeded", "FailedPrecondition",
    "Internal", "InvalidArgument", "NotFound", "OutOfRange", "PermissionDenied", "ResourceExhausted", "StatusError",
    "Unauthenticated", "Unavailable", "Unimplemented", "Unknown"]


@dataclass(frozen=True)
class Attempt:
    """One attempt of a failed call."""

    node: str
    address: str
    score: float  # the replica's load-balancing score when it was picked; lower is better
    elapsed: float  # in seconds
    outcome: str  # how the attempt ended, and why the call was or was not retried


class StatusError(Exception):
    """A call or a connection has failed. `str(error)` explains it, with a line for each attempt.

    Attributes:
        code: The number of the status code.
        message: The message alone.
        details: The struct that the method declares with `Troupe.Error`, or None.
        attempts: The attempts that the router has made.
        call_id: The ID to pass to `troupe explain`.
        may_have_executed: If False, no handler ran, so even a call that is not idempotent is safe to repeat.
        retry_after: If a rate limit rejected the call, the seconds until it admits the next one.
        headers, trailers: The metadata that the handler has added.
    """

    code: ClassVar[int]
    details: Any = None
    attempts: Sequence[Attempt] = ()
    call_id = ""
    may_have_executed = True
    retry_after = 0.0
    headers: Sequence[tuple[str, str | bytes]] = ()
    trailers: Sequence[tuple[str, str | bytes]] = ()

    def __init__(self, message: str, *, may_have_executed: bool = True) -> None:
        super().__init__(message)
        self.message = message
        self.may_have_executed = may_have_executed


class Cancelled(StatusError):
    code = 1


class Unknown(StatusError):
    code = 2


class InvalidArgument(StatusError):
    code = 3


class DeadlineExceeded(StatusError):
    code = 4


class NotFound(StatusError):
    code = 5


class AlreadyExists(StatusError):
    code = 6


class PermissionDenied(StatusError):
    code = 7


class ResourceExhausted(StatusError):
    code = 8


class FailedPrecondition(StatusError):
    code = 9


class Aborted(StatusError):
    code = 10


class OutOfRange(StatusError):
    code = 11


class Unimplemented(StatusError):
    code = 12


class Internal(StatusError):
    code = 13


class Unavailable(StatusError):
    code = 14


class DataLoss(StatusError):
    code = 15


class Unauthenticated(StatusError):
    code = 16


_CLASSES = {error.code: error for error in StatusError.__subclasses__()}


def class_of(code: int) -> type[StatusError]:
    """Returns the exception for the number of a status code."""
    return _CLASSES.get(code, Unknown)
