"""Runs a cluster of Troupe nodes or Serf agents, and follows each member's view of the cluster in its log."""
import base64
import collections
import contextlib
import ctypes
import os
import re
import signal
import time
from pathlib import Path

from membership import network
from pod_network import NODE_PORT

KEY = base64.b64encode(os.urandom(32)).decode()
SEEDS = [f"{network.address_of(index)}:{NODE_PORT}" for index in range(network.SUBNETS)]
REPLICAS = 2 * network.SUBNETS  # of each service, spread evenly over the subnets
CALL_INTERVAL = 0.1  # seconds
CALL_TIMEOUT = 2  # seconds, as in bench_membership_node.cpp
POLL_INTERVAL = 0.05  # seconds; the resolution of all measured times
CONVERGENCE_TIMEOUT = 180  # seconds

Call = collections.namedtuple("Call", "milliseconds crosses_subnets")
CallError = collections.namedtuple("CallError", "caller text is_excused")


class Troupe:
    """Each node hosts one service, and every `caller_stride`-th node calls the next service."""
    EVENTS = re.compile(r"\] node (?:(?P<alive>\S+) at \S+ (?:has joined|is alive after all)"
                        r"|(?P<suspected>\S+) at \S+ is suspected|(?P<dead>\S+) at \S+ (?:is dead|has left))"
                        r"|^call served by (?P<served>.*) ms|^call failed: (?P<failed>.*)", re.MULTILINE)

    def __init__(self, caller_stride, sets_zone=False):
        self.name = "Troupe, zone set" if sets_zone else "Troupe"
        self.caller_stride, self.sets_zone = caller_stride, sets_zone

    def callers_among(self, nodes):
        return [node for node in nodes if node.index % self.caller_stride == 0]

    def start(self, node, cluster_size):
        hosted, called = [(node.index // REPLICAS + step) % (cluster_size // REPLICAS) for step in (0, 1)]
        node.start(["bench_membership_node", f"--name={node.name}", f"--listen={node.address}:{NODE_PORT}",
                    f"--join={','.join(SEEDS)}", f"--hosts=bench.Service{hosted}", f"--calls=bench.Service{called}",
                    f"--interval={CALL_INTERVAL * 1000:.0f}ms",
                    *([f"--zone=region/{node.subnet}"] if self.sets_zone else [])],
                   {**os.environ, "TROUPE_CLUSTER_KEY": KEY})


class Serf:
    EVENTS = re.compile(r"EventMemberJoin: (?P<alive>\S+)|EventMemberFailed: (?P<dead>\S+)")
    name = "Serf"

    def callers_among(self, _nodes):
        return []

    def start(self, node, _cluster_size):
        node.start(["serf", "agent", f"-node={node.name}", f"-bind={node.address}:{NODE_PORT}", f"-encrypt={KEY}",
                    "-retry-interval=1s", *(f"-retry-join={seed}" for seed in SEEDS)])


class Node(network.RoutedPod):
    def __init__(self, index):
        super().__init__(index)
        self.view = {self.name}  # the members that this node does not consider dead
        self.suspecters = set()
        self._suspected_at, self._earlier_waits = None, {}
        self.calls_since, self.finished_calls = None, 0
        self._wait_samples = []  # pairs of a time and a result of `read_cpu_waits`
        self._log.touch()
        self._reader, self._partial_line = self._log.open("rb", buffering=0), b""

    def start(self, command, env=None):
        super().start(["nice", "-n", "19", *command], env)  # so that hundreds of nodes cannot starve the benchmark

    def read_new_lines(self):
        lines, _, self._partial_line = (self._partial_line + self._reader.read(65536)).rpartition(b"\n")
        return lines.decode()

    def cpu_seconds(self):
        clock = ctypes.c_int()
        ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock))
        return time.clock_gettime(clock.value)

    def private_mebibytes(self):
        return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) / 1024

    def read_cpu_waits(self):
        """Returns the seconds that each thread has spent waiting for a core."""
        waits = {}
        for thread in Path(f"/proc/{self.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                waits[thread] = int((thread / "schedstat").read_text().split()[1]) / 1e9
        return waits

    def longest_cpu_wait(self, earlier_waits):
        """Returns the most seconds that one thread has waited since `read_cpu_waits` returned `earlier_waits`."""
        return max(wait - earlier_waits.get(thread, 0) for thread, wait in self.read_cpu_waits().items())

    def sample_cpu_waits(self):
        if not self._wait_samples or time.monotonic() - self._wait_samples[-1][0] > CALL_TIMEOUT / 4:
            self._wait_samples.append((time.monotonic(), self.read_cpu_waits()))

    def was_starved_during_call(self):
        """Returns true if a thread has waited for a core for over half of the timeout of a call that ends now."""
        earlier = [waits for sampled_at, waits in self._wait_samples if sampled_at <= time.monotonic() - CALL_TIMEOUT]
        return bool(earlier) and self.longest_cpu_wait(earlier[-1]) > CALL_TIMEOUT / 2

    def has_overdue_calls(self, seconds):
        """Returns true if fewer calls have finished than were due this many seconds ago."""
        return self.calls_since and self.finished_calls * CALL_INTERVAL < time.monotonic() - seconds - self.calls_since

    def add_suspecter(self, name):
        if not self.suspecters:
            self._suspected_at, self._earlier_waits = time.monotonic(), self.read_cpu_waits()
        self.suspecters.add(name)

    def is_starved(self):
        """Returns true if a thread has waited for a core for over half of the time since the node became suspect."""
        if not self.suspecters:
            return False
        return self.longest_cpu_wait(self._earlier_waits) > max(1, (time.monotonic() - self._suspected_at) / 2)


class Fleet:
    def __init__(self, system, size, log_directory):
        self.system, self.size, self.log_directory = system, size, log_directory
        self.nodes = [Node(index) for index in range(size)]
        self.running = {}  # by name
        self.calls, self.call_errors = [], []
        self.excuses_starved_callers = False
        self.false_deaths, self.starved = set(), set()  # the names of reachable nodes that were declared dead
        self._subnets = {node.name: node.subnet for node in self.nodes}
        self._isolated_subnet = None

    def close(self):
        self.kill(list(self.running.values()))
        for node in self.nodes:
            self._remove(node)

    def start(self, nodes):
        for node in nodes:
            self.system.start(node, self.size)
            self.running[node.name] = node

    def start_calls(self, nodes):
        callers = self.system.callers_among(nodes)
        for node in callers:
            node.process.send_signal(signal.SIGUSR1)
            node.calls_since = time.monotonic()
            time.sleep(CALL_INTERVAL / len(callers))  # so that the nodes do not call in step

    def kill(self, nodes):
        for node in nodes:
            self.running.pop(node.name).process.kill()

    def power_off(self, nodes):
        """Stops the nodes without closing their connections."""
        for node in nodes:  # Disconnecting takes a while, so first freeze all of them at once.
            self.running.pop(node.name).process.send_signal(signal.SIGSTOP)
        for node in nodes:
            node.power_off()

    def replace(self, nodes):
        """Returns new nodes, not yet started, with the names and addresses of these stopped ones."""
        for node in nodes:
            self._remove(node)
            self.nodes[node.index] = Node(node.index)
        return [self.nodes[node.index] for node in nodes]

    @contextlib.contextmanager
    def partition(self, subnet):
        with network.partition(subnet):
            self._isolated_subnet = subnet
            yield
        self._isolated_subnet = None

    def watch(self, seconds):
        """Follows the logs for this long."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._poll()

    def converge(self):
        """Follows the logs until each node lists exactly the nodes that it can reach. Returns false on a timeout."""
        sides = collections.defaultdict(set)
        for node in self.running.values():
            sides[self._side_of(node)].add(node.name)
        deadline = time.monotonic() + CONVERGENCE_TIMEOUT
        while time.monotonic() < deadline:
            self._poll()
            if all(node.view == sides[self._side_of(node)] for node in self.running.values()):
                return True
        return False

    def _side_of(self, node):
        return node.subnet == self._isolated_subnet

    def _remove(self, node):
        if self.log_directory:
            directory = self.log_directory / f"{self.system.name} {self.size}"
            directory.mkdir(parents=True, exist_ok=True)
            with (directory / f"{node.name}.log").open("a") as log:
                log.write(node.log())
        node.remove()

    def _poll(self):
        time.sleep(POLL_INTERVAL)
        for node in self.running.values():
            assert node.process.poll() is None, f"{node.name} has exited:\n{node.log()[-2000:]}"
            if self.excuses_starved_callers and node.calls_since:
                node.sample_cpu_waits()
            for match in self.system.EVENTS.finditer(node.read_new_lines()):
                event, text = match.lastgroup, match[match.lastgroup]
                node.finished_calls += event in ("served", "failed")
                if event == "served":
                    replica, milliseconds = text.split(" in ")
                    self.calls.append(Call(float(milliseconds), self._subnets[replica] != node.subnet))
                elif event == "failed":
                    is_excused = self.excuses_starved_callers and node.was_starved_during_call()
                    self.call_errors.append(CallError(node.name, text, is_excused))
                else:
                    self._update_view(node, event, text)

    def _update_view(self, observer, event, name):
        if event == "dead":
            observer.view.discard(name)
        else:
            observer.view.add(name)
        subject = self.running.get(name)
        if not subject or self._side_of(subject) != self._side_of(observer):
            return
        if event == "suspected":
            subject.add_suspecter(observer.name)
        elif event == "alive":
            subject.suspecters.discard(observer.name)
        else:
            (self.starved if subject.is_starved() else self.false_deaths).add(name)
