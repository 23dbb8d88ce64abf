"""Calls the gateway with grpcurl, which learns the service's types through server reflection."""

import json
import subprocess
import unittest

import harness

harness.require(programs=["grpcurl"])
cluster = harness.start_cluster()


def grpcurl(*arguments, data=None, token=harness.TOKEN, tls=False):
    options = ["-max-time", str(harness.TIMEOUT), "-H", f"authorization: Bearer {token}"]
    options += ["-cacert", cluster.certificate] if tls else ["-plaintext"]
    options += ["-d", data] if data else []
    gateway = cluster.tls_gateway if tls else cluster.gateway
    return subprocess.run(["grpcurl", *options, gateway.address, *arguments], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def call(method, *requests, **options):
    """Returns the response messages of a call that must succeed."""
    result = grpcurl(method, data=" ".join(map(json.dumps, requests)), **options)
    assert result.returncode == 0, result.stdout
    return json.loads("[" + result.stdout.replace("}\n{", "},{") + "]")


class Grpcurl(unittest.TestCase):
    def test_reflection_lists_only_exposed_services_and_methods(self):
        services = grpcurl("list").stdout.split()
        self.assertEqual([name for name in services if not name.startswith("grpc.")], ["interop.Probe"])
        methods = grpcurl("list", "interop.Probe").stdout.split()
        self.assertIn("interop.Probe.Echo", methods)
        self.assertNotIn("interop.Probe.Hidden", methods)

    def test_reflection_describes_every_service_that_it_lists(self):
        result = grpcurl("describe")
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertRegex(result.stdout, r"rpc Chat \( stream \S+ \) returns \( stream \S+ \)")
        self.assertIn("string reason = 1", grpcurl("describe", "interop.ProbeTypes.Problem").stdout)

    def test_reflection_needs_a_token(self):
        self.assertIn("Unauthenticated", grpcurl("list", token="x" * 16).stdout)

    def test_all_call_types(self):
        for tls in (False, True):
            self.assertEqual(call("interop.Probe/Echo", {"text": "hi"}, tls=tls)[0]["text"], "hi")
        self.assertEqual([reply["ticks"]["number"] for reply in call("interop.Probe/Count", {"last": 2})], ["1", "2"])
        self.assertEqual(call("interop.Probe/Join", {"separator": "-", "words": "a"}, {"words": "b"}),
                         [{"text": "a-b"}])
        self.assertEqual(call("interop.Probe/Chat", {"prefix": "re: ", "lines": "a"}),
                         [{"greeting": "hello"}, {"replies": "re: a"}])

    def test_a_typed_error_is_decoded(self):
        output = grpcurl("interop.Probe/Fail", data='{"code": 5, "message": "gone"}').stdout
        for expected in ("Code: NotFound", "Message: gone", "interop.ProbeTypes.Problem", '"reason": "requested"'):
            self.assertIn(expected, output)

    def test_health_check(self):
        self.assertEqual(call("grpc.health.v1.Health/Check", {"service": "interop.Probe"}), [{"status": "SERVING"}])


if __name__ == "__main__":
    unittest.main()
