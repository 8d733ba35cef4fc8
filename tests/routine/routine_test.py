"""An operator maintains one cluster and exhausts its limits, while applications use it. README.md describes the variables."""
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import shlex
import shutil
import tempfile
import time
import unittest
from collections.abc import Iterator

import applications
import operations
import shortages
import small_disk
from cluster import BIN
from deployment import DISK_MIB, MIB, Deployment
from workload import Step, Workload

SEED = os.environ.get("ROUTINE_SEED", "1")
SECONDS = float(os.environ.get("ROUTINE_SECONDS", "0"))
OLD_PROGRAMS = os.environ.get("ROUTINE_UPGRADE_FROM")
STEPS = {step.action.__name__: [step] for step in operations.STEPS + shortages.STEPS}
GROUPS = {"operations": operations.STEPS, "shortages": shortages.STEPS}


def selection(variable: str, known: list[str], default: list[str]) -> list[str]:
    names = os.environ.get(variable, ",".join(default)).split(",")
    if unknown := [name for name in names if name not in known]:
        raise ValueError(f"{variable} contains {unknown}; choose from {', '.join(known)}")
    return names


def schedule(steps: list[Step]) -> Iterator[Step]:
    """Every step runs once, and further passes follow until SECONDS have passed."""
    choices, end = random.Random(SEED), time.monotonic() + SECONDS
    if OLD_PROGRAMS:
        yield Step(operations.upgrade)
    yield from choices.sample(steps, len(steps))
    while time.monotonic() < end:
        yield from (step for step in choices.sample(steps, len(steps)) if time.monotonic() < end)


def resources(pid: int) -> dict[str, int]:
    process = pathlib.Path(f"/proc/{pid}")
    return {"pid": pid, "resident_bytes": int((process / "statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE"),
            "descriptors": len(os.listdir(process / "fd")), "threads": len(os.listdir(process / "task"))}


class Routine(unittest.TestCase):
    def setUp(self) -> None:
        self.steps = [step for name in selection("ROUTINE_STEPS", [*GROUPS, *STEPS], [*GROUPS]) for step in (GROUPS | STEPS)[name]]
        clients = selection("ROUTINE_CLIENTS", [*applications.NAMES], [*applications.NAMES])
        if not small_disk.take_own_mounts():
            self.skipTest("this system does not let the test mount small disks")
        print(f"ROUTINE_SEED={SEED}", flush=True)
        options = shlex.split(os.environ.get("ROUTINE_OPTIONS", ""))
        self.cluster = self.enterContext(Deployment(pathlib.Path(OLD_PROGRAMS or BIN), options))
        self.cluster.configure()
        stack = self.enterContext(contextlib.ExitStack())
        self.applications = [applications.start(stack, self.cluster, name) for name in clients]

    def save(self, load: Workload) -> pathlib.Path:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-routine."))
        (directory / "history.json").write_text(json.dumps(dataclasses.asdict(load.history)))
        for one in self.applications:
            (directory / f"{one.name}.log").write_text(one.log())
        (directory / "status.txt").write_bytes(self.cluster.run("status", text=True).out)
        for log in self.cluster.dir.glob("*.log"):
            shutil.copy(log, directory)
        return directory

    def record_resources(self, step: str) -> None:
        cluster = self.cluster
        used = {name: resources(cluster.servers[name].pid) | {"disk_bytes": DISK_MIB * MIB - cluster.free_bytes(name)}
                for name in cluster.names}
        used |= {one.name: resources(one.driver.running.pid) for one in self.applications}
        with open(os.environ.get("ROUTINE_RESOURCES", os.devnull), "a", encoding="utf-8") as file:
            print(json.dumps({"time": round(time.time()), "step": step, "processes": used}), file=file)

    def test_no_step_costs_a_lock_an_instance_a_watch_or_a_write(self) -> None:
        for number, step in enumerate(schedule(self.steps), 1):
            name, began = step.action.__name__, time.monotonic()
            print(f"{time.strftime('%T', time.gmtime())} step {number}, {name}: ", end="", flush=True)
            load = Workload(self.cluster, self.applications, f"{SEED} {number}")
            try:
                load.accompany(step)
            except Exception:
                print(f"failed with ROUTINE_SEED={SEED}; the history and the logs are in {self.save(load)}", flush=True)
                raise
            print(f"{len(load.history.grants())} grants and {len(load.writes)} writes in {time.monotonic() - began:.1f} s", flush=True)
            self.record_resources(name)
