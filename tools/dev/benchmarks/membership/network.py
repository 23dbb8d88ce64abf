"""Divides the pod network into three subnets, and routes all packets through the benchmark's own namespace.

All namespaces of a machine share one limit of 1,024 learned ARP entries, which 33 pods exceed if all are neighbors.
Here a pod's only neighbor is the router, and the entries are permanent. Call `pod_network.enter` first.
"""
import contextlib
import fcntl
import heapq
import itertools
import multiprocessing
import random
import select
import struct
import time
from pathlib import Path

from pod_network import HAS_IPV6, Pod, run_script

SUBNETS = 3
ROUTER, ROUTER_MAC = "10.77.0.1", "02:00:00:00:00:01"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def address_of(index):
    return f"10.77.{1 + index % SUBNETS}.{1 + index // SUBNETS}"


def enable_routing():
    """These settings apply only to the benchmark's namespace."""
    run_script("""cd /proc/sys/net/ipv4
                  echo 1 >ip_forward
                  for setting in conf/*/send_redirects conf/*/rp_filter; do echo 0 >$setting; done""")


class RoutedPod(Pod):
    def __init__(self, index):
        super().__init__(f"n-{index}", address_of(index))
        self.index, self.subnet = index, index % SUBNETS
        mac = f"02:00:00:01:{index // 256:02x}:{index % 256:02x}"
        run_script(f"""{"echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6" if HAS_IPV6 else ""}
                       ip link set eth0 address {mac}
                       ip neighbor add {ROUTER} lladdr {ROUTER_MAC} dev eth0
                       ip route add 10.77.0.0/17 via {ROUTER}""", self.nsenter)
        run_script(f"ip neighbor replace {self.address} lladdr {mac} dev pods")

    def count_sent(self):
        """Returns the bytes, including Ethernet headers, and the packets that this pod has sent."""
        counters = Path(f"/proc/{self.process.pid}/net/dev").read_text().split("eth0:")[1].split()
        return int(counters[8]), int(counters[9])


@contextlib.contextmanager
def routing_rules(subnet_pairs, action):
    rules = [f"iif pods from 10.77.{1 + source}.0/24 to 10.77.{1 + target}.0/24 {action}"
             for source, target in subnet_pairs]
    run_script("\n".join(f"ip rule add {rule}" for rule in rules))
    try:
        yield
    finally:
        run_script("\n".join(f"ip rule delete {rule}" for rule in rules))


def partition(subnet):
    """Returns a context in which the router silently drops the packets between `subnet` and the others."""
    pairs = [pair for pair in itertools.permutations(range(SUBNETS), 2) if subnet in pair]
    return routing_rules(pairs, "priority 1 blackhole")


def relay_packets(device, delay_range, loss):
    queue = []
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        if select.select([device], [], [], timeout)[0]:
            packet = device.read(65536)
            if random.random() >= loss:
                heapq.heappush(queue, (time.monotonic() + random.uniform(*delay_range), packet))
        while queue and queue[0][0] <= time.monotonic():
            device.write(heapq.heappop(queue)[1])


@contextlib.contextmanager
def slow_links(delay_range, loss):
    """Drops the share `loss` of the packets between subnets, and delays each other one by seconds in `delay_range`.

    A process on a TUN device does this, because not every kernel has netem. As with netem, jitter can reorder packets.
    """
    with open("/dev/net/tun", "r+b", buffering=0) as device:
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"slow", IFF_TUN | IFF_NO_PI))
        run_script("ip link set slow up txqueuelen 10000; ip route add default dev slow table 1")
        relay = multiprocessing.get_context("fork").Process(target=relay_packets, args=[device, delay_range, loss])
        relay.start()
        try:
            with routing_rules(itertools.permutations(range(SUBNETS), 2), "priority 2 table 1"):
                yield
        finally:
            relay.kill()
            relay.join()
