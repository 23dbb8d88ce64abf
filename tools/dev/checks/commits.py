"""Checks the commit messages since a git reference (default: main).

A message needs a subject of at most 72 characters without a final period, a blank line, and a body that explains why
the change was made.
"""

import subprocess
import sys

import source_tree

MAX_SUBJECT_LENGTH = 72


def main():
    parser = source_tree.arguments(__doc__, files=False)
    parser.add_argument("since", nargs="?", default="main", metavar="REF",
                        help="check the commits after this one (default: main)")
    options = parser.parse_args()
    result = subprocess.run(["git", "-C", options.root, "log", "--no-merges", "--format=%h%x00%B%x01",
                           f"{options.since}..HEAD"], capture_output=True, text=True)
    if result.returncode != 0:
        sys.exit(f"commits: {result.stderr.strip()}")
    findings = source_tree.findings("commits")
    messages = [entry.strip().split("\0") for entry in result.stdout.split("\1") if entry.strip()]
    for commit, message in messages:
        subject, *rest = message.strip().split("\n")
        if len(subject) > MAX_SUBJECT_LENGTH:
            findings.add(commit, None,
                         f"the subject has {len(subject)} characters, and the limit is {MAX_SUBJECT_LENGTH}: {subject}")
        if subject.endswith("."):
            findings.add(commit, None, f"remove the period at the end of the subject: {subject}")
        if rest and rest[0]:
            findings.add(commit, None, f"add a blank line between the subject and the body: {subject}")
        elif not "".join(rest).strip():
            findings.add(commit, None, f"add a body that explains why the change was made: {subject}")
    sys.exit(findings.end(len(messages), "commit"))


if __name__ == "__main__":
    main()
