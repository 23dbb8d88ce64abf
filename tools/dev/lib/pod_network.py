"""A small pod network with DNS, for tests and benchmarks that run real nodes. Call `enter` first.

Each pod is a network namespace that a veth pair connects to a bridge. The test's own process is on that bridge too, and
is the DNS server. As in tests/end_to_end/partition, classic BPF programs on the bridge's ports drop packets.

All namespaces are anonymous, and the test is the first process of a PID namespace. The kernel therefore removes all
processes, links and files when the test exits, even after a crash.
"""

import atexit
import http.client
import itertools
import os
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

SKIPPED = 77
TIMEOUT = 60  # seconds; bounds every wait, and is long enough for a busy machine
SCRATCH = Path("/dev/shm")  # `enter` mounts a private file system here
NODE_PORT, METRICS_PORT, GATEWAY_PORT = 7000, 9100, 8080
HAS_IPV6 = Path("/proc/net/if_inet6").exists()

ISOLATE = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", "--map-root-user"]
# The bridge has a fixed MAC address, because it would otherwise change it as ports come and go. The resolver waits for
# longer than TIMEOUT, so a test fails if it depends on a paused DNS server.
SETUP = f"""
    mount -t tmpfs scratch {SCRATCH}
    cd {SCRATCH}
    printf 'nameserver 10.77.0.1\\nnameserver fd00::53\\noptions timeout:30 attempts:5\\n' >resolv.conf
    echo 'hosts: files dns' >nsswitch.conf
    for file in resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
    ip link set lo up
    ip link add pods up address 02:00:00:00:00:01 type bridge
    ip address add 10.77.0.1/16 dev pods
    {"ip address add fd00::53/64 dev pods nodad" if HAS_IPV6 else ""}
"""
PROBE = """
    ip link add probe type veth
    tc qdisc add dev probe clsact
    tc filter add dev probe egress bpf da bytecode '1,6 0 0 2'
"""

# Packet filters. Each condition is a BPF load instruction, an offset in the Ethernet frame, and the expected value.
LOAD_16_BITS, LOAD_8_BITS = 0x28, 0x30
IPV4 = [(LOAD_16_BITS, 12, 0x0800)]
TCP = [*IPV4, (LOAD_8_BITS, 23, socket.IPPROTO_TCP)]
INBOUND_CONNECTIONS = [*TCP, (LOAD_16_BITS, 36, NODE_PORT)]  # connections that the pod opens still work


def run_script(script, prefix=()):
    subprocess.run([*prefix, "sh", "-ec", script], check=True, timeout=TIMEOUT)


def wait_until(condition, description):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.1)


class DnsServer:
    """Resolves every name to `addresses`, like the name of a headless Service."""

    def __init__(self):
        self.addresses = []
        self.responding = threading.Event()  # while it is clear, queries wait
        self.responding.set()

    def serve(self, listener):
        while True:
            query, client = listener.recvfrom(512)
            self.responding.wait()
            listener.sendto(self.make_response(query), client)

    def make_response(self, query):
        """See RFC 1035, section 4.1."""
        question = query[12:query.index(0, 12) + 5]
        record_type = int.from_bytes(question[-4:-2], "big")
        family = {1: socket.AF_INET, 28: socket.AF_INET6}.get(record_type)
        records = [socket.inet_pton(family, address) for address in self.addresses if family_of(address) == family]
        answers = [struct.pack(">3HIH", 0xC00C, record_type, 1, 0, len(record)) + record for record in records]
        return query[:2] + struct.pack(">5H", 0x8180, 1, len(answers), 0, 0) + question + b"".join(answers)


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


dns = DnsServer()
_pods = []
_pod_numbers = itertools.count(1)


