"""Tests that this tree's programs open all that the programs of each release have stored; see record_programs.py."""

import json
import os
import shutil
import sqlite3
import sys
import unittest
from contextlib import closing
from pathlib import Path

from library_cluster import JOB_SHELF, POSTGRES, enter_postgres, run, temporary_cluster, titles_in, wait_until

TODAY = Path(os.environ["TROUPE_BIN_DIR"])
HERE = Path(__file__).parent
VERSIONS = [line.split()[0] for line in (HERE / "releases.txt").read_text().splitlines() if not line.startswith("#")]


class StoredData(unittest.TestCase):
    def check_each_release(self, open_store):
        """`open_store` gets a copy of a recording, and returns the location of a store with its contents."""
        for version in VERSIONS:
            with self.subTest(version), temporary_cluster() as cluster:
                shutil.copytree(HERE / "data" / version / "programs", cluster.directory, dirs_exist_ok=True)
                for private in cluster.keyring, cluster.directory / "desk":
                    private.chmod(private.stat().st_mode & 0o700)
                store = open_store(cluster.directory)
                run(TODAY / "troupe", "actor", "store", "check", store)
                cluster.start_desk(TODAY)
                cluster.start_host(TODAY, "new-host", store)
                cluster.wait_for_hosts(TODAY)
                self.check_settings(cluster)
                self.check_actors(cluster)

    def check_settings(self, cluster):
        policies = cluster.troupe(TODAY, "policy", "show")
        self.assertIn('timeout = "25s"', policies)
        self.assertIn("rate_limit = 5000", policies)

    def check_actors(self, cluster):
        history = ["cleared", "kept", "also kept", "reminded"]
        stream = cluster.troupe(TODAY, "call", "library.Desk.follow", json.dumps({"shelf": 1, "last": "reminded"}))
        self.assertEqual(titles_in(stream), history)
        self.assertEqual(cluster.call(TODAY, "Shelf.read", shelf=1),
                         {"books": ["also kept", "kept", "reminded"], "history": history})
        self.assertEqual(wait_until(lambda: cluster.history(TODAY, 2), "the message arrives"), ["pending"])
        self.assertEqual(cluster.history(TODAY, str(2**64 - 1)), ["on the last shelf"])

        self.assertEqual(cluster.call(TODAY, "Purse.addEuro", owner="ann"), {"cents": "300"})
        self.assertEqual(cluster.call(TODAY, "Purse.addEuro", owner="zoë"), {"cents": "200"})

        self.assertEqual(len(cluster.dead_letters(TODAY)), 1)
        cluster.call(TODAY, "Shelf.setClosed", shelf=3, isClosed=False)
        cluster.troupe(TODAY, "actor", "retry", "library.Shelf", "--dead")
        self.assertEqual(wait_until(lambda: cluster.history(TODAY, 3), "the dead letter arrives"), ["dead"])

        runs = len(cluster.history(TODAY, JOB_SHELF))
        wait_until(lambda: len(cluster.history(TODAY, JOB_SHELF)) > runs, "the job runs again")
        tokens = [int(token) for token in cluster.history(TODAY, JOB_SHELF)]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_sqlite(self):
        self.check_each_release(lambda directory: directory / "store.sqlite")

    def test_backup(self):
        def restore(directory):
            run(TODAY / "troupe", "actor", "store", "restore", "store.backup", "restored.db", cwd=directory)
            return directory / "restored.db"
        self.check_each_release(restore)

    def test_postgres(self):
        def load_dump(directory):
            run("psql", "-v", "ON_ERROR_STOP=1", "-c", "DROP SCHEMA public CASCADE; CREATE SCHEMA public",
                "-f", directory / "postgres.sql", POSTGRES)
            return POSTGRES
        self.check_each_release(load_dump)

    def test_later_rows(self):
        """A backup has the rows and entries of a later release, and none of the rows about running nodes."""
        with temporary_cluster() as cluster:
            store = shutil.copy(HERE / "data" / VERSIONS[-1] / "programs/store.sqlite", cluster.directory)
            with closing(sqlite3.connect(store)) as database, database:
                database.execute("INSERT INTO troupe_rows VALUES ('library.Shelf/later', x'00', 1, x'01')")
                database.execute("INSERT INTO troupe_entries VALUES ('library.Shelf', x'31', x'7a31', 0, 0, x'01')")
            run(TODAY / "troupe", "actor", "store", "backup", store, "new.backup", cwd=cluster.directory)
            run(TODAY / "troupe", "actor", "store", "restore", "new.backup", "new.db", cwd=cluster.directory)
            with closing(sqlite3.connect(cluster.directory / "new.db")) as database:
                services = database.execute("SELECT DISTINCT service FROM troupe_rows WHERE service LIKE '%/%'")
                self.assertEqual({row[0] for row in services}, {"library.Shelf/later", "troupe/id", "troupe/schema"})
                later_entries = database.execute("SELECT bytes FROM troupe_entries WHERE name = x'7a31'")
                self.assertEqual(later_entries.fetchall(), [(b"\x01",)])


if __name__ == "__main__":
    if "StoredData.test_postgres" in sys.argv:
        enter_postgres()
    unittest.main()
