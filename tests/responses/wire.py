"""An HTTP/1.1 client that sends arbitrary bytes and records every response as it was received."""
import collections
import contextlib
import dataclasses
import json
import socket

TIMEOUT_SECONDS = 10


@dataclasses.dataclass
class Response:
    request: bytes
    status: str  # the status line, or the reason why no response arrived
    headers: list = dataclasses.field(default_factory=list)
    body: bytes = b""  # without chunk boundaries, because they depend on timing

    def header(self, name):
        return next((value for key, value in self.headers if key.lower() == name), "")

    def field(self, name, default=None):
        try:
            return json.loads(self.body).get(name, default)
        except ValueError:
            return default


def encode_request(verb, path, body=b"", headers=""):
    if not isinstance(body, bytes):
        body = json.dumps(body, ensure_ascii=False).encode(errors="backslashreplace")
    return f"{verb} {path} HTTP/1.1\r\nHost: localhost\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.response = None
        self.unread = b""

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, data):
        with contextlib.suppress(OSError):  # The member may reject a request before it has read all of it.
            self.socket.sendall(data)

    @contextlib.contextmanager
    def recording_failures(self):
        try:
            yield
        except (EOFError, ConnectionError):
            self.response.status += "(closed)"
        except OSError:
            self.response.status += "(timed out)"
        except ValueError:
            self.response.status += "(malformed)"

    def read(self, size):
        if len(data := self.input.read(size)) < size:
            raise EOFError
        return data

    def read_line(self):
        if not (line := self.input.readline()):
            raise EOFError
        return line.removesuffix(b"\r\n").decode("latin-1")

    def read_chunk(self):
        data = self.read(int(self.read_line(), 16))
        if self.read_line():
            raise ValueError
        return data

    def receive(self, request, is_stream=False):
        """Reads a response. The body of a stream is left to read_until()."""
        response = self.response = Response(request, "")
        with self.recording_failures():
            response.status = self.read_line()
            response.headers = [line.partition(": ")[::2] for line in iter(self.read_line, "")]
            if request.startswith(b"HEAD ") or response.status[9:12] in ("100", "101", "204", "304"):
                return response
            if length := response.header("content-length"):
                response.body = self.read(int(length))
            elif not is_stream and response.header("content-type") != "text/event-stream":
                response.body = b"".join(iter(self.read_chunk, b"")) if response.header("transfer-encoding") else self.input.read()
        return response

    def read_until(self, text=b""):
        """Adds the stream to the response's body, up to the end of the next event that contains the text."""
        response = self.response
        separator = b"\n\n" if response.header("content-type") == "text/event-stream" else b"\n"
        with self.recording_failures():
            while response.header("transfer-encoding") and response.status.endswith("OK"):
                if separator in self.unread:
                    event, self.unread = self.unread.split(separator, 1)
                    response.body += event + separator
                    if text in event:
                        return
                elif chunk := self.read_chunk():
                    self.unread += chunk
                else:
                    response.body += self.unread
                    response.status += "(ended)"

    def read_frame(self):
        """Adds a WebSocket frame of less than 64 KiB to the response's body."""
        with self.recording_failures():
            kind, size = self.read(2)
            self.response.body += b"%x\n%s\n" % (kind, self.read(size if size < 126 else int.from_bytes(self.read(2), "big")))


class Client(contextlib.ExitStack):
    """`responses` has a list of responses for each label. `spare_port` is reserved on loopback, and nothing listens on it."""

    def __init__(self, port, spare_port):
        super().__init__()
        self.port, self.spare_port = port, spare_port
        self.responses = collections.defaultdict(list)
        self.shared = self.connect()

    def connect(self):
        return self.enter_context(contextlib.closing(Connection(self.port)))

    def exchange(self, label, connection, request, is_stream=False):
        connection.send(request)
        self.responses[label].append(connection.receive(request, is_stream))
        return connection.response

    def request(self, verb, path, body=b"", headers="", label=None):
        """Reads only the first event of a stream."""
        response = self.exchange(label or f"{verb} {path.partition('?')[0]}", self.shared, encode_request(verb, path, body, headers))
        if is_stream := response.header("content-type") == "text/event-stream":
            self.shared.read_until()
        if is_stream or response.header("connection") == "close" or response.status.endswith(")"):
            self.shared.close()
            self.shared = self.connect()
        return response

    def call(self, method, **body):
        return self.request("POST", f"/v1/{method}", body)

    def stream(self, path, body, until=b""):
        connection = self.connect()
        self.exchange(f"POST {path}", connection, encode_request("POST", path, body), is_stream=True)
        connection.read_until(until)
        return connection
