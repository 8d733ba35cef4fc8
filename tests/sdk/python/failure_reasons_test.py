"""The reasons that blocks, exits and losses send to a fake member, and the repetition without a rejected reason."""
from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import sys
import unittest
from typing import Any
from unittest import mock

from fake_member import FakeMember
from sdk_case import PATIENCE, SDK, holdfast

INSTANCE: dict[str, Any] = {"id": "a", "address": "127.0.0.1", "port": 1, "ttl": 600}
ERRORS = {ValueError("secret"): "ValueError", SystemExit(3): "exit status 3", SystemExit("secret"): "exit status 1",
          SystemExit(0): None, SystemExit(): None, KeyboardInterrupt(): None, asyncio.CancelledError(): None}


class Reasons(unittest.TestCase):
    def setUp(self) -> None:
        self.member = FakeMember(self)
        self.member.methods["locks/enqueue"] = lambda _: {"token": 7}
        self.member.methods["registry/register"] = lambda _: {"revision": 5}
        self.options = {"endpoints": [self.member.endpoint], "timeout": PATIENCE, "discover": False}
        self.client = self.enterContext(holdfast.Client(**self.options))

    def texts(self, method: str) -> list[str | None]:
        return [body["reason"]["text"] if "reason" in body else None for body in self.member.received(method)]

    def assert_both_report(self, texts: list[str | None]) -> None:
        self.assertEqual((self.texts("locks/release"), self.texts("registry/deregister")), (texts, texts))

    def test_a_block_reports_its_error_unless_the_stop_was_requested(self) -> None:
        for error in ERRORS:
            with self.assertRaises(type(error)), self.client.register("web", **INSTANCE), self.client.lock("a", ttl=600):
                raise error
        self.assert_both_report(list(ERRORS.values()))

    def test_the_blocks_of_an_asyncio_lock_and_client_report_their_error(self) -> None:
        async def main() -> None:
            for error in ERRORS:
                with self.assertRaises(type(error)):
                    async with holdfast.aio.Client(**self.options) as client:
                        await client.register("web", **INSTANCE)
                        async with client.lock("a", ttl=600):
                            raise error

        asyncio.run(main())
        self.assert_both_report(list(ERRORS.values()))

    def test_an_error_after_a_cancellation_or_a_close_is_no_failure(self) -> None:
        async def job(_: object) -> None:
            main_task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(PATIENCE)
            raise ValueError

        async def main() -> None:
            async with holdfast.aio.Client(**self.options) as client:
                await client.run_once("a", "today", job, ttl=600)

        with contextlib.closing(asyncio.new_event_loop()) as loop, self.assertLogs("holdfast"):
            main_task = loop.create_task(main())
            self.assertRaises(asyncio.CancelledError, loop.run_until_complete, main_task)
        with self.assertRaises(ValueError), self.client.lock("a", ttl=600):
            self.client.close()
            raise ValueError
        self.assertEqual(self.texts("locks/release"), [None, None])

    def test_the_last_mark_takes_precedence_and_is_made_valid(self) -> None:
        with self.assertRaises(ValueError), self.client, self.client.lock("a", ttl=600) as lock:
            for handle in (lock, self.client.register("web", **INSTANCE)):
                handle.mark_failed("first")
                handle.mark_failed("\udc80" + "é" * 300)
            raise ValueError
        self.assert_both_report(["?" + "é" * 199])

    def test_an_uncaught_exception_is_reported_at_exit(self) -> None:
        source = f"import holdfast; client = holdfast.Client(**{self.options}); client.register('web', **{INSTANCE}); 1 / 0"
        subprocess.run([sys.executable, "-c", source], env=os.environ | {"PYTHONPATH": str(SDK)},
                       capture_output=True, timeout=120, check=False)
        self.assertEqual(self.texts("registry/deregister"), ["ZeroDivisionError"])

    def test_a_lapse_that_the_application_notices_first_is_lost_contact(self) -> None:
        lock = self.client.lock("a", ttl=600)
        with self.assertLogs("holdfast"):
            with mock.patch("holdfast._locks.Hold._check_lease"), mock.patch("holdfast._lease_state._SAFE_FRACTION", 0):
                self.assertRaises(holdfast.LockLostError, lock.release)
            self.client.close()
        self.assertEqual([body["reason"] for body in self.member.received("leases/revoke")], [{"kind": "lostContact"}])
        self.assertEqual(self.texts("locks/release"), [])
