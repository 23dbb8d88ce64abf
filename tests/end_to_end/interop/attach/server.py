"""A plain gRPC server for notes.proto, with THREADS threads (by default two). It prints its address.

usage: server.py STUB_DIRECTORY NAME JOURNAL ADDRESS [CERTIFICATE KEY]

It appends a line to JOURNAL for each event that a test waits for. SIGUSR1 toggles its health, and SIGTERM stops it
gracefully.
"""

import json
import os
import signal
import struct
import sys
import time
from concurrent import futures
from pathlib import Path

import grpc
from google.protobuf import descriptor_pool, empty_pb2
from google.protobuf.internal import encoder

STUBS, NAME, JOURNAL, ADDRESS, *TLS = sys.argv[1:]
sys.path.insert(0, STUBS)
import notes_pb2
import notes_pb2_grpc

is_serving = True


def record(event):
    with open(JOURNAL, "a") as journal:
        journal.write(f"{event} {NAME}\n")


def field(number, value):
    return bytes([number << 3 | 2]) + encoder._VarintBytes(len(value)) + value


def answer(note, context):
    record(f"started {note.text}")
    if note.text == "watched":
        context.add_callback(lambda: record("ended watched"))
    deadline = time.monotonic() + note.delay_millis / 1000
    while time.monotonic() < deadline and context.is_active():
        time.sleep(0.01)
    if note.text == "crash":
        os._exit(1)
    if note.text == "bug":
        raise RuntimeError("the password is hunter2")
    if note.text in ("Gzip", "Deflate"):
        context.set_compression(grpc.Compression[note.text])
    if note.text == "large":
        note.data = bytes(note.count)
    metadata = context.invocation_metadata()
    echoed = [entry for entry in metadata if entry.key.startswith("echo")]
    load = b"\x09" + struct.pack("<d", 0.75) + field(8, field(1, b"from_binary") + b"\x11" + struct.pack("<d", 0.5))
    trailers = [("endpoint-load-metrics-bin", load)] if note.text == "binary load" else []
    trailers += [("endpoint-load-metrics", "TEXT named_metrics.from_text=0.5")] if note.text == "text load" else []
    if echoed:
        context.send_initial_metadata(echoed)
    context.set_trailing_metadata(echoed + trailers + ([("grpc-status-details-bin", note.data)] if note.code else []))
    if note.code:
        context.abort(next(code for code in grpc.StatusCode if code.value[0] == note.code), note.text)
    if note.text == "inspect":
        seen = {entry.key: entry.value for entry in metadata}
        note.text = json.dumps(seen | {"remaining": context.time_remaining()})
    note.server = NAME
    return note


class Notes(notes_pb2_grpc.NotesServicer):
    Echo = Append = Tag = staticmethod(answer)

    def List(self, note, context):
        note = answer(note, context)
        for _ in range(note.count):
            yield note
        record(f"listed {note.text}")

    def Join(self, notes, context):
        return notes_pb2.Note(text="+".join(note.text for note in notes))

    def Chat(self, notes, context):
        context.send_initial_metadata([])
        yield from notes


def check_health(request, context):
    if request not in (b"", field(1, b"")):
        context.abort(grpc.StatusCode.NOT_FOUND, "only the empty name is known")
    return b"\x08\x01" if is_serving else b"\x08\x02"


def reflect(requests, _):
    """Returns one file at a time, as Python's own reflection service does."""
    pool = descriptor_pool.Default()
    for request in requests:
        query = empty_pb2.Empty.FromString(request).UnknownFields()[0]
        if query.field_number == 7:
            names = (b"notes.Notes", b"grpc.health.v1.Health", b"grpc.reflection.v1alpha.ServerReflection")
            yield field(6, b"".join(field(1, field(1, name)) for name in names))
        else:
            find = pool.FindFileByName if query.field_number == 3 else pool.FindFileContainingSymbol
            yield field(4, field(1, find(query.data.decode()).serialized_pb))


def toggle_health(*_):
    global is_serving
    is_serving = not is_serving


server = grpc.server(futures.ThreadPoolExecutor(int(os.environ.get("THREADS", 2))),
                     options=[("grpc.max_receive_message_length", -1), ("grpc.max_concurrent_streams", 100)])
notes_pb2_grpc.add_NotesServicer_to_server(Notes(), server)
server.add_generic_rpc_handlers([
    grpc.method_handlers_generic_handler("grpc.health.v1.Health",
                                         {"Check": grpc.unary_unary_rpc_method_handler(check_health)}),
    grpc.method_handlers_generic_handler("grpc.reflection.v1alpha.ServerReflection",
                                         {"ServerReflectionInfo": grpc.stream_stream_rpc_method_handler(reflect)})])
if TLS:
    certificate, key = (Path(path).read_bytes() for path in TLS)
    port = server.add_secure_port(ADDRESS, grpc.ssl_server_credentials([(key, certificate)], certificate, True))
else:
    port = server.add_insecure_port(ADDRESS)
signal.signal(signal.SIGUSR1, toggle_health)
signal.signal(signal.SIGTERM, lambda *_: server.stop(20))
server.start()
print(ADDRESS if ADDRESS.startswith("unix:") else f"127.0.0.1:{port}", flush=True)
server.wait_for_termination()
