"""Limits the size of source files to 500 lines, and of functions to 60.

The limit must not scatter a class. One source file defines all of a class's member functions, and a file that defines
only one class may have twice as many lines. A class that outgrows that is split by its state.
"""

import collections
import os
import sys

import cpp_functions
import source_tree

MAX_FILE_LINES = 500
MAX_CLASS_FILE_LINES = 1000
MAX_FUNCTION_LINES = 60
# Functions of these namespaces are defined with qualified names, as member functions are.
NAMESPACES = {"detail"}


def main():
    tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
    findings = source_tree.findings("size")
    files_of_class = collections.defaultdict(list)
    for path in tree.sources():
        text = tree.read(path)
        functions = cpp_functions.read(text)
        classes = {function.qualifier for function in functions if function.qualifier} - NAMESPACES
        if path.endswith(".cpp"):
            for name in sorted(classes):
                files_of_class[os.path.dirname(path), name].append(path)
        lines = text.count("\n")
        limit = MAX_CLASS_FILE_LINES if len({name.split("::")[0] for name in classes}) == 1 else MAX_FILE_LINES
        if lines > limit:
            findings.add(path, None, f"has {lines} lines, and the limit is {limit}; split it by subject")
        for function in functions:
            if function.lines > MAX_FUNCTION_LINES:
                findings.add(path, function.line, f"{function.name} has {function.lines} lines, "
                                                  f"and the limit is {MAX_FUNCTION_LINES}; split it")
    for (_, name), (first, *others) in files_of_class.items():
        for path in others:
            findings.add(path, None, f"defines members of {name}, as does {first}; "
                                     "merge the files, or split the class by its state")
    sys.exit(findings.end(len(tree.sources()), "file"))


if __name__ == "__main__":
    main()
