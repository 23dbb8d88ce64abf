"""Limits source files to 500 lines, or to 1,000 if they define the member functions of only one class.

Also limits the framework's classes to 50 public functions. Overloads count once."""

import re
import sys

import source_tree

# Captures the class in a definition such as "void router_actor::send(".
MEMBER_DEFINITION = re.compile(r"^(?:\w[^(=\n]*[ &*])?(\w+)(?:::~?\w+)+\(", re.MULTILINE)
# These two rely on the indentation that clang-format produces.
CLASS = re.compile(r"^(class|struct) ([\w:]+)[^;{]*\{ *\n(.*?)^\};", re.MULTILINE | re.DOTALL)
FUNCTION = re.compile(r"  (?! )(?:[^=({<]|<.*>)*?(operator[^(]*|~?\w+)\(")
MAX_PUBLIC_FUNCTIONS = 50


def public_functions(keyword, body):
    is_public = keyword == "struct"
    for line in body.splitlines():
        if line.startswith((" public:", " protected:", " private:")):
            is_public = line.startswith(" public:")
        elif is_public and (function := FUNCTION.match(line)):
            yield function[1]


tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
findings = source_tree.findings("size")
for path in tree.sources():
    text = tree.read(path)
    lines = text.count("\n")
    limit = 1000 if len(set(MEMBER_DEFINITION.findall(text))) == 1 else 500
    if lines > limit:
        findings.add(path, None, f"has {lines} lines, and the limit is {limit}; split it by subject")
    if path.startswith("framework/"):
        for keyword, name, body in CLASS.findall(source_tree.without_comments(text)):
            count = len(set(public_functions(keyword, body)))
            if count > MAX_PUBLIC_FUNCTIONS:
                findings.add(path, None, f"{name} has {count} public functions, and the limit is "
                                         f"{MAX_PUBLIC_FUNCTIONS}; split it by responsibility")
sys.exit(findings.end(len(tree.sources()), "file"))
