"""Encodes the frames of an HTTP/2 client, without flow control."""
import struct

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE, CONTINUATION = 0, 1, 3, 4, 8, 9
END_STREAM, END_HEADERS = 1, 4
FRAME_BYTES = 16384


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def hpack_text(text):
    if len(text) < 127:
        return bytes([len(text)]) + text.encode()
    length, rest = [127], len(text) - 127
    while rest >= 128:
        length.append(rest % 128 + 128)
        rest //= 128
    return bytes([*length, rest]) + text.encode()


def request_frames(stream, method, path, headers, body, ends):
    fields = [(":method", method), (":scheme", "http"), (":path", path), (":authority", "127.0.0.1"), *headers]
    block = b"".join(b"\0" + hpack_text(name) + hpack_text(value) for name, value in fields)
    frames = [frame(CONTINUATION if at else HEADERS, END_HEADERS if at + FRAME_BYTES >= len(block) else 0, stream,
                    block[at:at + FRAME_BYTES])
              for at in range(0, len(block), FRAME_BYTES)]
    frames += [frame(DATA, 0, stream, body[at:at + FRAME_BYTES]) for at in range(0, len(body), FRAME_BYTES)]
    return b"".join(frames) + (frame(DATA, END_STREAM, stream) if ends else b"")
