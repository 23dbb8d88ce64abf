"""Stubs. Each gets a class with the methods of its service, so that help() and completion show them."""

import dataclasses
import inspect
import math
import numbers
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, TypeVar

from . import _calls, _types, _waiting, errors
from ._schema import Method, Schema

Self = TypeVar("Self", bound="Service")
_IDEMPOTENCY_KEY = "idempotency-key"


class _Text(str):
    """Appears in a signature without quotes."""

    __repr__ = str.__str__


def _make_function(method: Method, is_async: bool) -> Any:
    name, qualified_name = method.name, method.qualified_name

    def call(self: Service, /, *request: Any, **fields: Any) -> Any:
        _waiting.require_no_event_loop(qualified_name)
        return _waiting.run(_calls.invoke(self._target, name, request, fields))

    async def call_async(self: Service, /, *request: Any, **fields: Any) -> Any:
        return await _calls.invoke(self._target, name, request, fields)

    def hint(native: Any) -> str:
        return _types.type_hint(native, _types.plain_name)

    hints, result = method.hints(hint, hint, "Iterable", "Stream")
    Parameter = inspect.Parameter
    parameters = [Parameter("_self", Parameter.POSITIONAL_ONLY)]
    if method.params.kind != "struct":
        parameters.append(Parameter("request", Parameter.POSITIONAL_ONLY, annotation=_Text(hint(method.params))))
    parameters += (Parameter(field, Parameter.KEYWORD_ONLY, default=_Text("..."), annotation=_Text(text))
                   for field, text in hints.items())
    function: Any = call_async if is_async else call
    function.__name__, function.__qualname__ = name, qualified_name
    function.__signature__ = inspect.Signature(parameters, return_annotation=_Text(result))
    function.__doc__ = (f"{method.declaration}\n\nThe default timeout is {method.timeout:g} s. The method is "
                        f"{'' if method.is_idempotent else 'not '}idempotent.")
    return function


def _check_seconds(timeout: Any) -> float:
    if not isinstance(timeout, numbers.Real) or math.isnan(timeout):
        raise TypeError(f"timeout must be a number of seconds, not {timeout!r}")
    return float(timeout)


def _encode_metadata(metadata: _calls.MetadataLike) -> list[tuple[bytes, bytes]]:
    encoded = []
    for entry in metadata.items() if isinstance(metadata, Mapping) else metadata:
        if isinstance(entry, (str, bytes)) or len(entry) != 2 or not isinstance(entry[0], str):
            raise TypeError("metadata must be a dict, or a list of pairs, whose keys are str")
        key, value = entry
        expected = bytes if key.endswith("-bin") else str
        if not isinstance(value, expected):
            raise TypeError(f"the metadata {key!r} must be {expected.__name__}, not {type(value).__name__}; a value is "
                            "bytes if its key ends in '-bin', and otherwise str")
        if key.lower() == _IDEMPOTENCY_KEY and (key != _IDEMPOTENCY_KEY or not value):
            raise ValueError(f"an idempotency key must not be empty, and its metadata key is '{_IDEMPOTENCY_KEY}' in lowercase")
        encoded.append((key.encode(), value if isinstance(value, bytes) else value.encode(errors="surrogateescape")))
    return encoded


class Service:
    """A stub for a service. It is immutable and thread-safe, and follows the service through rollouts."""

    __slots__ = ("_target", "_first_schema")

    def __init__(self, target: _calls.Target, schema: Schema) -> None:
        self._target, self._first_schema = target, schema

    def with_options(self: Self, *, timeout: float | None = None, metadata: _calls.MetadataLike = (),
                     idempotency_key: str | None = None,
                     on_response_metadata: Callable[[_calls.Metadata, _calls.Metadata], object] | None = None) -> Self:
        """Returns a copy of this stub whose calls have these options.

        Args:
            timeout: In seconds, including retries. It replaces the method's own. For a stream, it limits the opening.
            metadata: Entries for the handler. They replace this stub's entries with the same keys.
            idempotency_key: A virtual actor runs the calls that have the same key only once.
            on_response_metadata: Called with the headers and the trailers of a call that has succeeded.
        """
        if timeout is not None:
            timeout = _check_seconds(timeout)
        added = _encode_metadata(metadata)
        if idempotency_key is not None:
            if not isinstance(idempotency_key, str):
                raise TypeError(f"idempotency_key must be a str, not {type(idempotency_key).__name__}")
            self._require_actors(f", so it would ignore idempotency_key; if its handler removes duplicates itself, pass "
                                 f"metadata={{'{_IDEMPOTENCY_KEY}': ...}}")
            added += _encode_metadata({_IDEMPOTENCY_KEY: idempotency_key})
        target = self._target
        kept = [entry for entry in target.metadata if all(entry[0] != key for key, _ in added)]
        return self._copy(timeout=target.timeout if timeout is None else timeout, metadata=kept + added,
                          on_response_metadata=on_response_metadata or target.on_response_metadata)

    def actor(self: Self, key: Any) -> Self:
        """Returns a stub for one virtual actor of this service. Its methods fill in the key."""
        self._require_actors("")
        return self._copy(actor_key=key)

    @property
    def types(self) -> Any:
        """The classes of the structs and enums that the service's methods use, as attributes."""
        return self._schema().types

    def _require_actors(self, remedy: str) -> None:
        if not any(method.key_path for method in self._schema().methods.values()):
            raise TypeError(f"{self._target.service} is not a virtual actor service{remedy}")

    def _copy(self: Self, **changes: Any) -> Self:
        return type(self)(dataclasses.replace(self._target, **changes), self._first_schema)

    def _schema(self) -> Schema:
        try:
            return self._target.client.current_schema(self._target.service) or self._first_schema
        except errors.StatusError:  # The next call reports it.
            return self._first_schema

    if not TYPE_CHECKING:  # A type checker would accept any method otherwise.
        def __getattr__(self, name):
            """Finds a method that a rollout has added."""
            if name.startswith("_"):
                raise AttributeError(name)
            methods = self._schema().methods
            if name not in methods:
                raise AttributeError(f"{self._target.service} has no method '{name}'{_types.suggest(name, methods)}")
            return _make_function(methods[name], self._target.mode.is_async).__get__(self)

    def __dir__(self) -> list[str]:
        return sorted({*super().__dir__(), *self._schema().methods})

    def __repr__(self) -> str:
        key = self._target.actor_key
        return f"<troupe stub for {self._target.service}{'' if key is _calls.OMITTED else f' {key!r}'}>"


async def find_service(client: _calls.Client, mode: _waiting.Mode, name: str, timeout: float) -> Any:
    if not isinstance(name, str):
        raise TypeError(f"the name of a service must be a str, such as 'hello.Greeter', not {type(name).__name__}")
    schema = await client.schema(mode, name, _check_seconds(timeout))
    if mode not in schema.stub_classes:
        functions = {method.name: _make_function(method, mode.is_async) for method in schema.methods.values()}
        attributes = {"__slots__": (), "__module__": "troupe", "__doc__": f"The service {name}.", **functions}
        schema.stub_classes[mode] = type(_types.identifiers([name])[0], (Service,), attributes)
    return schema.stub_classes[mode](_calls.Target(client, mode, name), schema)
