"""Starts the processes that the interoperability tests call: replicas of probe.capnp, and gateways.

Run as `harness.py COMMAND...`, it starts a cluster and runs the command with the environment variables GATEWAY,
TLS_GATEWAY (both HOST:PORT), CERTIFICATE (a path) and TOKEN.
"""

import atexit
import importlib
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
SKIPPED = 77
TOKEN = "0123456789abcdef"
TIMEOUT = 20  # seconds; bounds every wait, and is long enough for a busy machine

os.environ["PATH"] = f"{os.environ['TROUPE_BIN_DIR']}:{os.environ['PATH']}:/usr/sbin"
os.environ["no_proxy"] = "127.0.0.1,localhost"
SCRATCH = Path(tempfile.mkdtemp())
atexit.register(shutil.rmtree, SCRATCH)


def require(programs=(), modules=()):
    """Skips the whole test if one of the programs or Python modules is not installed."""
    missing = [name for name in programs if not shutil.which(name)]
    for name in modules:
        try:
            importlib.import_module(name)
        except ImportError:
            missing.append(name)
    if missing:
        print(f"skipped: not installed: {', '.join(missing)} (see tools/test --all)")
        sys.exit(SKIPPED)


def generate_python_stubs(*files, directory=SCRATCH):
    """Makes the messages and gRPC stubs of the .proto files importable."""
    require(programs=["protoc", "grpc_python_plugin"], modules=["grpc", "google.protobuf"])
    directory.mkdir(exist_ok=True)
    for file in files:
        subprocess.run(["protoc", f"-I{file.parent}", f"--python_out={directory}", f"--grpc_out={directory}",
                        f"--plugin=protoc-gen-grpc={shutil.which('grpc_python_plugin')}", file], check=True)
    sys.path.insert(0, str(directory))


def wait_until(condition, description):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.01)


def start_process(command, stop_signal=signal.SIGKILL, **options):
    """Starts a process that gets `stop_signal` when this one ends, even if this one is killed."""
    process = subprocess.Popen(["setpriv", "--pdeathsig", stop_signal.name, *command], **options)
    atexit.register(lambda: (process.send_signal(stop_signal), process.wait()))
    return process


class Node:
    """A Troupe process."""

    def __init__(self, name, command, log_path):
        self.name, self.log_path, self.address = name, log_path, None
        with open(log_path, "w") as log:
            self.process = start_process(command, stdout=subprocess.PIPE, stderr=log, text=True)
        atexit.register(lambda: print(self.log(), end=""))  # ctest shows it if the test fails

    def read_address(self):
        """Sets `address` from the first line that the process prints, which is an address or a URL."""
        self.address = self.process.stdout.readline().strip().rpartition("/")[2]
        assert self.address, f"{self.name} did not start:\n{self.log()}"

    def log(self):
        return self.log_path.read_text()


class Cluster:
    """A cluster whose gateways require TOKEN, and accept the metadata key `tenant`."""

    def __init__(self):
        self.directory = Path(tempfile.mkdtemp(dir=SCRATCH))
        self.certificate = self.directory / "certificate.pem"
        self.node_count, self.replicas = 0, []
        (self.directory / "tokens").touch(0o600)
        (self.directory / "tokens").write_text(f"client:test {TOKEN}\n")
        for command in ("troupe keyring new cluster.key",
                        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost "
                        "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out certificate.pem"):
            subprocess.run(command.split(), cwd=self.directory, check=True, capture_output=True)

    def start_node(self, group, *command):
        self.node_count += 1
        name = f"{group}-{self.node_count}"
        options = ["--name", name, "--cluster", "interop", "--listen", "127.0.0.1:0",
                   "--keyring", self.directory / "cluster.key"]
        if self.replicas:
            options += ["--join", ",".join(replica.address for replica in self.replicas)]
        return Node(name, [*command, *options], self.directory / f"{name}.log")

    def start_replica(self):
        replica = self.start_node("probe", "interop_probe_server")
        replica.read_address()
        self.replicas.append(replica)
        return replica

    def start_gateway(self, *options, tls=False, service="interop.Probe", path_prefix=""):
        """Returns a gateway, with the attribute `url`, once it can reach `service`."""
        options = ["--gateway.listen", "127.0.0.1:0", "--gateway.tokens", self.directory / "tokens",
                   "--gateway.allowed_metadata", "tenant", *options]
        if tls:
            options += ["--gateway.certificate", self.certificate,
                        "--gateway.certificate_key", self.directory / "key.pem"]
        if path_prefix:
            options += ["--gateway.path_prefix", path_prefix]
        gateway = self.start_node("gateway", "troupe", "gateway", *options)
        gateway.read_address()
        gateway.url = f"{'https' if tls else 'http'}://{gateway.address}{path_prefix}"
        wait_until(lambda: self.is_ok(f"{gateway.url}/ready/{service}"), f"{gateway.name} can reach {service}")
        return gateway

    def is_ok(self, url):
        try:
            with urllib.request.urlopen(url, context=ssl.create_default_context(cafile=self.certificate)):
                return True
        except urllib.error.HTTPError as error:
            error.close()
            return False


def start_cluster():
    """Returns a cluster with one replica, and the attributes `gateway` and `tls_gateway`."""
    cluster = Cluster()
    cluster.start_replica()
    cluster.gateway = cluster.start_gateway()
    cluster.tls_gateway = cluster.start_gateway(tls=True)
    return cluster


def run_client(command):
    cluster = start_cluster()
    os.environ.update(GATEWAY=cluster.gateway.address, TLS_GATEWAY=cluster.tls_gateway.address,
                      CERTIFICATE=str(cluster.certificate), TOKEN=TOKEN)
    return subprocess.run(command).returncode


if __name__ == "__main__":
    sys.exit(run_client(sys.argv[1:]))
