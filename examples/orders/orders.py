"""Serves requests as a registered instance, follows its settings, and ships orders while it is the leader."""
import contextlib
import signal
import socket
import sys
import threading

import holdfast


def serve() -> None:
    while True:
        with listener.accept()[0] as connection, contextlib.suppress(ConnectionError):
            connection.sendall(f"{name}\n".encode())


def parse_pause(settings: holdfast.Snapshot) -> float:
    if (seconds := settings.get_duration("orders/pause", 0.1)) == 0:
        raise ValueError("orders/pause must be positive")
    return seconds


def ship(leadership: holdfast.Leadership) -> None:
    while leadership.is_safe():
        leadership.transact([holdfast.Put("shipped", str(leadership.token))])
        print(f"{name} ships an order with token {leadership.token}\n", end="", flush=True)  # one write
        leadership.wait_lost(pause.value)


if len(sys.argv) != 3 or not sys.argv[2].isdecimal():
    sys.exit("usage: orders.py ID PORT")
name, port, stop = sys.argv[1], int(sys.argv[2]), threading.Event()
for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stop.set())
listener = socket.create_server(("127.0.0.1", port))
threading.Thread(target=serve, daemon=True).start()
with holdfast.Client() as client:
    pause = client.follow("orders/", validate=parse_pause)
    registration = client.register("orders", id=name, address="127.0.0.1", port=port)
    print(f"{name} is ready\n", end="", flush=True)
    client.lead("shipping", ship, value=name, ttl=2, stop=stop)
    registration.drain(3)
