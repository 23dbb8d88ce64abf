#!/usr/bin/env python3
"""check_errors.py SOURCE COMPILER...

Compiles SOURCE, and requires an error with advice about g++ in each function whose name starts with "rejected_". Any
other error fails the test too.
"""
import re
import subprocess
import sys

ADVICE = re.compile(r"g\+\+ (12|before 13)")


def functions_by_line(source):
    """Returns, for each line number, the name of the last function that starts at or before it."""
    functions = {}
    current = None
    with open(source, encoding="utf-8") as lines:
        for number, line in enumerate(lines, 1):
            if start := re.match(r"troupe::task<.*?> (\w+)\(", line):
                current = start[1]
            functions[number] = current
    return functions


def main(source, *compiler):
    output = subprocess.run([*compiler, "-fno-diagnostics-show-caret", "-S", "-o", "/dev/null", source],
                            stderr=subprocess.PIPE, text=True, check=False).stderr
    functions = functions_by_line(source)
    rejected = set()
    current = None
    # The lines before an error name its function, or the line of SOURCE that has instantiated a template.
    for line in output.splitlines():
        if named := re.search(r"(In function|inlined from) .*?\b((rejected|accepted)_\w+)\(", line):
            current = named[2]
        elif located := re.match(re.escape(source) + r":(\d+):", line):
            current = functions[int(located[1])]
        if " error: " in line:
            rejected.add(current if ADVICE.search(line) else "an error without advice")
    expected = {name for name in functions.values() if name and name.startswith("rejected_")}
    if rejected != expected:
        sys.exit(f"{output}\nnot rejected: {expected - rejected}\nunexpected: {rejected - expected}")


if __name__ == "__main__":
    main(*sys.argv[1:])
