"""One version of a service's schema, with Python's names."""

import functools
import types
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from . import _types

SERVICE_ATTRIBUTES = ("actor", "types", "with_options")


@dataclass
class Method:
    """The types are native ones, or None if the method lacks that part."""

    name: str
    qualified_name: str  # such as "hello.Greeter.greet"
    # These come from schema.cpp.
    index: int
    idl_name: str
    declaration: str
    timeout: float
    is_idempotent: bool
    params: Any
    results: Any
    error: Any
    sent_item: Any
    received_item: Any
    stream_parameter: str | None
    key_path: list[str]  # the fields that lead to the key of a virtual actor
    key_has_default: bool

    def __post_init__(self) -> None:
        self.parameters = _types.field_names(self.params)
        if self.stream_parameter:
            self.stream_parameter = _types.identifiers([_types.snake_case(self.stream_parameter)], self.parameters)[0]
        self.key_path = [_types.identifiers([_types.snake_case(name)])[0] for name in self.key_path]

    def hints(self, accepted: Callable[[Any], str], returned: Callable[[Any], str], iterable: str,
              stream: str) -> tuple[dict[str, str], str]:
        """Returns the type hints of the keyword arguments and of the result."""
        parameters = _types.field_hints(self.params, accepted)
        if self.stream_parameter:
            parameters[self.stream_parameter] = f"{iterable}[{accepted(self.sent_item)}]"
        results = returned(self.results) if self.results else "None"
        return parameters, f"{stream}[{returned(self.received_item)}, {results}]" if self.received_item else results


class _Namespace(types.SimpleNamespace):
    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"the service uses no type '{name}'{_types.suggest(name, vars(self))}")


class Schema:
    def __init__(self, service: str, native: Any) -> None:
        self.native = native
        self.stub_classes: dict[Any, Any] = {}  # by the mode of waiting
        described = native.describe_methods()
        names = _types.identifiers((_types.snake_case(method["idl_name"]) for method in described), SERVICE_ATTRIBUTES)
        self.methods = {name: Method(name, f"{service}.{name}", **method) for name, method in zip(names, described)}

    @functools.cached_property
    def named_types(self) -> dict[str, Any]:
        roots = (native for method in self.methods.values() for native in
                 (method.params, method.results, method.error, method.sent_item, method.received_item) if native)
        found = list(_types.named_types(roots))
        return dict(zip(_types.identifiers(_types.class_name(native.key) for native in found), found))

    @functools.cached_property
    def types(self) -> Any:
        return _Namespace(**{name: _types.class_of(native) for name, native in self.named_types.items()})
