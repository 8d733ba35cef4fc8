"""A cluster behind fault proxies, and direct access to its state that does not depend on any SDK."""
import contextlib
import http.client
import json
import math
import pathlib
import re
import shutil
import signal
import subprocess
import time

from cluster import BIN, eventually, free_ports
from fault_proxy import Connection, FaultProxy
from with_users import WithUsers, bearer, request

LIMIT = 30.0  # Seconds to wait for a result that has no deadline of its own.
CLUSTER_NAME = "holdfast.test"  # Every member's certificate contains this name.


class Members(WithUsers):
    """The members advertise the addresses of their proxies, so member discovery does not bypass a fault."""

    def __init__(self, members, one_port=False, **more):
        """With `one_port`, the proxies differ in their IP address instead of their port, so that one name can list them all."""
        super().__init__(members, **more)
        shared_port = free_ports(1)[0] if one_port else None
        # getaddrinfo() keeps the order of 127.0.0.4 to 127.0.0.7, because they have the same prefix in common with 127.0.0.1.
        self.proxies = {name: FaultProxy(port, f"127.0.0.{number if one_port else 1}", shared_port)
                        for number, (name, port) in enumerate(self.client_ports.items(), 4)}
        self.peer_proxies = {name: FaultProxy(port) for name, port in self.peer_ports.items()}
        self.faulty = set()

    def close(self):
        super().close()
        for proxy in self.all_proxies():
            proxy.refuse()

    def all_proxies(self):
        return [*self.proxies.values(), *self.peer_proxies.values()]

    def certs(self, name, kind="member"):
        directory = self.dir / "certs"
        if kind == "member" and not (directory / name).exists():
            subprocess.run([BIN / "holdfast", "cert", kind, name, CLUSTER_NAME, "--dir", directory], stdout=subprocess.DEVNULL, check=True)
        return super().certs(name, kind)

    def server_words(self, name):
        peers = ",".join(f"{other}={proxy.address}" for other, proxy in self.peer_proxies.items())
        return self.member_words(name, "--cluster", peers, "--cluster-token", self.token, "--advertise", self.proxies[name].address,
                                 *self.options)

    def addresses(self, first="n1"):
        """The endpoints for an SDK."""
        return [self.proxies[name].address for name in sorted(self.names, key=lambda name: name != first)]

    def member_that_sends(self, marker, action):
        """Runs `action`, and returns the member that sent `marker` to a client in the meantime."""
        for proxy in self.proxies.values():
            proxy.look_for(marker)
        action()
        return next(name for name, proxy in self.proxies.items() if proxy.has_seen_marker)

    @contextlib.contextmanager
    def reachable_only(self, member):
        """The other members refuse clients in this block."""
        others = [proxy for name, proxy in self.proxies.items() if name != member]
        for proxy in others:
            proxy.refuse()
        try:
            yield
        finally:
            for proxy in others:
                proxy.heal()

    def make_leader(self, name):
        eventually(lambda: self.leader() == name or self.run("leader", "transfer", name).status == 0, f"{name} is the leader", LIMIT)

    # Faults

    def crash(self, name):
        self.faulty.add(name)
        self.proxies[name].refuse()
        self.kill(name)

    def hang(self, name):
        self.faulty.add(name)
        self.kill(name, signal.SIGSTOP)

    def partition(self, name):
        """Cuts the member off from the other members. Clients can still reach it."""
        self.faulty.add(name)
        sender = self.proxies[name].address.encode() + b"\0"  # A member's handshake contains its advertised address.
        for other, proxy in self.peer_proxies.items():
            proxy.stall((lambda connection: True) if other == name else (lambda connection: sender in connection.greeting))

    def delay_request(self, marker: str) -> None:
        """Waits for the next request that contains `marker`, and holds back its connection until heal()."""
        matches: list[Connection] = []

        def is_first_match(connection: Connection) -> bool:
            if not matches and marker.encode() in connection.pending_request:
                matches.append(connection)
            return connection in matches
        for proxy in self.proxies.values():
            proxy.stall(is_first_match)
        eventually(lambda: matches, f"a request contains {marker!r}", LIMIT)

    def heal(self):
        """Ends all faults, and waits until every member serves reads."""
        for proxy in self.all_proxies():
            proxy.heal()
        healed, self.faulty = self.faulty, set()
        for name in healed:
            if self.servers[name].poll() is None:
                self.kill(name, signal.SIGCONT)
            else:
                self.start(name)
        for name in healed:  # A read needs a quorum, so all members must run first.
            self.call("cluster/revision", members=[name])

    def restore(self, backup, *options, lock_pause="0"):
        """Replaces the cluster with a new cluster at the same addresses."""
        self.token += " restored"
        self.wipe("--restore", backup, "--restore-lock-pause", lock_pause, *options)

    def wipe(self, *options: object) -> None:
        """Starts all members again without their data, and with these options. The cluster keeps its ID."""
        for name in self.names:
            self.kill(name)
            shutil.rmtree(self.dir / name)
        self.options = list(options)
        for name in self.names:
            self.start(name)
        self.call("cluster/revision")

    # The HTTP API

    def call(self, method, members=None, tolerate=(), **body):
        """Retries on the healthy members until the request succeeds, so a write can be applied twice during a fault."""
        token_file = self.variables.get("HOLDFAST_TOKEN_FILE")
        authorization = token_file and bearer(pathlib.Path(token_file))
        if self.faulty:
            body["call"] = {"timeoutMs": 500}

        def attempt():
            for name in members or sorted(set(self.names) - self.faulty):
                with contextlib.suppress(OSError, http.client.HTTPException):
                    with request(self.endpoint(name), "/v1/" + method, body, authorization) as response:
                        result = json.load(response)
                    if response.status == 200 or result["error"]["code"] in tolerate:
                        return result
                    if response.status < 500:
                        raise RuntimeError(f"{method} was rejected: {result}")
            return None
        return eventually(attempt, f"{method} succeeds", LIMIT)

    def metric(self, name: str) -> float:
        with request(self.endpoint("n1"), "/metrics") as response:
            return float(re.search(rf"^{name} (\S+)$", response.read().decode(), re.MULTILINE)[1])

    def writes(self) -> int:
        """Counts the applied log entries, which include rejected requests."""
        return int(self.metric("etcd_server_proposals_applied_total"))

    def entry(self, key):
        return next(iter(self.call("config/get", get={"range": {"key": key}})["entries"]), None)

    def write(self, values):
        """Writes all keys in one revision, and returns that revision. None deletes a key."""
        steps = [{"delete": {"range": {"key": key}}} if value is None else {"put": {"key": key, "value": value}}
                 for key, value in values.items()]
        return int(self.call("config/transact", transaction={"then": steps})["revision"])

    def compact_without_grace(self) -> None:
        """A watch can still resume from before the latest compaction, but not from before an earlier one."""
        self.ok("compact")
        self.write({"unrelated": "compacted"})
        self.ok("compact")

    def create(self, values):
        """Like write() for new keys, but takes effect only once during a fault."""
        first = next(iter(values))
        self.call("config/transact", transaction={
            "compares": [{"range": {"key": first}, "relation": "equal", "version": 0}],
            "then": [{"put": {"key": key, "value": value}} for key, value in values.items()]})
        return int(self.entry(first)["modRevision"])

    def grant(self):
        return self.call("leases/grant", ttlMs=600_000)["lease"]

    def revoke(self, lease):
        self.call("leases/revoke", lease=lease, tolerate=["lease_not_found"])

    def leases(self):
        return {lease["lease"] for lease in self.call("leases/list")["leases"]}

    def await_renewal(self, *leases: str) -> None:
        """Returns once the leader has renewed every lease after the call. The IDs are those of the HTTP API."""
        waiting = dict.fromkeys(leases, math.inf)

        def are_renewed() -> bool:
            time.sleep(0.2)
            for lease, before in list(waiting.items()):
                waiting[lease] = self.call("leases/show", lease=lease)["remainingMs"]
                if waiting[lease] > before:
                    del waiting[lease]
            return not waiting
        eventually(are_renewed, f"the leases {leases} are renewed", LIMIT)

    def lock_leases(self, name: str) -> list[str]:
        """Returns the leases of the holders and the waiters."""
        state = self.lock_state(name)
        return [claim["lease"] for claim in state["holders"] + state["queue"]]

    def acquire(self, name):
        """Acquires a free lock as another client, and returns the token."""
        return int(self.call("locks/acquire", acquire={"lock": name, "lease": self.grant()})["token"])

    def enqueue(self, name: str, **terms: object) -> str:
        """Requests a lock as another client without waiting for the grant, and returns the lease."""
        lease = self.grant()
        self.call("locks/enqueue", acquire={"lock": name, "lease": lease, "queue": True} | terms)
        return lease

    def release(self, name: str) -> None:
        """Releases the token of the only holder."""
        token, = self.tokens(name)
        self.call("locks/release", lock=name, token=token)

    def lock_state(self, name):
        locks = self.call("locks/show", lock=name, tolerate=["lock_not_found"]).get("locks")
        return locks[0] if locks else {"holders": [], "queue": [], "delayMs": 0, "atLeastMs": 0}

    def tokens(self, name):
        return [int(holder["token"]) for holder in self.lock_state(name)["holders"]]

    def waiters(self, name):
        return [waiter["lease"] for waiter in self.lock_state(name)["queue"]]

    def register(self, service, instance, lease=None, **fields):
        self.call("registry/register", service=service,
                  instance={"id": instance, "address": "127.0.0.1", "port": 8081, "weight": 1, "lease": lease or self.grant()} | fields)

    def instances(self, service):
        found = self.call("registry/resolve", service=service, tolerate=["service_not_found"])
        return {instance["id"]: instance for instance in found.get("instances", [])}
