"""KeyboardInterrupt and the cancellation of asyncio tasks leave no claim behind and lose no event."""
import asyncio
import contextlib
import random

from sdk_case import PATIENCE, SdkCase, holdfast


class Interrupts(SdkCase):
    def test_sigint_ends_a_wait_for_a_lock(self):
        with self.connect().lock(self.name):
            leases = self.leases()
            output = self.run_program("""
                import signal
                signal.signal(signal.SIGINT, signal.default_int_handler)
                with holdfast.Client() as client:
                    try:
                        threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
                        client.lock(NAME, ttl=600)
                    except KeyboardInterrupt:
                        print(client.get(NAME))
            """)
            self.assertEqual((output, self.claims("queue")), ("None\n", []))
            self.assertLessEqual(self.leases(), leases)

    def test_an_interrupt_at_any_line_of_the_calling_thread_leaves_nothing_behind(self):
        leases = self.leases()
        output = self.run_program("""
            import gc, itertools, logging
            logging.disable()

            def interrupt_after(count):
                lines = itertools.count()

                def trace(frame, event, _):
                    # start() is left out: a line event, unlike a signal, can fall between a `with` block and its exit.
                    if event == "line" and "holdfast" in frame.f_globals["__name__"] and frame.f_code.co_name != "start":
                        if next(lines) == count:
                            raise KeyboardInterrupt
                    return trace
                sys.settrace(trace)

            with holdfast.Client() as client:
                for count in itertools.count():
                    try:
                        interrupt_after(count)
                        with client.lock(NAME, ttl=600, wait=30):
                            pass
                        break
                    except KeyboardInterrupt:
                        pass
                    finally:
                        sys.settrace(None)
                    gc.collect()
            print(count)
        """)
        self.assertGreater(int(output), 50)
        self.await_no_leases_except(leases)

    def run_async(self, scenario):
        async def main():
            async with holdfast.aio.Client(self.server.endpoints, timeout=PATIENCE) as client:
                await asyncio.wait_for(scenario(client), 4 * PATIENCE)

        asyncio.run(main())

    def test_a_loss_cancels_the_block_and_nothing_after_it(self):
        async def scenario(client):
            for is_suspended in (True, False):
                with self.assertRaises(holdfast.LockLostError):
                    async with client.lock(self.name) as lock:
                        holdfast.testing.lose_lock(lock)
                        if is_suspended:
                            await asyncio.Event().wait()
                await asyncio.sleep(0.05)

        self.run_async(scenario)

    def test_a_loss_does_not_swallow_the_applications_cancellation(self):
        async def work(client):
            async with client.lock(self.name) as lock:
                holdfast.testing.lose_lock(lock)
                asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
                await asyncio.Event().wait()

        async def scenario(client):
            task = asyncio.create_task(work(client))
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())

        self.run_async(scenario)

    def test_tasks_that_are_cancelled_again_and_again_release_their_locks(self):
        async def work(client):
            async with client.lock(self.name, ttl=600):
                await asyncio.sleep(0.001)

        async def scenario(client):
            for _ in range(100):
                task = asyncio.create_task(work(client))
                await asyncio.sleep(random.uniform(0, 0.01))
                while task.cancel():
                    await asyncio.sleep(0)

        leases = self.leases()
        self.run_async(scenario)
        self.assertLessEqual(self.leases(), leases)

    def test_cancelled_waits_lose_no_revision(self):
        async def write(client):
            return [await client.put(self.name, str(number)) for number in range(50)]

        async def scenario(client):
            received = []
            async with client.watch(self.name) as watch:
                writer = asyncio.create_task(write(client))
                while len(received) < 50:
                    reader = asyncio.create_task(watch.next())
                    await asyncio.sleep(random.uniform(0, 0.003))
                    reader.cancel()
                    with contextlib.suppress(asyncio.CancelledError):
                        received.append((await reader).revision)
            self.assertEqual(received, await writer)

        self.run_async(scenario)
