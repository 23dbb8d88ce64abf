"""The tests that need other programs: the troupe command, mypy, Gunicorn and Uvicorn."""

import concurrent.futures
import json
import os
import re
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

import pytest

import troupe
from conftest import SERVER_ENVIRONMENT, TIMEOUT, wait_until

SEARCH = Path(os.environ["TROUPE_SOURCE_DIR"]) / "examples/search"

PROGRAM = """
import troupe
import troupe_services

def blocking(cluster: troupe.Cluster) -> str:
    shelf = cluster.service("test.Shelf").with_options(timeout=1)
    item: troupe_services.Item = shelf.copy(shelf.types.Item(name="pen", condition=shelf.types.Condition.NEW))
    shelf.echo(item=item, colour=1)  # error
    shelf.copy(unit_price="1")  # error
    shelf.copy().note.upper()  # error
    shelf.remove()  # error
    cluster.service("test.Counter").actor(1).add(amount=1).total.upper()  # error
    cluster.topic("items", shelf.types.Item).subscribe().__next__().value.nmae  # error
    return "".join(tick.node for tick in cluster.service("interop.Probe").count(last=1))

async def awaiting() -> list[str]:
    async with troupe.aio.connect("") as cluster:
        probe = await cluster.service("interop.Probe")
        probe.echo().text  # error
        return [line async for line in await probe.chat(lines=["a"])]
"""


def run(*command, directory):
    return subprocess.run(command, cwd=directory, env=SERVER_ENVIRONMENT, check=True, text=True,
                          stdout=subprocess.PIPE, timeout=2 * TIMEOUT).stdout


def test_the_stubs_pass_mypy_and_find_mistakes(address, tmp_path):
    pytest.importorskip("mypy")
    run(sys.executable, "-B", "-m", "troupe", "stubs", address, directory=tmp_path)
    (tmp_path / "program.py").write_text(PROGRAM)
    checked = subprocess.run([sys.executable, "-m", "mypy", "--strict", "program.py", "troupe_services.pyi"],
                             cwd=tmp_path, text=True, stdout=subprocess.PIPE)
    reported = {*re.findall(r"^(\S+:\d+): error", checked.stdout, re.MULTILINE)}
    expected = {f"program.py:{number}" for number, line in enumerate(PROGRAM.split("\n"), 1) if "# error" in line}
    assert reported == expected, checked.stdout


def test_the_cluster_key_is_required(servers, tmp_path):
    for name in ("right.key", "wrong.key"):
        run("troupe", "keyring", "new", name, directory=tmp_path)
    address = servers.start("interop_probe_server", "--keyring", tmp_path / "right.key").address
    with troupe.connect(address, keyring=tmp_path / "right.key") as cluster:
        assert cluster.service("interop.Probe").echo(text="a").text == "a"
    for options in ({}, {"keyring": tmp_path / "wrong.key"}):
        with pytest.raises(troupe.StatusError, match="key"):
            troupe.connect(address, **options)


def test_a_certificate_identifies_the_caller(servers, tmp_path):
    for command in ("keyring new cluster.key", "certs init troupe", "certs issue node-1", "certs issue web --kind client"):
        run("troupe", *command.split(), directory=tmp_path)
    address = servers.start("interop_probe_server", "--keyring", tmp_path / "cluster.key",
                            "--certificate", tmp_path / "node-1.pem").address
    with troupe.connect(address, certificate=tmp_path / "web.pem") as cluster:
        assert cluster.service("interop.Probe").inspect().caller == "client:web"


@pytest.fixture(scope="module")
def search_address(tmp_path_factory):
    directory = tmp_path_factory.mktemp("search")
    (directory / "corpus").mkdir()
    (directory / "corpus/tea.txt").write_text("Green tea is brewed at a low temperature. " * 10)
    (directory / "cluster.toml").write_text(f"""
        node = [{{name = "front", run = "search_front", arguments = ["--shard-count", "1"]}},
                {{name = "shard", run = "search_shard", arguments = ["--shard", "0", "--shard-count", "1", "--corpus", "{directory}/corpus"]}}]
        cluster.name = "search"
    """)
    run("troupe", "up", "cluster.toml", directory=directory)
    yield directory, re.search(r"front.*?(127\.0\.0\.1:\d+)", run("troupe", "ps", directory=directory))[1]
    run("troupe", "down", directory=directory)


@pytest.mark.parametrize("server, modules, options", [
    ("gunicorn", "flask", f"--preload --workers 3 --max-requests 20 --bind 127.0.0.1:0 --pythonpath {SEARCH}/web wsgi:app"),
    ("uvicorn", "starlette", f"--port 0 --no-access-log --app-dir {SEARCH}/web asgi:app")])
def test_the_example(search_address, tmp_path, server, modules, options):
    for module in (server, modules):
        pytest.importorskip(module)
    directory, address = search_address
    log = tmp_path / "log"
    with open(log, "w") as output:
        process = subprocess.Popen(["setpriv", "--pdeathsig", "TERM", sys.executable, "-B", "-m", server, *options.split()],
                                   cwd=directory, stderr=output, env={**os.environ, "SEARCH_ADDRESS": address})
    try:
        wait_until(lambda: "http://" in log.read_text() or process.poll() is not None)
        url = re.search(r"http://[\d.:]+", log.read_text())[0]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def search(query):
            with opener.open(f"{url}/search?{query}", timeout=TIMEOUT) as response:
                return json.load(response)

        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            assert all(reply["hits"][0]["path"].endswith("tea.txt") for reply in threads.map(search, ["q=tea"] * 100))
        with pytest.raises(urllib.error.HTTPError, match="400"):
            search("q=")
    finally:
        process.send_signal(signal.SIGINT)
        print(log.read_text())
        assert process.wait(TIMEOUT) == 0
    assert "Traceback" not in log.read_text()
