"""The clients of the Kubernetes test. They call the gateway's Service over TLS, and check every response."""

import collections
import enum
import functools
import http.client
import json
import ssl
import threading
import time

import grpc

PORT = 8080
TIMEOUT = 90
COUNTERS = [f"counter-{n}" for n in range(12)]


class Excuse(enum.Enum):
    """The failures that a step of the test can allow. All others fail the test."""
    NOT_IDEMPOTENT = "a non-idempotent call was in flight on a pod that died"
    STREAM_ENDED = "a gateway that shut down ended a stream, which the client resumes"
    CONNECTION_LOST = "the client lost its connection to a gateway that died"


class CallFailed(Exception):
    def __init__(self, message, excuse=None):
        super().__init__(message)
        self.excuse = excuse


class Client:
    """Has one persistent connection for JSON and one for gRPC, and never retries."""

    def __init__(self, address, certificate, token):
        self._authorization = f"Bearer {token}"
        self._http = http.client.HTTPSConnection(address, PORT, timeout=TIMEOUT,
                                                 context=ssl.create_default_context(cafile=certificate))
        self._channel = grpc.secure_channel(f"{address}:{PORT}", grpc.ssl_channel_credentials(certificate.read_bytes()),
                                            [("grpc.use_local_subchannel_pool", 1)])

    def read_lines(self, path, params=None, headers=(), excuse=None):
        """Sends a POST, or a GET if there are no parameters. `excuse` applies to the status UNAVAILABLE."""
        headers = {"Authorization": self._authorization, "Content-Type": "application/json", **dict(headers)}
        try:
            self._http.request("POST" if params else "GET", path, params and json.dumps(params), headers)
            with self._http.getresponse() as response:
                if response.status != 200:
                    raise CallFailed(response.read().decode(), excuse if response.status == 503 else None)
                yield from response
        except (OSError, http.client.HTTPException) as failure:
            self.disconnect()
            raise CallFailed(repr(failure), Excuse.CONNECTION_LOST) from failure

    def call(self, *args, **options):
        return json.loads(b"".join(self.read_lines(*args, **options)))

    def call_grpc(self, path, request, excuse=None):
        try:
            return self._channel.unary_unary(path)(request, TIMEOUT, [("authorization", self._authorization)])
        except grpc.RpcError as failure:
            is_unavailable = failure.code() == grpc.StatusCode.UNAVAILABLE
            if not failure.trailing_metadata():  # The gateway adds the call's id to its own errors.
                excuse = Excuse.CONNECTION_LOST
            raise CallFailed(f"{failure.code()}: {failure.details()}", excuse if is_unavailable else None) from failure

    def disconnect(self):
        self._http.close()


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


class Load:
    """Repeats each kind of call on several threads, each with its own client from `connect`."""

    def __init__(self, connect):
        self.acknowledged = dict.fromkeys(COUNTERS, 0)
        self._positions = collections.Counter()
        self._lock = threading.Lock()
        self._successes, self._failures, self._slowest = 0, [], 0
        self._last_success = {}  # for each thread, when its latest successful call began
        self._stopping = threading.Event()
        calls = [self._greet, *3 * [self._charge, self._browse, self._relay_read, self._relay_write, self._watch]]
        calls += [functools.partial(self._increment, name) for name in COUNTERS]
        self._threads = [threading.Thread(target=self._repeat, args=(call, connect()), daemon=True) for call in calls]
        for thread in self._threads:
            thread.start()

    def has_succeeded_since(self, start):
        return all(self._last_success.get(thread, 0) > start for thread in self._threads)

    def take_results(self):
        """Returns the number of successes, the failures, and the longest duration since the previous call."""
        with self._lock:
            results = self._successes, self._failures, self._slowest
            self._successes, self._failures, self._slowest = 0, [], 0
        return results

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def _repeat(self, call, client):
        while not self._stopping.wait(0.1):
            start = time.monotonic()
            try:
                call(client)
                self._record_success(start)
            except Exception as failure:
                message = f"{time.strftime('%X')} {getattr(call, 'func', call).__name__}: {failure!r}"
                with self._lock:
                    self._failures.append(CallFailed(message, getattr(failure, "excuse", None)))

    def _record_success(self, start):
        with self._lock:
            self._successes += 1
            self._slowest = max(self._slowest, time.monotonic() - start)
            self._last_success[threading.current_thread()] = start

    def _greet(self, client):
        client.disconnect()  # Only a new connection depends on the endpoints of the Service.
        expect(client.call("/demo.Greeter/greet", {"name": "ann"}), {"greeting": "Hello, ann!"})

    def _charge(self, client):
        expect(client.call("/demo.Shop/charge", {"cents": 100}, excuse=Excuse.NOT_IDEMPOTENT), {"charged": 100})

    def _browse(self, client):
        client.call("/demo.Shop/browse", {"millis": 100})

    def _relay_read(self, client):
        expect(client.call_grpc("/demo.Relay/Read", b"\n\x03ann"), b"\n\x0bHello, ann!")

    def _relay_write(self, client):
        expect(client.call_grpc("/demo.Relay/Write", b"\n\x03ann", Excuse.NOT_IDEMPOTENT), b"\n\x0bHello, ann!")

    def _increment(self, name, client):
        """Each counter has one writer, so a write that is lost or repeated shows in the next response."""
        count = self.acknowledged[name] + 1
        reply = client.call("/demo.Counter/increment", {"name": name}, {"Idempotency-Key": f"{count:016}"})
        self.acknowledged[name] = reply["count"]
        expect(reply["count"], count)

    def _watch(self, client):
        """Reads an endless stream, which must have no gap and no duplicate. Each item counts as a success."""
        client.disconnect()
        start = time.monotonic()
        for line in filter(bytes.strip, client.read_lines("/demo.Shop/watch", {"after": self._positions[client]})):
            item = json.loads(line)
            if "error" in item:
                raise CallFailed(item["error"], Excuse.STREAM_ENDED if b"shutting down" in line else None)
            self._positions[client] += 1
            expect(item["number"], self._positions[client])
            self._record_success(start)
            start = time.monotonic()
            if self._stopping.is_set():
                return
        raise CallFailed("the stream was cut off", Excuse.CONNECTION_LOST)
