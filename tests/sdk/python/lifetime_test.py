"""Closing, forgetting and exiting leave no thread, descriptor or lease behind."""
import asyncio
import gc
import os
import threading

from cluster import eventually
from sdk_case import PATIENCE, SdkCase, holdfast


def footprint():
    return threading.active_count(), len(os.listdir("/proc/self/fd"))


class Lifetime(SdkCase):
    def setUp(self):
        super().setUp()
        gc.collect()
        self.before = footprint(), self.leases()

    def assert_nothing_is_left(self):
        self.assertEqual(footprint(), self.before[0])
        self.assertLessEqual(self.leases(), self.before[1])

    def test_close_frees_everything(self):
        for _ in range(5):
            with holdfast.Client([self.endpoint.replace("127.0.0.1", "localhost")], timeout=PATIENCE) as client:
                handles = [client.follow(self.name, on_change=len), client.watch(self.name), client.observe(self.name),
                           client.resolver(self.name), client.register(self.name, id="a", address="127.0.0.1", port=1)]
                client.put(self.name, "x")
                client.campaign(self.name, "a").release()
            self.assert_nothing_is_left()
            self.assertEqual(list(handles[1]), [])
            with self.assertRaisesRegex(holdfast.RejectedError, "closed"):
                client.get(self.name)

    def test_close_frees_everything_under_asyncio(self):
        async def use():
            async with holdfast.aio.Client(self.server.endpoints, timeout=PATIENCE) as client:
                settings = await client.follow(self.name)
                await asyncio.gather(*(client.put(f"{self.name}/{number}", "x") for number in range(200)))
                async with client.lock(self.name):
                    pass
            return settings

        asyncio.run(use())
        self.assert_nothing_is_left()

    def test_a_client_that_is_closed_inside_a_block_ends_with_that_block(self):
        client = self.connect()
        with client.lock(self.name) as lock:
            client.close()
            self.assertFalse(lock.is_safe())
            self.assertTrue(lock.transact([holdfast.Put(self.name, "checkpoint")]).succeeded)
        self.assert_nothing_is_left()

    def test_a_callback_can_close_its_client(self):
        client, closed = self.connect(), threading.Event()
        client.follow(self.name, on_change=lambda _: (client.close(), closed.set()))
        client.put(self.name, "x")
        self.assertTrue(closed.wait(PATIENCE))
        eventually(lambda: footprint() == self.before[0], "the threads end")

    def test_a_forgotten_client_ends_with_its_last_handle(self):
        client = holdfast.Client(self.server.endpoints, timeout=PATIENCE)
        client.register(self.name, id="a", address="127.0.0.1", port=1)
        settings = client.follow(self.name)
        del client
        gc.collect()
        self.api("config/put", put={"key": self.name, "value": "x"})
        eventually(settings.items, "the copy is updated")
        self.assertEqual(len(self.api("registry/resolve", service=self.name)["instances"]), 1)
        settings = None
        eventually(lambda: gc.collect() >= 0 and footprint() == self.before[0], "the client ends")
        self.assert_nothing_is_left()

    def test_a_forgotten_lock_is_released_with_a_warning(self):
        client, losses = self.connect(), []
        with self.assertLogs("holdfast") as logs:
            client.lock(self.name, ttl=600, on_lost=losses.append)
            eventually(lambda: logs.output and losses and not self.claims("holders"), "the lock is released")
        self.assertIn("garbage collected", logs.output[0])

    def test_an_open_client_does_not_keep_the_program_alive(self):
        self.run_program("""
            holdfast._core._EXIT_TIMEOUT *= 3  # The deregistration can take seconds on a loaded machine.
            client = holdfast.Client()
            settings = client.follow(NAME, on_change=lambda _: time.sleep(600))
            client.put(NAME, "x")
            client.register(NAME, id="a", address="127.0.0.1", port=1, ttl=600)
            watch = client.watch(NAME)
            threading.Thread(target=lambda: list(watch), daemon=True).start()
        """)
        self.assertEqual(self.api("registry/resolve", service=self.name)["instances"], [])

    def test_exit_does_not_release_a_lock_whose_work_is_running(self):
        self.run_program("""
            held = threading.Event()

            def work():
                with holdfast.Client().lock(NAME, ttl=600):
                    held.set()
                    time.sleep(600)

            threading.Thread(target=work, daemon=True).start()
            held.wait()
        """)
        self.assertEqual(len(self.claims("holders")), 1)
