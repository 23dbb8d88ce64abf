"""The attached gRPC server. It passes each request to demo.Greeter, through the outbound port of its sidecar."""

import signal
import time
from concurrent import futures

import grpc

greet = grpc.insecure_channel("127.0.0.1:50052").unary_unary("/demo.Greeter/Greet")


def relay(request, context):
    time.sleep(0.1)  # Makes it likely that a call is in flight when the pod stops.
    return greet(request, timeout=context.time_remaining())


methods = dict.fromkeys(["Read", "Write"], grpc.unary_unary_rpc_method_handler(relay))
server = grpc.server(futures.ThreadPoolExecutor(8), [grpc.method_handlers_generic_handler("demo.Relay", methods)])
server.add_insecure_port("127.0.0.1:50051")
# The server cancels its calls at once, so they fail unless the sidecar has drained first.
signal.signal(signal.SIGTERM, lambda *_: server.stop(grace=None))
server.start()
server.wait_for_termination()
