"""A cluster with TLS, users, quotas, rules and small disks, and an operator's access to it."""
import contextlib
import http.client
import json
import pathlib
import queue
import re
import shutil
import signal
import ssl
import subprocess
from collections.abc import Callable
from typing import Any

import small_disk
from cluster import BIN, Done, eventually, start_server
from members import LIMIT
from with_users import WithUsers

MIB = 1 << 20
DISK_MIB = 128
MAX_CONNECTIONS = 400
ADS_QUOTA = 4 * MIB
RECOVERY_LIMIT = 60.0  # Seconds from the end of an operation or a remedy until the cluster is healthy.
OPTIONS = ("--max-memory", "256MiB", "--max-connections", str(MAX_CONNECTIONS), "--checkpoint-interval", "1s")
# The applications belong to `shop`. The steps exhaust the quota of `ads`, and `batch` has no quota.
TEAMS = {"shop": "keys:shop/ services:web locks:", "ads": "keys:ads/ locks:ads/", "batch": "keys:batch/ locks:batch/"}
# `shop` always stays near its quota, and a shortage of memory shortens the history.
STANDING_WARNINGS = {"quota_near_limit", "short_history"}
RETRIED = ("unknown", "unavailable", "overloaded", "stopping")

Json = dict[str, Any]


class Deployment(WithUsers):
    """Five machines, of which `names` are members. Commands and calls use root's certificate unless they name a user."""

    def __init__(self, programs: pathlib.Path, options: list[str]) -> None:
        super().__init__(5, options=[*OPTIONS, *options], tls=True)
        self.machines, self.names, self.founders = self.names, self.names[:3], self.names[:3]
        self.bootstrap = ",".join(f"{name}={self.peer(name)}" for name in self.names)
        self.programs = programs  # The directory from which the next member starts.
        self.repaired: set[str] = set()  # The members that have repaired the data on their present disk.
        self.on_new_members: list[Callable[[], object]] = []
        self.variables["HOLDFAST_CERTS"] = str(self.certs("root", "client"))
        self.contexts = {user: self.tls_context(user) for user in ("root", *TEAMS)}
        self.idle_links: dict[tuple[str, str], queue.LifoQueue[http.client.HTTPSConnection]] = {
            (name, user): queue.LifoQueue() for name in self.machines for user in self.contexts}

    def close(self) -> None:
        for links in self.idle_links.values():
            for link in links.queue:
                link.close()
        for name in self.machines:
            small_disk.unmount(self.dir / name)
        super().close()

    def configure(self) -> None:
        for team, scopes in TEAMS.items():
            self.add_user(team, f"read,write {scopes}")
        self.add_user("root")
        self.operate("auth", "enable")
        self.operate("rule", "set", "keys:shop/counters/", "--type", "int", "--no-delete")
        self.operate("rule", "set", "key:ads/app/workers", "--type", "int", "--min", "1", "--max", "64")
        self.operate("quota", "set", "ads", "keys:ads/", "--memory", ADS_QUOTA)
        self.operate("quota", "set", "shop", *TEAMS["shop"].split(), "--memory", "1MiB")
        self.write({f"shop/catalog/{number}": "item" for number in range(1800)})

    # Members

    def server_words(self, name: str) -> list[str]:
        is_initial = name in self.founders
        words = self.member_words(name, "--cluster", self.bootstrap, *self.options) if is_initial else self.joining_words(name, "--rejoin")
        return [str(self.programs / "holdfastd"), *words[1:]]

    def start(self, name: str) -> None:
        """Mounts an empty disk if the machine has none. The log continues across starts."""
        assert (self.dir / name).is_mount() or small_disk.mount(self.dir / name, DISK_MIB)
        self.servers[name] = start_server(self.server_words(name), self.log_path(name), "ab")

    def stop(self, name: str) -> None:
        eventually(lambda: self.run("member", "can-stop", name).status == 0, f"{name} can stop", LIMIT)
        assert self.kill(name, signal.SIGTERM) == 0, f"{name} did not shut down cleanly"

    def restart(self, name: str) -> None:
        self.stop(name)
        self.start(name)
        self.await_serving()

    def discard_disk(self, name: str) -> None:
        self.kill(name, signal.SIGTERM)
        small_disk.unmount(self.dir / name)
        self.repaired.discard(name)
        self.founders = [other for other in self.founders if other != name]

    def set_members(self, names: set[str]) -> None:
        self.names = sorted(names)
        for notify in self.on_new_members:
            notify()

    def free_bytes(self, name: str) -> int:
        return shutil.disk_usage(self.dir / name).free

    # Commands

    def attempt(self, *words: object, user: str = "root") -> Done:
        return self.run(*words, options=("--certs", self.certs(user, "client"), "--timeout", f"{LIMIT:g}s"))

    def operate(self, *words: object, user: str = "root") -> Json:
        """Runs a command that must succeed at the first attempt."""
        done = self.attempt(*words, user=user)
        assert done.status == 0, f"holdfast {' '.join(map(str, words))}: status {done.status}: {done.err.decode()}"
        return done.lines[-1] if done.out else {}

    def renew_certificate(self, kind: str, name: str) -> None:
        subprocess.run([BIN / "holdfast", "cert", kind, name, "--dir", self.dir / "certs"], stdout=subprocess.DEVNULL, check=True)

    def conditions(self) -> set[str]:
        return {one["name"] for member in self.run("health").json["endpoints"] for one in member["conditions"]}

    def await_serving(self) -> None:
        def is_serving() -> bool:
            for name in self.names:
                assert self.servers[name].poll() is None, f"{name} exited with status {self.servers[name].returncode}"
            return self.run("health").status == 0
        eventually(is_serving, "holdfast health succeeds", RECOVERY_LIMIT)

    def await_healthy(self) -> None:
        """Unlike await_serving(), this also waits until the warnings have ended. It writes nothing, so an idle cluster stays idle."""
        eventually(lambda: self.conditions() <= STANDING_WARNINGS, "the cluster is healthy", RECOVERY_LIMIT)

    # The HTTP API

    def tls_context(self, user: str) -> ssl.SSLContext:
        directory = self.certs(user, "client")
        context = ssl.create_default_context(cafile=directory / "ca.pem")
        context.load_cert_chain(directory / "cert.pem", directory / "key.pem")
        return context

    def connect(self, name: str, user: str = "root") -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self.endpoint(name), timeout=LIMIT, context=self.contexts[user])

    def send(self, name: str, method: str, body: Json, user: str = "root") -> Json:
        """Sends one request to one member, and returns the result or the error."""
        try:
            link = self.idle_links[name, user].get_nowait()
        except queue.Empty:
            link = self.connect(name, user)
        try:
            link.request("POST", "/v1/" + method, json.dumps(body))
            result = json.load(link.getresponse())
        except (OSError, http.client.HTTPException) as error:
            link.close()
            return {"error": {"code": "unknown", "message": repr(error)}}
        self.idle_links[name, user].put(link)
        return result

    def call(self, method: str, user: str = "root", tolerate: str = "", **body: object) -> Json:
        """Tries the members in turn, so a write can be applied twice."""
        def definite_result() -> Json | None:
            results = (self.send(name, method, body, user) for name in self.names)
            return next((one for one in results if one.get("error", {}).get("code") not in RETRIED), None)
        result = eventually(definite_result, f"a member serves {method}", LIMIT)
        assert "error" not in result or result["error"]["code"] == tolerate, f"{method} was rejected: {result}"
        return result

    def write(self, values: dict[str, str], tolerate: str = "") -> int:
        """Writes as the team that owns the keys. Returns the revision, or 0 after the tolerated error."""
        steps = [{"put": {"key": key, "value": value}} for key, value in values.items()]
        team = next(iter(values)).split("/")[0]
        return int(self.call("config/transact", team, tolerate, transaction={"then": steps}).get("revision", 0))

    def entries(self, prefix: str) -> list[Json]:
        """Returns only the first page."""
        return self.call("config/get", get={"range": {"prefix": prefix}})["entries"]

    def values(self, prefix: str) -> dict[str, str]:
        return {entry["key"]: entry["value"] for entry in self.run("get", prefix, "--prefix", must_succeed=True).json["entries"]}

    def instances(self, service: str) -> dict[str, Json]:
        """The IDs omit the node of Consul's API."""
        return {one["id"].split("/")[-1]: one for one in self.call("registry/resolve", service=service)["instances"]}

    def metric(self, name: str, metric: str) -> float:
        with contextlib.closing(self.connect(name)) as link:
            link.request("GET", "/metrics")
            return float(re.search(rf"^{re.escape(metric)} (\S+)$", link.getresponse().read().decode(), re.MULTILINE)[1])
