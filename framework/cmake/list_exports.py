"""Writes the linker's version script for each shared library. The script hides all symbols that it does not list.

A library exports one of Troupe's symbols in two cases, so no declaration needs an export macro:

- The symbol is public: each Troupe name in it, including those of its parameter types, occurs in an installed header.
  Instances of function templates do not count, because a program has its own, unless they are `extern template`.
- Another of the libraries needs it. That library refers to the symbol, or has its own copy of the variable, type
  information or vtable, which the dynamic linker must merge.
"""

import argparse
import re
import subprocess
from pathlib import Path

UNDEFINED = "Uvw"  # the types of symbols in the output of nm
DATA = "BDRVu"
# Troupe's own functions, variables, vtables and thunks, and the schemas. Template instances of the standard library and
# of the other dependencies do not match, and stay local.
OWN_SYMBOL = re.compile(r"_Z(T[VISTHW]|T[hvc]\w*?_|GVZ?|Z)?N[KRO]*(6troupe|5capnp7schemas)")
# Cap'n Proto's macros declare the names that start with an underscore, and prefix the id of a schema.
OWN_NAME = re.compile(r"\btroupe((?:::~?[a-zA-Z]\w*)+)|\bcapnp::schemas::\w+_([0-9a-f]{16})\b")


def read_code(paths):
    """Returns the code of the given headers, and of all headers in the given directories, without comments."""
    headers = [header for path in paths for header in (path.rglob("*.hpp") if path.is_dir() else [path])]
    return "".join(re.sub(r"//.*", "", header.read_text()) for header in headers)


def read_symbols(nm, archives):
    """Returns Troupe's symbols in `archives`, as tuples of the type, the mangled name and the demangled name."""
    def list_symbols(*flags):
        output = subprocess.run([nm, "--extern-only", "--no-sort", *flags, *archives],
                                stdout=subprocess.PIPE, text=True, check=True).stdout
        return re.findall(r"^[0-9a-f ]+ (\w) (.+)$", output, re.MULTILINE)

    return {(kind, name, demangled) for (kind, name), (_, demangled) in zip(list_symbols(), list_symbols("--demangle"))
            if OWN_SYMBOL.match(name)}


def is_public(kind, demangled, public_identifiers, extern_templates):
    if kind == "W" and not re.match(rf"[\w:]*::({'|'.join(extern_templates)})<", demangled):
        return False
    names = " ".join(name or schema_id for name, schema_id in OWN_NAME.findall(demangled))
    return public_identifiers.issuperset(re.findall(r"\w+", names))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nm", default="nm")
    parser.add_argument("--headers", nargs="+", type=Path, required=True, help="the installed headers")
    parser.add_argument("--library", nargs="+", action="append", required=True, metavar="FILE",
                        help="the version script to write, and then the archives of the library's modules")
    options = parser.parse_args()
    code = read_code(options.headers)
    declared = set(re.findall(r"\w+", code)), re.findall(r"extern template class (\w+)", code)
    libraries = {script: read_symbols(options.nm, archives) for script, *archives in options.library}
    for script, symbols in libraries.items():
        needed = {name for other in libraries.values() if other is not symbols
                  for kind, name, _ in other if kind in UNDEFINED + DATA}
        exports = {name for kind, name, demangled in symbols
                   if kind not in UNDEFINED and (name in needed or is_public(kind, demangled, *declared))}
        lines = ["{", "global:", *(f"  {name};" for name in sorted(exports)), "local:", "  *;", "};", ""]
        Path(script).write_text("\n".join(lines))


if __name__ == "__main__":
    main()
