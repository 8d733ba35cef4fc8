"""Each step exhausts one limit, checks the work that must continue, and applies the manual's remedy."""
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import pathlib
import signal
import time

import small_disk
from applications import Application, start_etcd_adapter
from cluster import eventually
from deployment import ADS_QUOTA, DISK_MIB, MAX_CONNECTIONS, MIB, RECOVERY_LIMIT, STANDING_WARNINGS, Deployment
from driver import Driver
from members import LIMIT
from operations import backup, replace_disk, replace_disk_of, replace_machine, restart, settings_file, shuffled_members
from workload import STEP_LIMIT, Step, Workload

LONG_KEY = "shop/" + "k" * 8000  # A long key fills the budget with few watches.
PAGE_BYTES = 4096


def etcd_client(stack: contextlib.ExitStack, cluster: Deployment, member: str, user: str) -> Driver:
    driver = start_etcd_adapter(stack, cluster)
    driver.call("connect", endpoints=[cluster.endpoint(member)], certs=str(cluster.certs(user, "client")))
    return driver


def await_warning(cluster: Deployment, name: str) -> None:
    eventually(lambda: name in cluster.conditions(), f"a member reports {name}", LIMIT)


def maintain(cluster: Deployment, load: Workload) -> None:
    """A shortage must not block routine work."""
    load.choices.choice([restart, replace_disk, replace_machine])(cluster, load)
    cluster.await_serving()


def top_rows(cluster: Deployment) -> list[tuple[str, str]]:
    """Returns the user and the resource of each row."""
    return [(row["user"], row["resource"]) for row in cluster.operate("top")["accounts"]]


