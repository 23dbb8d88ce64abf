"""Generates a random schema with random values, and a C++ server for it.

`random_schema.py SEED DIRECTORY` writes both files. The values are defaults in the schema, so Cap'n Proto's compiler
encodes them. The server returns them, and compares them with those that it receives, as generated C++ types.
values_test.py generates the same values again, in the form that `dataclasses.asdict` gives them.
"""

import random
import struct
import sys
from pathlib import Path

STRUCT_COUNT, VALUE_COUNT = 10, 12


class Type:
    """`make_value()` returns a value as Cap'n Proto text and as Python. `zero` is the value of an unset field."""

    def __init__(self, name, make_value, zero, is_pointer=True):
        self.name, self.make_value, self.zero, self.is_pointer = name, make_value, zero, is_pointer


class RandomSchema:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.declarations = ["enum Color { red @0; darkGreen @1; blue @2; }", "struct Box(T) { content @0 :T; }"]
        self.scalars = [self.integer(bits, is_signed) for bits in (8, 16, 32, 64) for is_signed in (True, False)]
        self.scalars.append(self.choice("Bool", [("false", False), ("true", True)]))
        self.keys = [self.text(), *map(self.wrapper, self.scalars)]
        self.scalars += [self.real(32), self.real(64)]
        self.structs = []
        for index in range(STRUCT_COUNT):
            self.structs.append(self.struct(f"S{index}"))
        self.cases = [[struct.make_value() for _ in range(VALUE_COUNT)] for struct in self.structs]

    def choice(self, name, values):
        return Type(name, lambda: self.random.choice(values), values[0][1], is_pointer=False)

    def integer(self, bits, is_signed):
        low, high = (-1 << bits - 1, (1 << bits - 1) - 1) if is_signed else (0, (1 << bits) - 1)
        numbers = [0, low, high, *(self.random.randint(low, high) for _ in range(5))]
        return self.choice(f"{'' if is_signed else 'U'}Int{bits}", [(str(number), number) for number in numbers])

    def real(self, bits):
        numbers = [0.0, float("inf"), float("-inf"), *(self.random.uniform(-1e9, 1e9) for _ in range(5))]
        numbers = [struct.unpack("f", struct.pack("f", number))[0] if bits == 32 else number for number in numbers]
        return self.choice(f"Float{bits}", [(repr(number), number) for number in numbers])

    def text(self):
        def make_value():
            text = "".join(self.random.choices('ab "\\\n\u00e9\u6f22\U0001f600', k=self.random.randrange(6)))
            return '"' + "".join(f"\\x{byte:02x}" for byte in text.encode()) + '"', text
        return Type("Text", make_value, "")

    def data(self):
        def make_value():
            data = self.random.randbytes(self.random.randrange(6))
            return f'0x"{data.hex()}"' if data else '""', data
        return Type("Data", make_value, b"")

    def wrapper(self, inner):
        def make_value():
            text, value = inner.make_value()
            return f"(value = {text})", value
        return Type(f"Troupe.{inner.name}Value", make_value, inner.zero)

    def list(self, element):
        if element.name.endswith("Value"):  # A list of wrappers is not allowed.
            element = self.random.choice(self.scalars)

        def make_value():
            values = [element.make_value() for _ in range(self.random.randrange(3))]
            return f"[{', '.join(text for text, _ in values)}]", [value for _, value in values]
        return Type(f"List({element.name})", make_value, [])

    def map(self, key, mapped):
        def make_value():
            entries = [(key.make_value(), mapped.make_value()) for _ in range(self.random.randrange(3))]
            text = ", ".join(f"(key = {key[0]}, value = {value[0]})" for key, value in entries)
            return f"(entries = [{text}])", {key[1]: value[1] for key, value in entries}
        return Type(f"Troupe.Map({key.name}, {mapped.name})", make_value, {})

    def box(self, inner):
        def make_value():
            text, value = inner.make_value()
            return f"(content = {text})", {"content": value}
        return Type(f"Box({inner.name})", make_value, {"content": inner.zero})

    def any_type(self, depth=0, needs_pointer=False, is_argument=False):
        """`is_argument` is set inside a type argument, where an enum is not allowed."""
        makers = [self.text, self.data, lambda: self.wrapper(self.random.choice(self.scalars))]
        if not needs_pointer:
            makers += [lambda: self.random.choice(self.scalars)] * 4
            makers += [lambda: self.choice("Color", [("red", 0), ("darkGreen", 1), ("blue", 2)])] * (not is_argument)
        if depth < 2:
            makers += [lambda: self.list(self.any_type(depth + 1, False, is_argument))] * 2
            makers += [lambda: self.map(self.random.choice(self.keys), self.any_type(depth + 1, True, True)),
                       lambda: self.box(self.any_type(depth + 1, True, True))]
        if self.structs:
            makers.append(lambda: self.random.choice(self.structs[:4]))
        return self.random.choice(makers)()

    def field(self, ordinals, is_in_union, depth):
        """Returns a field's declaration, its two names, and its type."""
        number = self.random.randrange(10**9)
        names = f"someField{number}", f"some_field{number}"
        if depth < 2 and self.random.random() < 0.15:
            body, group = self.members(ordinals, depth + 1)
            return f"{names[0]} :group {{ {body} }}", *names, group
        kind, suffix = self.any_type(), ""
        if is_in_union and self.random.random() < 0.3:
            kind = self.choice("Void", [("void", True)])
        elif not is_in_union and kind.is_pointer and self.random.random() < 0.3:
            kind, suffix = Type(kind.name, kind.make_value, None), " $Troupe.optional"
        elif (not kind.is_pointer or kind.name == "Text") and self.random.random() < 0.3:
            text, value = kind.make_value()
            kind, suffix = Type(kind.name, kind.make_value, value), f" = {text}"
        return f"{names[0]} @{next(ordinals)} :{kind.name}{suffix};", *names, kind

    def members(self, ordinals, depth):
        plain = [self.field(ordinals, False, depth) for _ in range(self.random.randint(1, 6))]
        union = [self.field(ordinals, True, depth) for _ in range(self.random.choice([0, 0, 2, 4]))]
        zero = {name: kind.zero for _, _, name, kind in plain + union[:1]} | {field[2]: None for field in union[1:]}

        def make_value():
            chosen = [field for field in plain if self.random.random() < 0.7]
            texts, value = [], dict(zero)
            if union and self.random.random() < 0.8:
                chosen.append(self.random.choice(union))
                value[union[0][2]] = None
            for _, idl_name, name, kind in chosen:
                text, value[name] = kind.make_value()
                texts.append(f"{idl_name} = {text}")
            return f"({', '.join(texts)})", value

        body = " ".join(field[0] for field in plain)
        return body + (f" union {{ {' '.join(field[0] for field in union)} }}" if union else ""), Type("", make_value, zero)

    def struct(self, name):
        body, kind = self.members(iter(range(1 << 16)), 0)
        self.declarations.append(f"struct {name} {{ {body} }}")
        return Type(name, kind.make_value, kind.zero)

    def idl(self):
        lines = ["@0xb8e4d2f61a97c503;", 'using Troupe = import "/troupe/annotations.capnp";',
                 'using Cxx = import "/capnp/c++.capnp";', '$Cxx.namespace("generated");', *self.declarations]
        for index, values in enumerate(self.cases):
            lines.append(f"struct Cases{index} {{ values @0 :List(S{index}) = [{', '.join(text for text, _ in values)}]; }}")
        lines.append('interface Random $Troupe.service("test.Random") $Troupe.timeout("20s") {')
        for index in range(STRUCT_COUNT):
            lines += [f"  get{index} @{2 * index} () -> (values :List(S{index}));",
                      f"  check{index} @{2 * index + 1} (index :UInt8, value :S{index}) -> (isEqual :Bool);"]
        return "\n".join([*lines, "}\n"])


HANDLERS = """
  troupe::task<std::vector<S{0}>> get{0}(troupe::context&) override {{ co_return Cases{0}().values; }}
  troupe::task<bool> check{0}(troupe::context&, std::uint8_t index, S{0} value) override {{
    co_return value == Cases{0}().values.at(index);
  }}"""

SERVER = """#include <cstdio>
#include <troupe/troupe.hpp>
#include "random.troupe.hpp"
using namespace generated;
struct random_service final : RandomService {{{handlers}
}};
int main(int argc, char** argv) {{
  return troupe::run(argc, argv, [](troupe::node& node) {{
    node.host<random_service>();
    std::printf("%s\\n", to_string(node.address()).c_str());
    std::fflush(stdout);
  }});
}}
"""

if __name__ == "__main__":
    directory = Path(sys.argv[2])
    directory.mkdir(parents=True, exist_ok=True)
    server = SERVER.format(handlers="".join(map(HANDLERS.format, range(STRUCT_COUNT))))
    for path, text in ((directory / "random.capnp", RandomSchema(int(sys.argv[1])).idl()), (directory / "server.cpp", server)):
        if not path.exists() or path.read_text() != text:
            path.write_text(text)
