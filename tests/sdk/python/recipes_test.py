"""The parts of the recipes that depend on Python: signals, forks, task cancellation and wrong functions."""
import asyncio
import threading

from sdk_case import PATIENCE, SdkCase, holdfast


class Recipes(SdkCase):
    def test_a_signal_handler_stops_a_leader_and_a_candidate(self):
        output = self.run_program("""
            import signal
            signal.signal(signal.SIGALRM, lambda *_: stop.set())

            def work(leadership):
                signal.setitimer(signal.ITIMER_REAL, 0.1)
                print(leadership.wait_lost(), leadership.is_safe(), leadership.transact([]).succeeded)

            with holdfast.Client() as client:
                client.lead(NAME, work, ttl=600, stop=(stop := threading.Event()))
                with holdfast.Client() as other, other.campaign(NAME, "other", ttl=600, wait=0):
                    stop.clear()
                    signal.setitimer(signal.ITIMER_REAL, 0.3)
                    print(client.lead(NAME, work, stop=stop))
        """)
        self.assertEqual(output, "True False True\nNone\n")

    def test_lead_survives_a_temporary_error_and_ends_with_its_client(self):
        client, tokens = self.connect(), []

        def work(leadership):
            tokens.append(leadership.token)
            if len(tokens) == 1:
                raise holdfast.UnknownOutcomeError("no response")
            threading.Thread(target=client.close).start()
            leadership.wait_lost()

        with self.assertLogs("holdfast"), self.assertRaisesRegex(holdfast.RejectedError, "closed"):
            client.lead(self.name, work, ttl=600)
        self.assertEqual((len(set(tokens)), self.claims("holders")), (2, []))

    def test_lead_survives_the_loss_of_another_lock_but_not_the_use_of_a_released_lock(self):
        client, tokens = self.connect(), []

        def work(leadership):
            tokens.append(leadership.token)
            with client.lock(self.name + "/other", ttl=600) as lock:
                if len(tokens) == 1:
                    holdfast.testing.lose_lock(lock)
            if len(tokens) == 2:
                lock.transact([])

        with self.assertLogs("holdfast"), self.assertRaisesRegex(holdfast.LockLostError, "has been released"):
            client.lead(self.name, work, ttl=600)
        self.assertEqual(len(set(tokens)), 2)

    def test_lead_follows_the_causes_and_groups_of_an_error(self):
        temporary, wrapped, cyclic = holdfast.UnknownOutcomeError("no response"), RuntimeError(), RuntimeError()
        wrapped.__cause__, cyclic.__cause__ = temporary, cyclic
        errors = [ExceptionGroup("temporary", [temporary, wrapped]), ExceptionGroup("mixed", [temporary, cyclic])]

        def work(_):
            raise errors.pop(0)

        with self.assertLogs("holdfast"), self.assertRaisesRegex(ExceptionGroup, "mixed"):
            self.connect().lead(self.name, work, ttl=600)

    def test_a_cancellation_after_the_signal_does_not_interrupt_the_cleanup(self):
        flushed = []

        async def work(leadership, caller):
            try:
                holdfast.testing.lose_lock(leadership)
                await asyncio.Event().wait()
            finally:
                caller.cancel()
                for _ in range(10):  # lets the caller handle its cancellation
                    await asyncio.sleep(0)
                flushed.append(True)

        async def main():
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                task = asyncio.create_task(client.lead(self.name, lambda leadership: work(leadership, task), ttl=600))
                await asyncio.wait([task])
                return task.cancelled()

        self.assertEqual((asyncio.run(main()), flushed), (True, [True]))

    def test_only_a_job_that_has_run_is_reported_as_ran(self):
        async def run_plain_function():
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                return await client.run_once(self.name, "tuesday", lambda _: None, ttl=600)

        blocking = self.connect()
        self.assertRaisesRegex(TypeError, "holdfast.aio", blocking.run_once, self.name, "monday", lambda _: asyncio.sleep(0), ttl=600)
        self.assertRaisesRegex(TypeError, "holdfast.aio", blocking.lead, self.name + "/leader", lambda _: asyncio.sleep(0), ttl=600)
        self.assertEqual(asyncio.run(run_plain_function()), "ran")

    def test_a_loss_cancels_asynchronous_work_but_not_its_caller(self):
        async def lose(lock):
            holdfast.testing.lose_lock(lock)
            await asyncio.Event().wait()

        async def main():
            steps = [lose, lambda _: asyncio.sleep(0, "done")]
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                with self.assertRaises(holdfast.LockLostError):
                    await client.run_once(self.name + "/job", "monday", lose, ttl=600)
                return await client.lead(self.name, lambda leadership: steps.pop(0)(leadership), ttl=600)

        with self.assertLogs("holdfast"):
            self.assertEqual(asyncio.run(main()), "done")

    def test_a_wrong_function_or_a_busy_lock_does_not_use_up_a_run(self):
        client = self.connect()
        for job, hint in [(None, "must be a function"), (lambda: None, "one argument"), (asyncio.sleep, "holdfast.aio")]:
            self.assertRaisesRegex(holdfast.InvalidArgumentError, hint, client.run_once, self.name, "monday", job)
            self.assertRaisesRegex(holdfast.InvalidArgumentError, hint, client.lead, self.name, job)
        with client.lock(self.name, ttl=600), self.assertRaisesRegex(holdfast.LockBusyError, "wait_timed_out"):
            client.run_once(self.name, "monday", id, wait=0)
        self.assertEqual([client.run_once(self.name, "monday", id, wait=0) for _ in range(2)], ["ran", "claimed_elsewhere"])

    def test_a_child_that_is_forked_during_a_validation_validates_and_caches(self):
        output = self.run_program("""
            import pathlib, tempfile
            parent, entered, leave = os.getpid(), threading.Event(), threading.Event()

            def validate(snapshot):
                if snapshot and os.getpid() == parent:
                    entered.set()
                    leave.wait()
                return snapshot.get_str(NAME, "")

            with tempfile.TemporaryDirectory() as folder, holdfast.Client() as client:
                settings = client.follow(NAME, validate=validate, cache_file=(file := pathlib.Path(folder, "cache")))
                while not file.exists():
                    time.sleep(0.01)
                client.put(NAME, "second")
                entered.wait()
                if not os.fork():
                    deadline = time.monotonic() + 60
                    while not settings.value and time.monotonic() < deadline:
                        time.sleep(0.01)
                    client.close()
                    os._exit(0)
                os.wait()
                print(repr(settings.value), "second" in file.read_text())
                leave.set()
        """)
        self.assertEqual(output, "'' True\n")
