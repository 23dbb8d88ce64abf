"""Compares the Python client with grpcio, which calls a gateway or a gRPC C++ server.

Every call is a 64-byte echo over TCP without TLS, with a timeout. The clients take turns in each round, and the figures
are medians of the rounds. The CPU time is that of the client, the gateway and the servers together.
"""

import argparse
import asyncio
import contextlib
import glob
import importlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import grpc

import troupe

BODY, TIMEOUT = b"x" * 64, 5
ECHO_DIRECTORY = Path(__file__).resolve().parent.parent / "echo"


def cpu_seconds(pids):
    files = (path for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/schedstat"))
    return sum(int(Path(path).read_text().split()[0]) for path in files) / 1e9


def time_blocking(call, count):
    latencies = []
    for _ in range(count):
        started = time.perf_counter()
        assert call().body == BODY
        latencies.append(time.perf_counter() - started)
    return latencies


async def time_async(call, count, concurrency):
    latencies = []

    async def call_in_turn():
        for _ in range(count // concurrency):
            started = time.perf_counter()
            assert (await call()).body == BODY
            latencies.append(time.perf_counter() - started)

    await asyncio.gather(*(call_in_turn() for _ in range(concurrency)))
    return latencies


def main(arguments, resources):
    directory = resources.enter_context(tempfile.TemporaryDirectory())
    subprocess.run(["protoc", f"-I{ECHO_DIRECTORY}", f"--python_out={directory}", "echo.proto"], check=True)
    sys.path.insert(0, directory)
    message = importlib.import_module("echo_pb2").EchoMessage
    config = Path(directory, "node.toml")
    config.write_text("[connections]\nunix_sockets = false\n")
    pids = [os.getpid()]

    def start(*command):
        process = resources.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        resources.callback(process.kill)
        pids.append(process.pid)
        return process.stdout.readline().strip().rpartition("/")[2]

    replica = start("troupe_echo_server", "--config", config)
    gateway = start("troupe", "gateway", "--config", config, "--join", replica, "--log-level", "error",
                    "--gateway.listen", "127.0.0.1:0", "--gateway.expose", "bench.Echo.echo")
    grpc_server = start("grpc_echo_server", "unary")
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)

    def grpc_call(module, address, path):
        method = module.insecure_channel(address, [("grpc.enable_http_proxy", 0)]).unary_unary(
            path, message.SerializeToString, message.FromString)
        return lambda: method(message(id=1, body=BODY), timeout=TIMEOUT)

    def troupe_call(service):
        stub = service.with_options(timeout=TIMEOUT)
        return lambda: stub.echo(id=1, body=BODY)

    calls = {"Troupe": (troupe_call(troupe.connect(replica, config=config).service("bench.Echo")),
                        troupe_call(loop.run_until_complete(troupe.aio.connect(replica, config=config).service("bench.Echo"))))}
    for name, address, path in (("grpcio, gateway", gateway, "/bench.Echo/Echo"),
                                ("grpcio, direct", grpc_server, "/bench.EchoService/Echo")):
        calls[name] = grpc_call(grpc, address, path), grpc_call(grpc.aio, address, path)

    modes = {"blocking": lambda pair: time_blocking(pair[0], arguments.calls),
             "asyncio": lambda pair: loop.run_until_complete(time_async(pair[1], arguments.calls, 1)),
             "asyncio, 64 tasks": lambda pair: loop.run_until_complete(time_async(pair[1], arguments.calls, 64))}
    print(f"grpcio {grpc.__version__}\n{'':36}{'p50 us':>10}{'CPU us':>10}")
    for mode, measure in modes.items():
        rounds = {name: [] for name in calls}
        for _ in range(arguments.rounds + 1):
            for name, pair in calls.items():
                before = cpu_seconds(pids)
                latencies = measure(pair)
                rounds[name].append((statistics.median(latencies), (cpu_seconds(pids) - before) / len(latencies)))
        for name, results in rounds.items():
            latency, cpu = (statistics.median(column) * 1e6 for column in zip(*results[1:]))  # The first round warms up.
            print(f"{mode + ': ' + name:36}{latency:10.0f}{cpu:10.0f}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--calls", type=int, default=6400, help="calls in one round of one client")
    parser.add_argument("--rounds", type=int, default=5)
    with contextlib.ExitStack() as stack:
        main(parser.parse_args(), stack)
