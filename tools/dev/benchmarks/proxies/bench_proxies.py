#!/usr/bin/env python3
"""Compares Troupe's load balancing with that of HAProxy, nginx and Traefik.

All contenders get the same calls at the same time, over loopback. A replica has a fixed number of slots, and a call
sleeps in one of them. Each caller has its own Troupe router or its own proxy, as with sidecars.
"""
import argparse
import asyncio
import contextlib
import dataclasses
import pathlib
import random
import shutil
import socket
import statistics
import string
import tempfile
from typing import Callable

FAILS = -1
WARM_UP_SECONDS = 50  # long enough to fill the window of 100 responses that Traefik keeps for each replica
COLD_FACTOR = 8


@dataclasses.dataclass
class Scenario:
    description: str
    rate: float  # calls per second
    slowdown: Callable = lambda replica, time: 1  # multiplies a call's work, or is FAILS
    work: Callable = lambda rng: .08 * rng.lognormvariate(-.125, .5)  # seconds
    replicas: int = 6
    slots: int = 2
    callers: int = 4
    timeout: float = 3
    seconds: float = 25  # of the measurement, which follows the warm-up
    # If set, the last replica starts after the warm-up. It is then COLD_FACTOR times slower, and needs this many calls
    # to reach its full speed.
    cold_calls: int = 0

    def cold_calls_of(self, replica):
        return self.cold_calls if replica == self.replicas - 1 else 0

    def plan_calls(self, seed):
        """Returns (time, caller, method, microseconds of work at each replica) for each call."""
        rng, time, calls = random.Random(seed), 0, []
        while (time := time + rng.expovariate(self.rate)) < WARM_UP_SECONDS + self.seconds:
            work = self.work(rng)
            micros = [round(1e6 * work * self.slowdown(replica, time)) for replica in range(self.replicas)]
            calls.append((time, rng.randrange(self.callers), "POST" if rng.random() < .2 else "GET", micros))
        return calls


def last_replica_after_warm_up(slowdown):
    return lambda replica, time: slowdown if replica == 5 and time >= WARM_UP_SECONDS else 1


SCENARIOS = {
    "equal": Scenario("Equal replicas, 80% load", 120),
    "variable": Scenario("Equal replicas, exponential work, one caller, 70% load", 21, replicas=3, slots=1, callers=1,
                         work=lambda rng: rng.expovariate(10), timeout=10, seconds=60),
    "unequal": Scenario("Service times differ up to sixfold, 65% load", 111,
                        lambda replica, time: (.5, .5, 1, 1, 2, 3)[replica]),
    "slow": Scenario("One replica becomes 10 times slower, 60% load", 90, last_replica_after_warm_up(10)),
    "healed": Scenario("That replica has just recovered, 75% load", 112,
                       lambda replica, time: 10 if replica == 5 and 25 <= time < WARM_UP_SECONDS else 1),
    "cold": Scenario("A sixth replica starts, and needs 300 calls to warm up, 75% load", 112, cold_calls=300, seconds=60),
    "failing": Scenario("One replica fails every call, 60% load", 90, last_replica_after_warm_up(FAILS)),
    "overload": Scenario("Equal replicas, 150% load", 112, replicas=3),
}


class Run:
    """The processes, ports and files of one scenario."""

    def __init__(self, scenario, seed, stack):
        self.scenario, self.stack = scenario, stack
        self.calls = scenario.plan_calls(seed)
        self.directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.ports = set()

    def free_port(self):
        """Returns a port below the ephemeral ones, so that no outgoing connection takes it before it is used."""
        while True:
            port = random.randrange(10_000, 20_000)
            with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
                if port not in self.ports:
                    self.ports.add(port)
                    return port

    def write(self, text, suffix=""):
        path = self.directory / f"{len(list(self.directory.iterdir()))}{suffix}"
        path.write_text(text)
        return path

    async def start(self, *command, stdout=asyncio.subprocess.DEVNULL):
        process = await asyncio.create_subprocess_exec(*map(str, command), stdout=stdout)

        async def stop():
            with contextlib.suppress(ProcessLookupError):
                process.kill()
            await process.wait()

        self.stack.push_async_callback(stop)
        return process


