"""Users, roles and rights through the JSON gateway, of etcd or of Holdfast."""
import http.client
import itertools
import json
import ssl
from typing import Any, Optional

from gateway import PATIENCE_SECONDS, Answer, encoded

BYTES_FIELDS = {"key", "range_end", "value"}
DENIED = "etcdserver: permission denied"
NO_USER = "etcdserver: user name is empty"
INVALID_TOKEN = "etcdserver: invalid auth token"


def password_of(user: str) -> str:
    return f"{user}-secret"


def prefix(key: str) -> Answer:
    """The fields of a range."""
    return {"key": key, "range_end": key[:-1] + chr(ord(key[-1]) + 1)}


def on_the_wire(fields: Any) -> Any:
    """Keys and values are text in the tests."""
    if isinstance(fields, list):
        return [on_the_wire(one) for one in fields]
    if not isinstance(fields, dict):
        return fields
    return {name: encoded(value) if name in BYTES_FIELDS else on_the_wire(value) for name, value in fields.items()}


class Users:
    """Asks another member each time, with the token of the user's last login."""

    def __init__(self, addresses: list[str], tls: Optional[ssl.SSLContext] = None) -> None:
        self.connections = [http.client.HTTPSConnection(address, timeout=PATIENCE_SECONDS, context=tls) if tls else
                            http.client.HTTPConnection(address, timeout=PATIENCE_SECONDS) for address in addresses]
        self.turns = itertools.cycle(self.connections)
        self.tokens: dict[str, str] = {}

    def close(self) -> None:
        for connection in self.connections:
            connection.close()

    def ask(self, user: str, path: str, /, scheme: str = "", **fields: Any) -> Answer:
        """Returns: the answer, the first one of a stream, or {"error": TEXT, "code": N, "status": N}."""
        connection = next(self.turns)
        headers = {"Authorization": scheme + self.tokens[user]} if user in self.tokens else {}
        connection.request("POST", f"/v3/{path}", json.dumps(on_the_wire(fields)), headers)
        response = connection.getresponse()
        if path == "watch":
            body = response.readline()
            connection.close()
        else:
            body = response.read()
        answer: Answer = json.loads(body)
        if "error" in answer:
            error = answer["error"]
            text, code = (error["message"], error["grpc_code"]) if isinstance(error, dict) else (error, answer["code"])
            return {"error": text, "code": code, "status": response.status}
        if path == "auth/authenticate":
            self.tokens[fields["name"]] = answer["token"]
        return answer.get("result", answer)

    def ok(self, user: str, path: str, /, **fields: Any) -> Answer:
        answer = self.ask(user, path, **fields)
        assert "error" not in answer, f"{user}: {path} {fields}: {answer}"
        return answer

    def log_in(self, user: str) -> str:
        return str(self.ok("", "auth/authenticate", name=user, password=password_of(user))["token"])

    def enable(self) -> None:
        """With the user root, who is logged in then."""
        self.ok("", "auth/user/add", name="root", password=password_of("root"))
        self.ok("", "auth/role/add", name="root")
        self.ok("", "auth/user/grant", user="root", role="root")
        self.ok("", "auth/enable")
        self.log_in("root")

    def add(self, user: str, **prefixes: str) -> None:
        """With a role of the same name. `prefixes`: READ="shared/" and the like."""
        self.ok("root", "auth/user/add", name=user, password=password_of(user))
        self.ok("root", "auth/role/add", name=user)
        self.ok("root", "auth/user/grant", user=user, role=user)
        for access, key in prefixes.items():
            self.ok("root", "auth/role/grant", name=user, perm={"permType": access, **prefix(key)})

    def end_tokens(self, user: str) -> None:
        """The password stays what it is."""
        self.ok("root", "auth/user/changepw", name=user, password=password_of(user))
