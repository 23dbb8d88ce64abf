"""Replaces the hosts of a loaded cluster one by one with this tree's, and back. No call may fail, be lost or run twice.

The load comes from the `troupe` command, a gateway and a C++ caller of each release, which also hold a stream open.

usage: rolling_upgrade_test.py OLD_RELEASE_DIRECTORY NEW_RELEASE_DIRECTORY
"""

import concurrent.futures
import itertools
import json
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

from library_cluster import JOB_SHELF, POSTGRES, TIMEOUT, enter_postgres, run, temporary_cluster, titles_in, wait_until

HOSTS = 3
SHELVES = range(1, 13)


def start_callers(cluster, name, release):
    """Returns functions that put a book on a shelf, by their names."""
    desk = cluster.start_desk(release, f"{name}-desk")
    gateway = cluster.start(f"{name}-gateway", release / "troupe", "gateway", "--gateway.listen", "127.0.0.1:0",
                            "--gateway.expose", "library.Shelf.put")
    url = gateway.process.stdout.readline().strip()

    def put_by_command(book):
        cluster.call(release, "Shelf.put", **book)

    def put_by_desk(book):
        cluster.troupe(release, "call", "library.Desk.put", json.dumps(book), "--node", desk.name)

    def put_by_gateway(book):
        request = urllib.request.Request(f"{url}/library.Shelf/put", json.dumps(book).encode(),
                                         {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=TIMEOUT).close()

    return {f"{name} command": put_by_command, f"{name} desk": put_by_desk, f"{name} gateway": put_by_gateway}


def put_books(name, put, has_ended):
    """Returns the books that it has put. The first failure ends it."""
    books = []
    for number, shelf in enumerate(itertools.cycle(SHELVES)):
        books.append({"shelf": shelf, "title": f"{name} {number}"})
        put(books[-1])
        if has_ended.wait(0.05):
            return books


def replace_hosts(cluster, hosts, release, store):
    for index, host in enumerate(hosts):
        cluster.stop(host)
        hosts[index] = cluster.start_host(release, host.name, store)
        cluster.wait_for_hosts(release, HOSTS)
        time.sleep(3)  # so that the new host gets shards, and both releases serve calls


def add_euro_with_key(cluster, release):
    return cluster.troupe(release, "call", "library.Purse.addEuro", '{"owner": "ann"}',
                          "--metadata", f"idempotency-key={release}", "--metadata", "tenant=acme")


def check_operator_commands(cluster, releases):
    for writer, reader in itertools.permutations(releases):
        cluster.troupe(writer, "policy", "library.Desk", "round_robin")
        assert "round_robin" in cluster.troupe(reader, "policy", "show")
        cluster.troupe(reader, "policy", "library.Desk", "--reset")
        cluster.troupe(writer, "keyring", "install")
        cluster.troupe(reader, "keyring")
        assert cluster.dead_letters(reader) == []


def roll(old, new, store):
    with temporary_cluster() as cluster, concurrent.futures.ThreadPoolExecutor(6) as threads:
        run(old / "troupe", "keyring", "new", cluster.keyring)
        callers = start_callers(cluster, "old", old) | start_callers(cluster, "new", new)
        hosts = [cluster.start_host(old, f"host-{number}", store) for number in range(HOSTS)]
        cluster.wait_for_hosts(old, HOSTS)
        cluster.troupe(old, "wait", "library.Desk", "--replicas", "2")
        cluster.call(old, "Shelf.put", shelf=1, title="first")
        follow = ["call", "library.Desk.follow", json.dumps({"shelf": 1, "last": "last"}), "--node"]
        streams = [subprocess.Popen(cluster.command(release, *follow, desk), stdout=subprocess.PIPE, text=True)
                   for release, desk in [(old, "new-desk"), (new, "old-desk")]]

        has_ended = threading.Event()
        loads = {name: threads.submit(put_books, name, put, has_ended) for name, put in callers.items()}
        try:
            for release in new, old:
                cents = add_euro_with_key(cluster, release)
                replace_hosts(cluster, hosts, release, store)
                assert add_euro_with_key(cluster, release) == cents
                check_operator_commands(cluster, [old, new])
        finally:
            has_ended.set()
        books = [{"shelf": 1, "title": "first"}]
        for name, load in loads.items():
            print(f"{name}: {len(load.result())} calls")
            assert len(load.result()) > len(SHELVES)
            books += load.result()

        for shelf in SHELVES:
            titles = sorted(book["title"] for book in books if book["shelf"] == shelf)
            assert sorted(cluster.history(new, shelf)) == titles, f"shelf {shelf} has lost or repeated a book"
        cluster.call(new, "Shelf.put", shelf=1, title="last")
        for stream in streams:
            assert titles_in(stream.communicate(timeout=TIMEOUT)[0]) == cluster.history(old, 1)
        wait_until(lambda: cluster.history(old, JOB_SHELF), "the singleton job has run")
        for writer, reader in itertools.permutations([old, new]):
            backup = cluster.directory / f"{time.monotonic_ns()}.backup"
            run(writer / "troupe", "actor", "store", "backup", store, backup, cwd=cluster.directory)
            run(reader / "troupe", "actor", "store", "restore", backup, f"{backup}.db")


if __name__ == "__main__":
    enter_postgres()
    for location in "store.db", POSTGRES:
        print(f"With the store {location}:", flush=True)
        roll(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), location)
