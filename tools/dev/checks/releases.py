"""The list of releases in tests/compatibility/releases.txt, and what git knows of them."""

import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

LIST = "tests/compatibility/releases.txt"


class Release(NamedTuple):
    version: str
    commit: str


def run_git(root: str, *arguments: str) -> str:
    result = subprocess.run(["git", "-C", root, "-c", "core.quotePath=false", *arguments],
                            capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"git {' '.join(arguments)}: {result.stderr.strip()}\n"
                 "This check needs the history of the releases. In a shallow clone, run: git fetch --unshallow")
    return result.stdout


def read_releases(root: str) -> list[Release]:
    """Returns the releases, oldest first."""
    lines = Path(root, LIST).read_text(encoding="utf-8").splitlines()
    return [Release(*line.split()) for line in lines if line.strip() and not line.startswith("#")]


def added_files(root: str) -> set[str]:
    """Returns the files that the first release did not have, under this or another name."""
    committed = run_git(root, "diff", "--name-only", "--find-renames", "--diff-filter=A", read_releases(root)[0].commit)
    return {*committed.splitlines(), *run_git(root, "ls-files", "--others", "--exclude-standard").splitlines()}
