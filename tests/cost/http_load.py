"""Sends bursts of gets or puts through /v1/, with one request per connection. Keys and values have the sizes of holdfast-bench.

    http_load.py get|put HOST:PORT CONNECTIONS TOTAL
"""
import http.client
import json
import random
import socket
import sys


def encode_request(operation, endpoint, key):
    body = json.dumps({operation: {"key": key, "value": "v" * 256} if operation == "put" else {"range": {"key": key}}})
    return (f"POST /v1/config/{operation} HTTP/1.1\r\nHost: {endpoint}\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}").encode()


def main(operation, endpoint, connections, total):
    links = [socket.create_connection(endpoint.split(":")) for _ in range(int(connections))]
    keys = random.Random(1)
    for _ in range(int(total) // len(links)):
        for link in links:
            link.sendall(encode_request(operation, endpoint, f"/bench/web{keys.randrange(10_000):09}"))
        for link in links:
            response = http.client.HTTPResponse(link)
            response.begin()
            body = response.read()
            assert response.status == 200 and (operation == "put" or json.loads(body)["entries"]), body


if __name__ == "__main__":
    main(*sys.argv[1:])
