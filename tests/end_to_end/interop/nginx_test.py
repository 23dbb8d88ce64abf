"""Calls the gateway through nginx, as an HTTP proxy and as a gRPC proxy. See nginx.conf."""

import json
import os
import queue
import re
import signal
import socket
import subprocess
import unittest

import harness
from curl_client import check_that_disconnecting_cancels, curl
from grpcio_client import AUTHORIZATION, CALL, connect, error_of, grpc, problem_of, rpc, wait_for_handler

harness.require(programs=["nginx", "ss"])


def start_nginx(http_upstream, grpc_upstream):
    """Returns the addresses of nginx's HTTP and gRPC ports."""
    # nginx cannot listen on port 0, but it takes over the sockets that the variable NGINX lists.
    with socket.create_server(("127.0.0.1", 0)) as http_port, socket.create_server(("127.0.0.1", 0)) as grpc_port:
        listeners = (http_port, grpc_port)
        for listener in listeners:
            listener.setblocking(False)
        http_address, grpc_address = (f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners)
        addresses = {"8080": http_upstream, "9080": http_address, "8090": grpc_upstream, "9090": grpc_address}
        config = re.sub(r"127\.0\.0\.1:(\d+)", lambda match: addresses[match[1]],
                        (harness.HERE / "nginx.conf").read_text())
        (harness.SCRATCH / "nginx.conf").write_text(config)
        descriptors = [listener.fileno() for listener in listeners]
        harness.start_process(["nginx", "-p", harness.SCRATCH, "-c", "nginx.conf", "-e", "stderr"], signal.SIGTERM,
                              pass_fds=descriptors, env={**os.environ, "NGINX": "".join(f"{n};" for n in descriptors)})
    return http_address, grpc_address


cluster = harness.Cluster()
cluster.start_replica()
http_gateway = cluster.start_gateway("--gateway.trusted_proxies", "127.0.0.1/32", "--gateway.access_log", "true",
                                     path_prefix="/rpc")
grpc_gateway, backup = cluster.start_gateway(), cluster.start_gateway()
HTTP_PROXY, GRPC_PROXY = start_nginx(http_gateway.address, f"{grpc_gateway.address}; server {backup.address} backup")
URL = f"http://{HTTP_PROXY}/rpc"
probe = connect(GRPC_PROXY)


class ProxyPass(unittest.TestCase):
    def test_a_call_and_a_stream_under_the_path_prefix(self):
        self.assertEqual(json.loads(curl(f"{URL}/interop.Probe/echo", body=b'{"text": "hi"}').body)["text"], "hi")
        self.assertEqual(len(curl(f"{URL}/interop.Probe/count", body=b'{"last": 3}').body.splitlines()), 3)

    def test_nginx_keeps_its_connection_to_the_gateway(self):
        def connections_after_call():
            self.assertEqual(curl(f"{URL}/interop.Probe/echo", body=b"{}").http_code, 200)
            sockets = subprocess.check_output(["ss", "-Htn", "state", "established", "dst", http_gateway.address])
            return {line.split()[2] for line in sockets.splitlines()}

        connections = connections_after_call()
        self.assertTrue(connections)
        self.assertEqual(connections_after_call(), connections)

    def test_the_access_log_has_the_address_that_nginx_saw(self):
        curl(f"{URL}/interop.Probe/echo", "--interface", "127.0.0.7", "-H", "X-Forwarded-For: 192.0.2.1", body=b"{}")
        harness.wait_until(lambda: "127.0.0.7" in http_gateway.log(), "the gateway has logged the request")
        self.assertNotIn("192.0.2.1", http_gateway.log())

    def test_an_early_error_does_not_become_a_bad_gateway(self):
        self.assertEqual(curl(f"{URL}/interop.Probe/echo", body=b" " * 1_000_000, token="x" * 16).http_code, 401)

    def test_dot_segments_do_not_lead_past_the_location_that_nginx_allows(self):
        # nginx matches the path after removing the dot segments, but forwards it unchanged.
        reply = curl(f"http://{HTTP_PROXY}/ready/../rpc/interop.Probe/echo", "--path-as-is", body=b"{}")
        self.assertEqual((reply.http_code, json.loads(reply.body)["code"]), (404, "not_found"))

    def test_disconnecting_cancels_the_call(self):
        check_that_disconnecting_cancels(URL, "proxied")


class GrpcPass(unittest.TestCase):
    def test_unary_calls_and_streams(self):
        data = bytes(2 << 20)
        self.assertTrue(probe.Echo(rpc.EchoRequest(data=data), **CALL).data == data)
        self.assertEqual(len(list(probe.Count(rpc.CountRequest(last=100), **CALL))), 100)
        self.assertEqual(probe.Join(iter([rpc.JoinRequest(words="a")] * 3), **CALL).text, "aaa")

    def test_a_bidirectional_stream(self):
        requests = queue.Queue()
        replies = probe.Chat(iter(requests.get, None), **CALL)
        requests.put(rpc.ChatRequest(lines="a"))
        self.assertEqual((next(replies).greeting, next(replies).replies), ("hello", "a"))
        requests.put(None)
        self.assertEqual(list(replies), [])

    def test_errors(self):
        error = error_of(lambda: probe.Fail(rpc.FailRequest(code=5, message="gone"), **CALL))
        self.assertEqual((error.code(), problem_of(error).reason), (grpc.StatusCode.NOT_FOUND, "requested"))
        error = error_of(lambda: probe.Echo(rpc.EchoRequest(data=bytes(2 << 20))))
        self.assertEqual(error.code(), grpc.StatusCode.UNAUTHENTICATED)

    def test_calls_go_to_another_gateway_while_one_drains(self):
        call = probe.Hold.future(rpc.HoldRequest(id="drain"), metadata=[AUTHORIZATION])
        wait_for_handler(probe, "drain", running=True)
        grpc_gateway.process.terminate()
        harness.wait_until(lambda: not subprocess.check_output(["ss", "-Hltn", "src", grpc_gateway.address]),
                           "the gateway has stopped listening")
        for _ in range(10):
            self.assertEqual(probe.Echo(rpc.EchoRequest(text="hi"), **CALL).text, "hi")
        self.assertTrue(call.cancel(), "the drain has ended a call in flight")

    def test_cancellation(self):
        call = probe.Hold.future(rpc.HoldRequest(id="grpc_pass"), metadata=[AUTHORIZATION])
        wait_for_handler(probe, "grpc_pass", running=True)
        call.cancel()
        wait_for_handler(probe, "grpc_pass", running=False)


if __name__ == "__main__":
    unittest.main()