class Pod:
    """A network namespace for one process. `address` is in 10.77.0.0/16 or fd00::/64, and is a new one by default."""

    def __init__(self, name, address=None):
        number = next(_pod_numbers)
        self.name, self.address = name, address or f"10.77.{1 + number // 250}.{1 + number % 250}"
        self.process = None
        self._link, self._log = f"pod{number}", SCRATCH / f"{number}.log"
        # This process keeps the namespace alive. It prints a line once the namespace exists.
        self._holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"],
                                        stdout=subprocess.PIPE)
        with self._holder.stdout as output:
            output.readline()
        self.nsenter = ["nsenter", f"--target={self._holder.pid}", "--net"]
        _pods.append(self)
        run_script(f"""ip link add {self._link} up master pods type veth peer name eth0 netns {self._holder.pid}
                       tc qdisc add dev {self._link} clsact""")
        subnet = "/64 nodad" if family_of(self.address) == socket.AF_INET6 else "/16"
        run_script(f"ip link set lo up; ip link set eth0 up; ip address add dev eth0 {self.address}{subnet}",
                   self.nsenter)

    def start(self, command, env=None):
        with self._log.open("a") as log:
            self.process = subprocess.Popen([*self.nsenter, *command], env=env, stdout=log, stderr=log)

    def log(self):
        return self._log.read_text()

    def request(self, port, path, body=None):
        """Sends a GET, or a POST if there is a JSON body. Returns the status and the text; status 0 means no reply."""
        assert self.process.poll() is None, f"{self.name} exited with status {self.process.returncode}"
        connection = http.client.HTTPConnection(self.address, port, timeout=TIMEOUT)
        try:
            connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read().decode()
        except OSError as failure:
            return 0, str(failure)
        finally:
            connection.close()

    def drop(self, conditions, hook="egress"):
        """Silently drops the packets to this pod that meet all conditions, or those from it if `hook` is "ingress"."""
        program = []
        for index, (load, offset, value) in enumerate(conditions):
            distance_to_accept = 2 * (len(conditions) - index) - 1
            program += [f"{load} 0 0 {offset}", f"21 0 {distance_to_accept} {value}"]  # load; jump if not equal
        program += ["6 0 0 2", "6 0 0 -1"]  # return TC_ACT_SHOT; return TC_ACT_UNSPEC, which tries the next filter
        run_script(f"tc filter add dev {self._link} {hook} bpf da bytecode '{len(program)},{','.join(program)}'")

    def power_off(self):
        """Drops all IPv4 packets and kills the process. ARP still works, so peers get timeouts instead of errors."""
        self.drop(IPV4, "ingress")
        self.drop(IPV4)
        if self.process:
            self.process.kill()
            self.process.wait()

    def remove(self):
        """Kills the process, and deletes the pod and its log."""
        _pods.remove(self)
        if self.process:
            self.process.kill()
            self.process.wait()
            self._log.unlink()
        run_script(f"ip link delete {self._link}")
        self._holder.kill()
        self._holder.wait()


def reset():
    """Removes all pods and DNS records, and prints the pods' logs."""
    for pod in list(_pods):
        if pod.process:
            print(f"--- the log of {pod.name} at {pod.address}\n{pod.log()}", flush=True)
        pod.remove()
    dns.addresses = []
    dns.responding.set()


def enter():
    """Restarts this script in new namespaces and builds the network. Skips the test if the system does not allow it."""
    if os.getpid() != 1:
        os.environ["PATH"] = f"{os.environ['TROUPE_BIN_DIR']}:{os.environ['PATH']}:/usr/sbin:/sbin"
        probe = subprocess.run([*ISOLATE, "sh", "-ec", SETUP + PROBE], stderr=subprocess.PIPE, text=True)
        if probe.returncode != 0:
            print(f"skipped: this system cannot create a pod network: {probe.stderr.strip()}")
            sys.exit(SKIPPED)
        os.execvp(ISOLATE[0], [*ISOLATE, sys.executable, "-B", *sys.argv])
    run_script(SETUP)
    listener = socket.socket(socket.AF_INET6 if HAS_IPV6 else socket.AF_INET, socket.SOCK_DGRAM)
    listener.bind(("", 53))  # an IPv6 socket also receives IPv4
    threading.Thread(target=dns.serve, args=[listener], daemon=True).start()
    atexit.register(reset)
