"""One test for each row of situations.md. The rows spend their time waiting, so all selected rows run concurrently."""
import collections
import concurrent.futures
import copy
import dataclasses
import os
import pathlib
import re
import unittest

import sdks
import situations
from members import Members
from routes import AddressList


@dataclasses.dataclass(frozen=True)
class Row:
    situation: str
    outcomes: dict[str, list[str]]  # by SDK

    @property
    def method(self) -> str:
        return "when_" + "_".join(re.findall(r"\w+", self.situation.lower()))


def read_table() -> list[Row]:
    def observations(cell: str) -> list[str]:
        return re.findall(r"`(.+?)`", cell)
    rows = []
    lines = pathlib.Path(__file__).with_name("situations.md").read_text(encoding="utf-8").splitlines()
    for line in [line for line in lines if line.startswith("|")][2:]:
        _, situation, outcome, differences = (cell.strip() for cell in line.split("|")[1:-1])
        outcomes = dict.fromkeys(sdks.SDKS, observations(outcome))
        for difference in filter(None, differences.split("; ")):
            names, _, cell = difference.partition(": ")
            outcomes |= dict.fromkeys(names.split(", "), observations(cell))
        assert outcomes.keys() == sdks.SDKS.keys(), f"an unknown SDK is named in the row: {situation}"
        rows.append(Row(situation, outcomes))
    return rows


ROWS = {"test_" + row.method: row for row in read_table()}
FAULTS = {method: fault for fault in vars(situations).values() if isinstance(fault, type)
          for method in vars(fault) if method.startswith("when_")}
if unmatched := FAULTS.keys() ^ {row.method for row in ROWS.values()}:
    raise RuntimeError(f"situations.md and situations.py must both contain: {', '.join(sorted(unmatched))}")


def run_row(case: situations.Situations, row: Row, observed: list[str]) -> None:
    try:
        for observation in getattr(case, row.method)():
            observed.append(observation)
    finally:
        case.rendezvous.leave()


class Table(unittest.TestCase):
    selected: list[str] = []  # unittest creates an instance only for each test that it is going to run.

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.selected.append(name)

    @classmethod
    def setUpClass(cls) -> None:
        rows_by_fault = collections.defaultdict(list)
        for name in cls.selected:
            rows_by_fault[FAULTS[ROWS[name].method]].append(ROWS[name])
        cls.shared_cluster = cls.start_cluster()
        # All clients start before any row does, because a starting client uses enough CPU time to disturb a row.
        prepared = {fault: cls.prepare(fault, len(rows)) for fault, rows in rows_by_fault.items()}
        pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(len(cls.selected)))
        cls.runs = {}
        for fault, rows in rows_by_fault.items():
            for row in rows:
                case, observed = copy.copy(prepared[fault]), []
                case.rename()
                cls.runs[row.method] = case, observed, pool.submit(run_row, case, row, observed)

    @classmethod
    def start_cluster(cls) -> Members:
        cluster = Members(1).__enter__()
        cls.addClassCleanup(cluster.close)
        return cluster

    @classmethod
    def prepare(cls, fault: type[situations.Situations], rows: int) -> situations.Situations:
        case = fault()
        case.addCleanup = cls.addClassCleanup
        case.sdk = sdks.selected()
        case.command = case.sdk.adapter()
        case.cluster = cls.start_cluster() if fault.has_own_cluster else cls.shared_cluster
        case.route = AddressList(None, case.cluster)
        case.rendezvous = situations.Rendezvous(rows)
        case.rename()
        case.prepare()
        return case

    def check(self, row: Row) -> None:
        case, observed, run = self.runs[row.method]
        error, expected = run.exception(), row.outcomes[os.environ["SDK"]]
        is_expected = len(observed) == len(expected) and all(one in allowed.split(" or ") for one, allowed in zip(observed, expected))
        if error or not is_expected:
            raise AssertionError(f"{case.name}: expected {expected}, but observed {observed}\n"
                                 f"stderr: {case.client.log()[-2000:]}") from error


for test_name, table_row in ROWS.items():
    setattr(Table, test_name, lambda self, row=table_row: self.check(row))