async def run_troupe(run, style, policy="dynamic_score"):
    """Returns the latency of each call in seconds, which is negative if the call failed."""
    scenario, seed_address = run.scenario, f"127.0.0.1:{run.free_port()}"

    async def start_replica(index):
        address = ["--listen", "127.0.0.1:0", "--join", seed_address] if index else ["--listen", seed_address]
        await run.start("bench_proxies_node", "--name", f"replica-{index}", "--index", index, "--style", style,
                        "--slots", scenario.slots, "--pool-threads", scenario.slots, "--cold-factor", COLD_FACTOR,
                        "--cold-calls", scenario.cold_calls_of(index), *address)

    initial_replicas = scenario.replicas - bool(scenario.cold_calls)
    for index in range(initial_replicas):
        await start_replica(index)
    await asyncio.sleep(1)
    plan = run.write("".join(f"{time} {caller} {method} {' '.join(map(str, micros))}\n"
                             for time, caller, method, micros in run.calls))
    callers = await run.start("bench_proxies_node", "--calls", plan, scenario.replicas, scenario.callers,
                              round(scenario.timeout * 1000), seed_address, policy, initial_replicas,
                              stdout=asyncio.subprocess.PIPE)
    if scenario.cold_calls:
        await asyncio.sleep(1 + WARM_UP_SECONDS)  # The callers begin after a second.
        await start_replica(initial_replicas)
    output, _ = await callers.communicate()
    if callers.returncode != 0:
        raise SystemExit(f"Troupe's callers exited with status {callers.returncode}")
    return [float(line) for line in output.split()]


async def start_http_replica(run, index, port):
    """Serves paths that list the work at each replica."""
    slots = asyncio.Semaphore(run.scenario.slots)
    cold_calls = run.scenario.cold_calls_of(index)
    slowdowns = (1 + (COLD_FACTOR - 1) * (1 - served / cold_calls) ** 4 for served in range(cold_calls))

    async def serve(reader, writer):
        with contextlib.suppress(asyncio.IncompleteReadError, ConnectionError, asyncio.CancelledError):
            while True:
                path = (await reader.readuntil(b"\r\n\r\n")).split()[1]
                micros = int(path.split(b"/")[-1].split(b",")[index])
                async with slots:
                    if micros > 0 and not reader.at_eof():  # Like Troupe, skip requests whose caller has left.
                        await asyncio.sleep(micros / 1e6 * next(slowdowns, 1))
                status = b"200 OK" if micros >= 0 else b"503 Service Unavailable"
                writer.write(b"HTTP/1.1 " + status + b"\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", port)
    run.stack.callback(server.close)


def write_config(run, template, **values):
    """Fills in one of the configuration templates next to this script. A GET has time for three attempts."""
    path = pathlib.Path(__file__).parent / template
    millis = round(run.scenario.timeout * 1000)
    timeouts = {"call_timeout": f"{millis}ms", "attempt_timeout": f"{millis // 3}ms"}
    return run.write(string.Template(path.read_text()).substitute(values | timeouts), path.suffix)


def haproxy_command(run, port, replica_ports):
    servers = "\n  ".join(f"server replica-{replica} 127.0.0.1:{replica}" for replica in replica_ports)
    config = write_config(run, "haproxy.cfg", port=port, servers=servers, limit=run.scenario.slots + 1)
    return ["haproxy", "-db", "-q", "-f", config]


def nginx_command(run, port, replica_ports):
    # All proxies together may send a replica 12 requests at once, which bounds the wait there.
    limits = f"max_fails=3 fail_timeout=5s max_conns={12 // run.scenario.callers}"
    servers = "\n    ".join(f"server 127.0.0.1:{replica} {limits};" for replica in replica_ports)
    config = write_config(run, "nginx.conf", port=port, servers=servers)
    return ["nginx", "-e", "/dev/null", "-p", run.directory, "-c", config]


