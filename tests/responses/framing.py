"""Scenarios for the HTTP/1.1 transport and the routes."""
from wire import encode_request

BODY = b'{"get":{"range":{"key":"a"}}}'
LENGTH = b"Content-Length: %d\r\n" % len(BODY)
CHUNKED = b"Transfer-Encoding: chunked\r\n"
CHUNK = b"%x\r\n%s\r\n" % (len(BODY), BODY)
LAST_CHUNK = b"0\r\n\r\n"
UPGRADE = b"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n"


def post(headers=LENGTH, body=BODY, path=b"/v1/config/get", version=b"1.1"):
    return b"POST %s HTTP/%s\r\nHost: localhost\r\n%s\r\n%s" % (path, version, headers, body)


def get(headers=b"", path=b"/livez", version=b"1.1"):
    return b"GET %s HTTP/%s\r\nHost: localhost\r\n%s\r\n" % (path, version, headers)


def cases():
    """Yields a name and the parts to send. One response is read after each part."""
    yield "pipelining", post() + get() + post(CHUNKED, CHUNK + LAST_CHUNK) + post(path=b"/x") + post(), *[b""] * 4
    yield "deep pipelining", post() * 100, *[b""] * 99
    yield "split head", post() + post()[:30], post()[30:]
    yield "split body", post() + post()[:-5], post()[-5:]
    yield "empty line between requests", post() + b"\r\n", post()
    yield "bare newlines", post().replace(b"\r\n", b"\n")
    yield "no host", b"GET /livez HTTP/1.1\r\n\r\n"
    yield "no length", post(b"", b"")
    yield "GET with a body", get(LENGTH) + BODY
    yield "two lengths", post(LENGTH * 2)
    yield "length and chunks", post(LENGTH + CHUNKED, CHUNK + LAST_CHUNK)
    yield "unread chunks", post(CHUNKED, CHUNK + LAST_CHUNK, b"/x")
    yield "continue", post(LENGTH + b"Expect: 100-continue\r\n", b""), BODY
    yield "continue with chunks", post(CHUNKED + b"Expect: 100-Continue\r\n", b""), CHUNK + LAST_CHUNK
    yield "continue with a large body", post(b"Content-Length: 999999999\r\nExpect: 100-continue\r\n", b"")
    for name, chunks in {
            "one": CHUNK + LAST_CHUNK, "none": LAST_CHUNK, "single bytes": b"".join(b"1\r\n%c\r\n" % byte for byte in BODY) + LAST_CHUNK,
            "extension": CHUNK.replace(b"\r", b";a=b\r", 1) + LAST_CHUNK, "trailers": CHUNK + b"0\r\nA: b\r\nC: d\r\n\r\n",
            "leading zeros": b"00" + CHUNK + LAST_CHUNK, "invalid size": b"x\r\n" + LAST_CHUNK, "negative size": b"-" + CHUNK + LAST_CHUNK,
            "overflow": b"1" + b"0" * 16 + CHUNK + LAST_CHUNK, "no terminator": CHUNK[:-2] + b"xx" + LAST_CHUNK}.items():
        yield f"chunks: {name}", post(CHUNKED, chunks)
    for value in (b"Chunked", b"gzip", b"gzip, chunked", b"chunked, chunked"):
        yield f"encoding {value}", post(b"Transfer-Encoding: %s\r\n" % value, CHUNK + LAST_CHUNK)
    for value in (b"", b"x", b"-1", b"+29", b"029", b"29 ", b"29, 29", b"0x1d", b"999999999", b"%d" % (2**64 + 29)):
        yield f"length {value}", post(b"Content-Length: %s\r\n" % value)
    for line in (b"Content-Length: 1", b"Connection: close", b"connection: x, CLOSE", b"Expect: x", b"Host: localhost", b"A", b": b", b"A:",
                 b"A : b", b"A: b\r\n c", b"A: \0", b"A: b\rc", b"A: \xff", b"\xff: b", b"Connection: Upgrade\r\nUpgrade: h2c"):
        yield f"header {line}", post(LENGTH + line + b"\r\n")
    for size in (4000, 16_000, 33_000, 65_000, 66_000, 140_000):
        yield f"header of {size} bytes", get(b"A: %s\r\n" % (b"b" * size))
        yield f"many headers of {size} bytes", get(b"Ab: cdef\r\n" * (size // 10))
        yield f"path of {size} bytes", get(path=b"/" + b"a" * size)
    for version in (b"1.0", b"1.2", b"2.0", b"x"):
        yield f"version {version}", post(version=version)
        yield f"version {version} with keep-alive", get(b"Connection: keep-alive\r\n", version=version)
    for line in (b"GET", b"GET /livez", b"GET  /livez  HTTP/1.1", b"get /livez HTTP/1.1", b"BREW /livez HTTP/1.1", b"OPTIONS * HTTP/1.1"):
        yield f"request line {line}", get(), line + b"\r\nHost: localhost\r\n\r\n"
    for path in (b"http://localhost/livez", b"livez", b"//livez", b"/%6civez", b"/%", b"/livez?", b"/livez#a", b"/a/../livez", b"/\xff"):
        yield f"path {path}", get(path=path)


def framing(client, _):
    for name, *parts in cases():
        connection = client.connect()
        for part in (*parts, get()):  # The last request shows whether the connection is still usable.
            client.exchange(name, connection, part)
        connection.close()


def websockets(client, _):
    message = b'{"create_request":{"key":"YQ=="}}'
    for name, headers in {"valid": UPGRADE, "old version": UPGRADE.replace(b"13", b"8"), "no key": UPGRADE.replace(b"-Key", b"-X"),
                          "mixed case": UPGRADE.replace(b"websocket", b"WebSocket"), "no Connection": UPGRADE.partition(b"\n")[2],
                          "protocol": UPGRADE + b"Sec-WebSocket-Protocol: a\r\n"}.items():
        for path in (b"/v3/watch", b"/v1/config/watch", b"/livez"):
            connection = client.connect()
            if " 101 " in client.exchange(name, connection, get(headers, path)).status:
                for kind, payload in ((0x81, message), (0x89, b"ping"), (0x88, b"\x03\xe8")):
                    connection.send(bytes([kind, 0x80 | len(payload), 0, 0, 0, 0]) + payload)
                    connection.read_frame()


def routes(client, _):
    for path in ("/", "/x", "/health", "/livez", "/readyz?verbose", "/version", "/prometheus/sd", "/ui", "/ui/x", "/v1/x",
                 "/v1/config/get", "/v1/kv/a", "/v1/status/leader", "/v3/kv/range", "/v3/x"):
        for verb in ("GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH"):
            for headers in ("", "Origin: http://localhost\r\n", "Origin: http://other.invalid\r\n", "Sec-Fetch-Site: cross-site\r\n"):
                connection = client.connect()
                for request in (encode_request(verb, path, headers=headers), get()):
                    client.exchange(f"{verb} {path}", connection, request)
                connection.close()
