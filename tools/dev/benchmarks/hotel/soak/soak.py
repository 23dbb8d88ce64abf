"""Runs the hotel application on Troupe under a steady load, with one disruption after another.

Fails if a room is booked twice, a request is executed twice, an acknowledged booking is lost, a process exits
unexpectedly, requests fail without a cause, or a process keeps using more memory or file descriptors.
"""
import argparse
import collections
import json
import os
import random
import re
import signal
import statistics
import subprocess
import sys
import threading
import time
from pathlib import Path

import pod_network
from hotel.deployment import SERVICES, Load, LoadGenerator, TroupeDeployment
from pod_network import NODE_PORT, TIMEOUT

BUSY_HOTELS = 8  # Reservations go to these few hotels, so that guests compete for the last rooms.
REQUEST_TIMEOUT = 15  # seconds; virtual actors need about half of that to fail over
VERSIONED_SERVICES = ["profile", "reservation", "frontend"]  # those whose schemas differ between the versions

Booking = collections.namedtuple("Booking", "reference hotel room check_in check_out")
Event = collections.namedtuple("Event", "name start end allowed")  # in seconds since the load started

FAILURE_KINDS = ["failed read", "failed reservation", "slow request"]


def failures_after_loss_of(service):
    """Only these two services execute a call that is not idempotent, and so cannot be retried."""
    return ["slow request", *(["failed reservation"] if service in ("frontend", "reservation") else [])]


def found_hotel_full(record):
    return "booking" in record and record.get("message") == "the hotel is full"


def failure_kind(record):
    if record["status"] != 0 and not found_hotel_full(record):
        return "failed reservation" if "booking" in record else "failed read"
    return "slow request" if record["is_slow"] else None


class Cluster(TroupeDeployment):
    """Has separate gateways, so that the load generator's addresses stay valid while frontends are replaced."""

    GATEWAY = "gateway"

    def __init__(self, uses_actors, rng, log_directory):
        super().__init__()
        self.uses_actors, self.rng, self.log_directory = uses_actors, rng, log_directory
        self.version = 1
        self.retired_key = None
        self.watched = []  # pods that are no longer replaced, so that a leak has time to show

    def start(self):
        super().start()
        for _ in range(2):
            self.add_pod("gateway")

    def command(self, service):
        if service == "gateway":
            # By default, a gateway would hide "the hotel is full", which comes from a downstream service.
            return ["troupe", "gateway", "--gateway.error-detail=full"]
        if service == "reservation" and self.uses_actors:
            return [f"hotel_actors_v{self.version}", f"--database={self.database.uri}"]
        return [f"hotel_troupe_v{self.version}", *super().command(service)[1:]]

    def troupe(self, *arguments):
        target = [f"--address={self.pods['gateway'][0].address}:{NODE_PORT}", f"--keyring={self.keyring}"]
        run = subprocess.run(["troupe", *arguments, *target, "--output=json"], timeout=TIMEOUT, capture_output=True,
                             text=True)
        assert run.returncode == 0, f"troupe {' '.join(arguments)} failed: {run.stdout}{run.stderr}"
        return run.stdout

    def watch_one_replica_of_each_service(self):
        """Adds a replica to each service, so that there are still two to replace."""
        self.watched = [self.add_pod(service) for service in SERVICES] + self.pods["gateway"]

    def replaceable(self, service):
        return [pod for pod in self.pods[service] if pod not in self.watched]

    def save_log(self, pod):
        (self.log_directory / f"{pod.name}.log").write_text(pod.log())

    def discard(self, service, pod):
        self.pods[service].remove(pod)
        self.save_log(pod)
        pod.remove()

    def replace_gracefully(self, service, pod):
        self.add_pod(service)
        time.sleep(1)
        pod.process.terminate()
        assert pod.process.wait(TIMEOUT) == 0, f"{pod.name} exited with status {pod.process.returncode}"
        self.discard(service, pod)

    def pick(self):
        """Half of the picks are reservation replicas, whose loss matters the most."""
        service = self.rng.choice(["reservation", self.rng.choice(SERVICES)])
        return service, self.rng.choice(self.replaceable(service))

    # The disruptions. Each returns the kinds of failure that it may cause, if any.

    def replace_pod(self):
        self.replace_gracefully(*self.pick())

    def upgrade_or_roll_back(self):
        self.version = 3 - self.version
        for service in self.rng.sample(VERSIONED_SERVICES, len(VERSIONED_SERVICES)):
            for pod in self.replaceable(service):
                self.replace_gracefully(service, pod)
        if not self.watched:  # Otherwise both versions are running.
            hotel = json.loads(self.troupe("call", "hotel.Frontend.recommend", "{}"))["hotels"][0]
            assert bool(hotel.get("stars")) == (self.version == 2), f"version {self.version} returned {hotel}"

    def rotate_key(self):
        if self.retired_key:  # A keyring holds six keys, and keeps a retired one for three days.
            self.troupe("keyring", "retire", self.retired_key, "--compromised")
        self.retired_key = json.loads(self.troupe("keyring"))["nodes"][0]["keys"][0]["id"]
        self.troupe("keyring", "use", json.loads(self.troupe("keyring", "install"))["key"])
        self.troupe("keyring", "retire", self.retired_key)

    def kill_pod(self):
        service, pod = self.pick()
        pod.process.kill()
        self.discard(service, pod)
        self.add_pod(service)
        return failures_after_loss_of(service)

    def lose_machine(self):
        service, pod = self.pick()
        pod.power_off()
        time.sleep(10)
        self.discard(service, pod)
        self.add_pod(service)
        return failures_after_loss_of(service)

    def freeze_pod(self):
        """The pod returns after it has been declared dead, and after its actors have moved."""
        service, pod = self.pick()
        pod.process.send_signal(signal.SIGSTOP)
        time.sleep(15)
        pod.process.send_signal(signal.SIGCONT)
        return failures_after_loss_of(service)

    def restart_database(self):
        self.database.stop()
        self.database.start()
        return FAILURE_KINDS

    def crash_database(self):
        self.database.stop(crash=True)
        time.sleep(3)
        self.database.start()
        return FAILURE_KINDS

    def read_bookings(self):
        if not self.uses_actors:
            rows = [line.split("|") for line in self.database.query("SELECT * FROM bookings").splitlines()]
            return [Booking(reference, *map(int, numbers)) for reference, *numbers in rows]
        # Replace every replica without a shutdown, so that the bookings come from the store.
        for pod in list(self.pods["reservation"]):
            self.discard("reservation", pod)
        self.version = 2
        self.add_pod("reservation")
        time.sleep(REQUEST_TIMEOUT)
        return [booking for hotel in range(1, BUSY_HOTELS + 1) for booking in self.read_actor_bookings(hotel)]

    def read_actor_bookings(self, hotel):
        call = lambda method, **params: json.loads(
            self.troupe("call", f"hotel.Rooms.{method}", json.dumps({"hotel": hotel, **params})))
        entries = []
        while page := call("bookings", first=len(entries) + 1).get("entries"):
            entries += page
        notes, counted = sum(bool(entry.get("note")) for entry in entries), call("noteCount")["count"]
        assert notes == counted, f"hotel {hotel} has {notes} bookings with a note, but its state counts {counted}"
        return [Booking(entry["reference"], hotel, entry["room"], entry["checkIn"], entry["checkOut"])
                for entry in entries]


