"""Starts and kills servers on loopback, for the clusters of the benchmarks and of the tests."""
import pathlib
import socket
import subprocess
from typing import Any, Collection, Sequence


def reserve_port(host: str) -> socket.socket:
    """Binds a socket without listening. The kernel assigns the port to no other socket, but a server can still listen on it."""
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind((host, 0))
    return reserved


def member_command(bin_dir: pathlib.Path, directory: pathlib.Path, name: str, client: str, peer: str, *options: object) -> list[str]:
    words = [bin_dir / "holdfastd", "--name", name, "--data-dir", directory / name, "--listen", client, "--peer-listen", peer, *options]
    return [str(word) for word in words]


def start_server(command: Sequence[str], log_path: pathlib.Path, log_mode: str, **popen_options: Any) -> "subprocess.Popen[bytes]":
    with open(log_path, log_mode) as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **popen_options)


def kill_servers(servers: Collection["subprocess.Popen[bytes]"]) -> None:
    for server in servers:
        server.kill()
    for server in servers:
        server.wait()
