"""Lints the scripts that were added after the first release: shell with ShellCheck, and Python with Pyflakes.

Python outside of tests/ must also pass `mypy --strict`, except that it may call older code that has no types.
"""

import re
import subprocess
import sys

import source_tree
from releases import added_files

MYPY = ["mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent", "--no-error-summary",
        "--cache-dir=build/mypy"]


def linters_for(path: str, text: str) -> list[list[str]]:
    first_line = text.partition("\n")[0]
    if path.endswith((".py", ".pyi")) or re.match(r"#!.*\bpython", first_line):
        return [["pyflakes3"]] if path.startswith("tests/") else [["pyflakes3"], MYPY]
    if path.endswith((".sh", ".bash")) or re.match(r"#!.*\b(ba)?sh\b", first_line):
        return [["shellcheck", "--external-sources", "--format=gcc"]]
    return []


def main() -> None:
    tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
    findings = source_tree.findings("scripts")
    count = 0
    for path in sorted(added_files(tree.root).intersection(tree.paths)):
        linters = linters_for(path, tree.read(path))
        count += bool(linters)
        for linter in linters:
            result = subprocess.run([*linter, path], cwd=tree.root, capture_output=True, text=True, check=False)
            if result.returncode != 0:
                findings.add(path, None, f"fails {linter[0]}:\n{result.stdout}{result.stderr}".rstrip())
    sys.exit(findings.end(count, "script"))


if __name__ == "__main__":
    main()
