"""Compares the hotel application on Troupe and on gRPC C++; see README.md.

The application and PostgreSQL share one core, and the load generator has another. Each measurement starts new
processes, and the two systems take turns.
"""
import argparse
import contextlib
import json
import math
import os
import re
import signal
import statistics
import threading
import time

import pod_network
from hotel.deployment import HERE, GrpcDeployment, Load, LoadGenerator, TroupeDeployment, cpu_seconds

SYSTEMS = {"Troupe": TroupeDeployment, "gRPC": GrpcDeployment}
WARM_UP_SECONDS = 5
MIN_REQUESTS = 10_000  # in each measurement; the p99 of fewer is noise
SAMPLE_RESPONSES = set()  # from all runs
# The format of each figure that `measure` returns.
COLUMNS = {"Successes/s": ",.0f", "Failed": ",.0f", "Not sent": ",.0f", "p50 in ms": ",.1f", "p99 in ms": ",.1f",
           "Services' CPU in µs": ",.0f", "Database CPU in µs": ",.0f"}


def no_fault(deployment, end):
    pass


def throttle(pods, paused, running, end):
    """Pauses the pods periodically, as a CPU limit does to a busy container. The times are in seconds."""
    while time.monotonic() < end:
        for signal_number, seconds in (signal.SIGSTOP, paused), (signal.SIGCONT, running):
            for pod in pods:
                pod.process.send_signal(signal_number)
            time.sleep(seconds)


def slow_down_replica(deployment, end):
    throttle(deployment.pods["profile"][:1], .08, .02, end)


def limit_cpu(deployment, end):
    throttle(deployment.all_pods(), .024, .006, end)


def kill_replica(deployment, end):
    time.sleep(1)
    deployment.pods["search"][0].process.kill()


def slow_down_database(deployment, end):
    """Adds 50 ms to each query. The eight connections can then serve 160 searches per second."""
    deployment.database.query(
        "BEGIN; ALTER TABLE occupancy RENAME TO stored_occupancy; CREATE VIEW occupancy AS "
        "SELECT * FROM stored_occupancy WHERE (SELECT pg_sleep(.05)) IS NOT NULL; COMMIT")


FAULTS = {"slow": ("One slow replica", slow_down_replica), "kill": ("One replica killed", kill_replica),
          "database": ("Overloaded database", slow_down_database), "cpu": ("A fifth of the CPU time", limit_cpu)}


def measure(system, rate, fault, seconds, generator_core):
    """Returns a figure for each of COLUMNS. Latency and CPU time are for each successful request."""
    seconds = max(seconds, math.ceil(MIN_REQUESTS / rate))
    with system() as deployment:
        deployment.start()
        # Requests end at their timeout of one second, so this many connections let k6 start them all.
        load = Load(deployment.entry_points(), rate, seconds, connections=rate * 11 // 10, warm_up=WARM_UP_SECONDS)
        generator = LoadGenerator(load, deployment.directory, prefix=["taskset", "-c", str(generator_core)])
        time.sleep(WARM_UP_SECONDS)
        injector = threading.Thread(target=fault, args=[deployment, time.monotonic() + seconds])
        injector.start()
        with contextlib.suppress(ProcessLookupError):  # On the application's core, it would wake up late.
            os.sched_setaffinity(injector.native_id, {generator_core})
        read_cpu = lambda: (cpu_seconds(deployment.pids()), cpu_seconds(deployment.database.pids()))
        cpu_before = read_cpu()
        time.sleep(seconds)
        cpu_used = [sum(total - before.get(pid, 0) for pid, total in after.items())
                    for after, before in zip(read_cpu(), cpu_before)]
        injector.join()
        metrics, records = generator.finish()
        SAMPLE_RESPONSES.add(json.dumps(generator.sample_responses(), sort_keys=True))
    assert len(SAMPLE_RESPONSES) == 1, f"the systems give different responses: {SAMPLE_RESPONSES}"
    latency = metrics["grpc_req_duration{phase:measured,status:0}"]["values"]
    failures = sum(record["status"] != 0 and record["second"] >= WARM_UP_SECONDS for record in records)
    successes = latency["count"]
    costs = [latency["med"], latency["p(99)"], *(1e6 * cpu / max(successes, 1) for cpu in cpu_used)]
    return [successes / seconds, failures, max(rate * seconds - successes - failures, 0),
            *(cost if successes else math.inf for cost in costs)]


def count_lines(*patterns):
    """Counts the lines that are neither blank nor comments."""
    lines = [line for pattern in patterns for path in HERE.glob(pattern) for line in path.read_text().splitlines()]
    return sum(not re.match(r"\s*($|//|--|# )", line) for line in lines)


def main():
    parser = argparse.ArgumentParser(prog="tools/dev/bench hotel", description=__doc__)
    parser.add_argument("--rates", type=int, nargs="*", default=[100, 300, 600, 900, 1200],
                        help="requests per second in the runs without a fault")
    parser.add_argument("--fault-rate", type=int, default=400, help="requests per second in the runs with a fault")
    parser.add_argument("--faults", nargs="*", choices=FAULTS, default=list(FAULTS))
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    parser.add_argument("--seconds", type=int, default=15,
                        help=f"the length of a measurement; it is extended to at least {MIN_REQUESTS:,} requests")
    parser.add_argument("--rounds", type=int, default=3, help="the table shows the medians")
    arguments = parser.parse_args()
    pod_network.enter()
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {max(cores)})

    scenarios = [(rate, "None", no_fault) for rate in arguments.rates]
    scenarios += [(arguments.fault_rate, *FAULTS[name]) for name in arguments.faults]
    print("| Requests/s | Fault | System |", " | ".join(COLUMNS), "|\n|--:|---|---|" + "--:|" * len(COLUMNS))
    for rate, description, fault in scenarios:
        rounds = [[measure(SYSTEMS[name], rate, fault, arguments.seconds, min(cores)) for name in arguments.systems]
                  for _ in range(arguments.rounds)]
        for name, results in zip(arguments.systems, zip(*rounds)):
            cells = map(format, map(statistics.median, zip(*results)), COLUMNS.values())
            print(f"| {rate:,} | {description} | {name} |", " | ".join(cells), "|", flush=True)
    print(f"\nLines of code: {count_lines('logic/*')} shared; {count_lines('troupe/*')} for Troupe; "
          f"{count_lines('grpc/*.?pp', 'grpc/*.proto')} for gRPC")


if __name__ == "__main__":
    main()
