"""Shared code of the checkers in tools/dev/checks: file listing, comment stripping, common options and reporting.

A finding is printed as one line, `file:line: problem; remedy`. A checker exits with status 1 if it has any findings.
"""

import argparse
import os
import re
import subprocess
import sys

SOURCE_EXTENSIONS = (".hpp", ".cpp")
SKIPPED_DIRECTORIES = {".git", "build", ".troupe", "__pycache__"}
# Test data is not checked: expected generator output, fixtures of the checkers, and fuzzing corpora.
TEST_DATA = re.compile(
    r"(^|/)tests/.*/data/|(^|/)tests/tools/dev/checks/\w+/(offences|clean)/|(^|/)tests/fuzz/corpus/")


class source_tree:
    """The files under `root`, as sorted relative paths. `all_paths` has every file, and `paths` excludes test data."""

    def __init__(self, root):
        self.root = os.path.abspath(root)
        self.all_paths = []
        for directory, subdirectories, names in os.walk(self.root):
            subdirectories[:] = sorted(name for name in subdirectories if name not in SKIPPED_DIRECTORIES)
            relative = os.path.relpath(directory, self.root)
            for name in names:
                self.all_paths.append(name if relative == "." else f"{relative}/{name}")
        self.all_paths.sort()
        self.paths = [path for path in self.all_paths if not TEST_DATA.search(path)]

    def sources(self):
        return [path for path in self.paths if path.endswith(SOURCE_EXTENSIONS)]

    def read(self, path):
        with open(os.path.join(self.root, path), encoding="utf-8", errors="replace") as file:
            return file.read()

    def changed_since(self, reference):
        """Returns the files that differ from the merge base with `reference`, including untracked files."""
        def run_git(*command):
            result = subprocess.run(["git", "-C", self.root, *command], capture_output=True, text=True)
            if result.returncode != 0:
                sys.exit(f"git {' '.join(command)}: {result.stderr.strip()}")
            return result.stdout.splitlines()

        base = run_git("merge-base", reference, "HEAD")[0]
        names = run_git("diff", "--name-only", "--relative", base)
        names += run_git("ls-files", "--others", "--exclude-standard")
        known = set(self.paths)
        return sorted({name for name in names if name in known})


_TOKENS = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"(?P<mark>[^(\s]*)\(.*?\)(?P=mark)"|"(?:\\.|[^"\\\n])*"|'
    r"(?<![0-9a-fA-F])'(?:\\.|[^'\\\n])+'", re.DOTALL)


def _blank(text):
    return re.sub(r"[^\n]", " ", text)


def without_comments(text, keep_literals=False):
    """Replaces C++ comments, and literals unless `keep_literals` is set, with spaces. Line numbers are preserved."""
    def replace(match):
        token = match.group()
        if token.startswith(("//", "/*")):
            return _blank(token)
        return token if keep_literals else _blank(token)
    return _TOKENS.sub(replace, text)


class findings:
    """Prints and counts a checker's findings. `end` prints a summary and returns the exit status."""

    def __init__(self, checker):
        self.checker = checker
        self.count = 0

    def add(self, path, line, text):
        print(f"{path}:{line}: {text}" if line else f"{path}: {text}")
        self.count += 1

    def end(self, count, noun):
        checked = f"{count} {noun}{'s' * (count != 1)}"
        if self.count:
            print(f"{self.checker}: {self.count} finding{'s' * (self.count != 1)} in {checked}")
        else:
            print(f"{self.checker}: {checked}, no findings")
        sys.stdout.flush()
        return 1 if self.count else 0


def arguments(description, files=True):
    """Returns a parser with the options that all checkers share. If `files` is set, it includes file selection."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    here = os.path.dirname(os.path.abspath(__file__))
    parser.add_argument("--root", default=os.path.join(here, "..", "..", ".."),
                        help="the source tree to check (default: this repository)")
    if files:
        parser.add_argument("--changed", nargs="?", const="HEAD", metavar="REF",
                            help="check only files that differ from a git reference (default: HEAD)")
        parser.add_argument("--shard", type=parse_shard, default=None, metavar="K/N",
                            help="with --changed, also check shard K of N of all files (K starts at 0)")
        parser.add_argument("files", nargs="*", metavar="FILE", help="check only these files")
    return parser


def parse_shard(text):
    try:
        index, count = (int(part) for part in text.split("/"))
    except ValueError:
        index, count = 0, 0
    if not 0 <= index < count:
        raise argparse.ArgumentTypeError(f"'{text}' is not a valid shard; use K/N with 0 <= K < N, such as 0/3")
    return index, count


def select_files(tree, options, candidates):
    """Returns the files among `candidates` that the command-line options select."""
    if options.files:
        selected = {os.path.relpath(os.path.abspath(name), tree.root) for name in options.files}
        for name in sorted(selected - set(candidates)):
            sys.exit(f"{name}: this check does not apply to that file")
    elif options.changed:
        selected = set(tree.changed_since(options.changed))
        if options.shard:
            index, count = options.shard
            # Give each shard a contiguous range of the sorted files, so that neighbors can be checked in one batch.
            total = len(candidates)
            selected.update(candidates[total * index // count:total * (index + 1) // count])
    else:
        return candidates
    return [path for path in candidates if path in selected]
