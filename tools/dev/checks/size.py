"""Limits source files to 500 lines, or to 1,000 if they define the member functions of only one class."""

import re
import sys

import source_tree

# Captures the class in a definition such as "void router_actor::send(".
MEMBER_DEFINITION = re.compile(r"^(?:\w[^(=\n]*[ &*])?(\w+)(?:::~?\w+)+\(", re.MULTILINE)

tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
findings = source_tree.findings("size")
for path in tree.sources():
    text = tree.read(path)
    lines = text.count("\n")
    limit = 1000 if len(set(MEMBER_DEFINITION.findall(text))) == 1 else 500
    if lines > limit:
        findings.add(path, None, f"has {lines} lines, and the limit is {limit}; split it by subject")
sys.exit(findings.end(len(tree.sources()), "file"))
