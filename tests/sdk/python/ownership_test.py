"""Which thread or task owns a lock: the leases that its requests name, and who may re-enter."""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import os
import unittest
from typing import Any
from unittest import mock

from fake_member import FakeMember
from sdk_case import PATIENCE, SdkCase, holdfast


class Nesting(unittest.TestCase):
    def setUp(self) -> None:
        self.member = FakeMember(self)
        self.member.methods["locks/enqueue"] = lambda _: {"token": 7}
        self.client = self.enterContext(holdfast.Client(self.member.endpoint, timeout=PATIENCE, discover=False))
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))

    def last_request(self) -> Any:
        return self.member.received("locks/enqueue")[-1]["acquire"]

    def inside(self) -> list[int]:
        self.client.lock("inner", ttl=500).release()
        return list(self.last_request().get("inside", []))

    def test_a_thread_names_its_newest_holds_until_any_thread_releases_them(self) -> None:
        locks = [self.client.lock(str(number), ttl=600) for number in range(18)]
        self.assertEqual((self.inside(), self.pool.submit(self.inside).result()), (list(range(18, 2, -1)), []))
        for lock in locks[1:]:
            self.pool.submit(lock.release).result()
        self.assertEqual(self.inside(), [1])
        locks[0].release()
        self.assertEqual(self.inside(), [])

    def test_a_lock_moves_to_the_thread_that_enters_its_block(self) -> None:
        lock = self.client.lock("a", ttl=600)
        self.pool.submit(lock.__enter__).result()
        self.assertEqual((self.inside(), self.pool.submit(self.inside).result()), ([], [1]))
        lock.release()

    def test_a_child_task_is_nested_only_in_the_holds_that_precede_it(self) -> None:
        async def inside(client: holdfast.aio.Client, start: asyncio.Event) -> Any:
            await start.wait()
            async with client.lock("inner", ttl=500):
                return self.last_request().get("inside")

        async def main() -> None:
            async with holdfast.aio.Client(self.member.endpoint, timeout=PATIENCE, discover=False) as client:
                earlier = asyncio.create_task(inside(client, start := asyncio.Event()))
                lock = await client.lock("a", ttl=600)
                start.set()
                self.assertEqual((await earlier, await asyncio.create_task(inside(client, start))), (None, [1]))
                self.assertEqual(await client.lead("leader", lambda _: inside(client, start), ttl=600), [3, 1])
                await lock.release()

        with mock.patch("holdfast._idle_leases._IDLE_TIME", 600):
            asyncio.run(main())

    def test_the_outer_leases_count_only_with_the_innermost_lease(self) -> None:
        for innermost, expected in [("00ff", [255, 16, 10]), ("", [])]:
            with mock.patch.dict(os.environ, HOLDFAST_LEASE=innermost, HOLDFAST_OUTER_LEASES="10,,-1,a"):
                self.assertEqual(self.inside(), expected)


class Reentrancy(SdkCase):
    def test_the_last_release_frees_the_lock_in_any_order(self) -> None:
        client = self.connect()
        first = client.lock(self.name, also=[self.name + "/b"])
        with client.lock(self.name + "/b", shared=True, reentrant=True, wait=0) as second:
            self.assertRaisesRegex(holdfast.InvalidArgumentError, "shares its token", first.downgrade)
            first.release()
            self.assertEqual((second.token, first.is_safe(), second.transact([]).succeeded), (first.token, False, True))
        self.assertEqual(self.claims("holders"), [])

    def test_a_loss_reaches_every_handle_and_is_logged_once(self) -> None:
        with self.assertLogs("holdfast") as logs, self.connect() as client:
            on_lost = mock.Mock()
            first, *others = [client.lock(self.name, reentrant=True, wait=0, on_lost=on_lost) for _ in range(3)]
            first.release()
            holdfast.testing.lose_lock(others[0])
            self.assertRaises(holdfast.LockLostError, client.lock, self.name, reentrant=True)
            for lock in others:
                self.assertRaises(holdfast.LockLostError, lock.release)
        self.assertEqual((len(logs.output), len(on_lost.call_args_list)), (1, 2))

    def test_a_request_cannot_need_more_than_the_hold_has(self) -> None:
        client = self.connect()
        cases: list[tuple[dict[str, Any], dict[str, Any], str]] = [
            ({}, {"also": ["b"]}, "include"), ({"shared": True}, {}, "mode"), ({"permits": 2}, {"permits": 3}, "2 permits"),
            ({}, {"at_least": 1}, "at_least"), ({"at_most": 600}, {"at_most": 60}, "at_most"), ({}, {"once": "monday"}, "once"),
            ({"delay": 1}, {"delay": 2}, "lock delay")]
        for held, wanted, hint in cases:
            with client.lock(self.name, **held), self.assertRaisesRegex(holdfast.InvalidArgumentError, hint):
                client.lock(self.name, reentrant=True, wait=0, **wanted)
        with client.lock(self.name) as lock:
            lock.downgrade()
            self.assertRaisesRegex(holdfast.InvalidArgumentError, "mode shared", client.lock, self.name, reentrant=True)

    def test_a_thread_with_the_holders_context_does_not_reenter(self) -> None:
        client = self.connect()
        with client.lock(self.name), concurrent.futures.ThreadPoolExecutor() as pool:
            request = pool.submit(contextvars.copy_context().run, client.lock, self.name, reentrant=True, wait=0)
            self.assertRaises(holdfast.LockBusyError, request.result)

    def test_a_job_reenters_as_its_caller_but_a_child_task_does_not(self) -> None:
        client = holdfast.aio.Client(self.endpoint, timeout=PATIENCE)

        async def job(_: holdfast.aio.Lock) -> None:
            for name in (self.name, self.name + "/job"):
                async with client.lock(name, reentrant=True, wait=0):
                    with self.assertRaises(holdfast.LockBusyError):
                        await asyncio.create_task(client.lock(name, reentrant=True, wait=0))

        async def main() -> str:
            async with client, client.lock(self.name):
                return await client.run_once(self.name + "/job", "monday", job)

        self.assertEqual(asyncio.run(main()), "ran")

    def test_a_forked_child_gets_neither_a_hold_nor_a_spare_of_its_parent(self) -> None:
        output = self.run_program("""
            def next_lease():
                with client.lock(NAME + "/other", ttl=600) as lock:
                    return lock._resource.claim.lease.id

            with holdfast.Client() as client, client.lock(NAME, ttl=600):
                spare = next_lease()
                if not os.fork():
                    try:
                        client.lock(NAME, reentrant=True, wait=0)
                    except holdfast.LockBusyError:
                        print(next_lease() == spare, flush=True)
                    client.close()
                    os._exit(0)
                os.wait()
                print(next_lease() == spare)
        """)
        self.assertEqual(output, "False\nTrue\n")
