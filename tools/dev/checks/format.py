"""Checks that all sources are formatted with clang-format 14, according to .clang-format."""

import os
import re
import subprocess
import sys

import source_tree

CLANG_FORMAT = "clang-format-14"
VIOLATION = re.compile(r":(\d+):\d+: (?:warning|error): code should be clang-formatted")
BATCH_SIZE = 50


def main():
    parser = source_tree.arguments(__doc__)
    parser.add_argument("--fix", action="store_true", help="reformat the files in place")
    options = parser.parse_args()
    tree = source_tree.source_tree(options.root)
    findings = source_tree.findings("format")
    paths = source_tree.select_files(tree, options, tree.sources())
    for first in range(0, len(paths), BATCH_SIZE):
        batch = paths[first:first + BATCH_SIZE]
        if options.fix:
            subprocess.run([CLANG_FORMAT, "-i", *batch], cwd=tree.root, check=True)
        result = subprocess.run([CLANG_FORMAT, "--dry-run", *batch], cwd=tree.root, capture_output=True, text=True)
        if result.returncode != 0:
            sys.exit(f"format: {CLANG_FORMAT} failed: {result.stderr.strip()}")
        reported = set()
        for line in result.stderr.splitlines():
            match = VIOLATION.search(line)
            path = line[:match.start()] if match else None
            if path and path not in reported:
                reported.add(path)
                findings.add(path, match.group(1), f"is not formatted; run `tools/dev/check format --fix {path}`")
    sys.exit(findings.end(len(paths), "file"))


if __name__ == "__main__":
    main()