DISRUPTIONS = [Cluster.upgrade_or_roll_back, Cluster.replace_pod, Cluster.rotate_key, Cluster.kill_pod,
               Cluster.lose_machine, Cluster.freeze_pod, Cluster.restart_database, Cluster.crash_database]
RECOVERY_SECONDS = 10


def disrupt(cluster, generator, seconds):
    """Runs the disruptions in random order until the load ends, and returns them and the watched pods' samples."""
    elapsed = lambda: time.monotonic() - generator.start_time
    events, samples, pending = [], collections.defaultdict(list), []

    def sample_resources():
        while elapsed() < seconds:
            for pod in cluster.watched:
                process = Path(f"/proc/{pod.process.pid}")
                kib = int(re.search(r"RssAnon:\s*(\d+)", (process / "status").read_text())[1])
                samples[pod.name].append((kib / 1024, len(os.listdir(process / "fd"))))
            time.sleep(2)

    sampler = threading.Thread(target=sample_resources, daemon=True)
    sampler.start()
    time.sleep(RECOVERY_SECONDS)
    while (start := elapsed()) < seconds - 2 * RECOVERY_SECONDS:
        if not cluster.watched and start > seconds / 10:
            cluster.watch_one_replica_of_each_service()
        pending = pending or cluster.rng.sample(DISRUPTIONS, len(DISRUPTIONS))
        disruption = pending.pop()
        print(f"{start:5.0f} s  {disruption.__name__}", flush=True)
        allowed = disruption(cluster) or []
        time.sleep(RECOVERY_SECONDS)
        events.append(Event(disruption.__name__, start, elapsed(), allowed))
        for pod in cluster.all_pods():
            assert pod.process.poll() is None, f"{pod.name} exited with status {pod.process.returncode}"
    sampler.join()
    return events, samples


