"""Calls the gateway with curl, over every version of HTTP."""

import base64
import json
import subprocess
import unittest

import harness
from curl_client import check_that_disconnecting_cancels, curl, curl_command

cluster = harness.start_cluster()
PLAIN, SECURE = cluster.gateway.url, cluster.tls_gateway.url
TRUST = ("--cacert", cluster.certificate)


def frame(message, flags=0):
    return bytes([flags]) + len(message).to_bytes(4, "big") + message


class EveryVersion:
    """The tests that run for each `url` and curl `options`, which must lead to the HTTP `version`."""

    def request(self, path, *options, **arguments):
        return curl(self.url + path, *self.options, *options, **arguments)

    def test_a_call(self):
        reply = self.request("/interop.Probe/echo", body=b'{"text": "hi"}')
        self.assertEqual((reply.http_code, json.loads(reply.body)["text"]), (200, "hi"))
        self.assertIn(str(reply.http_version), self.versions)

    def test_a_server_stream(self):
        reply = self.request("/interop.Probe/count", body=b'{"last": 3}')
        self.assertEqual([json.loads(line)["number"] for line in reply.body.splitlines()], ["1", "2", "3"])

    def test_head_has_the_length_of_get_and_no_body(self):
        get, head = self.request("/openapi.json"), self.request("/openapi.json", "--head")
        self.assertEqual((head.http_code, head.size_download), (200, 0))
        self.assertEqual(int(head.headers["content-length"]), len(get.body))

    def test_a_response_is_compressed_only_on_request(self):
        body = json.dumps({"text": "x" * 100_000}).encode()
        plain, compressed = (self.request("/interop.Probe/echo", *flag, body=body) for flag in ([], ["--compressed"]))
        self.assertNotIn("content-encoding", plain.headers)
        self.assertEqual((compressed.headers["content-encoding"], compressed.body), ("gzip", plain.body))
        self.assertLess(compressed.size_download, 1000)

    def test_an_early_error_reaches_a_client_that_is_still_uploading(self):
        for status, token, size in ((401, "x" * 16, 3 << 20), (413, harness.TOKEN, 8 << 20)):
            reply = self.request("/interop.Probe/echo", "-H", "Expect:", body=b" " * size, token=token)
            self.assertEqual(reply.http_code, status)
            self.assertIn("message", json.loads(reply.body))

    def test_a_hidden_method_is_not_found(self):
        self.assertEqual(self.request("/interop.Probe/hidden", body=b"{}").http_code, 404)

    def test_disconnecting_cancels_the_call(self):
        check_that_disconnecting_cancels(self.url, self.id(), *self.options)


class Http10(EveryVersion, unittest.TestCase):
    url, options, versions = PLAIN, ("--http1.0",), ("1", "1.0", "1.1")


class Http11(EveryVersion, unittest.TestCase):
    url, options, versions = PLAIN, ("--http1.1",), ("1.1",)


class Http2WithPriorKnowledge(EveryVersion, unittest.TestCase):
    url, options, versions = PLAIN, ("--http2-prior-knowledge",), ("2",)


class Http11OverTls(EveryVersion, unittest.TestCase):
    url, options, versions = SECURE, ("--http1.1", *TRUST), ("1.1",)


class Http2OverTls(EveryVersion, unittest.TestCase):
    url, options, versions = SECURE, ("--http2", *TRUST), ("2",)


class Connections(unittest.TestCase):
    def test_a_request_to_upgrade_to_http2_is_served_with_http11(self):
        reply = curl(f"{PLAIN}/interop.Probe/echo", "--http2", body=b"{}")
        self.assertEqual((reply.http_code, str(reply.http_version)), (200, "1.1"))

    def test_a_connection_is_reused_unless_the_client_asks_to_close_it(self):
        for header, expected in (("Connection: keep-alive", b"10"), ("Connection: close", b"11")):
            command = curl_command(f"{PLAIN}/live?[1-2]", "-H", header, "-o", "/dev/null", "-w", "%{num_connects}")
            self.assertEqual(subprocess.check_output(command), expected)


class ProtobufProtocols(unittest.TestCase):
    """Covers what the client libraries cannot send, or hide from their callers."""

    def test_grpc_web_text(self):
        def call(method, **arguments):
            reply = curl(f"{PLAIN}/interop.Probe/{method}", body=base64.b64encode(frame(b"\x0a\x02hi")),
                         content_type="application/grpc-web-text", **arguments)
            # Each frame may have its own padding.
            body = b"".join(base64.b64decode(reply.body[i:i + 4]) for i in range(0, len(reply.body), 4))
            return body + f"grpc-status: {reply.headers.get('grpc-status')}\r\n".encode()

        self.assertRegex(call("Echo"), rb"(?s)^\x00....\x0a\x02hi.*\x80.*grpc-status: ?0\r\n")
        self.assertRegex(call("Echo", token="x" * 16), rb"grpc-status: ?16\r\n")
        self.assertRegex(call("Hidden"), rb"grpc-status: ?12\r\n")

    def test_the_gateway_enforces_grpc_timeout(self):
        endless_count = b"\x10\x02\x20\xe0\xd4\x03"  # {last: 2, pauseMillis: 60000}
        for method, message in (("Hold", b""), ("Count", endless_count)):
            reply = curl(f"{PLAIN}/interop.Probe/{method}", "--http2-prior-knowledge", "-H", "grpc-timeout: 100m",
                         body=frame(message), content_type="application/grpc")
            self.assertEqual(reply.headers["grpc-status"], "4")


if __name__ == "__main__":
    unittest.main()
