"""Runs the shared cases of the routing policy on a clock that the test advances."""
import collections
import json
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

from sdk_case import ROOT, holdfast

from holdfast._rotation import Rotation, key_of


def instance(fields: dict[str, Any]) -> holdfast.Instance:
    return holdfast.Instance(fields["id"], "127.0.0.1", fields.get("port", 80), fields.get("weight", 1), "passing", (), {}, {},
                             fields.get("zone", ""), "", False)


class Cases(unittest.TestCase):
    def test_the_shared_cases(self) -> None:
        cases = json.loads((ROOT / "tests/sdk/routing_cases.json").read_text())
        self.assertTrue(cases)
        for case in cases:
            with self.subTest(case["name"]), mock.patch("holdfast._rotation.now", lambda: self.time_ms / 1000):
                self.time_ms, self.rotation = 0, Rotation(())
                self.closers: dict[str, list[Callable[[], None]]] = collections.defaultdict(list)
                for step in case["steps"]:
                    self.run_step(step, case.get("near", ""))

    def test_an_instance_with_a_new_lease_is_forgotten(self) -> None:
        one = instance({"id": "a"})
        rotation = Rotation([one], leases={"a": "1"})
        rotation.record(one, "unreachable")
        for leases, is_on_trial in (({"a": "1"}, True), ({}, True), ({"a": "2"}, False)):
            rotation = Rotation([one], rotation, leases=leases)
            self.assertEqual(rotation.history(one).is_on_trial, is_on_trial, leases)

    def run_step(self, step: dict[str, Any], near: str) -> None:
        rotation = self.rotation
        listed = {one.id: one for one in rotation.instances}
        if "list" in step:
            self.rotation = Rotation(map(instance, step["list"]), rotation, near)
        elif "record" in step:
            for _ in range(step["times"]):
                rotation.record(listed[step["id"]], step["record"])
        elif "advance_ms" in step:
            self.time_ms += step["advance_ms"]
        elif "picks" in step:
            tried = [key_of(listed[name]) for name in step.get("tried", ())]
            within = step.get("within", 300)
            for _ in range(300 // within):
                self.assertEqual({rotation.pick(tried).id for _ in range(within)}, set(step["picks"]), step)
        elif "shares" in step:
            counts = collections.Counter(rotation.pick().id for _ in range(3000))
            for name, (minimum, maximum) in step["shares"].items():
                self.assertTrue(minimum <= counts[name] <= maximum, (step, counts))
        elif "open" in step:
            others = [key_of(one) for one in rotation.instances if one.id != step["open"]]
            self.closers[step["open"]] += [rotation.open_call(others)[1] for _ in range(step["times"])]
        elif "close" in step:
            for _ in range(step["times"]):
                self.closers[step["close"]].pop(0)()
        elif "requests" in step:
            for _ in range(step["requests"]):
                rotation.budget.add_request()
        else:
            self.assertEqual([rotation.budget.take_retry() for _ in range(step["retries"] + 1)], [True] * step["retries"] + [False])
