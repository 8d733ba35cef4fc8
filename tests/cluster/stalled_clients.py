"""Clients that send part of a request and stop, or that read no responses, in every protocol of the client port."""
import contextlib
import re
import socket
import ssl
import struct

from cluster import PATIENCE, eventually
from http2_frames import PREFACE, SETTINGS, frame, request_frames

MIB = 1 << 20


def connect(cluster):
    link = socket.create_connection(("127.0.0.1", cluster.client_ports["n1"]), timeout=4 * PATIENCE)
    if not cluster.tls:
        return link
    certs = cluster.certs("client", "client")
    context = ssl.create_default_context(cafile=certs / "ca.pem")
    context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
    return context.wrap_socket(link, server_hostname="127.0.0.1")


def metric(cluster, name, kind):
    with connect(cluster) as link:
        link.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        with link.makefile() as page:
            return float(re.search(rf'(?m)^holdfast_client_{name}{{kind="{kind}"}} (\S+)', page.read())[1])


def start_http2(link):
    link.sendall(PREFACE + frame(SETTINGS, 0, 0))
    link.recv(1 << 16)
    link.sendall(frame(SETTINGS, 1, 0))


def http2_request(stream, path, body, content_type="application/json", ends=False):
    return request_frames(stream, "POST", path, [("content-type", content_type)], body, ends)


def http1_request(path, body, length=None):
    return f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {length or len(body)}\r\n\r\n".encode() + body


def partial_http2(path, start, content_type="application/json"):
    def send(link):
        start_http2(link)
        for stream in (1, 3, 5):
            link.sendall(http2_request(stream, path, start + b"x" * MIB, content_type))
    return send


def partial_http1(path):
    return lambda link: link.sendall(http1_request(path, b'{"key":"' + b"x" * (3 * MIB), 4 * MIB))


GRPC_PREFIX = struct.pack(">BI", 0, 3 * MIB // 2)
# Each function sends 3 MiB of requests that are never completed.
PARTIAL_REQUESTS = {
    "Cap'n Proto": lambda link: link.sendall(struct.pack("<II", 0, 500_000) + bytes(3 * MIB)),
    "HTTP/1.1": partial_http1("/v1/config/put"),
    "HTTP/1.1 gateway": partial_http1("/v3/kv/put"),
    "HTTP/1.1 stream": partial_http1("/v3/watch"),
    "HTTP/2": partial_http2("/v1/config/put", b'{"key":"'),
    "HTTP/2 stream": partial_http2("/v3/watch", b'{"key":"'),
    "gRPC": partial_http2("/etcdserverpb.KV/Put", GRPC_PREFIX, "application/grpc"),
    "gRPC stream": partial_http2("/etcdserverpb.Watch/Watch", GRPC_PREFIX, "application/grpc"),
}


@contextlib.contextmanager
def stalled(cluster, send, count):
    """Keeps `count` connections open that have each called `send`. The member may close them at any time."""
    with contextlib.ExitStack() as stack:
        links = []
        for _ in range(count):
            links.append(stack.enter_context(connect(cluster)))
            with contextlib.suppress(ConnectionError, ssl.SSLError):
                send(links[-1])
        yield links


@contextlib.contextmanager
def over_budget(cluster, kind, send, count):
    """Like stalled(), but waits for an eviction first, and for the release of all buffers afterwards."""
    before = metric(cluster, "evictions_total", kind)
    limit = metric(cluster, "buffer_limit_bytes", kind)
    with stalled(cluster, send, count) as links:
        eventually(lambda: metric(cluster, "evictions_total", kind) > before, "a client is evicted", 4 * PATIENCE)
        eventually(lambda: metric(cluster, "buffer_bytes", kind) <= limit, "the buffers fit the budget")
        yield links
    eventually(lambda: metric(cluster, "buffer_bytes", kind) == 0, "all buffers are released")


def unread_http2(link):
    """Requests the key "large" 40 times, and grants no window for the responses."""
    start_http2(link)
    link.sendall(b"".join(http2_request(stream, "/v3/kv/range", b'{"key":"bGFyZ2U="}', ends=True) for stream in range(1, 80, 2)))
