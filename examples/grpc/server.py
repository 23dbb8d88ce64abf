"""An ordinary gRPC server, which does not use Troupe. Usage: server.py PORT NAME"""

import sys
from concurrent import futures

import grpc

from stubs import prices_pb2, prices_pb2_grpc

PORT, NAME = sys.argv[1:]
CENTS = {"tea": 350, "cake": 420}


class Prices(prices_pb2_grpc.PricesServicer):
    def GetPrice(self, request, context):
        if request.item not in CENTS:
            context.abort(grpc.StatusCode.NOT_FOUND, f"no price for '{request.item}'")
        return prices_pb2.Price(cents=CENTS[request.item], served_by=NAME)


server = grpc.server(futures.ThreadPoolExecutor(4))
prices_pb2_grpc.add_PricesServicer_to_server(Prices(), server)
server.add_insecure_port(f"127.0.0.1:{PORT}")
server.start()
server.wait_for_termination()
