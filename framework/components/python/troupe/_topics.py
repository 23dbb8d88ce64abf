"""Topics, on top of the service troupe.Topic. This is the counterpart of <troupe/topic.hpp>."""

import datetime
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import _calls, _types, _waiting, errors

T = TypeVar("T")
_EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)


@dataclass(frozen=True)
class Message(Generic[T]):
    value: T
    position: int  # increases with each message, but not by 1
    published: datetime.datetime


class _Subscription(Generic[T]):
    def __init__(self, stream: Any, message_type: Any, after: int) -> None:
        self._stream, self._type = stream, message_type
        #: The value for `after` with which a new subscription continues this one.
        self.position = int(dict(stream.headers).get("start-position", after))

    def close(self) -> None:
        """Unsubscribes."""
        self._stream.close()

    def _accept(self, item: Any) -> Message[T] | None:
        if item.is_start:
            if item.position != self.position:
                raise errors.Unavailable("the subscription broke while it started; subscribe again after its position")
            return None
        self.position = item.position
        type_id = 0 if self._type is str else self._type._key[0]
        if item.type_id != type_id or self._type is str and item.data:
            raise errors.DataLoss(f"the message at position {item.position} is not a {self._type.__name__}; pass the "
                                  "type that is published to topic(), or call the service troupe.Topic for raw data")
        value = item.text if self._type is str else self._type._native.decode(item.data)
        return Message(value, item.position, _EPOCH + datetime.timedelta(microseconds=item.published_micros))


class Subscription(_Subscription[T]):
    """An iterator over a topic's messages. It follows the topic to other nodes.

    It raises `OutOfRange` if the next message is no longer retained. If a message has another type, it raises
    `DataLoss`, and then continues after that message.
    """

    def __iter__(self) -> "Subscription[T]":
        return self

    def __next__(self) -> Message[T]:
        while not (message := self._accept(next(self._stream))):
            pass
        return message

    def __enter__(self) -> "Subscription[T]":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncSubscription(_Subscription[T]):
    """Like `troupe.Subscription`, for `async for` and `async with`."""

    def __aiter__(self) -> "AsyncSubscription[T]":
        return self

    async def __anext__(self) -> Message[T]:
        while not (message := self._accept(await anext(self._stream))):
            pass
        return message

    async def __aenter__(self) -> "AsyncSubscription[T]":
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class _Topic(Generic[T]):
    def __init__(self, client: _calls.Client, mode: _waiting.Mode, name: str, message_type: Any) -> None:
        is_struct = isinstance(message_type, type) and issubclass(message_type, _types.Struct)
        # All instances of a generic struct have the same id, so the topic could not distinguish them.
        if message_type is not str and not (is_struct and "(" not in message_type._key[1]):
            raise TypeError("the messages of a topic must be str, or a struct that is not generic, such as "
                            f"service.types.Alert, not {message_type!r}")
        self._target, self._name, self._type = _calls.Target(client, mode, "troupe.Topic"), name, message_type

    async def _publish(self, value: Any) -> int:
        if self._type is str and not isinstance(value, str):
            raise TypeError(f"a message for the topic '{self._name}' must be a str, not {type(value).__name__}; for "
                            "structs, pass their type to topic()")
        fields = {"text": value} if self._type is str else {
            "data": self._type._native.encode(value, f"a message for the topic '{self._name}'"),
            "type_id": self._type._key[0]}
        return int((await _calls.invoke(self._target, "publish", (), {"topic": self._name, **fields})).position)

    async def _open(self, after: int, from_oldest: bool) -> tuple[Any, Any, int]:
        fields = {"topic": self._name, "after": after, "from_oldest": from_oldest}
        return await _calls.invoke(self._target, "subscribe", (), fields), self._type, after


class Topic(_Topic[T]):
    """A stub for one topic. Thread-safe."""

    def publish(self, value: T | dict[str, Any]) -> int:
        """Appends a message, and returns its position once it is in the store."""
        _waiting.require_no_event_loop("publish()")
        return _waiting.run(self._publish(value))

    def subscribe(self, *, after: int = 0, from_oldest: bool = False) -> Subscription[T]:
        """Starts with the next message, with the one that follows the position `after`, or with the oldest one."""
        _waiting.require_no_event_loop("subscribe()")
        return Subscription(*_waiting.run(self._open(after, from_oldest)))


class AsyncTopic(_Topic[T]):
    """Like `troupe.Topic`, for asyncio."""

    async def publish(self, value: T | dict[str, Any]) -> int:
        return await self._publish(value)

    async def subscribe(self, *, after: int = 0, from_oldest: bool = False) -> AsyncSubscription[T]:
        return AsyncSubscription(*await self._open(after, from_oldest))
