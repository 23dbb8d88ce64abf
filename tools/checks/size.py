"""Limits the size of source files to 500 lines, and of functions to 60."""

import sys

import cpp_functions
import source_tree

MAX_FILE_LINES = 500
MAX_FUNCTION_LINES = 60


def main():
    tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
    findings = source_tree.findings("size")
    for path in tree.sources():
        text = tree.read(path)
        lines = text.count("\n")
        if lines > MAX_FILE_LINES:
            findings.add(path, None, f"has {lines} lines, and the limit is {MAX_FILE_LINES}; split it by subject")
        for function in cpp_functions.read(text):
            if function.lines > MAX_FUNCTION_LINES:
                findings.add(path, function.line, f"{function.name} has {function.lines} lines, "
                                                  f"and the limit is {MAX_FUNCTION_LINES}; split it")
    sys.exit(findings.end(len(tree.sources()), "file"))


if __name__ == "__main__":
    main()
