"""Starts the servers that the tests call."""

import os
import subprocess
import sys
import textwrap
import time

import pytest

import troupe

TIMEOUT = 30  # seconds; bounds every wait, and is long enough for a busy machine

# The servers have their own copy of the sanitizers' runtime.
SERVER_ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "LD_PRELOAD"}
SERVER_ENVIRONMENT["PATH"] = f"{os.environ['TROUPE_BIN_DIR']}:{os.environ['PATH']}"


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.01)


def run_script(script, *arguments):
    """Runs Python code in a new interpreter, which must succeed silently. Returns its output."""
    finished = subprocess.run([sys.executable, "-B", "-W", "ignore::DeprecationWarning", "-c", textwrap.dedent(script),
                               *arguments], capture_output=True, text=True, timeout=4 * TIMEOUT)
    assert (finished.returncode, finished.stderr) == (0, "")
    return finished.stdout.strip()


class Servers:
    """The processes of one cluster. Each has the attributes `name` and `address`."""

    def __init__(self):
        self.all = []

    def start(self, program, *options):
        name = f"node-{len(self.all) + 1}"
        seeds = [server.address for server in self.all if server.poll() is None]
        command = ["setpriv", "--pdeathsig", "KILL", program, "--name", name, "--listen", "127.0.0.1:0", *options,
                   *(["--join", ",".join(seeds)] if seeds else [])]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=SERVER_ENVIRONMENT)
        with server.stdout:
            server.name, server.address = name, server.stdout.readline().strip()
        self.all.append(server)
        assert server.address, f"{program} did not start"
        return server

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        for server in self.all:
            server.kill()
            server.wait()


@pytest.fixture
def servers():
    with Servers() as started:
        yield started


@pytest.fixture(scope="session")
def address():
    """The address of a cluster that the tests share, with one replica of each service."""
    with Servers() as shared:
        for program in ("interop_probe_server", "python_test_server", "python_random_server"):
            shared.start(program)
        with troupe.connect(shared.all[0].address) as cluster:
            wait_until(lambda: {"test.Shelf", "test.Counter", "troupe.Topic", "test.Random"} <= {*cluster.service_names()})
        yield shared.all[0].address


@pytest.fixture
def cluster(address):
    with troupe.connect(address) as connected:
        yield connected


@pytest.fixture
def probe(cluster):
    return cluster.service("interop.Probe")


@pytest.fixture
def shelf(cluster):
    return cluster.service("test.Shelf")
