"""Runs the application in tests/compatibility/library as real processes, with the programs of any release.

A release is a directory that contains `troupe` and the application's programs.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TIMEOUT = 60
POSTGRES = "postgresql:///postgres"
JOB_SHELF = 100  # where the singleton job puts the token of each run


def wait_until(condition, description):
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + TIMEOUT
    while not (value := condition()):
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.05)
    return value


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, **options)
    assert result.returncode == 0, f"{' '.join(map(str, command))} failed: {result.stderr}"
    return result.stdout


def enter_postgres():
    """Runs this script again with a temporary server, which POSTGRES then names. Skips it if there is no server."""
    if "PGSYSCONFDIR" in os.environ and "PG_CLUSTER_CONF_ROOT" in os.environ:
        return
    if not shutil.which("pg_virtualenv") or not list(Path("/usr/lib/postgresql").glob("*/bin/initdb")):
        print("skipped: it needs PostgreSQL")
        sys.exit(77)
    os.execvp("pg_virtualenv", ["pg_virtualenv", "-t", "-o", "fsync=on", sys.executable, "-B", *sys.argv])


class Node:
    def __init__(self, name, command, directory):
        self.name, self.log = name, directory / f"{name}.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], cwd=directory,
                                            stdout=subprocess.PIPE, stderr=log, text=True)
        self.address = wait_until(self.find_address, f"{name} listens")

    def find_address(self):
        assert self.process.poll() is None, f"{self.name} has ended"
        match = re.search(r"is listening on (127\.0\.0\.1:\d+)", self.log.read_text())
        return match and match.group(1)


class Cluster:
    """The nodes of one cluster, in a directory whose file `keyring` has their keys."""

    def __init__(self, directory):
        self.directory, self.nodes = directory, []
        self.keyring = directory / "keyring"

    def start(self, name, *command):
        own_keyring = shutil.copy(self.keyring, self.directory / f"{name}.keyring")
        options = ["--name", name, "--cluster", "library", "--keyring", own_keyring]
        if self.nodes:
            options += ["--join", ",".join(node.address for node in self.nodes)]
        self.nodes.append(Node(name, [*command, *options], self.directory))
        return self.nodes[-1]

    def start_desk(self, release, name="desk"):
        return self.start(name, release / "compatibility_library", "--state-directory", name)

    def start_host(self, release, name, store, program="compatibility_library"):
        return self.start(name, release / program, "--store", store,
                          "--service", "library.Shelf:hosting.actors.max_attempts=1")

    def stop(self, node, how=signal.SIGTERM):
        self.nodes.remove(node)
        node.process.send_signal(how)
        status = node.process.wait(TIMEOUT)
        node.process.stdout.close()
        assert how == signal.SIGKILL or status == 0, f"{node.name} has ended with status {status}"

    def command(self, release, *arguments):
        """Returns a command line of `troupe`. It connects to the first node, which should stay up."""
        return [release / "troupe", *arguments, "--address", self.nodes[0].address, "--keyring", self.keyring]

    def troupe(self, release, *arguments):
        return run(*self.command(release, *arguments), cwd=self.directory)

    def call(self, release, method, **parameters):
        return json.loads(self.troupe(release, "call", f"library.{method}", json.dumps(parameters)))

    def history(self, release, shelf):
        return self.call(release, "Shelf.read", shelf=shelf)["history"]

    def dead_letters(self, release):
        return json.loads(self.troupe(release, "actor", "pending", "library.Shelf", "--dead", "-o", "json"))

    def wait_for_hosts(self, release, count=1):
        for service in "library.Shelf", "library.Purse", "troupe.Topic":
            self.troupe(release, "wait", service, "--replicas", str(count))


def titles_in(stream):
    """Returns the titles in the output of library.Desk.follow."""
    return [json.loads(line)["title"] for line in stream.splitlines()]


@contextlib.contextmanager
def temporary_cluster():
    """Yields a cluster without nodes. Prints the ends of their logs if the caller fails."""
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(Path(directory))
        try:
            yield cluster
        except BaseException:
            for log in sorted(cluster.directory.glob("*.log")):
                print(f"--- {log.name}", *log.read_text().splitlines()[-20:], sep="\n")
            raise
        finally:
            for node in list(cluster.nodes):
                cluster.stop(node, signal.SIGKILL)
