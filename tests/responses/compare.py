#!/usr/bin/env python3
"""Sends the same generated requests to two builds of holdfastd, and reports how the responses differ: see README.md."""
import argparse
import collections
import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import pathlib
import random
import re
import sys

sys.dont_write_bytecode = True
os.environ.setdefault("HOLDFAST_BIN", "")  # cluster.py requires it, but Member selects its own program.
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import compatible_apis  # noqa: E402
import framing  # noqa: E402
import native_api  # noqa: E402
from cluster import Cluster, eventually, free_ports  # noqa: E402
from differences import ADDED, MESSAGE, differences, excerpts  # noqa: E402
from wire import Client, Response  # noqa: E402

SCENARIOS = (native_api.values, native_api.large_lists, native_api.watches, native_api.authentication,
             compatible_apis.consul, compatible_apis.etcd, framing.framing, framing.websockets, framing.routes)


class Member(Cluster):
    def __init__(self, program, client_port, peer_port):
        super().__init__(members=1, options=("--check-networks", "off"))
        self.program = program
        self.client_ports["n1"], self.peer_ports["n1"] = client_port, peer_port

    def server_words(self, name):
        return [str(self.program), *super().server_words(name)[1:]]


@contextlib.contextmanager
def new_member(program, ports):
    """Yields a client of a member with an empty data directory."""
    client_port, peer_port, spare_port = ports
    with Member(program, client_port, peer_port) as member, Client(client_port, spare_port) as client:
        eventually(lambda: re.search(r"event=feature_level level=(\d+) announced=\1\b", member.log("n1")), "the feature level is set")
        yield client
        assert member.servers["n1"].poll() is None, f"{program} has exited"


def all_scenarios(program):
    with new_member(program, free_ports(3)) as client:
        document = json.loads(client.request("GET", "/v1/openapi.json").body)
    services = sorted({path.split("/")[2] for path, item in document["paths"].items() if "post" in item})
    return ({service: functools.partial(native_api.generated, document, service) for service in services}
            | {scenario.__name__: scenario for scenario in SCENARIOS})


def run(programs, seed, name, scenario):
    """Returns the label and the two responses of each request. The builds use the same ports, because responses contain them."""
    ports, recorded = free_ports(3), []
    for program in programs:
        with new_member(program, ports) as client:
            scenario(client, random.Random(f"{seed} {name}"))
        recorded.append(client.responses)
    old, new = recorded
    return [(f"{name}: {label}", *pair) for label in old | new
            for pair in itertools.zip_longest(old[label], new[label], fillvalue=Response(b"", "(not sent)"))]


def report(pairs, examples):
    """Prints the differences. Returns the number of differing responses by kind."""
    groups, totals = collections.defaultdict(list), collections.Counter()
    for label, old, new in pairs:
        found = {(kind, place): values for kind, place, *values in differences(old, new)}
        totals.update({kind for kind, _ in found})
        for group, values in found.items():
            groups[group].append((label, old.request or new.request, values))
    for (kind, place), found in sorted(groups.items()):
        print(f"{kind} {place}: {len(found)} responses")
        distinct = {}
        for label, request, values in found:
            distinct.setdefault((label if kind != MESSAGE else "", excerpts(*values)), (label, request, values))
        for label, request, values in list(distinct.values())[:examples]:
            shown = re.sub(rb" HTTP/1.1\r\nHost: localhost\r\n(Content-Length: \d+\r\n\r\n)?", b" ", request[:300])
            print("  {}: {}\n    old: {}\n    new: {}".format(label, shown, *excerpts(*values)))
    statuses = collections.Counter(re.sub(r"HTTP/\S+ (\d)[^(]*", r"\1xx", old.status) for _, old, _ in pairs)
    print(f"{len(pairs)} requests. Old build:", ", ".join(f"{count} {status}" for status, count in sorted(statuses.items())))
    print("Differences:", ", ".join(f"{count} {kind}" for kind, count in sorted(totals.items())) or "none")
    return totals


def find_server(build):
    for program in (pathlib.Path(build, "holdfastd"), pathlib.Path(build, "bin/holdfastd")):
        if program.is_file():
            return program.resolve()
    raise argparse.ArgumentTypeError(f"{build} contains neither holdfastd nor bin/holdfastd")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", metavar="OLD_BUILD", type=find_server)
    parser.add_argument("new", metavar="NEW_BUILD", type=find_server)
    parser.add_argument("--seed", type=int, default=1, help="seed of the generated requests (default: %(default)s)")
    parser.add_argument("--only", nargs="+", metavar="SCENARIO", help="run only these scenarios")
    parser.add_argument("--examples", type=int, default=1, help="examples for each group of differences (default: %(default)s)")
    parser.add_argument("--compatible", action="store_true", help="succeed if only messages have changed or fields were added")
    options = parser.parse_args()
    scenarios = all_scenarios(options.old)
    names = options.only or list(scenarios)
    if unknown := set(names) - set(scenarios):
        parser.error(f"unknown scenario {', '.join(sorted(unknown))}: use {', '.join(scenarios)}")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = pool.map(lambda name: run((options.old, options.new), options.seed, name, scenarios[name]), names)
        totals = report(list(itertools.chain(*results)), options.examples)
    return 1 if set(totals) - ({MESSAGE, ADDED} if options.compatible else set()) else 0


if __name__ == "__main__":
    sys.exit(main())
