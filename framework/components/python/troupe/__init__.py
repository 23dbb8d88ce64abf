"""Calls Troupe services from Python. The process joins the cluster as a client, and balances its own calls.

    with troupe.connect("127.0.0.1:7000") as cluster:
        greeter = cluster.service("hello.Greeter")
        print(greeter.greet(name="Ann").greeting)

For asyncio, use `troupe.aio.connect`. See framework/docs/guides/python.md.
"""

import os
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, TypeVar, overload

from . import _native, _waiting, aio
from ._calls import Stream
from ._client import Client as _Client
from ._service import Service, find_service as _find_service
from ._topics import Message, Subscription, Topic
from ._types import Enum, Struct
from .errors import *

if TYPE_CHECKING:
    import troupe_services  # type: ignore  # `python -m troupe stubs` writes it

__all__ = [
    "Aborted", "AlreadyExists", "Attempt", "Cancelled", "Cluster", "DataLoss", "DeadlineExceeded", "Enum",
    "FailedPrecondition", "Internal", "InvalidArgument", "Message", "NotFound", "OutOfRange", "PermissionDenied",
    "ResourceExhausted", "Service", "StatusError", "Stream", "Struct", "Subscription", "Topic", "Unauthenticated",
    "Unavailable", "Unimplemented", "Unknown", "aio", "connect"]
__version__: str = _native.version

_T = TypeVar("_T")
_Path = str | os.PathLike[str] | None


class Cluster:
    """A connection to a cluster. Threads can share it. A forked child reconnects when it first uses it."""

    def __init__(self, client: _Client) -> None:
        self._client = client

    if TYPE_CHECKING:
        service: troupe_services.FindService
    else:
        def service(self, name, *, timeout=2.0):
            """Returns a stub for the service `name`. Raises `Unavailable` if it has no replica after `timeout` seconds."""
            return _waiting.run(_find_service(self._client, _waiting.BLOCKING, name, timeout))

    def service_names(self) -> list[str]:
        """Returns the names of the services that have a live replica."""
        return list(_waiting.run(self._client.connection(_waiting.BLOCKING)).service_names())

    @overload
    def topic(self, name: str) -> Topic[str]: ...
    @overload
    def topic(self, name: str, message_type: type[_T]) -> Topic[_T]: ...

    def topic(self, name: str, message_type: Any = str) -> Any:
        """Returns a stub for a topic. `message_type` is `str`, or a struct from a service's `types`."""
        return Topic(self._client, _waiting.BLOCKING, name, message_type)

    def close(self) -> None:
        """Disconnects. Calls in flight fail with `Cancelled`, and later ones with `FailedPrecondition`."""
        self._client.close()

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def connect(address: str | Iterable[str], *, cluster_key: str | None = None, keyring: _Path = None,
            certificate: _Path = None, certificate_key: _Path = None, certificate_authority: _Path = None,
            zone: str | None = None, config: _Path = None) -> Cluster:
    """Joins a cluster as a client. Raises a `StatusError` if no member accepts it within 5 seconds.

    Args:
        address: The "HOST:PORT" of any member, or several in a list or separated by commas.
        cluster_key, keyring, certificate, certificate_key, certificate_authority, zone: The node options with these
            names. Their environment variables apply too, and a local cluster of `troupe up` needs none of them.
        config: The path of a TOML file with any other node options.
    """
    client = _Client(address, dict(
        cluster_key=cluster_key, keyring=keyring, certificate=certificate, certificate_key=certificate_key,
        certificate_authority=certificate_authority, zone=zone, config=config))
    client.connect()
    return Cluster(client)
