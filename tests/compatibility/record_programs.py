"""Records what the programs of a release store. stored_data_test.py reads it.

usage: record_programs.py RELEASE_DIRECTORY NEW_DIRECTORY
"""

import shutil
import signal
import sys
from pathlib import Path

from library_cluster import JOB_SHELF, POSTGRES, enter_postgres, run, temporary_cluster, wait_until

POLICY = '[service."library.Desk"]\ntimeout = "25s"\nrate_limit = 5000\n'


def fill_store(cluster, release, store):
    """Leaves a reminder and a message pending, and kills the host while it owns all shards."""
    first_version = cluster.start_host(release, "unmigrated", store, "compatibility_unmigrated")
    cluster.troupe(release, "wait", "library.Purse")
    for owner in "ann", "zoë":
        cluster.call(release, "Purse.addEuro", owner=owner)
    cluster.stop(first_version)

    host = cluster.start_host(release, "host", store)
    cluster.wait_for_hosts(release)
    assert cluster.call(release, "Purse.addEuro", owner="ann") == {"cents": "200"}
    cluster.call(release, "Shelf.put", shelf=1, title="cleared")
    cluster.call(release, "Shelf.clear", shelf=1)
    for title in "kept", "also kept":
        cluster.call(release, "Shelf.put", shelf=1, title=title)
    cluster.call(release, "Shelf.put", shelf=str(2**64 - 1), title="on the last shelf")
    cluster.call(release, "Shelf.setClosed", shelf=3, isClosed=True)
    cluster.call(release, "Shelf.send", shelf=1, to=3, title="dead", seconds=0)
    wait_until(lambda: cluster.dead_letters(release), "the message is a dead letter")
    wait_until(lambda: len(cluster.history(release, JOB_SHELF)) >= 2, "the job has run twice")
    cluster.call(release, "Shelf.remind", shelf=1, title="reminded", seconds=5)
    cluster.call(release, "Shelf.send", shelf=1, to=2, title="pending", seconds=5)
    assert cluster.history(release, 2) == []
    cluster.stop(host, signal.SIGKILL)


def record(release, target):
    with temporary_cluster() as cluster:
        run(release / "troupe", "keyring", "new", cluster.keyring)
        desk = cluster.start_desk(release)
        cluster.troupe(release, "wait", "library.Desk")
        cluster.troupe(release, "keyring", "install")
        (cluster.directory / "policy.toml").write_text(POLICY)
        cluster.troupe(release, "policy", "apply", "policy.toml")
        sqlite = cluster.directory / "store.db"
        for store in sqlite, POSTGRES:
            fill_store(cluster, release, store)
        cluster.stop(desk)

        target.mkdir()
        run(release / "troupe", "actor", "store", "backup", sqlite, target / "store.backup")
        run("sqlite3", sqlite, "PRAGMA wal_checkpoint(TRUNCATE)")
        shutil.copy(sqlite, target / "store.sqlite")
        # Settings and psql commands differ between the versions of PostgreSQL.
        dump = run("pg_dump", "--no-owner", "--inserts", POSTGRES).splitlines(keepends=True)
        kept = [line for line in dump if not line.startswith(("--", "SET ", "\\", "\n"))]
        (target / "postgres.sql").write_text("".join(kept))
        shutil.copy(cluster.directory / "desk.keyring", target / "keyring")
        shutil.copytree(cluster.directory / "desk", target / "desk")


if __name__ == "__main__":
    enter_postgres()
    record(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
