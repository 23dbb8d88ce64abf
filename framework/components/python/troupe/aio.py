"""The client for asyncio. It is like the blocking one, but you await each call.

    async with troupe.aio.connect("127.0.0.1:7000") as cluster:
        greeter = await cluster.service("hello.Greeter")
        print((await greeter.greet(name="Ann")).greeting)
"""

import os
from collections.abc import Generator, Iterable
from typing import TYPE_CHECKING, Any, TypeVar, overload

from ._calls import AsyncStream
from ._client import Client as _Client
from ._service import find_service as _find_service
from ._topics import AsyncSubscription, AsyncTopic
from ._waiting import ASYNCIO as _ASYNCIO

if TYPE_CHECKING:
    import troupe_services  # type: ignore  # `python -m troupe stubs` writes it

__all__ = ["AsyncStream", "AsyncSubscription", "AsyncTopic", "Cluster", "connect"]

_T = TypeVar("_T")
_Path = str | os.PathLike[str] | None


class Cluster:
    """Like `troupe.Cluster`. It is not tied to one event loop."""

    def __init__(self, client: _Client) -> None:
        self._client = client

    if TYPE_CHECKING:
        service: troupe_services.AsyncFindService
    else:
        async def service(self, name, *, timeout=2.0):
            """Returns a stub for the service `name`. Raises `Unavailable` if it has no replica after `timeout` seconds."""
            return await _find_service(self._client, _ASYNCIO, name, timeout)

    async def service_names(self) -> list[str]:
        return list((await self._client.connection(_ASYNCIO)).service_names())

    @overload
    def topic(self, name: str) -> AsyncTopic[str]: ...
    @overload
    def topic(self, name: str, message_type: type[_T]) -> AsyncTopic[_T]: ...

    def topic(self, name: str, message_type: Any = str) -> Any:
        return AsyncTopic(self._client, _ASYNCIO, name, message_type)

    async def close(self) -> None:
        await _ASYNCIO.offload(self._client.close)

    async def __aenter__(self) -> "Cluster":
        await self._client.connection(_ASYNCIO)
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def __await__(self) -> Generator[Any, None, "Cluster"]:
        return self.__aenter__().__await__()


def connect(address: str | Iterable[str], *, cluster_key: str | None = None, keyring: _Path = None,
            certificate: _Path = None, certificate_key: _Path = None, certificate_authority: _Path = None,
            zone: str | None = None, config: _Path = None) -> Cluster:
    """Like `troupe.connect`. The result joins the cluster at `await` or `async with`, or else at its first use."""
    return Cluster(_Client(address, dict(
        cluster_key=cluster_key, keyring=keyring, certificate=certificate, certificate_key=certificate_key,
        certificate_authority=certificate_authority, zone=zone, config=config)))
