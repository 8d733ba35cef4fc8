#!/usr/bin/env python3
"""Compares the lock rate of the SDKs with the rate of etcd's clients on etcd. See README.md."""
import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from typing import Any, NamedTuple, Union

from clusters import Cluster, Etcd, Failed, Holdfast, exit_on_sigterm

TREE = pathlib.Path(__file__).resolve().parents[2]
SOURCES = TREE / "bench/compare/sdk_loads"
COMPARED = ["Python", "Go"]  # the languages that also run against etcd
LANGUAGES = [*COMPARED, "Java", "TypeScript"]
DISTINCT = "distinct"  # every cycle locks a new name
WARM_UP_BATCHES = 4


class Load(NamedTuple):
    language: str
    workers: int
    locks: Union[int, str]


# Debian's python3-etcd3 raises TypeError when a lock is busy, so Python has no contended load.
LOADS = [Load("Python", 1, 1), Load("Python", 16, 16), Load("Go", 1, 1), Load("Go", 64, 64), Load("Go", 64, 1),
         *(Load(language, 64, DISTINCT) for language in LANGUAGES)]


def output_of(words: list[str], **variables: str) -> str:
    run = subprocess.run(words, env={**os.environ, **variables}, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise Failed(f"{' '.join(words)}: {(run.stderr or run.stdout).strip()[-1000:]}")
    return run.stdout


def go_variables() -> dict[str, str]:
    """Debian's etcd client is not a module, so the SDK joins that client on a GOPATH. A fixed path lets Go cache the compiled SDK."""
    directory = TREE / "build/bench-gopath"
    (directory / "src").mkdir(parents=True, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        (directory / "src/holdfast").symlink_to(os.path.relpath(TREE / "client/go", (directory / "src").resolve()))
    return {"GO111MODULE": "off", "GOPATH": f"{directory}:/usr/share/gocode", "CGO_ENABLED": "0", "GOFLAGS": ""}


def build_go(directory: pathlib.Path, name: str) -> str:
    program = str(directory / name)
    output_of(["go", "build", "-ldflags=-w", "-o", program, str(SOURCES / f"{name}.go")], **go_variables())
    return program


def build(language: str, directory: pathlib.Path) -> list[str]:
    """Returns the command of a language's load generator."""
    if language == "Python":
        return ["/usr/bin/python3", "-B", str(SOURCES / "locks.py")]
    if language == "Go":
        return [build_go(directory, "locks")]
    if language == "Java":
        if not (built := os.environ.get("SDK_JAVA_BUILD")):
            built = str(directory / "java")
            output_of([str(TREE / "tests/sdk/java/check.sh"), "build"], SDK_JAVA_BUILD=built)
        return ["java", "-cp", f"{built}/programs:{built}/lib/*", "Adapter"]
    if not (built := os.environ.get("SDK_JS_BUILD")):
        built = str(directory / "js")
        output_of([str(TREE / "tests/sdk/js/build.sh"), built])
    return ["node", f"{built}/app/adapter.mjs"]


def measure_adapter(program: list[str], endpoints: list[str], load: Load, seconds: float) -> float:
    """Runs batches of cycles in an adapter of tests/sdk. All batches but the last warm up the JIT compiler."""
    with subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as adapter:
        def call(**request: object) -> Any:
            print(json.dumps(request), file=adapter.stdin, flush=True)
            response = json.loads(next(iter(adapter.stdout or ()), "{}"))
            if "ok" not in response:
                raise Failed(f"{load.language}: {request} returned {response}")
            return response["ok"]

        call(id=1, op="connect", endpoints=endpoints)
        rate = 500.0
        for batch in range(WARM_UP_BATCHES + 1):
            count = max(load.workers, round(rate * seconds))
            rate = count / call(id=2 + batch, op="cycles", workers=load.workers, count=count, prefix=f"{load.language}-{batch}-")["seconds"]
        return rate


def measure(program: list[str], cluster: Cluster, load: Load, seconds: float, follower: bool) -> float:
    leader = cluster.leader() or cluster.clients[0]
    endpoints = sorted(cluster.clients, key=lambda address: (address == leader) == follower)
    if cluster.name == "holdfast":
        del endpoints[1:]  # An SDK would pick an endpoint at random, and the rate depends on the member's role.
    if load.language not in COMPARED:
        return measure_adapter(program, endpoints, load, seconds)
    words = [*program, cluster.name, ",".join(endpoints), str(load.workers), str(load.locks), str(seconds)]
    return float(output_of(words, PYTHONPATH=str(TREE / "client/python")))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--languages", nargs="+", choices=LANGUAGES, default=COMPARED, help="SDKs to measure (default: Python Go)")
    parser.add_argument("--distinct", action="store_true", help="run only the loads in which every cycle locks a new name")
    parser.add_argument("--follower", action="store_true", help="connect to a follower instead of the leader")
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds per service (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=3.0, help="duration of each load in seconds (default: %(default)s)")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin",
                        help="directory of Holdfast's programs (default: %(default)s)")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the servers' data, on a real disk (default: %(default)s)")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be greater than 0")
    exit_on_sigterm()
    loads = [load for load in LOADS if load.language in options.languages and (load.locks == DISTINCT or not options.distinct)]
    rates: dict[tuple[Load, str], list[float]] = defaultdict(list)
    try:
        with tempfile.TemporaryDirectory() as directory:
            programs = {language: build(language, pathlib.Path(directory)) for language in set(options.languages)}
            kinds: list[type[Cluster]] = [Holdfast, Etcd] if programs.keys() & COMPARED else [Holdfast]
            for kind in kinds * options.rounds:
                with kind(options.bin.resolve(), options.scratch) as cluster:
                    for load in loads:
                        if kind is Holdfast or load.language in COMPARED:
                            rate = measure(programs[load.language], cluster, load, options.seconds, options.follower)
                            rates[load, kind.name].append(rate)
    except (Failed, OSError) as error:
        print(f"sdks.py: {error}", file=sys.stderr)
        return 1
    print("| Language | Workers | Locks | Holdfast | etcd | Ratio |\n|---|---|---|---|---|---|")
    for load in loads:
        ours, theirs = (statistics.median(rates[load, name] or [0]) for name in ("holdfast", "etcd"))
        comparison = f"{theirs:,.0f} | {ours / theirs:.1f}" if theirs else "- | -"
        print(f"| {load.language} | {load.workers} | {load.locks} | {ours:,.0f} | {comparison} |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
