"""Kills, freezes and drains processes while grpcio keeps them under load."""

import http.client
import signal
import threading
import time
import unittest

import harness
from grpcio_client import AUTHORIZATION, CALL, connect, error_of, grpc, rpc


class Load:
    """Runs each function in `workers` on its own thread, over and over, until the `with` block ends."""

    def __init__(self, workers):
        self.failures = []
        self.stopping = threading.Event()
        self.rounds = [0] * len(workers)
        self.threads = [threading.Thread(target=self.repeat, args=item, daemon=True) for item in enumerate(workers)]

    def repeat(self, index, work):
        try:
            while not self.stopping.is_set():
                work()
                self.rounds[index] += 1
        except Exception as failure:
            self.failures.append(failure)

    def wait_for_progress(self):
        """Returns when every worker has run ten more times. Fails if any of them has failed."""
        targets = [count + 10 for count in self.rounds]
        harness.wait_until(lambda: self.failures or all(count >= goal for count, goal in zip(self.rounds, targets)),
                           "every worker has made progress")
        assert not self.failures, self.failures

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join(harness.TIMEOUT)
        assert not self.failures, self.failures


class Caller:
    """Makes an idempotent call that is slow enough to be in flight during a fault."""

    def __init__(self, probe):
        self.probe, self.number, self.retried = probe, 0, 0

    def __call__(self):
        self.number += 1
        reply = self.probe.Echo(rpc.EchoRequest(number=self.number, delay_millis=20), **CALL)
        assert reply.number == self.number
        self.retried += reply.attempt > 1


class Reader:
    """Reads the next item of an endless resumable stream, and checks that none is missing or repeated."""

    def __init__(self, probe):
        self.replies = probe.Count(rpc.CountRequest(last=2**63, pause_millis=10), metadata=[AUTHORIZATION])
        self.number, self.node = 0, None

    def __call__(self):
        tick = next(self.replies).ticks
        assert tick.number == self.number + 1, f"item {tick.number} from {tick.node} follows item {self.number}"
        self.number, self.node = tick.number, tick.node


class Failover(unittest.TestCase):
    def test_killing_and_freezing_replicas_fails_no_call_and_leaves_no_gap_in_a_stream(self):
        cluster = harness.Cluster()
        replicas = {replica.name: replica for replica in [cluster.start_replica() for _ in range(5)]}
        probe = connect(cluster.start_gateway().address)
        callers = [Caller(probe) for _ in range(16)]
        readers = [Reader(probe) for _ in range(8)]
        with Load(callers + readers) as load:
            load.wait_for_progress()
            for fault in (signal.SIGKILL, signal.SIGSTOP, signal.SIGKILL, signal.SIGSTOP):
                victim = replicas.pop(readers[0].node)
                print(f"sending {fault.name} to {victim.name}")
                victim.process.send_signal(fault)
                harness.wait_until(lambda: load.failures or all(reader.node in replicas for reader in readers),
                                   f"all streams have left {victim.name}")
                load.wait_for_progress()
        for reader in readers:
            reader.replies.cancel()
        retried = sum(caller.retried for caller in callers)
        print(f"{sum(caller.number for caller in callers)} calls, of which the gateway retried {retried}; "
              f"{sum(reader.number for reader in readers)} items")
        self.assertGreater(retried, 0)

    def test_the_first_call_of_a_gateway_waits_for_the_schema_of_a_paused_replica(self):
        cluster = harness.Cluster()
        replica = cluster.start_replica()
        # A check of /ready/SERVICE would fetch the schema. The long interval keeps the replica alive.
        gateway = cluster.start_node("gateway", "troupe", "gateway", "--gateway.listen", "127.0.0.1:0",
                                     "--gateway.tokens", cluster.directory / "tokens",
                                     "--membership.probe_interval", "10s")
        gateway.read_address()
        harness.wait_until(lambda: cluster.is_ok(f"http://{gateway.address}/ready"), "the gateway has joined")
        replica.process.send_signal(signal.SIGSTOP)
        call = connect(gateway.address).Echo.future(rpc.EchoRequest(text="first"), **CALL)
        # Unlike grpcio, this client leaves it to the gateway to enforce the timeout.
        for path, credentials in [("/interop.Probe/echo", [AUTHORIZATION]), ("/interop.Probe/echo", []),
                                  ("/openapi.json", [AUTHORIZATION]), ("/ready/interop.Probe", [])]:
            client = http.client.HTTPConnection(gateway.address, timeout=harness.TIMEOUT)
            self.addCleanup(client.close)
            client.request("GET", path, headers={"Connect-Timeout-Ms": "50", **dict(credentials)})
            self.assertEqual(client.getresponse().status, 504, path)
        time.sleep(1.2)
        replica.process.send_signal(signal.SIGCONT)
        self.assertEqual(call.result().text, "first")

    def test_draining_a_gateway_moves_its_clients_to_another_without_a_failed_call(self):
        cluster = harness.Cluster()
        cluster.start_replica()
        first, second = cluster.start_gateway(), cluster.start_gateway()
        # The channel uses the first address that works, and has no retry policy.
        probe = connect(f"ipv4:{first.address},{second.address}")
        with Load([Caller(probe) for _ in range(16)]) as load:
            load.wait_for_progress()
            slow_call = probe.Echo.future(rpc.EchoRequest(text="slow", delay_millis=500), **CALL)
            stream = probe.Count(rpc.CountRequest(last=2, pause_millis=60_000), **CALL)
            position = next(stream).ticks.number
            first.process.terminate()
            self.assertEqual(error_of(lambda: next(stream)).code(), grpc.StatusCode.UNAVAILABLE)
            resumed = probe.Count(rpc.CountRequest(last=2, after=position), **CALL)
            self.assertEqual([reply.ticks.number for reply in resumed], [2])
            self.assertEqual(slow_call.result().text, "slow")
            self.assertEqual(first.process.wait(harness.TIMEOUT), 0)
            load.wait_for_progress()

    def test_the_health_service_follows_the_replicas_and_needs_no_token(self):
        cluster = harness.Cluster()
        replica = cluster.start_replica()
        channel = grpc.insecure_channel(cluster.start_gateway().address)
        # The messages of grpc.health.v1 have a single field each.
        request, serving = b"\x0a\x0dinterop.Probe", b"\x08\x01"
        check = channel.unary_unary("/grpc.health.v1.Health/Check")
        self.assertEqual((check(b""), check(request)), (serving, serving))
        self.assertEqual(error_of(lambda: check(b"\x0a\x07no.Such")).code(), grpc.StatusCode.NOT_FOUND)

        updates = channel.unary_stream("/grpc.health.v1.Health/Watch")(request, timeout=harness.TIMEOUT)
        self.assertEqual(next(updates), serving)
        replica.process.terminate()
        self.assertNotEqual(next(updates), serving)
        updates.cancel()


if __name__ == "__main__":
    unittest.main()
