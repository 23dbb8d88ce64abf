"""Calls and streams, for both modes of _waiting.py."""

import asyncio
import copy
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from . import _types, _waiting, errors
from ._client import Client
from ._schema import Method

Item = TypeVar("Item")
Results = TypeVar("Results")
Metadata = list[tuple[str, str | bytes]]
MetadataLike = Mapping[str, str | bytes] | Iterable[tuple[str, str | bytes]]

END: Any = object()
OMITTED: Any = object()


@dataclass(frozen=True)
class Target:
    """What a stub adds to each of its calls."""

    client: Client
    mode: _waiting.Mode
    service: str
    actor_key: Any = OMITTED
    timeout: float | None = None
    metadata: list[tuple[bytes, bytes]] = field(default_factory=list)
    on_response_metadata: Callable[[Metadata, Metadata], object] | None = None


def _trace_context() -> tuple[str, list[tuple[bytes, bytes]]]:
    """Returns the W3C traceparent and tracestate of the current OpenTelemetry span, if the program has one."""
    # The module lacks the function while another thread is importing it.
    get_span = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    if get_span is None or not (span := get_span().get_span_context()).is_valid:
        return "", []
    state = [(b"tracestate", span.trace_state.to_header().encode())] if span.trace_state else []
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}", state


def _with_key(method: Method, value: Any, path: list[str], key: Any) -> Any:
    """Returns a copy of `value` that has the key. A value of a wrong type is left for the conversion to reject."""
    is_struct = isinstance(value, _types.Struct) and hasattr(value, path[0])
    if not is_struct and not isinstance(value, Mapping):
        return value
    given = getattr(value, path[0]) if is_struct else value.get(path[0], OMITTED)
    if len(path) > 1:
        key = _with_key(method, {} if given is OMITTED else given, path[1:], key)
    elif given != key and (given if is_struct else given is not OMITTED):
        raise TypeError(f"{method.qualified_name}: {'.'.join(method.key_path)} is {given!r}, but this is the stub of "
                        f"the actor {key!r}; omit it")
    if not is_struct:
        return {**value, path[0]: key}
    setattr(value := copy.copy(value), path[0], key)
    return value


def _require_key(method: Method, value: Any) -> None:
    """The host cannot distinguish a missing key from 0, so the call would go to the wrong actor."""
    for name in method.key_path:
        if isinstance(value, Mapping) and value.get(name) is None:
            raise TypeError(f"{method.qualified_name}: the actor key is missing; pass {'.'.join(method.key_path)}, or "
                            "call the method on actor(key)")
        value = value[name] if isinstance(value, Mapping) else None


def _make_params(target: Target, method: Method, arguments: tuple[Any, ...], fields: dict[str, Any]) -> Any:
    if arguments and (len(arguments) > 1 or fields or
                      method.params.kind == "struct" and not isinstance(arguments[0], (Mapping, _types.Struct))):
        raise TypeError(f"{method.qualified_name}: pass either one request, or the parameters by keyword: "
                        f"{', '.join(method.parameters)}")
    for option in ("timeout", "metadata", "idempotency_key"):
        if option in fields and option not in method.parameters:
            raise TypeError(f"{method.qualified_name}: unknown field '{option}'; to set that option, write "
                            f"with_options({option}=...).{method.name}(...)")
    params = arguments[0] if arguments else fields
    if target.actor_key is not OMITTED and method.key_path:
        return _with_key(method, params, method.key_path, target.actor_key)
    if not method.key_has_default:
        _require_key(method, params)
    return params


def _take_items(mode: _waiting.Mode, method: Method, fields: dict[str, Any]) -> Any:
    if (items := fields.pop(str(method.stream_parameter), OMITTED)) is OMITTED:
        raise TypeError(f"{method.qualified_name}: pass the items to send as {method.stream_parameter}=...")
    try:
        if not isinstance(items, (str, bytes, Mapping)):
            return mode.iterate(items)
    except TypeError:
        pass
    raise TypeError(f"{method.qualified_name}: {method.stream_parameter} must be a list or an iterator of the items to "
                    f"send, not {type(items).__name__}")


async def _send_all(mode: _waiting.Mode, call: Any, items: Any) -> None:
    while (item := await mode.next_item(items, END)) is not END:
        while (is_open := call.send(item)) is None:
            await mode.wait(call.when_writable)
        if not is_open:
            return
    call.close_send()


class _Sender:
    """Sends a parameter stream from another thread or task, while the caller waits for the response or reads."""

    def __init__(self, mode: _waiting.Mode, call: Any, items: Any) -> None:
        self._failure: BaseException | None = None
        self.stop = mode.spawn(self._run(mode, call, items))

    async def _run(self, mode: _waiting.Mode, call: Any, items: Any) -> None:
        try:
            await _send_all(mode, call, items)
        except BaseException as failure:
            if not isinstance(failure, asyncio.CancelledError):
                self._failure = failure
            call.cancel()

    def raise_if_failed(self) -> None:
        """Raises the exception because of which the sender has cancelled the call, if any."""
        if self._failure is not None:
            raise self._failure


