"""Tests examples/grpc. A client calls a gRPC server through a gateway and the example's handler.

Both the client and the server use stubs from the original prices.proto, not from `troupe idl proto`.
"""

import threading
import unittest
from concurrent import futures

import harness

harness.require(programs=["grpc_facade"])
harness.generate_python_stubs(harness.HERE.parents[2] / "examples/grpc/prices.proto")

import prices_pb2
import prices_pb2_grpc
from grpcio_client import AUTHORIZATION, CALL, error_of, grpc


class Upstream(prices_pb2_grpc.PricesServicer):
    def __init__(self):
        self.started, self.cancelled = threading.Event(), threading.Event()

    def GetPrice(self, request, context):
        if request.item == "tea":
            return prices_pb2.Price(cents=-350, currency="EUR")
        if request.item == "deadline":
            return prices_pb2.Price(cents=int(context.time_remaining()))
        if request.item == "slow":
            context.add_callback(self.cancelled.set)
            self.started.set()
            self.cancelled.wait(2 * harness.TIMEOUT)
            return prices_pb2.Price()
        return context.abort(grpc.StatusCode[request.item], "from the upstream")


upstream = Upstream()
server = grpc.server(futures.ThreadPoolExecutor())
prices_pb2_grpc.add_PricesServicer_to_server(upstream, server)
port = server.add_insecure_port("127.0.0.1:0")
server.start()
unittest.addModuleCleanup(server.stop, None)

cluster = harness.Cluster()
cluster.start_replica()  # the seed that the other nodes join
cluster.start_node("prices", "grpc_facade", "--upstream", f"127.0.0.1:{port}")
gateway = cluster.start_gateway(service="catalog.Prices")
get_price = prices_pb2_grpc.PricesStub(grpc.insecure_channel(gateway.address)).GetPrice


def request(item):
    return prices_pb2.GetPriceRequest(item=item)


class Migration(unittest.TestCase):
    def test_the_response_is_passed_on(self):
        self.assertEqual(get_price(request("tea"), **CALL), prices_pb2.Price(cents=-350, currency="EUR"))

    def test_the_status_is_passed_on_but_not_the_message_of_unavailable(self):
        error = error_of(lambda: get_price(request("NOT_FOUND"), **CALL))
        self.assertEqual((error.code(), error.details()), (grpc.StatusCode.NOT_FOUND, "from the upstream"))
        error = error_of(lambda: get_price(request("UNAVAILABLE"), **CALL))
        self.assertEqual(error.code(), grpc.StatusCode.UNAVAILABLE)
        self.assertNotIn("upstream", error.details())

    def test_the_deadline_is_passed_on(self):
        seconds = get_price(request("deadline"), metadata=[AUTHORIZATION], timeout=600).cents
        self.assertAlmostEqual(seconds, 600, delta=harness.TIMEOUT)

    def test_a_slow_call_blocks_no_other_and_can_be_cancelled(self):
        slow = get_price.future(request("slow"), metadata=[AUTHORIZATION], timeout=600)
        self.assertTrue(upstream.started.wait(harness.TIMEOUT))
        self.assertEqual(get_price(request("tea"), **CALL).currency, "EUR")
        self.assertFalse(upstream.cancelled.is_set())
        slow.cancel()
        self.assertTrue(upstream.cancelled.wait(harness.TIMEOUT))


if __name__ == "__main__":
    unittest.main()
