"""The Python classes and names of a schema's types. schema.cpp calls `class_of`."""

import dataclasses
import difflib
import enum
import functools
import keyword
import re
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any, ClassVar

Key = tuple[int, str]  # the id and the name of a type, which all of its versions share
Layout = tuple[tuple[str, bool, bool], ...]  # each field's name, and whether it is in the union and secret

# A Void member of a union is True if it is set.
_SELECTED = types.SimpleNamespace(kind="bool", arguments=())


def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower()


def identifiers(names: Iterable[str], reserved: Iterable[str] = ()) -> list[str]:
    """Returns a distinct public identifier for each name. A keyword or a taken name gets a trailing underscore."""
    taken, chosen = {*keyword.kwlist, *reserved}, []
    for name in names:
        name = re.sub(r"[^A-Za-z0-9]+", "_", name).strip("_")
        if not name[:1].isalpha():
            name = "X" + name
        while name in taken:
            name += "_"
        taken.add(name)
        chosen.append(name)
    return chosen


def field_names(struct: Any) -> list[str]:
    return identifiers(snake_case(field[0]) for field in struct.fields)


def enum_values(native: Any) -> tuple[tuple[str, int], ...]:
    names, numbers = [snake_case(name).upper() for name, _ in native.values], [number for _, number in native.values]
    return tuple(zip(identifiers(names), numbers))


def class_name(key: Key) -> str:
    """Returns "Cart_Item" for Cart.Item, "Box_Name" for Box(Name), and "GetResults" for the results of `get`."""
    owner, dollar, part = key[1].partition("$")
    method = owner.rpartition(".")[2]
    return identifiers([method[:1].upper() + method[1:] + part if dollar else owner])[0]


def suggest(name: str, valid: Iterable[str]) -> str:
    """Returns the end of an error message, with the nearest valid name, or else all of them."""
    names = sorted(valid)
    if nearest := difflib.get_close_matches(name, names, 1):
        return f"; did you mean '{nearest[0]}'?"
    return "; choose from " + ", ".join(names) if names else "; there are none"


def type_hint(native: Any, spell: Callable[[Any], str]) -> str:
    """Returns a hint such as "list[Item]". `spell` returns the name of one type, without its arguments."""
    arguments = ", ".join(type_hint(argument, spell) for argument in native.arguments)
    return spell(native) + (f"[{arguments}]" if arguments else "")


def plain_name(native: Any) -> str:
    return class_name(native.key) if native.kind in ("struct", "enum") else str(native.kind)


def field_hints(struct: Any, hint: Callable[[Any], str] = lambda native: type_hint(native, plain_name)) -> dict[str, str]:
    hints = {}
    for name, (_, native, is_nullable, is_in_union, _) in zip(field_names(struct), struct.fields):
        hints[name] = hint(_SELECTED if is_in_union and native.kind == "None" else native)
        if is_nullable or is_in_union:
            hints[name] += " | None"
    return hints


def named_types(roots: Iterable[Any]) -> Iterator[Any]:
    """Yields each struct and enum that `roots` refer to, once."""
    max_types, max_name_length = 10_000, 1000  # a generic struct can lead to infinitely many types
    pending, seen = list(roots), set()
    for native in pending:
        pending += native.arguments
        if native.kind in ("struct", "enum") and native.key not in seen and len(native.key[1]) < max_name_length:
            seen.add(native.key)
            if len(seen) > max_types:
                return
            pending += (field[1] for field in native.fields)
            yield native


class _StructClass(type):
    # A rollout that adds a field creates a new class, but the program may have kept the old one.
    def __instancecheck__(cls, value: object) -> bool:
        key = getattr(cls, "_key", None)
        return super().__instancecheck__(value) or key is not None and key == getattr(type(value), "_key", None)


class Struct(metaclass=_StructClass):
    """The base of all structs. A struct is a dataclass whose fields are keyword-only and have their schema's defaults."""

    __slots__ = ()
    _key: ClassVar[Key]
    _layout: ClassVar[Layout]
    _native: ClassVar[Any]  # the type in the latest schema that has used this class

    def __init__(self, /, **fields: Any) -> None:
        names = [name for name, _, _ in self._layout]
        for name in fields.keys() - names:
            raise TypeError(f"{type(self).__name__} has no field '{name}'{suggest(name, names)}")
        union = {name for name, is_in_union, _ in self._layout if is_in_union}
        has_member = any(fields.get(name) is not None for name in union)
        if len(fields) < len(names):
            fields = self._native.read_default()._values() | dict.fromkeys(union if has_member else ()) | fields
        for name, value in fields.items():
            setattr(self, name, value)

    def _values(self) -> dict[str, Any]:
        return {name: getattr(self, name) for name, _, _ in self._layout}

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Struct) or self._key != other._key:
            return NotImplemented
        return self._values() == other._values()

    def __bool__(self) -> bool:
        values = self._values() if "$" in self._key[1] else {}  # only the results of a method
        if [type(value) for value in values.values()] == [bool]:
            raise TypeError(f"the results of a call have no truth value; test their attribute '{min(values)}'")
        return True

    def __repr__(self) -> str:
        fields = (f"{name}={'<secret>' if is_secret else repr(getattr(self, name))}"
                  for name, is_in_union, is_secret in self._layout if not is_in_union or getattr(self, name) is not None)
        return f"{type(self).__name__}({', '.join(fields)})"

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickle_struct, (self._key, self._layout), (None, self._values())


class Enum(enum.IntEnum):
    """The base of all enums. Compare values with `==`, because a rollout that adds one creates a new class."""

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        values = tuple((name, int(member)) for name, member in type(self).__members__.items())
        return _unpickle_enum, (getattr(self, "_key"), values, int(self))


@functools.cache
def _struct_class(key: Key, layout: Layout) -> Any:
    names = tuple(name for name, _, _ in layout)
    attributes = {"__slots__": names, "__annotations__": dict.fromkeys(names, Any), "__module__": "troupe",
                  "__doc__": f"The struct {key[1]}.", "_key": key, "_layout": layout}
    created: Any = _StructClass(class_name(key), (Struct,), attributes)
    return dataclasses.dataclass(created, init=False, repr=False, eq=False)  # type: ignore[call-overload]


@functools.cache
def _enum_class(key: Key, values: tuple[tuple[str, int], ...]) -> Any:
    created: Any = Enum(class_name(key), values, module="troupe")  # type: ignore[call-arg, arg-type]
    created._key = key
    return created


def _unpickle_struct(key: Key, layout: Layout) -> Any:
    return object.__new__(_struct_class(key, layout))


def _unpickle_enum(key: Key, values: tuple[tuple[str, int], ...], number: int) -> Any:
    return _enum_class(key, values)(number)


def class_of(native: Any) -> Any:
    """Returns the class of a struct or an enum. Schemas in which the type has the same members share it."""
    if native.kind == "enum":
        return _enum_class(native.key, enum_values(native))
    layout = tuple((name, field[3], field[4]) for name, field in zip(field_names(native), native.fields))
    struct = _struct_class(native.key, layout)
    struct._native = native
    struct.__annotations__ = field_hints(native)
    return struct
