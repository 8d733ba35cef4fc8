"""An application of python3-consul that speaks a part of the adapter protocol in tests/sdk/README.md.

The application never replaces its session and never registers again, so a loss is permanent."""
import json
import os
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import consul
import requests

Message = dict[str, Any]
OUTPUT = threading.Lock()


def is_transient(error: Exception) -> bool:
    """The library raises its base class for a status of 500 or above."""
    return type(error) is consul.ConsulException or isinstance(error, requests.RequestException)


def retry(call: Callable[..., Any], *arguments: object, **options: object) -> Any:
    while True:
        try:
            return call(*arguments, **options)
        except Exception as error:
            if not is_transient(error):
                raise
            print(f"{time.strftime('%T')} {call.__qualname__}: {error}", file=sys.stderr)
            time.sleep(0.25)


def in_background(work: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Adapter:
    """Each public method is an operation."""

    def __init__(self) -> None:
        self.lock_keys: dict[int, str] = {}
        self.values: dict[str, str] = {}

    def connect(self, request: Message) -> None:
        self.client = consul.Consul("127.0.0.1", request["port"])
        self.client.http.session.trust_env = False
        self.client.http.session.headers["X-Consul-Token"] = request["token"]  # The library omits its own token from some calls.

    def register(self, request: Message) -> None:
        self.check = "service:" + request["instance"]
        retry(self.client.agent.service.register, request["service"], request["instance"], port=request["port"],
              check=consul.Check.ttl("10m"))
        self.session = retry(self.client.session.create, behavior="delete", ttl=request["ttl_ms"] // 1000)
        in_background(self._renew, request["ttl_ms"] / 2000)

    def _renew(self, interval: float) -> None:
        while retry(self.client.session.renew, self.session):
            time.sleep(interval)

    def set_health(self, request: Message) -> None:
        self.client.http.put(consul.base.CB.bool(), f"/v1/agent/check/update/{self.check}", data=json.dumps({"Status": request["health"]}))

    def lock(self, request: Message) -> Message:
        key = self.lock_keys[request["id"]] = "shop/locks/" + request["name"]
        assert retry(self.client.kv.put, key, "", acquire=self.session), f"{key} has another holder"
        return {"token": retry(self.client.kv.get, key)[1]["CreateIndex"]}

    def cancel(self, request: Message) -> None:
        """The locks have no other competitor, so a request ends by itself."""

    def is_safe(self, request: Message) -> Message:
        _, entry = retry(self.client.kv.get, self.lock_keys[request["handle"]])
        return {"safe": bool(entry) and entry.get("Session") == self.session}

    def release(self, request: Message) -> None:
        key = self.lock_keys.pop(request["handle"])
        retry(self.client.kv.put, key, "", release=self.session)
        retry(self.client.kv.delete, key)

    def put(self, request: Message) -> None:
        assert self.client.kv.put(request["key"], bytes.fromhex(request["value"]))

    def follow(self, request: Message) -> None:
        in_background(self._poll, request["prefix"])

    def _poll(self, prefix: str) -> None:
        index = None
        while True:
            index, entries = retry(self.client.kv.get, prefix, index=index, recurse=True)
            self.values = {entry["Key"]: entry["Value"].hex() for entry in entries or []}

    def snapshot(self, request: Message) -> Message:
        return {"values": self.values}


def respond(adapter: Adapter, request: Message) -> None:
    try:
        response = {"ok": getattr(adapter, request["op"])(request) or {}}
    except Exception as error:
        response = {"error": {"kind": "unknown" if is_transient(error) else "other", "message": repr(error)}}
    with OUTPUT:
        print(json.dumps({"id": request["id"], **response}), flush=True)


def main() -> None:
    adapter = Adapter()
    for line in sys.stdin:
        in_background(respond, adapter, json.loads(line))
    os._exit(0)  # The interpreter aborts at a normal exit if a daemon thread is writing to standard error.


if __name__ == "__main__":
    main()
