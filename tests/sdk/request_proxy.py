"""A fault proxy that recognizes the requests of HTTP and of the native protocol, so that it can repeat them."""
import contextlib
import dataclasses
import http.client
import itertools
import re
import socket
import struct
import threading
from collections.abc import Callable, Iterator

from fault_proxy import Connection, FaultProxy

CALL = 2  # The tag of Message.call in Cap'n Proto's rpc.capnp.
PROMISED_ANSWER = 1  # The tag of MessageTarget.promisedAnswer, by which the C++ library addresses a service.
FIRST_COPY_QUESTION = 0xFEED_0000  # The C++ library does not reach this number, and ignores a response that it does not expect.


def http_size(data: bytes) -> int | None:
    """Returns the size of the first request, or None if its header is incomplete."""
    header, separator, _ = data.partition(b"\r\n\r\n")
    length = re.search(rb"\r\ncontent-length: *(\d+)", header, re.IGNORECASE)
    return len(header + separator) + (int(length[1]) if length else 0) if separator else None


def frame_size(data: bytes) -> int | None:
    """Returns the size of the first Cap'n Proto frame, or None if its segment table is incomplete."""
    segments = int.from_bytes(data[:4], "little") + 1
    table = (segments // 2 + 1) * 8
    return table + 8 * sum(struct.unpack_from(f"<{segments}I", data, 4)) if len(data) >= table else None


def find_question(frame: bytes) -> int | None:
    """Returns the position of the question ID if the frame calls a service. A call that passes a capability cannot be repeated."""
    def follow(pointer: int) -> tuple[int, int]:
        """Returns the positions of a struct's data and of its pointers."""
        offset, data_words = struct.unpack_from("<iH", frame, pointer)
        start = pointer + 8 + 8 * (offset >> 2)
        return start, start + 8 * data_words
    if frame[:4] != bytes(4):  # The frame has several segments.
        return None
    message, message_pointers = follow(8)
    if frame[message] != CALL:
        return None
    call, call_pointers = follow(message_pointers)
    (target, _), (_, payload_pointers) = follow(call_pointers), follow(call_pointers + 8)
    capability_words = struct.unpack_from("<I", frame, payload_pointers + 12)[0] >> 3
    return call if frame[target + 4] == PROMISED_ANSWER and not capability_words else None


@dataclasses.dataclass(frozen=True)
class Request:
    connection: Connection
    data: bytes
    question_position: int | None  # None for HTTP.


class RequestProxy(FaultProxy):
    """Calls `on_request` before it forwards a request. The function may block, which delays the request's connection. Needs plaintext."""

    def __init__(self, target_port: int) -> None:
        self.on_request: Callable[[Request], None] = lambda request: None
        self.questions = itertools.count(FIRST_COPY_QUESTION)
        self.unanswered: dict[bytes, threading.Event] = {}  # The native copies by question ID. Guarded by `changed`.
        super().__init__(target_port)

    def repeat(self, request: Request, limit: float) -> bool:
        """Sends a copy that the client does not notice. Returns whether the member responded within `limit` seconds."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return self.repeat_http(request, limit) if request.question_position is None else self.repeat_call(request, limit)
        return False

    def repeat_http(self, request: Request, limit: float) -> bool:
        with socket.create_connection(("127.0.0.1", self.target_port), limit) as server, http.client.HTTPResponse(server) as response:
            server.sendall(request.data)
            response.begin()
        return True

    def repeat_call(self, request: Request, limit: float) -> bool:
        """A call refers to the state of its connection, so the copy must use that connection."""
        question, position, answered = struct.pack("<I", next(self.questions)), request.question_position, threading.Event()
        with self.changed:
            self.unanswered[question] = answered
        try:
            request.connection.server.sendall(request.data[:position] + question + request.data[position + 4:])
            return answered.wait(limit)
        finally:
            with self.changed:
                del self.unanswered[question]

    def admit_response(self, connection: Connection, recent: bytes, size: int) -> None:
        for question, answered in self.unanswered.items():
            if question in recent:
                answered.set()
        super().admit_response(connection, recent, size)

    def receive(self, connection: Connection, source: socket.socket) -> Iterator[bytes]:
        reads = super().receive(connection, source)
        return self.split(connection, reads) if source is connection.client else reads

    def split(self, connection: Connection, reads: Iterator[bytes]) -> Iterator[bytes]:
        """Yields whole messages, so that a copy is never inserted into the middle of a message."""
        pending = b""
        while data := next(reads):
            pending += data
            is_http = pending[:1].isalpha()
            while (size := (http_size if is_http else frame_size)(pending)) and size <= len(pending):
                message, pending = pending[:size], pending[size:]
                position = None if is_http else find_question(message)
                if is_http or position:
                    self.on_request(Request(connection, message, position))
                yield message
        yield b""