def traefik_command(run, port, replica_ports):
    servers = ", ".join(f'{{ url = "http://127.0.0.1:{replica}" }}' for replica in replica_ports)
    # The limit is the sum of nginx's limits for the replicas.
    limit = len(replica_ports) * (12 // run.scenario.callers)
    config = write_config(run, "traefik.toml", servers=servers, limit=limit)
    return ["traefik", f"--entryPoints.web.address=127.0.0.1:{port}", f"--providers.file.filename={config}",
            "--global.checkNewVersion=false"]


async def run_proxy(run, make_command):
    """Like `run_troupe`, for a proxy in front of HTTP replicas."""
    replica_ports = [run.free_port() for _ in range(run.scenario.replicas)]
    for index, port in enumerate(replica_ports):
        if not run.scenario.cold_calls_of(index):
            await start_http_replica(run, index, port)
    ports = [run.free_port() for _ in range(run.scenario.callers)]
    for port in ports:
        await run.start(*make_command(run, port, replica_ports))
    clock = asyncio.get_running_loop().time
    start = clock() + 4

    async def request(caller, method, micros):
        reader, writer = await asyncio.open_connection("127.0.0.1", ports[caller])
        with contextlib.closing(writer):
            path = ",".join(map(str, micros))
            writer.write(f"{method} /{method}/{path} HTTP/1.1\r\nHost: bench\r\nContent-Length: 0\r\n\r\n".encode())
            return b" 200 " in await reader.readline()

    async def measure(time, *call):
        await asyncio.sleep(start + time - clock())
        with contextlib.suppress(asyncio.TimeoutError, ConnectionResetError):
            if await asyncio.wait_for(request(*call), run.scenario.timeout):
                return clock() - start - time
        return FAILS

    latencies = asyncio.gather(*(measure(*call) for call in run.calls))
    if run.scenario.cold_calls:  # The proxies know its address already, and find it with their health checks.
        await asyncio.sleep(start + WARM_UP_SECONDS - clock())
        await start_http_replica(run, len(replica_ports) - 1, replica_ports[-1])
    return await latencies


CONTENDERS = {
    "Troupe, blocking": lambda run: run_troupe(run, "blocking"),
    "Troupe, semaphore": lambda run: run_troupe(run, "semaphore"),
    "Troupe, `on_pool`": lambda run: run_troupe(run, "on_pool"),
    "Troupe, external": lambda run: run_troupe(run, "external"),
    "HAProxy": lambda run: run_proxy(run, haproxy_command),
    "nginx": lambda run: run_proxy(run, nginx_command),
    "Traefik": lambda run: run_proxy(run, traefik_command),
}


def summarize(calls, latencies):
    """Returns the p50 and p99 latency of the successful calls in ms, and the percentage of failed calls."""
    measured = [latency for call, latency in zip(calls, latencies, strict=True) if call[0] >= WARM_UP_SECONDS]
    successes = sorted(latency for latency in measured if latency >= 0)
    p50, p99 = (successes[len(successes) * percent // 100] * 1000 if successes else float("inf") for percent in (50, 99))
    return p50, p99, 100 * (1 - len(successes) / len(measured))


async def compare(scenario, seed):
    async with contextlib.AsyncExitStack() as stack:
        run = Run(scenario, seed, stack)
        results = await asyncio.gather(*(contender(run) for contender in CONTENDERS.values()))
        return [summarize(run.calls, latencies) for latencies in results]


def main():
    parser = argparse.ArgumentParser(prog="tools/dev/bench proxies", description=__doc__)
    parser.add_argument("--scenarios", nargs="+", choices=SCENARIOS, default=list(SCENARIOS))
    parser.add_argument("--seeds", type=int, default=3, help="runs of each scenario; the table shows the medians")
    arguments = parser.parse_args()
    if not shutil.which("traefik"):
        print("Traefik is left out. To include it, install micromamba, or put Traefik 3.7 or later on PATH.")
        del CONTENDERS["Traefik"]
    print("p50 / p99 latency of the successful calls in ms, and the share of failed calls\n")
    print("| Scenario |", " | ".join(CONTENDERS), "|\n|---|" + "--:|" * len(CONTENDERS))
    for name in arguments.scenarios:
        runs = [asyncio.run(compare(SCENARIOS[name], seed)) for seed in range(arguments.seeds)]
        medians = [map(statistics.median, zip(*results)) for results in zip(*runs)]
        cells = [f"{p50:,.0f} / {p99:,.0f}" + (f" ({failed:.1f}%)" if failed else "") for p50, p99, failed in medians]
        print(f"| {SCENARIOS[name].description} |", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    main()
