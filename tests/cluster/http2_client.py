"""A minimal HTTP/2 client that sends any number of requests on one connection. It decodes only the response bodies."""
import json
import socket
import struct

from http2_frames import DATA, END_STREAM, HEADERS, PREFACE, RST_STREAM, SETTINGS, WINDOW_UPDATE, frame, request_frames
from stalled_clients import connect

INITIAL_WINDOW_SIZE, CANCEL = 4, 8
WINDOW_BYTES = 1 << 30


class Http2:
    def __init__(self, cluster):
        self.link = connect(cluster)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming = self.link.makefile("rb")
        self.last_stream = -1
        self.bodies = {}
        self.ended = set()
        self.link.sendall(PREFACE + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES))
                          + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_BYTES)))
        self.read_frame()
        self.link.sendall(frame(SETTINGS, 1, 0))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.incoming.close()
        self.link.close()

    def send(self, path, body=b"", method="POST", headers=(), ends=True):
        """Returns the ID of the stream."""
        self.last_stream += 2
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.link.sendall(request_frames(self.last_stream, method, path, headers, body, ends))
        return self.last_stream

    def cancel(self, stream):
        self.link.sendall(frame(RST_STREAM, 0, stream, struct.pack(">I", CANCEL)))

    def read_frame(self):
        head = self.incoming.read(9)
        assert head, "the member closed the connection"
        kind, flags, stream = struct.unpack(">BBI", head[3:])
        payload = self.incoming.read(int.from_bytes(head[:3], "big"))
        if kind == DATA:
            self.bodies[stream] = self.bodies.get(stream, b"") + payload
        if kind == RST_STREAM or (kind in (DATA, HEADERS) and flags & END_STREAM):
            self.ended.add(stream)

    def body(self, stream):
        while stream not in self.ended:
            self.read_frame()
        return self.bodies.get(stream, b"")

    def json(self, stream):
        return json.loads(self.body(stream))

    def call(self, method, body):
        return self.json(self.send(f"/v1/{method}", body))
