"""A fresh etcd and what is compared with it, on loopback."""
import contextlib
import os
import pathlib
import shutil
import sys
import tempfile
from typing import Iterator

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(TREE / "bench/compare"))

import clusters  # noqa: E402

from comparison import Comparison, Differs  # noqa: E402
from differences import GatewayAnswers  # noqa: E402
from gateway import Gateway  # noqa: E402
from native import Native  # noqa: E402

Cluster = clusters.Cluster
MEMORY = pathlib.Path("/dev/shm")
ROOM_BYTES = 2**30
# With AGAINST=etcd in the environment the tests that ask through etcd's protocol ask etcd instead: what they expect is true of it, too.
AGAINST = os.environ.get("AGAINST", "holdfast")


def timing(cluster: clusters.Cluster, heartbeat: str, short_election: str, long_election: str) -> list[str]:
    """Options with which a single member leads as soon as it has started, and several members keep their leader during a stall."""
    if cluster.nodes == 1:
        return ["--heartbeat-interval", heartbeat, "--election-timeout", short_election]
    return ["--election-timeout", long_election]


class Etcd(clusters.Etcd):
    def command(self, node: int) -> list[str]:
        return [*super().command(node), *timing(self, "10", "100", "3000"), "--bcrypt-cost", "4"]

    def stop(self) -> None:
        """At once: the last one of several would wait 7 s for others to lead."""
        for server in self.servers:
            server.kill()
        super().stop()


class Holdfast(clusters.Holdfast):
    def last_words(self) -> str:
        """Of servers that ended by themselves."""
        logs = [self.path / f"n{node}.log" for node, server in enumerate(self.servers) if server.poll() is not None]
        return "".join(f"{log.name} ends with:\n{log.read_text(errors='replace')[-2000:]}" for log in logs)

    def command(self, node: int) -> list[str]:
        return [*super().command(node), *timing(self, "50ms", "300ms", "3s")]


def scratch() -> pathlib.Path:
    """In memory if there is room: nothing here is about disks, and some take 10 ms for each write."""
    has_room = MEMORY.is_dir() and shutil.disk_usage(MEMORY).free > ROOM_BYTES
    return MEMORY if has_room else pathlib.Path(tempfile.gettempdir())


def three_members(bin_dir: pathlib.Path, kind: str = AGAINST) -> Cluster:
    """`kind`: holdfast or etcd."""
    return {"holdfast": Holdfast, "etcd": Etcd}[kind](bin_dir, scratch(), 3)


def one_member(bin_dir: pathlib.Path, kind: str = AGAINST) -> Cluster:
    return {"holdfast": Holdfast, "etcd": Etcd}[kind](bin_dir, scratch(), 1)


class HoldfastWithEtcdLimits(Holdfast):
    """By default, the native API accepts larger transactions than etcd does."""

    def command(self, node: int) -> list[str]:
        return [*super().command(node), "--max-txn-ops", "128"]


@contextlib.contextmanager
def comparison(against: str, bin_dir: pathlib.Path, members: int = 1, through: str = "library") -> Iterator[Comparison]:
    """`against`: holdfast, or etcd, which must agree with itself. `through`: how Holdfast is asked, by its library or by the gateway of
    etcd's protocol."""
    with contextlib.ExitStack() as stack:
        def etcd() -> Gateway:
            server = stack.enter_context(Etcd(bin_dir, scratch(), 1))
            return stack.enter_context(contextlib.closing(Gateway(server.clients[0])))
        reference = etcd()
        if against == "etcd":
            yield Comparison(reference, etcd())
            return
        holdfast = (Holdfast if through == "gateway" else HoldfastWithEtcdLimits)(bin_dir, scratch(), members)
        stack.enter_context(holdfast)
        gateway = Gateway(holdfast.clients[0], GatewayAnswers()) if through == "gateway" else None
        other = stack.enter_context(contextlib.closing(gateway or Native(bin_dir, holdfast.clients)))

        def restart() -> None:
            holdfast.stop()
            holdfast.start()
            if gateway:
                gateway.resume()
        try:
            yield Comparison(reference, other, restart)
        except Differs as differs:
            differs.log = holdfast.last_words()
            raise
