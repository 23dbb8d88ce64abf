"""Tests the checks `released` and `scripts`, which compare a tree with its releases, on mistakes in a small repository."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(os.environ["TROUPE_SOURCE_DIR"])
LIST = "tests/compatibility/releases.txt"
RECORDING = "tests/compatibility/data/1.0/frames.txt"
LATER_RECORDING = "tests/compatibility/data/1.0/programs/keyring"
VERSION = "framework/components/virtual_actors/storage/database.hpp"
RECORDS = "idl/troupe/stored.capnp"
SCHEMA = "@0xb1c2d3e4f5a69788;\nstruct Actor { term @0 :UInt64; %s }\n"


class Checks(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        self.git("init")
        self.commit({RECORDING: "ping 00", VERSION: "int schema_version = 4;", RECORDS: SCHEMA % "",
                     "old.py": "import os\n", ".gitignore": "build/\n"})
        self.commit({LIST: f"1.0 {self.git('rev-parse', 'HEAD')}", LATER_RECORDING: "key"})

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments],
                              cwd=self.root, capture_output=True, text=True, check=True).stdout

    def commit(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "A change")

    def check(self, checker, files, finding=None):
        """Commits `files`, expects that finding or none, and reverts them."""
        self.commit(files)
        options = ["--troupe", Path(os.environ["TROUPE_BIN_DIR"], "troupe")] if checker == "released" else []
        result = subprocess.run([sys.executable, "-B", SOURCE / f"tools/dev/checks/{checker}.py", "--root", self.root,
                                 *options], capture_output=True, text=True)
        self.assertIn(finding or "no findings", result.stdout + result.stderr)
        self.assertEqual(result.returncode, int(finding is not None))
        self.git("revert", "--no-commit", "HEAD")
        self.commit({})

    def test_recordings(self):
        self.check("released", {RECORDING: "ping 01"}, f"{RECORDING}: is a recording")
        self.check("released", {LATER_RECORDING: "another key"}, f"{LATER_RECORDING}: is a recording")
        self.check("released", {"tests/compatibility/data/1.1/frames.txt": "ping 01"})

    def test_list(self):
        self.check("released", {LIST: "1.0\n"}, "the full hash")
        self.check("released", {LIST: f"1.0 {self.git('rev-parse', 'HEAD')}"}, "has lost a release")

    def test_formats(self):
        self.check("released", {RECORDS: (SCHEMA % "").replace("term", "savedAt")}, "idl/troupe: breaks release 1.0")
        new_field = {RECORDS: SCHEMA % "savedAt @1 :UInt64;"}
        self.check("released", new_field, "raise schema_version")
        self.check("released", new_field | {VERSION: "int schema_version = 5;"})

    def test_scripts(self):
        untyped = "def twice(number):\n    return 2 * number\n"
        self.check("scripts", {"tests/new.py": untyped, "old.py": "import sys\n"})
        self.check("scripts", {"new.py": untyped}, "new.py: fails mypy")
        self.check("scripts", {"tests/new.py": "import os\n"}, "tests/new.py: fails pyflakes3")
        self.check("scripts", {"new": "#!/bin/sh\nrm $1\n"}, "new: fails shellcheck")


if __name__ == "__main__":
    if not all(map(shutil.which, ["shellcheck", "pyflakes3", "mypy"])):
        print("skipped: it needs ShellCheck, Pyflakes and mypy")
        sys.exit(77)
    unittest.main()
