"""Tests that an attached gRPC server keeps the routes of its google.api.http options."""
import json
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import harness

harness.require(programs=["troupe-attach"], modules=["grpc"])

import grpc


class Echo(grpc.GenericRpcHandler):
    def service(self, call):
        if call.method.endswith(("/Watch", "/Print")):
            return grpc.unary_stream_rpc_method_handler(lambda request, _: iter([request] * 2))
        if call.method.startswith("/library."):
            return grpc.unary_unary_rpc_method_handler(lambda request, _: request)
        return None


class Routes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = grpc.server(ThreadPoolExecutor(2), [Echo()])
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        cls.addClassCleanup(server.stop, 0)
        cluster, protos = harness.Cluster(), harness.HERE / "routes"
        cluster.start_replica()
        cluster.start_node("attach", "troupe", "attach", address, "--expose", "--proto", protos / "library.proto",
                           "-I", protos)
        cls.gateway = cluster.start_gateway("--gateway.allow_anonymous", "true", service="library.Library")

    def send(self, verb, path, body=None, content_type="application/json"):
        request = urllib.request.Request(self.gateway.url + path, body, {"Content-Type": content_type}, method=verb)
        with urllib.request.urlopen(request, timeout=harness.TIMEOUT) as response:
            return response.headers["Content-Type"], response.read()

    def test_the_path_and_the_query_set_fields_by_their_protobuf_names(self):
        _, found = self.send("GET", "/v1/books/7?book.page_count=12&updateMask=book.name&shelf_name=top")
        self.assertEqual(json.loads(found), {"book": {"name": "books/7", "pageCount": "12"},
                                             "updateMask": "book.name", "shelfName": "top"})
        self.assertEqual(json.loads(self.send("GET", "/v1/shelves/0")[1]), {"shelfNumber": 0})

    def test_the_body_and_the_response_can_be_one_field(self):
        _, updated = self.send("PATCH", "/v1/books/7", b'{"name": "books/8", "page_count": 3}')
        self.assertEqual(json.loads(updated), {"name": "books/7", "pageCount": "3"})

    def test_streams_have_lines_of_json_or_the_bytes_of_http_bodies(self):
        _, lines = self.send("POST", "/v1/books:watch", b'{"shelfNumber": 2}')
        self.assertEqual([json.loads(line) for line in lines.splitlines()], [{"shelfNumber": 2}] * 2)
        self.assertEqual(self.send("POST", "/v1/print", b"\0\xff", "image/png"), ("image/png", b"\0\xff\0\xff"))

    def test_a_route_that_cannot_be_served_is_logged(self):
        self.send("GET", "/v1/books/7")
        harness.wait_until(lambda: "invalid route 'GET /metrics" in self.gateway.log(), "the gateway logs the route")


if __name__ == "__main__":
    unittest.main()
