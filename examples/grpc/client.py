"""An ordinary gRPC client, which makes 200 calls and counts them by replica. Usage: client.py ADDRESS"""

import collections
import sys
from concurrent import futures

import grpc

from stubs import prices_pb2, prices_pb2_grpc

prices = prices_pb2_grpc.PricesStub(grpc.insecure_channel(sys.argv[1]))
with futures.ThreadPoolExecutor(8) as threads:
    replies = threads.map(lambda item: prices.GetPrice(prices_pb2.GetPriceRequest(item=item), timeout=5), ["tea"] * 200)
    for replica, calls in sorted(collections.Counter(reply.served_by for reply in replies).items()):
        print(f"{replica} served {calls} calls")
