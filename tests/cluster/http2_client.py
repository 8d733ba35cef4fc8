"""A minimal HTTP/2 client that sends any number of requests on one connection. It decodes only the response bodies."""
import json
import socket
import struct

from stalled_clients import DATA, END_HEADERS, END_STREAM, HEADERS, SETTINGS, connect, frame

RST_STREAM, WINDOW_UPDATE, CONTINUATION = 3, 8, 9
INITIAL_WINDOW_SIZE, CANCEL = 4, 8
FRAME_BYTES, WINDOW_BYTES = 16384, 1 << 30


def hpack_text(text):
    if len(text) < 127:
        return bytes([len(text)]) + text.encode()
    length, rest = [127], len(text) - 127
    while rest >= 128:
        length.append(rest % 128 + 128)
        rest //= 128
    return bytes([*length, rest]) + text.encode()


class Http2:
    def __init__(self, cluster):
        self.link = connect(cluster)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming = self.link.makefile("rb")
        self.last_stream = -1
        self.bodies = {}
        self.ended = set()
        self.link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES))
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
        stream = self.last_stream
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        fields = [(":method", method), (":scheme", "http"), (":path", path), (":authority", "127.0.0.1"), *headers]
        block = b"".join(b"\0" + hpack_text(name) + hpack_text(value) for name, value in fields)
        frames = [frame(CONTINUATION if at else HEADERS, END_HEADERS if at + FRAME_BYTES >= len(block) else 0, stream,
                        block[at:at + FRAME_BYTES])
                  for at in range(0, len(block), FRAME_BYTES)]
        frames += [frame(DATA, 0, stream, body[at:at + FRAME_BYTES]) for at in range(0, len(body), FRAME_BYTES)]
        self.link.sendall(b"".join(frames) + (frame(DATA, END_STREAM, stream) if ends else b""))
        return stream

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
