"""Calls the gateway with Python's grpcio and generated stubs."""

import queue
import random
import unittest

import harness
from grpcio_client import AUTHORIZATION, CALL, error_of, grpc, probe_pb2_grpc, problem_of, rpc, wait_for_handler


cluster = harness.start_cluster()
channel = grpc.insecure_channel(cluster.gateway.address)
probe = probe_pb2_grpc.ProbeStub(channel)
MEBIBYTE = 1 << 20


class CallTypes(unittest.TestCase):
    def test_unary(self):
        reply = probe.Echo(rpc.EchoRequest(text="héllo", data=b"\0\xff", number=-2**63), **CALL)
        self.assertEqual((reply.text, reply.data, reply.number), ("héllo", b"\0\xff", -2**63))

    def test_server_stream(self):
        for last in (0, 1, 2000):
            replies = probe.Count(rpc.CountRequest(last=last), **CALL)
            self.assertEqual([reply.ticks.number for reply in replies], list(range(1, last + 1)))

    def test_client_stream(self):
        def words():
            yield rpc.JoinRequest(separator="-", words="a")
            yield rpc.JoinRequest(words="b")

        self.assertEqual(probe.Join(words(), **CALL).text, "a-b")

    def test_client_stream_keeps_empty_items_and_may_have_no_messages(self):
        requests = [rpc.JoinRequest(separator="-"), *(rpc.JoinRequest(words=w) for w in ("a", "", "b"))]
        self.assertEqual(probe.Join(iter(requests), **CALL).text, "a--b")
        self.assertEqual(probe.Join(iter([]), **CALL).text, "")

    def test_bidirectional_stream_replies_before_the_client_has_finished(self):
        requests = queue.Queue()
        replies = probe.Chat(iter(requests.get, None), **CALL)
        requests.put(rpc.ChatRequest(prefix="re: "))
        self.assertEqual(next(replies).greeting, "hello")
        for line in ("a", "b"):
            requests.put(rpc.ChatRequest(lines=line))
            self.assertEqual(next(replies).replies, "re: " + line)
        requests.put(None)
        self.assertEqual(list(replies), [])

    def test_many_calls_at_once_on_one_connection(self):
        calls = [probe.Echo.future(rpc.EchoRequest(number=n, delay_millis=20), **CALL) for n in range(300)]
        self.assertEqual([call.result().number for call in calls], list(range(300)))

    def test_tls(self):
        credentials = grpc.composite_channel_credentials(
            grpc.ssl_channel_credentials(cluster.certificate.read_bytes()),
            grpc.access_token_call_credentials(harness.TOKEN))
        with grpc.secure_channel(cluster.tls_gateway.address, credentials) as secure:
            data = random.randbytes(MEBIBYTE)
            reply = probe_pb2_grpc.ProbeStub(secure).Echo(rpc.EchoRequest(data=data), timeout=harness.TIMEOUT)
            self.assertTrue(reply.data == data)


class DeadlinesAndCancellation(unittest.TestCase):
    def test_the_deadline_reaches_the_handler(self):
        reply = probe.Inspect(rpc.InspectRequest(), metadata=[AUTHORIZATION], timeout=3600)
        self.assertAlmostEqual(reply.remaining_millis / 1000, 3600, delta=harness.TIMEOUT)

    def test_a_call_without_a_deadline_gets_the_timeout_of_the_schema(self):
        reply = probe.Inspect(rpc.InspectRequest(), metadata=[AUTHORIZATION])
        self.assertAlmostEqual(reply.remaining_millis / 1000, 60, delta=harness.TIMEOUT)

    def test_an_expired_deadline_ends_the_handler(self):
        error = error_of(lambda: probe.Hold(rpc.HoldRequest(id="late"), metadata=[AUTHORIZATION], timeout=0.2))
        self.assertEqual(error.code(), grpc.StatusCode.DEADLINE_EXCEEDED)
        wait_for_handler(probe, "late", running=False)

    def test_cancelling_a_call_ends_its_handler(self):
        call = probe.Hold.future(rpc.HoldRequest(id="unary"), metadata=[AUTHORIZATION])
        wait_for_handler(probe, "unary", running=True)
        call.cancel()
        wait_for_handler(probe, "unary", running=False)

    def test_cancelling_an_idle_stream_ends_its_handler(self):
        replies = probe.Count(rpc.CountRequest(id="idle", last=2, pause_millis=60_000), metadata=[AUTHORIZATION])
        next(replies)
        wait_for_handler(probe, "idle", running=True)
        replies.cancel()
        wait_for_handler(probe, "idle", running=False)


