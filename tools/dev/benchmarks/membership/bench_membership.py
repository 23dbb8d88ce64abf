"""Takes clusters of Troupe nodes and of Serf agents through crashes and a partition, and measures their cost.

Each member has its own network namespace, default options and an encryption key. The exit status is 1 if a Troupe
cluster does not converge, declares a node dead that was neither unreachable nor starved of CPU time, or fails a call.
A call may fail only while the partition heals, and only if its caller was starved during that call.
"""
import argparse
import contextlib
import math
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import pod_network
from membership import network
from membership.fleet import CONVERGENCE_TIMEOUT, REPLICAS, SEEDS, Fleet, Serf, Troupe

START_INTERVAL = 0.2  # seconds; 250 Serf agents that start at once overload two cores and do not recover
SETTLE_SECONDS = 5  # longer than the timeout of a call, so that a failure is counted in the phase that caused it
STEADY_SECONDS = 30  # both systems sync their member lists at this interval
ZONE_DELAY_RANGE, ZONE_LOSS = (0.001, 0.003), 0.01  # in each direction


@contextlib.contextmanager
def busy_cores():
    """Runs one busy loop for each core, at the priority of the nodes."""
    loops = [subprocess.Popen(["nice", "-n", "19", "sh", "-c", "while :; do :; done"]) for _ in os.sched_getaffinity(0)]
    yield
    for loop in loops:
        loop.kill()
        loop.wait()


class Run:
    """Takes one cluster through all phases, and collects its `figures` and `violations`."""

    def __init__(self, fleet):
        self.fleet, self.figures, self.violations = fleet, {}, []

    def record(self, label, value):
        self.figures[label] = value
        print(f"{time.strftime('%T')} {self.fleet.system.name}, {self.fleet.size} nodes: {label}: {value:.5g}",
              file=sys.stderr)

    @contextlib.contextmanager
    def event(self, name):
        """Measures the time from the start of the block until all member lists are correct."""
        fleet, start = self.fleet, time.monotonic()
        first_call, first_error = len(fleet.calls), len(fleet.call_errors)
        yield
        has_converged = fleet.converge()
        self.record(f"{name}: known to all (s)", time.monotonic() - start if has_converged else math.inf)
        if not has_converged:
            raise TimeoutError(f"{name}: the member lists were still wrong after {CONVERGENCE_TIMEOUT} s")
        fleet.watch(SETTLE_SECONDS)
        if stalled := [node.name for node in fleet.running.values() if node.has_overdue_calls(SETTLE_SECONDS)]:
            raise TimeoutError(f"{name}: calls did not finish at {' '.join(stalled)}")
        if fleet.calls:
            self.record(f"{name}: slowest call (ms)", max(call.milliseconds for call in fleet.calls[first_call:]))
            self.record(f"{name}: failed calls", len(fleet.call_errors) - first_error)

    def measure_cost(self, name, nodes):
        def read_means():
            return [statistics.mean(column) for column in
                    zip(*[(time.monotonic(), node.cpu_seconds() * 1000, *node.count_sent()) for node in nodes])]

        before = read_means()
        self.fleet.watch(STEADY_SECONDS)
        seconds, *amounts = [end - start for start, end in zip(before, read_means())]
        for label, amount in zip(["CPU time (ms/s)", "sent (bytes/s)", "sent (packets/s)"], amounts):
            self.record(f"{name}: {label}", amount / seconds)
        self.record(f"{name}: private memory (MiB)", statistics.mean(node.private_mebibytes() for node in nodes))

    def measure_calls(self, callers):
        self.fleet.start_calls(callers)
        self.fleet.watch(SETTLE_SECONDS)
        first_call = len(self.fleet.calls)
        self.measure_cost("calling node", callers)
        calls = self.fleet.calls[first_call:]
        percentiles = statistics.quantiles([call.milliseconds for call in calls], n=100)
        self.record("steady calls: p50 (ms)", percentiles[49])
        self.record("steady calls: p99 (ms)", percentiles[98])
        self.record("steady calls: to another zone (%)", 100 * statistics.mean(call.crosses_subnets for call in calls))

    def lose_and_replace(self, loss, rejoin, stop, count):
        victims = random.sample(self.fleet.nodes[len(SEEDS):], count)
        with self.event(loss):
            stop(victims)
        replacements = self.fleet.replace(victims)
        with self.event(rejoin):
            self.fleet.start(replacements)
        self.fleet.start_calls(replacements)

    def run_phases(self):
        fleet = self.fleet
        for node in fleet.nodes[:-1]:
            fleet.start([node])
            fleet.watch(START_INTERVAL)
        with self.event("the last node starts"):
            fleet.start(fleet.nodes[-1:])
        fleet.watch(SETTLE_SECONDS + fleet.size / 8)  # for the gossip about the joins to end
        self.measure_cost("idle node", fleet.nodes)
        if callers := fleet.system.callers_among(fleet.nodes):
            self.measure_calls(callers)
        self.lose_and_replace("one is killed", "one joins", fleet.kill, 1)
        self.lose_and_replace("a tenth loses power", "a tenth joins", fleet.power_off, round(fleet.size / 10))
        with contextlib.ExitStack() as partition:
            with self.event("a third is cut off"):
                partition.enter_context(fleet.partition(subnet=0))
            # All nodes sync and reconnect at once, which saturates the cores that they share.
            fleet.excuses_starved_callers = True
            with self.event("the partition heals"):
                partition.close()
            fleet.excuses_starved_callers = False
        with busy_cores():
            fleet.watch(STEADY_SECONDS)

    def execute(self):
        fleet = self.fleet
        try:
            self.run_phases()
        except TimeoutError as failure:
            self.violations.append(str(failure))
        self.record("healthy nodes declared dead", len(fleet.false_deaths))
        self.record("starved nodes declared dead", len(fleet.starved))
        if fleet.calls:
            self.record("successful calls", len(fleet.calls))
            self.record("starved callers' failed calls", sum(error.is_excused for error in fleet.call_errors))
        if fleet.false_deaths:
            self.violations.append(f"healthy nodes were declared dead: {' '.join(sorted(fleet.false_deaths))}")
        if errors := [error for error in fleet.call_errors if not error.is_excused]:
            self.violations.append(f"{len(errors)} calls failed, the first at {errors[0].caller}: {errors[0].text}")


