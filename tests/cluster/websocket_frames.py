"""WebSocket frames on a plain socket, for input that a WebSocket library does not send and for clients that stall."""
import struct

MIB = 1 << 20
CONTINUATION, TEXT, CLOSE, PING, PONG = 0, 1, 8, 9, 10
WATCH_LARGE = b'{"create_request":{"key":"bGFyZ2U=","start_revision":1}}'


def handshake(path, version=13):
    return (f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            f"Sec-WebSocket-Version: {version}\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n").encode()


def read_exactly(link, count):
    data = bytearray()
    while len(data) < count:
        piece = link.recv(count - len(data))
        if not piece:
            raise ConnectionError("the server closed the connection")
        data += piece
    return bytes(data)


def upgrade(link, path):
    link.sendall(handshake(path))
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        head += read_exactly(link, 1)
    assert head.startswith(b"HTTP/1.1 101 "), head
    return link


def client_frame(opcode, payload=b"", final=True, length=None):
    """The mask is zero. `length` overrides the length in the header."""
    length = length or len(payload)
    size = bytes([0x80 | length]) if length < 126 else struct.pack(">BQ", 0xff, length)
    return bytes([opcode | (0x80 if final else 0)]) + size + bytes(4) + payload


def read_message(link):
    """Returns the opcode of the first frame and the payload of all frames, up to the next final frame."""
    opcodes, payload = [], b""
    while True:
        first, length = read_exactly(link, 2)
        if length >= 126:
            length = int.from_bytes(read_exactly(link, 2 if length == 126 else 8), "big")
        opcodes.append(first & 0x0f)
        payload += read_exactly(link, length)
        if first & 0x80:
            return opcodes[0], payload


def read_close(link):
    """Skips messages. Returns the code and the reason of the Close frame."""
    while True:
        opcode, payload = read_message(link)
        if opcode == CLOSE:
            return int.from_bytes(payload[:2], "big"), payload[2:].decode()


def close_code(link):
    return read_close(link)[0]


def partial_websocket(link):
    """Sends 3 MiB of a message that is never completed."""
    fragments = client_frame(TEXT, b" " * MIB, final=False) + client_frame(CONTINUATION, b" " * MIB, final=False) * 2
    upgrade(link, "/v3/watch").sendall(fragments)


def unread_websocket(link):
    """Watches the key "large" 40 times from its first revision."""
    upgrade(link, "/v3/watch").sendall(client_frame(TEXT, WATCH_LARGE) * 40)