class Metadata(unittest.TestCase):
    def value_of(self, key, header):
        return probe.Inspect(rpc.InspectRequest(key=key), metadata=[AUTHORIZATION, (header, "acme")]).value

    def test_only_allowed_metadata_reaches_the_handler(self):
        self.assertEqual(self.value_of("tenant", "tenant"), "acme")
        self.assertEqual(self.value_of("idempotency-key", "idempotency-key"), "acme")
        self.assertEqual(self.value_of("other", "other"), "")

    def test_repeated_values_come_back_as_headers_and_trailers(self):
        metadata = [AUTHORIZATION, ("tenant", "a"), ("tenant", "b")]
        _, call = probe.Inspect.with_call(rpc.InspectRequest(key="tenant"), metadata=metadata)
        self.assertEqual([value for key, value in call.initial_metadata() if key == "echoed"], ["a", "b"])
        self.assertEqual(list(call.trailing_metadata()), [("echoed-bin", b"a"), ("echoed-bin", b"b")])


class Errors(unittest.TestCase):
    def test_every_status_code_arrives_with_its_message_and_typed_error(self):
        for code in set(grpc.StatusCode) - {grpc.StatusCode.OK}:
            with self.subTest(code):
                request = rpc.FailRequest(code=code.value[0], message="100% naïve\nmessage")
                error = error_of(lambda: probe.Fail(request, **CALL))
                self.assertEqual((error.code(), error.details()), (code, request.message))
                self.assertEqual(problem_of(error).reason, "requested")
                self.assertIn("troupe-call-id", dict(error.trailing_metadata()))

    def test_a_message_keeps_its_whitespace_and_its_length(self):
        for message in ("\t\n spaces, \u263a and \U0001f608 \r\n", "x" * 7000):
            error = error_of(lambda: probe.Fail(rpc.FailRequest(code=2, message=message), **CALL))
            self.assertEqual(error.details(), message)

    def test_a_stream_fails_after_its_items(self):
        replies = probe.Count(rpc.CountRequest(last=2, fail_at_end=True), **CALL)
        self.assertEqual([next(replies).ticks.number for _ in range(2)], [1, 2])
        error = error_of(lambda: next(replies))
        self.assertEqual((error.code(), problem_of(error).reason), (grpc.StatusCode.ABORTED, "requested"))

    def test_a_malformed_message_is_rejected(self):
        error = error_of(lambda: channel.unary_unary("/interop.Probe/Echo")(b"\x0a\x05x", **CALL))
        self.assertEqual(error.code(), grpc.StatusCode.INVALID_ARGUMENT)


class Messages(unittest.TestCase):
    def test_large_messages_with_and_without_gzip(self):
        data = random.randbytes(MEBIBYTE) + bytes(2 * MEBIBYTE)
        for compression in (grpc.Compression.NoCompression, grpc.Compression.Gzip):
            self.assertTrue(probe.Echo(rpc.EchoRequest(data=data), compression=compression, **CALL).data == data)

    def test_a_stream_may_be_larger_than_the_message_limit(self):
        requests = [rpc.ChatRequest(lines="x" * MEBIBYTE)] * 6
        self.assertEqual(sum(len(reply.replies) for reply in probe.Chat(iter(requests), **CALL)), 6 * MEBIBYTE)

    def test_an_oversized_message_is_rejected_even_if_it_compresses_well(self):
        request = rpc.EchoRequest(data=bytes(5 * MEBIBYTE))
        for compression in (grpc.Compression.NoCompression, grpc.Compression.Gzip):
            error = error_of(lambda: probe.Echo(request, compression=compression, **CALL))
            self.assertEqual(error.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
            self.assertIn("max_body_bytes", error.details())


class Access(unittest.TestCase):
    def test_the_token_identifies_the_caller(self):
        self.assertEqual(probe.Inspect(rpc.InspectRequest(), **CALL).caller, "client:test")

    def test_every_call_type_needs_a_valid_token(self):
        for metadata in ([], [("authorization", "Bearer " + "x" * 16)]):
            for call in (lambda: probe.Echo(rpc.EchoRequest(), metadata=metadata),
                         lambda: list(probe.Count(rpc.CountRequest(), metadata=metadata)),
                         lambda: probe.Join(iter([rpc.JoinRequest()]), metadata=metadata),
                         lambda: list(probe.Chat(iter([rpc.ChatRequest()]), metadata=metadata))):
                self.assertEqual(error_of(call).code(), grpc.StatusCode.UNAUTHENTICATED)

    def test_a_hidden_method_looks_like_a_missing_one(self):
        hidden, missing = (error_of(lambda: channel.unary_unary(f"/interop.Probe/{name}")(b"", **CALL))
                           for name in ("Hidden", "Absent"))
        self.assertEqual((hidden.code(), missing.code()), (grpc.StatusCode.UNIMPLEMENTED,) * 2)
        self.assertEqual(hidden.details().replace("Hidden", "Absent"), missing.details())


if __name__ == "__main__":
    unittest.main()
