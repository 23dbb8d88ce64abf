"""Generates the Python stubs of probe.proto, and connects them to a gateway."""

import harness

harness.generate_python_stubs(*harness.HERE.glob("*.proto"))

import grpc
import probe_pb2
import probe_pb2_grpc
import status_pb2

rpc = probe_pb2.ProbeRpc  # the request and response messages
AUTHORIZATION = ("authorization", f"Bearer {harness.TOKEN}")
CALL = {"metadata": [AUTHORIZATION], "timeout": harness.TIMEOUT}  # the keyword arguments of an ordinary call


def connect(target):
    return probe_pb2_grpc.ProbeStub(grpc.insecure_channel(target))


def error_of(call):
    """Returns the error that `call` raises."""
    try:
        result = call()
    except grpc.RpcError as error:
        return error
    raise AssertionError(f"the call succeeded with {result}")


def problem_of(error):
    """Returns the typed error in the trailers of `error`, or None."""
    status = status_pb2.Status.FromString(dict(error.trailing_metadata())["grpc-status-details-bin"])
    assert (status.code, status.message) == (error.code().value[0], error.details())
    problem = probe_pb2.ProbeTypes.Problem()
    return problem if any(detail.Unpack(problem) for detail in status.details) else None


def wait_for_handler(probe, handler_id, running):
    request = rpc.IsRunningRequest(id=handler_id)
    harness.wait_until(lambda: probe.IsRunning(request, **CALL).running == running,
                       f"the handler '{handler_id}' has {'started' if running else 'ended'}")