def print_table(columns):
    """Prints the medians over the rounds, except for failures, which are added up."""
    print(f"{'':42}", *(f"{title:>21}" for title in columns))
    for label in dict.fromkeys(label for rounds in columns.values() for figures in rounds for label in figures):
        combine = sum if label.endswith((" calls", " dead")) else statistics.median
        cells = [[figures[label] for figures in rounds if label in figures] for rounds in columns.values()]
        print(f"{label:42}", *(f"{combine(values):21,.2f}" if values else f"{'-':>21}" for values in cells))


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", help="cluster sizes (default: 16 64 250, or 30 with --zones)")
    parser.add_argument("--zones", action="store_true",
                        help="add delay, jitter and loss between three zones, and also run with the option `zone`")
    parser.add_argument("--only", choices=["troupe", "serf"], help="run only this system")
    parser.add_argument("--rounds", type=int, default=1, help="number of runs of each cluster")
    parser.add_argument("--logs", type=Path, help="directory in which to keep the members' logs")
    arguments = parser.parse_args()
    arguments.nodes = arguments.nodes or ([30] if arguments.zones else [16, 64, 250])
    if not all(2 * REPLICAS <= size <= 750 for size in arguments.nodes):
        parser.error(f"--nodes must be between {2 * REPLICAS} and 750")
    if arguments.only != "troupe" and not shutil.which("serf"):
        parser.error("serf is not installed; install it, or add --only troupe")
    return arguments


def main():
    arguments = parse_arguments()
    pod_network.enter()
    for number in signal.SIGINT, signal.SIGTERM:  # The kernel removes all pods when this process exits.
        signal.signal(number, lambda received, _: os._exit(128 + received))
    network.enable_routing()
    systems = []
    if arguments.only != "serf":
        # If all of 250 nodes were callers, they would saturate two cores.
        systems += [Troupe(1, sets_zone=True), Troupe(1)] if arguments.zones else [Troupe(caller_stride=5)]
    if arguments.only != "troupe":
        systems.append(Serf())
    columns, violations = {}, []
    with network.slow_links(ZONE_DELAY_RANGE, ZONE_LOSS) if arguments.zones else contextlib.nullcontext():
        for size in arguments.nodes * arguments.rounds:
            for system in systems:
                with contextlib.closing(Fleet(system, size, arguments.logs)) as fleet:
                    run = Run(fleet)
                    run.execute()
                title = f"{system.name} ({size})"
                columns.setdefault(title, []).append(run.figures)
                if isinstance(system, Troupe):
                    violations += [f"FAILED: {title}: {violation}" for violation in run.violations]
    print_table(columns)
    sys.exit("\n".join(violations) or 0)


if __name__ == "__main__":
    main()