async def invoke(target: Target, name: str, arguments: tuple[Any, ...], fields: dict[str, Any]) -> Any:
    """Returns the results of the method, or its open stream."""
    mode = target.mode
    schema = await target.client.schema(mode, target.service, 1 if target.timeout is None else target.timeout)
    if not (method := schema.methods.get(name)):
        raise errors.Unimplemented(f"{target.service} no longer has the method '{name}'"
                                   f"{_types.suggest(name, schema.methods)}", may_have_executed=False)
    items = _take_items(mode, method, fields) if method.sent_item else None
    params = _make_params(target, method, arguments, fields)
    timeout_nanos = None if target.timeout is None else int(min(max(target.timeout, 0), 1e9) * 1e9)
    traceparent, trace_state = _trace_context()
    connection = await target.client.connection(mode)
    call: Any = None
    sender = None

    def start(wakeup: Any) -> None:
        nonlocal call
        call = connection.start_call(schema.native, method.index, method.qualified_name, params, timeout_nanos,
                                     trace_state + target.metadata, traceparent, wakeup)

    try:
        await mode.wait(start)
        if method.received_item:
            return (AsyncStream if mode.is_async else Stream)(target, call, items)
        if items is not None:
            if mode.is_async:
                sender = _Sender(mode, call, items)
            else:  # The iterator may belong to this thread, and another thread could not be interrupted in it.
                await _send_all(mode, call, items)
            while not call.receive_response():
                await mode.wait(call.when_readable)
        results = call.results()
    except BaseException as failure:
        if call:
            call.cancel()  # The traceback keeps `call` alive.
        _waiting.exit_if_daemon()
        if sender and isinstance(failure, errors.Cancelled):
            sender.raise_if_failed()
        raise
    finally:
        if sender:
            sender.stop()
    if target.on_response_metadata:
        target.on_response_metadata(*call.metadata())
    return results


class _OpenStream(Generic[Item, Results]):
    def __init__(self, target: Target, call: Any, items: Any) -> None:
        self._target, self._call = target, call
        self._sender: _Sender | None = None
        self._is_reading = self._has_ended = False
        #: The method's other results, or None.
        self.results: Results = call.results()
        #: The metadata that the handler has added. The trailers are set once the stream has ended.
        self.headers: Metadata = call.metadata()[0]
        self.trailers: Metadata = []
        if items is not None:
            self._sender = _Sender(target.mode, call, items)

    def close(self) -> None:
        """Cancels the call, unless it has ended. A reader in another thread or task then gets `Cancelled`."""
        self._call.cancel()
        if self._sender:
            self._sender.stop()

    def __del__(self) -> None:
        self.close()

    async def _receive(self) -> Item:
        if self._has_ended:
            return END  # type: ignore[no-any-return]
        if self._is_reading:
            raise RuntimeError("another thread or task is already waiting for the next item of this stream")
        self._is_reading = True
        try:
            while (received := self._call.receive()) is None:
                await self._target.mode.wait(self._call.when_readable)
        except BaseException as failure:
            _waiting.exit_if_daemon()
            if not isinstance(failure, errors.StatusError):
                self._call.cancel()
            if self._sender:
                self._sender.stop()
                if isinstance(failure, errors.Cancelled):
                    self._sender.raise_if_failed()
            raise
        finally:
            self._is_reading = False
        if not received:
            self._end()
        return received[0] if received else END  # type: ignore[no-any-return]

    def _end(self) -> None:
        self._has_ended = True
        self.headers, self.trailers = self._call.metadata()
        self.close()
        if self._target.on_response_metadata:
            self._target.on_response_metadata(self.headers, self.trailers)


class Stream(_OpenStream[Item, Results]):
    """An iterator over the items of a result stream. It raises a `StatusError` if the stream fails.

    Leaving a `with` block, dropping the last reference, or Ctrl+C during a wait cancels the call.
    """

    def __iter__(self) -> "Stream[Item, Results]":
        return self

    def __next__(self) -> Item:
        _waiting.require_no_event_loop("reading this stream")
        if (item := _waiting.run(self._receive())) is END:
            raise StopIteration
        return item

    def __enter__(self) -> "Stream[Item, Results]":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncStream(_OpenStream[Item, Results]):
    """Like `troupe.Stream`, for `async for` and `async with`. Cancelling a task that waits for it cancels the call."""

    _items_per_turn = 100
    _count = 0

    def __aiter__(self) -> "AsyncStream[Item, Results]":
        return self

    async def __anext__(self) -> Item:
        self._count += 1
        if self._count % self._items_per_turn == 0:
            await self._target.mode.sleep(0)  # A stream that always has an item would starve the other tasks.
        if (item := await self._receive()) is END:
            raise StopAsyncIteration
        return item

    async def __aenter__(self) -> "AsyncStream[Item, Results]":
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
