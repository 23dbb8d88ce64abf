"""The existing gRPC server. It does not use Troupe."""

from concurrent import futures

import grpc

import prices_pb2
import prices_pb2_grpc

CENTS = {"tea": 350, "cake": 420}


class Prices(prices_pb2_grpc.PricesServicer):
    def GetPrice(self, request, context):
        if request.item not in CENTS:
            context.abort(grpc.StatusCode.NOT_FOUND, f"no price for '{request.item}'")
        return prices_pb2.Price(cents=CENTS[request.item], currency="EUR")


server = grpc.server(futures.ThreadPoolExecutor())
prices_pb2_grpc.add_PricesServicer_to_server(Prices(), server)
server.add_insecure_port("127.0.0.1:50051")
server.start()
server.wait_for_termination()
