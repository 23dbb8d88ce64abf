"""Checks that this tree keeps the formats of the releases in tests/compatibility/releases.txt.

- No release leaves that list, and its recordings never change.
- `troupe idl check` finds no breaking change in idl/troupe since the last release.
- The stored records change only together with the store's schema version.
"""

import re
import subprocess
import sys
from pathlib import Path

import source_tree
from releases import ENTRY, LIST, Release, read_releases, run_git

STORED_RECORDS = "idl/troupe/stored.capnp"
SCHEMA_VERSION = "framework/components/virtual_actors/storage/database.hpp"


def check_list(root: str, releases: list[Release], findings: source_tree.findings) -> None:
    history = run_git(root, "log", "--patch", "--format=", "--", LIST)
    commits = set(run_git(root, "rev-list", "HEAD").split())  # A mistyped hash may be corrected.
    for version, commit in sorted(set(re.findall(rf"^\+{ENTRY}$", history, re.MULTILINE))):
        if commit in commits and Release(version, commit) not in releases:
            findings.add(LIST, None, f"has lost a release; restore the line '{version} {commit}'")


def check_recordings(root: str, release: Release, findings: source_tree.findings) -> None:
    """A recording must equal the one in the release, or else the one that was first added afterwards."""
    directory = f"tests/compatibility/data/{release.version}"
    additions = run_git(root, "log", "--reverse", "--format=%H", "--no-renames", "--diff-filter=A",
                        f"{release.commit}..HEAD", "--", directory)
    origins: dict[str, str] = {}
    for commit in [release.commit, *additions.split()]:
        for path in run_git(root, "ls-tree", "-r", "--name-only", commit, "--", directory).splitlines():
            origins.setdefault(path, commit)
    if not origins:
        findings.add(directory, None, "has no recordings; see .github/RELEASING.md")
    for path, commit in origins.items():
        if run_git(root, "diff", "--name-only", commit, "--", path):
            findings.add(path, None, f"is a recording of release {release.version}, and has changed; "
                                     f"run `git checkout {commit[:8]} -- {path}`")


def check_idl(root: str, release: Release, troupe: str, findings: source_tree.findings) -> None:
    paths = run_git(root, "ls-tree", "--name-only", release.commit, "idl/troupe/").split()
    command = [troupe, "idl", "check", *paths, "-I", "idl", "--against", f"git:{release.commit}"]
    result = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        findings.add("idl/troupe", None, f"breaks release {release.version}, which no --allow excuses here; add a new "
                                         f"field instead of changing one:\n{result.stdout}{result.stderr}".rstrip())


def check_schema_version(root: str, release: Release, findings: source_tree.findings) -> None:
    def read_both(path: str) -> tuple[str, str]:
        return run_git(root, "show", f"{release.commit}:{path}"), Path(root, path).read_text(encoding="utf-8")

    old_records, records = (re.sub(r"#.*|\s", "", text) for text in read_both(STORED_RECORDS))
    old_version, version = (re.findall(r" schema_version = (\d+)", text) for text in read_both(SCHEMA_VERSION))
    if records != old_records and not (version and int(version[0]) > int(old_version[0])):
        findings.add(STORED_RECORDS, None, f"has fields that release {release.version} would ignore; raise "
                                           "schema_version as .github/RELEASING.md describes")


def main() -> None:
    parser = source_tree.arguments(__doc__, files=False)
    parser.add_argument("--troupe", required=True, help="the troupe command of this tree")
    options = parser.parse_args()
    findings = source_tree.findings("released")
    releases = read_releases(options.root)
    check_list(options.root, releases, findings)
    for release in releases:
        check_recordings(options.root, release, findings)
    check_idl(options.root, releases[-1], options.troupe, findings)
    check_schema_version(options.root, releases[-1], findings)
    sys.exit(findings.end(len(releases), "release"))


if __name__ == "__main__":
    main()
