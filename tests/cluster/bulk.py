"""Fills a member quickly through /v1/, for tests and benchmarks that need a large state."""
import concurrent.futures
import http.client
import json
import socket

from cluster import eventually

CONNECTIONS = 128


def post(endpoint, method, body, token=None):
    """Returns the status and the JSON of one request."""
    return receive(send(endpoint, method, body, token))


def put(endpoint, key, value):
    """Writes a key without starting a process. The request is not retried."""
    status, response = post(endpoint, "config/put", {"put": {"key": key, "value": value}})
    assert status == 200, response


def send(endpoint, method, body, token=None):
    """Returns the connection, for receive()."""
    link = http.client.HTTPConnection(endpoint, timeout=60)
    link.request("POST", f"/v1/{method}", json.dumps(body), {"Authorization": f"Bearer {token}"} if token else {})
    return link


def receive(link):
    try:
        response = link.getresponse()
        return response.status, json.loads(response.read())
    finally:
        link.close()


def request_bytes(method, body, authorization=None):
    text = json.dumps(body)
    header = f"Authorization: {authorization}\r\n" if authorization else ""
    return f"POST /v1/{method} HTTP/1.1\r\nHost: localhost\r\n{header}Content-Length: {len(text)}\r\n\r\n{text}".encode()


def connect(endpoint):
    host, port = endpoint.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=120)


def pipeline(endpoint, requests):
    """Spreads the requests over many connections. Returns the bytes of all responses."""
    def send_share(share):
        with connect(endpoint) as link:
            responses = b""
            for start in range(0, len(share), 50):
                batch = share[start:start + 50]
                link.sendall(b"".join(batch))
                received = b""
                while received.count(b"HTTP/1.1 ") < len(batch) or not received.endswith(b"}\n"):
                    more = link.recv(1 << 16)
                    assert more, "the connection was closed"
                    received += more
                responses += received
        return responses

    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        return b"".join(pool.map(send_share, [requests[first::CONNECTIONS] for first in range(min(CONNECTIONS, len(requests)))]))


def post_all(endpoint, method, bodies, status=200):
    """Every response must have the given status."""
    requests = [request_bytes(method, body) for body in bodies]
    responses = pipeline(endpoint, requests)
    assert responses.count(b"HTTP/1.1 %d" % status) == len(requests), responses[-500:]


def grant_leases(endpoint, ids):
    post_all(endpoint, "leases/grant", ({"ttlMs": 3_600_000, "lease": lease} for lease in ids))


def register(endpoint, service, count, pairs=0, lease=0):
    metadata = [{"key": f"key-{pair}", "value": "v" * 48} for pair in range(pairs)]
    post_all(endpoint, "registry/register", (
        {"service": service, "withoutLease": not lease,
         "instance": {"id": f"i-{number:06}", "address": "127.0.0.1", "port": 1 + number % 60000, "lease": lease, "metadata": metadata,
                      "zone": "near" if number == count - 1 else "far"}} for number in range(count)))


def enqueue(endpoint, lock, leases, owner="waiter"):
    """Leaves a waiter in the queue for each lease. Closing the connection does not cancel a claim."""
    def waiting():
        _, report = post(endpoint, "cluster/usage", {"prefix": lock})
        return report["locks"]["count"]

    leases, expected = list(leases), waiting()
    for start in range(0, len(leases), 500):
        links = [connect(endpoint) for _ in leases[start:start + 500]]
        for link, lease in zip(links, leases[start:]):
            link.sendall(request_bytes("locks/acquire", {"acquire": {"lock": lock, "lease": lease, "queue": True, "owner": owner}}))
        expected += len(links)
        eventually(lambda: waiting() == expected, "the waiters are queued", 60)
        for link in links:
            link.close()
