"""The list of releases in tests/compatibility/releases.txt, and what git knows of them."""

import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

LIST = "tests/compatibility/releases.txt"
ENTRY = r"(\S+) ([0-9a-f]{40})"


class Release(NamedTuple):
    version: str
    commit: str


def run_git(root: str, *arguments: str) -> str:
    result = subprocess.run(["git", "-C", root, "-c", "core.quotePath=false", *arguments],
                            capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"git {' '.join(arguments)}: {result.stderr.strip()}\n"
                 f"Check the commits in {LIST}. In a shallow clone, run: git fetch --unshallow")
    return result.stdout


def read_releases(root: str) -> list[Release]:
    """Returns the releases, oldest first."""
    lines = Path(root, LIST).read_text(encoding="utf-8").splitlines()
    entries = [line for line in lines if not line.startswith("#")]
    if not entries or entries[-1] != lines[-1] or not all(re.fullmatch(ENTRY, line) for line in entries):
        sys.exit(f"{LIST}: after the comment, each line must have a version and the full hash of its commit")
    return [Release(*line.split()) for line in entries]


def added_files(root: str) -> set[str]:
    """Returns the files that the first release did not have, under this or another name."""
    committed = run_git(root, "diff", "--name-only", "--find-renames", "--diff-filter=A", read_releases(root)[0].commit)
    return {*committed.splitlines(), *run_git(root, "ls-files", "--others", "--exclude-standard").splitlines()}