def random_values(load: Workload, prefix: str, count: int, size: int) -> dict[str, str]:
    return {f"{prefix}{number}": load.choices.randbytes(size // 2).hex() for number in range(count)}


def leak_keys(cluster: Deployment, prefix: str) -> None:
    """Creates keys until not even one more fits."""
    numbers = itertools.count()
    for count in (4000, 200, 10, 1):
        while cluster.write({f"{prefix}{next(numbers):0100}": "" for _ in range(count)}, tolerate="disk_full"):
            pass


# Watches and connections

def leak_stream(stack: contextlib.ExitStack, cluster: Deployment, member: str, key: str, count: int) -> bool:
    """Opens `count` watches on a new connection of the key's team. Returns whether the member accepted all of them."""
    link = stack.enter_context(contextlib.closing(cluster.connect(member, user=key.split("/")[0])))
    body = {"watches": [{"id": str(number), "keys": {"range": {"key": key}}} for number in range(count)]}
    with contextlib.suppress(OSError, http.client.HTTPException):
        link.request("POST", "/v1/streams/watch", json.dumps(body))
        verdicts = (line for line in stack.enter_context(link.getresponse()) if line.startswith((b"event: watching", b"event: ended")))
        return list(itertools.islice(verdicts, count)) == [b"event: watching\n"] * count
    return False


def watches(cluster: Deployment, load: Workload) -> None:
    """The applications' own team fills one member after another, so their watches must find the member that has capacity."""
    with contextlib.ExitStack() as leak:
        for name in shuffled_members(cluster, load):
            cluster.restart(name)
            load.await_watches()
            for key, count in ((LONG_KEY, 100), (LONG_KEY, 5), ("shop/k", 1)):
                rejected = cluster.metric(name, "holdfast_watch_rejections_total")
                eventually(lambda: not leak_stream(leak, cluster, name, key, count)
                           and cluster.metric(name, "holdfast_watch_rejections_total") > rejected, f"{name} rejects watches", LIMIT)
        await_warning(cluster, "many_watches")
        assert top_rows(cluster)[0] == ("shop", "watches")
        load.await_watches()


def crowded_restart(cluster: Deployment, load: Workload) -> None:
    """A fleet of etcd's clients has more watches than two members accept, and all of them survive a rolling restart."""
    with contextlib.ExitStack() as stack:
        fleet: list[tuple[Driver, int]] = []
        for name in cluster.names:
            drivers = [etcd_client(stack, cluster, name, "shop") for _ in range(4)]
            target = 0.6 * cluster.metric(name, "holdfast_watch_memory_limit_bytes")
            while cluster.metric(name, "holdfast_watch_memory_bytes") < target:
                fleet += [(driver, driver.open("watch", prefix=LONG_KEY)) for driver in drivers for _ in range(8)]
            for driver in drivers:
                driver.call("set_endpoints", endpoints=cluster.endpoints.split(","))
        restart(cluster, load)
        cluster.write({LONG_KEY: "changed"})
        deadline = time.monotonic() + RECOVERY_LIMIT
        for driver, watch in fleet:
            driver.event(watch, "revision", deadline - time.monotonic())
        load.await_watches()
    cluster.operate("del", LONG_KEY)


def connections(cluster: Deployment, load: Workload) -> None:
    def fill(name: str) -> None:
        accepted = sum(leak_stream(leak, cluster, name, "batch/k", 1) for _ in range(MAX_CONNECTIONS))
        assert MAX_CONNECTIONS / 2 < accepted < MAX_CONNECTIONS, f"{name} accepted {accepted} streams"
    with contextlib.ExitStack() as leak, concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(fill, cluster.names))
        await_warning(cluster, "many_connections")
        assert top_rows(cluster)[0] == ("batch", "connections")
        maintain(cluster, load)
        load.await_watches()


# Disks

def write_cache(cluster: Deployment, load: Workload, thousands: int) -> int:
    """Returns the last revision."""
    return max(cluster.write(random_values(load, f"batch/cache/{part}/", 1000, 600)) for part in range(thousands))


def fill_disks(cluster: Deployment, load: Workload) -> None:
    """Writes history. A checkpoint frees temporary files, so the disks are full only if the rejections outlast several checkpoints."""
    def fills() -> bool:
        accepted = time.monotonic()
        while time.monotonic() < accepted + 4:
            if cluster.write(random_values(load, "batch/state/", 10, 100_000), tolerate="disk_full"):
                accepted = time.monotonic()
            time.sleep(0.1)
        return "short_of_space" in cluster.conditions()  # A slow checkpoint can free its files after the last rejection.
    eventually(fills, "the disks are full", STEP_LIMIT)


def recover_from_full_disk(cluster: Deployment, load: Workload) -> None:
    def has_recovered() -> bool:
        """The writes come last, because an idle cluster must recover without them."""
        put = {"put": {"key": "batch/state/0", "value": "v" * 100_000}}
        return (cluster.run("health").status == 0 and cluster.conditions() <= STANDING_WARNINGS
                and all(cluster.metric(name, 'holdfast_disk_bytes{kind="history"}') < 4 * MIB for name in cluster.names)
                and all("error" not in cluster.send(name, "config/put", put, "batch") for name in cluster.names))
    cluster.operate("status")
    cluster.operate("del", "batch/cache/", "--prefix")
    cluster.operate("compact")
    eventually(has_recovered, "every member is healthy, has removed the compacted history and accepts a write", RECOVERY_LIMIT)
    # The forecast uses the leader's last measurement of free space, which can be older than the removal.
    large = settings_file(cluster, "batch/", random_values(load, "batch/cache/", 70, 100_000))
    eventually(lambda: cluster.attempt("import", large, "--prefix", "batch/", "--dry-run").status == 0, "a large import would fit", LIMIT)
    backup(cluster, load)


def disk(cluster: Deployment, load: Workload) -> None:
    write_cache(cluster, load, thousands=20)
    fill_disks(cluster, load)
    cluster.attempt("snapshot", "save", cluster.dir / "full.backup")  # The backup may fail, but must not hang.
    (cluster.dir / "full.backup").unlink(missing_ok=True)
    name = load.choices.choice(cluster.names)
    assert cluster.kill(name, signal.SIGTERM) == 0, f"{name} did not shut down cleanly"
    cluster.start(name)
    eventually(lambda: "error" not in cluster.send(name, "cluster/revision", {}), f"{name} serves reads", LIMIT)
    recover_from_full_disk(cluster, load)


def disk_after_export(cluster: Deployment, load: Workload) -> None:
    """The paged read pins the history beyond the compaction, and no later write prompts the member to remove that history."""
    revision = write_cache(cluster, load, thousands=3)
    fill_disks(cluster, load)
    cluster.operate("export", "batch/cache/", "--revision", revision, "--output", cluster.dir / "cache.json")
    (cluster.dir / "cache.json").unlink()
    recover_from_full_disk(cluster, load)


def leave_free(cluster: Deployment, name: str, free_bytes: int) -> pathlib.Path:
    """Returns the file that takes the rest of the member's disk."""
    filler = cluster.dir / name / "filler"
    with filler.open("ab", buffering=0) as file:
        while cluster.free_bytes(name) > free_bytes:
            file.write(bytes(MIB))
    return filler


def disk_by_other_files(cluster: Deployment, load: Workload) -> None:
    """All disks stay full for longer than a lease lasts. A load balancer that drops every full member would stop the renewals."""
    end = time.monotonic() + 2.5 * Application.ttl_ms / 1000  # Consul's sessions expire after twice their TTL.
    while time.monotonic() < end:
        fillers = [leave_free(cluster, name, 8 * MIB) for name in cluster.names]  # The members free some space themselves.
        time.sleep(0.5)
    await_warning(cluster, "short_of_space")
    for filler in fillers:
        filler.unlink()


def zero_pages_with(cluster: Deployment, name: str, word: str) -> None:
    pages = 0
    for path in (cluster.dir / name).glob("*.db"):
        if path.name.startswith(("state", "image")):
            with path.open("r+b") as file:
                while page := file.read(PAGE_BYTES):
                    if page.count(word.encode()) * len(word) > 0.95 * PAGE_BYTES:
                        file.seek(file.tell() - PAGE_BYTES)
                        file.write(bytes(PAGE_BYTES))
                        pages += 1
    assert pages, f"the checkpoint of {name} does not contain the value"


def damaged_history(cluster: Deployment, load: Workload) -> None:
    """A second copy of the database does not fit on the damaged member's disk, so the member must keep working without a repair."""
    name, word = load.choices.choice(cluster.names), load.choices.randbytes(8).hex()

    def read_locally(revision: int = 0) -> list[str]:
        get = {"range": {"key": "batch/files/color"}, "revision": revision, "serializable": True}
        return [entry["value"] for entry in cluster.send(name, "config/get", {"get": get}).get("entries", [])]

    def finds_the_damage() -> bool:
        read_locally(damaged_revision)
        return "damaged" in cluster.conditions()

    def applies_a_write() -> None:
        value = str(time.monotonic())
        cluster.write({"batch/files/color": value})
        eventually(lambda: read_locally() == [value], f"{name} applies a write", LIMIT)
    damaged_revision = cluster.write({"batch/files/color": word * 1200})
    applies_a_write()
    for part in range(30):
        values = random_values(load, f"batch/files/{part}/", 10, 100_000)
        eventually(lambda: cluster.write(values, tolerate="disk_full"), "a checkpoint frees its temporary files", LIMIT)
    applies_a_write()
    cluster.stop(name)
    zero_pages_with(cluster, name, word)
    filler = leave_free(cluster, name, 24 * MIB)
    cluster.start(name)
    eventually(finds_the_damage, f"{name} finds the damage", LIMIT)
    for _ in range(10):  # A repair would start during these writes.
        applies_a_write()
        time.sleep(0.5)
    cluster.await_serving()
    if name in cluster.repaired:  # A member does not repair damage that returns within 24 hours.
        replace_disk_of(cluster, name)
    else:
        filler.unlink()
        assert small_disk.resize(cluster.dir / name, 2 * DISK_MIB)  # Earlier steps may have left a large log and history.
        cluster.repaired.add(name)
    cluster.await_healthy()
    cluster.operate("del", "batch/files/", "--prefix")
    cluster.operate("compact")
    eventually(lambda: small_disk.resize(cluster.dir / name, DISK_MIB), "the disk shrinks", LIMIT)


# Quotas and rules

def change_as_ads(cluster: Deployment, expected: dict[str, str], *words: object) -> str:
    """Runs the command after a dry run, and returns its output."""
    cluster.operate(*words, "--dry-run", user="ads")
    output = json.dumps(cluster.operate(*words, user="ads"))
    assert cluster.values("ads/") == expected, f"{words[0]} left other keys than expected"
    return output


def quota_rollback(cluster: Deployment, load: Workload) -> None:
    """The rollback makes one value larger, and deletes the keys that have filled the quota."""
    good = {"ads/banner": "b" * 2000}
    revision = cluster.write(good)
    cluster.write({"ads/banner": ""})
    leak_keys(cluster, "ads/leak/")
    change_as_ads(cluster, good, "rollback", "ads/", "--prefix", "--to", revision)
    cluster.operate("del", "ads/", "--prefix")


def quota_rename(cluster: Deployment, load: Workload) -> None:
    """The keys use more than half of the quota. With the larger values, the rename needs several transactions."""
    for count, size in ((4800, 10), (3000, 600)):
        for folder in ("old", "new"):
            values = random_values(load, f"ads/{folder}/", count, size)
            change_as_ads(cluster, values, "import", settings_file(cluster, "ads/", values), "--prefix", "ads/", "--delete")
        cluster.operate("del", "ads/", "--prefix")


def quota_import(cluster: Deployment, load: Workload) -> None:
    """An import whose first transaction fits the quota, but whose last does not, writes nothing until the quota is raised."""
    values = random_values(load, "ads/", 5000, 600)
    words = ("import", settings_file(cluster, "ads/", values), "--prefix", "ads/")
    for options in (["--dry-run"], []):
        done = cluster.attempt(*words, *options, user="ads")
        assert done.status != 0 and b"quota" in done.err, f"import {options} above the quota: status {done.status}: {done.err.decode()}"
        assert not cluster.entries("ads/"), "the import stopped halfway"
    cluster.operate("quota", "set", "ads", "keys:ads/", "--memory", 2 * ADS_QUOTA)
    change_as_ads(cluster, values, *words)
    cluster.operate("del", "ads/", "--prefix")
    cluster.operate("quota", "set", "ads", "keys:ads/", "--memory", ADS_QUOTA)


def no_delete(cluster: Deployment, load: Workload) -> None:
    cluster.operate("rule", "set", "keys:ads/prod/", "--no-delete")
    good, added = {"ads/prod/color": "blue"}, {"ads/prod/added": "on"}
    revision = cluster.write(good)
    cluster.write({"ads/prod/color": "red"} | added)
    output = change_as_ads(cluster, good | added, "rollback", "ads/", "--prefix", "--to", revision)
    assert "ads/prod/added" in output, f"the rollback does not name the skipped key: {output}"
    cluster.operate("rule", "remove", "keys:ads/prod/")
    cluster.operate("del", "ads/", "--prefix")


# Memory

def lock_as_ads(cluster: Deployment) -> None:
    for ttl in ("10s", "1m"):  # Short and long leases are counted separately.
        cluster.operate("lock", "ads/job", "--try", "--ttl", ttl, "--", "true", user="ads")


def memory(cluster: Deployment, load: Workload) -> None:
    """One team fills the memory with keys. Another team, whose many leases use little of it, is not treated as the cause."""
    with contextlib.ExitStack() as stack:
        client = etcd_client(stack, cluster, cluster.leader(), "ads")
        for _ in range(6):
            client.call("grant_leases", count=1000)
    leak_keys(cluster, "batch/logs/")
    await_warning(cluster, "low_memory")
    lock_as_ads(cluster)
    assert top_rows(cluster)[0] != ("ads", "leases"), "holdfast top blames the leases"
    maintain(cluster, load)
    assert "batch/logs/" in json.dumps(cluster.operate("usage")["keys"])
    cluster.operate("del", "batch/logs/", "--prefix")
    cluster.await_healthy()
    cluster.operate("lease", "revoke", "--owner", "ads")
    cluster.operate("compact")


def leases(cluster: Deployment, load: Workload) -> None:
    def fills() -> bool:
        while (outcome := client.outcome(client.send("grant_leases", count=1000))) != "disk_full":
            assert outcome in ("ok", "unknown", "overloaded"), outcome
        return "low_memory" in cluster.conditions()  # The rejections start at the warning, and the history can still shrink.
    with contextlib.ExitStack() as stack:
        client = etcd_client(stack, cluster, cluster.leader(), "batch")
        eventually(fills, "the leases fill the memory", STEP_LIMIT)
    lock_as_ads(cluster)
    assert top_rows(cluster)[0][0] == "batch"
    maintain(cluster, load)
    cluster.operate("lease", "revoke", "--owner", "batch")


FULL = ("disk_full",)
STEPS = [Step(watches), Step(crowded_restart), Step(connections),
         Step(disk, FULL), Step(disk_after_export, is_idle=True), Step(disk_by_other_files, FULL), Step(damaged_history),
         Step(quota_rollback), Step(quota_rename), Step(quota_import), Step(no_delete), Step(memory, FULL), Step(leases)]
