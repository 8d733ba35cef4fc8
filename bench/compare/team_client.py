"""An asyncio client of /v1/ for teams.py. One process can keep thousands of its connections busy."""
import asyncio
import json
import re
from typing import Any

from clusters import Failed

Json = dict[str, Any]
CONTENT_LENGTH = re.compile(rb"content-length: (\d+)", re.IGNORECASE)


def password_of(team: str) -> str:
    return f"the password of {team}"


class Link:
    """One HTTP/1.1 connection, which opens again after the member has closed it."""

    def __init__(self, endpoint: str, token: str) -> None:
        self.endpoint, self.token = endpoint, token
        self.streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def send(self, method: str, bodies: list[Json]) -> asyncio.StreamReader:
        if self.streams is None or self.streams[0].at_eof():
            self.close()
            host, port = self.endpoint.rsplit(":", 1)
            self.streams = await asyncio.open_connection(host, int(port), limit=1 << 20)
        head = f"POST /v1/{method} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {self.token}\r\nContent-Length: "
        self.streams[1].write("".join(f"{head}{len(text)}\r\n\r\n{text}" for text in map(json.dumps, bodies)).encode())
        return self.streams[0]

    async def pipeline(self, method: str, bodies: list[Json]) -> list[tuple[int, bytes]]:
        """Returns the status and the body of each response."""
        reader = await self.send(method, bodies)
        responses = []
        for _ in bodies:
            head = await reader.readuntil(b"\r\n\r\n")
            length = CONTENT_LENGTH.search(head)
            responses.append((int(head[9:12]), await reader.readexactly(int(length[1]) if length else 0)))
            if b"Connection: close" in head:
                self.close()
                break
        return responses

    async def call(self, method: str, **body: object) -> Json:
        [(status, text)] = await self.pipeline(method, [body])
        if status != 200:
            raise Failed(f"{method} returned status {status}: {text.decode().strip()}")
        result: Json = json.loads(text)
        return result

    async def watch(self, keys: list[str]) -> int:
        """Opens a stream with a watch for each key. Returns the number of watches that the member accepted."""
        reader = await self.send("streams/watch", [{"watches": [{"id": key, "keys": {"range": {"key": key}}} for key in keys]}])
        if not (await reader.readuntil(b"\r\n\r\n")).startswith(b"HTTP/1.1 200"):
            return 0
        accepted = decided = 0
        while decided < len(keys) and (line := await reader.readline()):
            accepted += line.startswith(b"event: watching")
            decided += line.startswith((b"event: watching", b"event: ended"))
        return accepted

    def close(self) -> None:
        if self.streams is not None:
            self.streams[1].close()
        self.streams = None
