"""Runs the hotel application in a pod network, and drives it with k6. Call `pod_network.enter` first."""
import contextlib
import dataclasses
import glob
import itertools
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from echo.runner import create_credentials
from pod_network import GATEWAY_PORT, METRICS_PORT, NODE_PORT, Pod, dns, wait_until

HERE = Path(__file__).resolve().parent
SERVICES = ["geo", "rate", "profile", "recommendation", "user", "reservation", "search", "frontend"]
REPLICAS = 2


def cpu_seconds(pids):
    """Returns the CPU time of each process that still exists. Unlike /proc, these clocks are not rounded to ticks."""
    times = {}
    for pid in pids:
        with contextlib.suppress(OSError):
            times[pid] = time.clock_gettime(~pid << 3 | 2)  # the result of clock_getcpuclockid, which Python lacks
    return times


class Database:
    """A PostgreSQL server with its default settings, in a pod of its own."""

    # PostgreSQL refuses to run as root.
    UNPRIVILEGED = ["unshare", "--user", "--map-user=1000"]

    def __init__(self, directory):
        self.programs = Path(max(glob.glob("/usr/lib/postgresql/*/bin")))
        self.data = directory / "postgres"
        self.pod = Pod("postgres")
        self.uri = f"postgresql://hotel@{self.pod.address}/postgres?connect_timeout=2"
        subprocess.run([*self.UNPRIVILEGED, self.programs / "initdb", "--no-sync", "-U", "hotel", self.data],
                       check=True, capture_output=True)
        (self.data / "pg_hba.conf").write_text("host all all 10.77.0.0/16 trust\n")
        self.start()
        self.query((HERE / "logic/schema.sql").read_text())

    def start(self):
        self.pod.start([*self.UNPRIVILEGED, self.programs / "postgres", "-D", self.data, "-h", "*", "-k", ""])
        wait_until(lambda: subprocess.run([self.programs / "pg_isready", "-qd", self.uri]).returncode == 0,
                   "PostgreSQL accepts connections")

    def stop(self, crash=False):
        """A crash is PostgreSQL's immediate shutdown, after which it must recover from its log."""
        self.pod.process.send_signal(signal.SIGQUIT if crash else signal.SIGINT)
        self.pod.process.wait()

    def query(self, sql):
        return subprocess.run([self.programs / "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", self.uri], input=sql,
                              check=True, stdout=subprocess.PIPE, text=True).stdout

    def pids(self):
        pid = self.pod.process.pid
        return [pid, *map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())]


class Deployment:
    """The database and the pods of each service. Use it in a `with` statement."""

    def __init__(self):
        self.directory = Path(tempfile.mkdtemp(prefix="hotel-"))
        self.environment = os.environ | create_credentials(self.directory)
        self.database = Database(self.directory)
        self.pods = {}  # lists, by service

    def __enter__(self):
        return self

    def __exit__(self, exception_type, *_):
        self.database.stop()
        shutil.rmtree(self.directory)
        if exception_type is None:  # Otherwise the pod network prints their logs.
            for pod in [*self.all_pods(), self.database.pod]:
                pod.remove()

    def all_pods(self):
        return [pod for pods in self.pods.values() for pod in pods]

    def pids(self):
        return [pod.process.pid for pod in self.all_pods()]


class GrpcDeployment(Deployment):
    def start(self):
        self.pods = {service: [Pod(f"{service}-{n}") for n in range(REPLICAS)] for service in SERVICES}
        targets = {service: "ipv4:" + ",".join(f"{pod.address}:{NODE_PORT}" for pod in pods)
                   for service, pods in self.pods.items()}
        for service, pods in self.pods.items():
            for pod in pods:
                pod.start(["hotel_grpc", service, f"{pod.address}:{NODE_PORT}", self.database.uri],
                          self.environment | targets)
        for pod in self.all_pods():
            wait_until(lambda: f":{NODE_PORT:04X} " in "".join(
                path.read_text() for path in Path(f"/proc/{pod.process.pid}/net").glob("tcp*")), f"{pod.name} listens")

    def entry_points(self):
        return [f"{pod.address}:{NODE_PORT}" for pod in self.pods["frontend"]]


class TroupeDeployment(Deployment):
    """Sets only the options that give a node its addresses and its key. The frontends also act as gateways."""

    GATEWAY = "frontend"

    def __init__(self):
        super().__init__()
        self.pod_numbers = itertools.count(1)
        self.keyring = self.directory / "cluster.key"
        del self.environment["TROUPE_CLUSTER_KEY"]
        subprocess.run(["troupe", "keyring", "new", self.keyring], check=True, capture_output=True)

    def start(self):
        for service in SERVICES * REPLICAS:
            self.add_pod(service)

    def command(self, service):
        return ["hotel_troupe_v2", f"--host={service}", f"--database={self.database.uri}"]

    def add_pod(self, service):
        """Starts a pod with a new name and address, and waits until it is ready."""
        pod = Pod(f"{service}-{next(self.pod_numbers)}")
        self.pods.setdefault(service, []).append(pod)
        dns.addresses = [member.address for member in self.all_pods()]
        options = [f"--name={pod.name}", f"--listen={pod.address}:{NODE_PORT}", f"--join=seeds:{NODE_PORT}",
                   f"--keyring={shutil.copy(self.keyring, self.directory / pod.name)}",
                   f"--metrics-listen={pod.address}:{METRICS_PORT}"]
        if service == self.GATEWAY:
            options += [f"--gateway.listen={pod.address}:{GATEWAY_PORT}", "--gateway.allow-plaintext=true",
                        "--gateway.allow-anonymous=true"]
        pod.start([*self.command(service), *options], self.environment)
        wait_until(lambda: pod.request(METRICS_PORT, "/ready")[0] == 200, f"{pod.name} is ready")
        return pod

    def entry_points(self):
        return [f"{pod.address}:{GATEWAY_PORT}" for pod in self.pods[self.GATEWAY]]


@dataclasses.dataclass
class Load:
    """The parameters of load.js."""

    targets: list
    rate: int  # requests per second
    seconds: int  # after the warm-up
    connections: int  # also the limit of requests in flight; k6 drops the requests above it
    warm_up: int = 0  # seconds
    timeout: float = 1  # seconds
    reserve_share: float = .005
    hotels: int = 80  # the number of hotels that get reservations
    nights_per_second: float = 0  # how fast the calendar advances


class LoadGenerator:
    """A run of k6. The constructor returns when the load starts."""

    def __init__(self, load, directory, prefix=()):
        self.log = directory / "k6.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [*prefix, "k6", "run", "--quiet", "--no-usage-report", "--address=", "--log-format=raw",
                 "-e", f"LOAD={json.dumps(dataclasses.asdict(load))}", HERE / "load.js"],
                stdout=subprocess.PIPE, stderr=log)
        wait_until(lambda: self.process.poll() is not None or '"started"' in self.log.read_text(), "k6 has started")
        self.start_time = time.monotonic()

    def sample_responses(self):
        return json.loads(self.log.read_text().splitlines()[0])["started"]

    def finish(self):
        """Waits for the end, and returns k6's metrics and the script's records of bookings, failures and stalls."""
        output = self.process.communicate()[0]
        lines = self.log.read_text().splitlines()
        errors = [line for line in lines if not line.startswith("{") and "Insufficient VUs" not in line]
        if self.process.returncode != 0 or errors:
            raise SystemExit(f"k6 exited with status {self.process.returncode}:\n" + "\n".join(errors[:10]))
        return json.loads(output), [json.loads(line) for line in lines if line.startswith('{"second"')]