def check_bookings(stored, records):
    """Yields each fault in the stored bookings."""
    references = collections.Counter(booking.reference for booking in stored)
    yield from (f"request {name} made {count} bookings" for name, count in references.items() if count > 1)
    nights = collections.Counter((booking.hotel, booking.room, night) for booking in stored
                                 for night in range(booking.check_in, booking.check_out))
    yield from (f"(hotel, room, night) {key} is booked {count} times" for key, count in nights.items() if count > 1)
    stored = set(stored)
    for record in (record for record in records if "booking" in record):
        request = record["booking"]
        booking = Booking(request["reference"], request["hotel"], record.get("room"), request["stay"]["checkIn"],
                          request["stay"]["checkOut"])
        if record["status"] == 0 and booking not in stored:
            yield f"the acknowledged {booking} is lost"
        if found_hotel_full(record) and booking.reference in references:
            yield f"request {booking.reference} was refused, but made a booking"
        if found_hotel_full(record) and not all(
                any((booking.hotel, room, night) in nights for night in range(booking.check_in, booking.check_out))
                for room in range(50)):
            yield f"request {booking.reference} was refused, but a room is free"


def check_failures(events, records):
    """Prints the failures by the disruption during which their requests started, and yields the unexpected ones."""
    counts = collections.Counter()
    for record in filter(failure_kind, records):
        # A request that started just before a disruption was still in flight.
        causes = [event for event in events if event.start - 1 <= record["second"] < event.end]
        kind = failure_kind(record)
        name = causes[-1].name if causes else "no disruption"
        counts[name, kind] += 1
        if not any(kind in cause.allowed for cause in causes):
            yield f"{kind} during {name}: {record}"
    print("\n| Disruption | Count | Failed reads | Failed reservations | Slow requests |\n|---|--:|--:|--:|--:|")
    for name, count in collections.Counter(event.name for event in events).items():
        print(f"| {name} | {count} |", " | ".join(str(counts[name, kind]) for kind in FAILURE_KINDS), "|")


def check_resources(samples):
    """Prints each watched pod's medians by quarter, and yields the pods that grew after the second quarter."""
    print("\n| Pod | Anonymous memory in MiB, by quarter | File descriptors, by quarter |\n|---|--:|--:|")
    for name, series in samples.items():
        quarters = [series[len(series) * i // 4:len(series) * (i + 1) // 4] for i in range(4)]
        memory, descriptors = zip(*(map(statistics.median, zip(*quarter)) for quarter in quarters))
        print(f"| {name} | {', '.join(f'{mib:.1f}' for mib in memory)} |",
              ", ".join(f"{count:.0f}" for count in descriptors), "|")
        if memory[3] > memory[1] + max(memory[1] / 10, 1):
            yield f"the memory of {name} grew by more than 10% and 1 MiB"
        if descriptors[3] > descriptors[1] + 5:
            yield f"{name} has more than 5 additional file descriptors"


def main():
    parser = argparse.ArgumentParser(prog="tools/dev/bench soak", description=__doc__)
    parser.add_argument("--minutes", type=int, default=100, help="bounded buffers take half an hour to fill")
    parser.add_argument("--rate", type=int, default=100, help="requests per second, of which 20%% are reservations")
    parser.add_argument("--actors", action="store_true", help="keep the reservations in virtual actors, not in SQL")
    parser.add_argument("--seed", type=int, help="selects the disruptions")
    arguments = parser.parse_args()
    pod_network.enter()
    seed = random.randrange(10**6) if arguments.seed is None else arguments.seed
    log_directory = Path(os.environ["TROUPE_BIN_DIR"]).parent / f"soak-{seed}"
    log_directory.mkdir(exist_ok=True)
    print(f"The seed is {seed}, and the logs go to {log_directory}", flush=True)

    with Cluster(arguments.actors, random.Random(seed), log_directory) as cluster:
        cluster.start()
        # Each night has 400 rooms, and a stay averages 3 nights, so demand is a little above supply.
        load = Load(cluster.entry_points(), arguments.rate, arguments.minutes * 60, connections=3 * arguments.rate,
                    timeout=REQUEST_TIMEOUT, reserve_share=.2, hotels=BUSY_HOTELS,
                    nights_per_second=arguments.rate / 700)
        generator = LoadGenerator(load, cluster.directory)
        events, samples = disrupt(cluster, generator, load.seconds)
        metrics, records = generator.finish()
        (log_directory / "requests.json").write_text("\n".join(map(json.dumps, records)))
        for pod in cluster.all_pods():
            cluster.save_log(pod)
        stored = cluster.read_bookings()

    statuses = collections.Counter(record["status"] for record in records if "booking" in record)
    dropped = metrics.get("dropped_iterations", {"values": {"count": 0}})["values"]["count"]
    print(f"\n{metrics['iterations']['values']['count']:,} requests were sent, and {dropped:,} were skipped because "
          f"all connections were busy. {statuses[0]:,} bookings were acknowledged, {len(stored):,} are stored, and "
          f"{sum(map(found_hotel_full, records)):,} found the hotel full.")
    faults = [*check_bookings(stored, records), *check_failures(events, records), *check_resources(samples)]
    if not statuses[0]:
        faults.append("no booking was acknowledged")
    print("", *(f"FAILED: {fault}" for fault in faults[:20]), sep="\n")
    print(f"The soak test found {len(faults)} faults.")
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
