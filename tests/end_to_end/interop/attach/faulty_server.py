"""A server for notes.proto that writes HTTP/2 frames by hand. The text of a request names the fault in its response."""

import socketserver
import struct

DATA, HEADERS, RST_STREAM, SETTINGS, GOAWAY = 0, 1, 3, 4, 7
END_STREAM, ACK, END_HEADERS = 1, 1, 4
REFUSED_STREAM = 7


class Connection(socketserver.StreamRequestHandler):
    seen = set()

    def send(self, kind, flags, stream, payload=b""):
        self.wfile.write(struct.pack(">IBBI", len(payload), kind, flags, stream)[1:] + payload)

    def send_headers(self, stream, fields, flags=0):
        block = b"".join(bytes([0, len(name), *name, len(value), *value]) for name, value in fields.items())
        self.send(HEADERS, END_HEADERS | flags, stream, block)

    def handle(self):
        self.rfile.read(24)
        self.send(SETTINGS, 0, 0)
        bodies = {}
        while head := self.rfile.read(9):
            size, kind, flags, stream = struct.unpack(">IBBI", b"\0" + head)
            payload = self.rfile.read(size)
            if kind == SETTINGS and not flags & ACK:
                self.send(SETTINGS, ACK, 0)
            if kind == DATA:
                bodies[stream] = bodies.get(stream, b"") + payload
                if flags & END_STREAM:
                    self.respond(stream, bodies.pop(stream))

    def respond(self, stream, body):
        text = body[7:].decode()
        is_new = text not in self.seen
        self.seen.add(text)
        if text.startswith("refused") and is_new:
            return self.send(RST_STREAM, 0, stream, struct.pack(">I", REFUSED_STREAM))
        if text.startswith("goaway") and is_new:
            return self.send(GOAWAY, 0, 0, struct.pack(">II", max(stream - 2, 0), 0))
        if text == "proxy":
            return self.send_headers(stream, {b":status": b"502"}, END_STREAM)
        responses = {"notes.Notes": b"\0\0\0\0\2\x08\1",  # a health check
                     "huge": b"\0\xff\xff\xff\xff", "cut": body[:-1], "twice": body * 2, "none": b""}
        self.send_headers(stream, {b":status": b"200", b"content-type": b"application/grpc"})
        self.send(DATA, 0, stream, responses.get(text, body))
        self.send_headers(stream, {b"grpc-status": b"0"}, END_STREAM)


server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Connection)
print(f"127.0.0.1:{server.server_address[1]}", flush=True)
server.serve_forever()
