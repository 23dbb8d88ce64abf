"""Checks the boundary of the public API, framework/include/troupe.

- The headers are at the top level, or in one of the directories that are named after a user's task.
- A public header names no namespace of an internal module, such as the wire format, SWIM or the router, and includes
  none of their schemas. To hold an internal object, forward-declare its class in `troupe::detail`.
- A public header includes only public headers, and nothing of CAF, OpenSSL or KJ's asynchronous library.
  Only direct includes are checked: every header that Cap'n Proto generates brings in that library itself.
  The exception is troupe/caf.hpp, which includes CAF. No other public header may include it.
- The examples and the package test's project include only <troupe/troupe.hpp>, <troupe/clock.hpp>, the headers that
  troupe.hpp leaves out, and generated headers.
"""

import os
import re
import sys

import source_tree

PUBLIC_ROOT = "framework/include/"
DIRECTORIES = ("", "options", "balancing", "reflection", "testing", "detail", "detail/api", "detail/values")
INTERNAL_NAMESPACES = "admission|gateway|http|membership|monitoring|net|retry|router|server|sharding|streaming|wire"
INTERNAL_NAME = re.compile(rf"\b({INTERNAL_NAMESPACES})::\w+|namespace (troupe::)?({INTERNAL_NAMESPACES})\b")
APPLICATIONS = re.compile(r"^(examples|tests/end_to_end/package/outside)/")
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)')
GENERATED = re.compile(r"troupe/(admin|actor_admin|annotations|topics)\.(troupe\.hpp|capnp\.h)$")
ENTRY_POINTS = re.compile(r"troupe/(troupe|clock|caf|interceptor|virtual_actors|reflection/\w+|testing/\w+)\.hpp$")
CAF_HEADERS = ("troupe/caf.hpp", "troupe/detail/caf_adapter.hpp", "troupe/detail/caf_bridge.hpp")
PRIVATE_LIBRARIES = re.compile(r"caf/|openssl/|kj/(async|compat/)|capnp/(capability|rpc|ez-rpc)")

# The only header that may name internal classes, which it declares and does not define.
HANDLES = PUBLIC_ROOT + "troupe/detail/api/handles.hpp"


def problem_in_public_header(path, bracket, header, paths):
    if path.removeprefix(PUBLIC_ROOT) in CAF_HEADERS and (header.startswith("caf/") or header in CAF_HEADERS):
        return None
    if PRIVATE_LIBRARIES.match(header) or header in CAF_HEADERS:
        return "a private dependency; use a forward declaration, or move the code to a source file"
    if bracket == '"' or (header.startswith("troupe/") and PUBLIC_ROOT + header not in paths):
        return f"which is not in {PUBLIC_ROOT}; a public header may include only public headers"
    return None


def problem_in_application(header):
    if header.startswith("troupe/") and not ENTRY_POINTS.match(header):
        return "which applications do not include directly; include <troupe/troupe.hpp>"
    return None


def check_includes(path, text, paths, findings):
    for number, line in enumerate(text.splitlines(), 1):
        include = INCLUDE.match(line)
        if not include or GENERATED.match(include.group(2)):
            continue
        bracket, header = include.groups()
        problem = (problem_in_application(header) if APPLICATIONS.match(path)
                   else problem_in_public_header(path, bracket, header, paths))
        if problem:
            findings.add(path, number, f"includes {header}, {problem}")


def check_public_header(path, text, findings):
    if os.path.dirname(path.removeprefix(PUBLIC_ROOT + "troupe/")) not in DIRECTORIES:
        findings.add(path, None, f"is in an unknown directory; use the top level, {', '.join(DIRECTORIES[1:])}, "
                                 "or framework/core")
    for number, line in enumerate(source_tree.without_comments(text).splitlines(), 1):
        for name in INTERNAL_NAME.finditer(line):
            findings.add(path, number, f"names {name.group()}, which is internal; use a public type or an "
                                       "opaque handle")


def main():
    tree = source_tree.source_tree(source_tree.arguments(__doc__).parse_args().root)
    findings = source_tree.findings("public_api")
    checked = [path for path in tree.sources() if APPLICATIONS.match(path) or path.startswith(PUBLIC_ROOT)]
    paths = set(tree.paths)
    for path in checked:
        text = tree.read(path)
        check_includes(path, text, paths, findings)
        if path.startswith(PUBLIC_ROOT) and path != HANDLES:
            check_public_header(path, text, findings)
    sys.exit(findings.end(len(checked), "file"))


if __name__ == "__main__":
    main()
