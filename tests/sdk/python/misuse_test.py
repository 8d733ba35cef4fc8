"""A mistake in a program causes an error that names the fix, and never removes a lock's protection."""
import asyncio
import functools

from sdk_case import PATIENCE, SdkCase, holdfast

FIX = "call the client again for each block"


class Handles(SdkCase):
    def openers(self, client):
        return [lambda: client.lock(self.name), lambda: client.campaign(self.name + "/election", "a"),
                lambda: client.register(self.name, id="a", address="127.0.0.1", port=1), lambda: client.watch(self.name),
                lambda: client.observe(self.name), lambda: client.follow(self.name), lambda: client.resolver(self.name)]

    def assert_refused(self, handle, kind=holdfast.InvalidArgumentError):
        with self.assertRaisesRegex(kind, FIX), handle:
            self.fail("the block ran")

    def test_a_handle_serves_one_block(self):
        for opener in self.openers(self.connect()):
            with opener() as handle:
                self.assert_refused(handle)
                self.assertTrue(not isinstance(handle, holdfast.Lock) or handle.is_safe())
            self.assert_refused(handle)
            closed = opener()
            closed.release() if isinstance(closed, holdfast.Lock) else closed.close()
            self.assert_refused(closed)

    def test_an_asyncio_handle_serves_one_block(self):
        async def refused(handle):
            with self.assertRaisesRegex(holdfast.InvalidArgumentError, FIX):
                async with handle:
                    self.fail("the block ran")

        async def main():
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                for opener in self.openers(client):
                    async with (opening := opener()) as handle:
                        await refused(handle)
                        await refused(opening)
                    await refused(handle)

        asyncio.run(main())

    def test_a_handle_that_has_ended_cannot_be_entered(self):
        client = self.connect()
        lock, leadership, registration = (opener() for opener in self.openers(client)[:3])
        holdfast.testing.lose_lock(lock)
        self.assert_refused(lock, holdfast.LockLostError)
        client.close()
        self.assert_refused(leadership, holdfast.LockLostError)
        self.assert_refused(registration, holdfast.RejectedError)

    def test_an_inherited_lock_cannot_be_entered(self):
        output = self.run_program("""
            lock = holdfast.Client().lock(NAME)
            if pid := os.fork():
                os.waitpid(pid, 0)
            try:
                with lock:
                    print("entered")
            except holdfast.InvalidArgumentError as error:
                print(error)
        """)
        self.assertRegex(output, f"^.*parent process: {FIX}.*\nentered\n$")


class Arguments(SdkCase):
    def test_a_callback_must_be_a_plain_function(self):
        class Handler:
            async def __call__(self, *_):
                pass

        client = self.connect()
        calls = [("on_lost", client.lock), ("on_change", client.follow), ("on_resign", functools.partial(client.campaign, value="a")),
                 ("on_lost", functools.partial(client.register, id="a", address="127.0.0.1", port=1))]
        for name, call in calls:
            for wrong in (3, asyncio.sleep, Handler()):
                self.assertRaisesRegex(holdfast.InvalidArgumentError, name + " must be a", call, self.name, **{name: wrong})

    def test_a_flag_must_be_a_bool(self):
        client = self.connect()
        calls = [("prefix", client.delete), ("prefix", client.watch), ("shared", client.lock),
                 ("prefix", lambda key, prefix: client.transact([holdfast.Delete(key, prefix)])),
                 *((name, functools.partial(client.register, id="a", address="127.0.0.1", port=1))
                   for name in ("strict_health", "shared", "outlast_outages")),
                 *((name, holdfast.Client) for name in ("discover", "auto_tls", "proxy_from_environment"))]
        for name, call in calls:
            self.assertRaisesRegex(holdfast.InvalidArgumentError, name + " must be True or False", call, self.endpoint, **{name: "false"})

    def test_an_argument_of_the_wrong_type_is_explained(self):
        client = self.connect()
        self.assertRaisesRegex(holdfast.InvalidArgumentError, "must be str", client.lock, b"name")
        self.assertRaisesRegex(holdfast.InvalidArgumentError, "must be lists", client.transact, holdfast.Put("a", "b"))
        self.assertRaisesRegex(holdfast.InvalidArgumentError, "HOST:PORT", holdfast.Client, 2379)
        self.assertRaisesRegex(holdfast.InvalidArgumentError, "needs the Instance", client.resolver(self.name).report_failure, "a")

    def test_a_key_outside_the_prefix_is_reported_once(self):
        settings = self.connect().follow("app/")
        with self.assertLogs("holdfast") as logs:
            values = [settings.get_int("app/missing", 1), settings.get_int("workers", 2), settings.snapshot().get("workers")]
        self.assertEqual((values, len(logs.output)), ([1, 2, None], 1))
        self.assertIn("'workers' is outside the followed prefix 'app/'", logs.output[0])

    def test_an_empty_resolver_reports_service_not_found(self):
        self.assertRaisesRegex(holdfast.RejectedError, "^service_not_found", self.connect().resolver(self.name).pick)

    def test_the_wrong_statement_names_the_right_one(self):
        async def main():
            with self.assertRaisesRegex(TypeError, "holdfast.aio.Client"):
                async with self.connect():
                    pass
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                opening = client.watch(self.name)
                with self.assertRaisesRegex(TypeError, "use `async with`"), opening:
                    pass
                self.assertRaisesRegex(TypeError, "open the watch first", aiter, opening)
                self.assertRaisesRegex(TypeError, "use `async for`", iter, await opening)

        asyncio.run(main())


class Process(SdkCase):
    def test_a_client_is_rejected_under_gevent(self):
        for options in ("", "thread=False", "socket=False"):
            output = self.run_program(f"""
                from gevent import monkey
                monkey.patch_all(ssl=False, {options})
                try:
                    holdfast.Client()
                except holdfast.InvalidArgumentError as error:
                    print(error)
            """)
            self.assertRegex(output, "gevent has patched.*gthread")

    def test_a_late_gevent_patch_rejects_calls_and_keeps_the_lock_and_the_child_alive(self):
        output = self.run_program("""
            from gevent import monkey
            client = holdfast.Client()
            settings, lock = client.follow(NAME), client.lock(NAME)
            waitpid = os.waitpid  # gevent's replacement can miss the exit of a short-lived child.
            monkey.patch_all(ssl=False)
            sys.unraisablehook = lambda _: None  # The fork hook reports the error too.
            if pid := os.fork():
                print(waitpid(pid, 0)[1], lock.is_safe())
            try:
                client.get(NAME) if pid else settings.get(NAME)
            except holdfast.InvalidArgumentError as error:
                print("gevent" in str(error), flush=True)
            if pid:
                lock.release()
            os._exit(0)
        """)
        self.assertEqual((output, self.claims("holders")), ("True\n0 True\nTrue\n", []))

    def test_exhausted_descriptors_do_not_cost_a_lock(self):
        output = self.run_program("""
            import contextlib, resource
            resource.setrlimit(resource.RLIMIT_NOFILE, (24, 24))
            endpoint = os.environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "localhost")
            client, kept = holdfast.Client(endpoint, timeout=5, discover=False), []
            with client.lock(NAME, ttl=9) as lock:
                with contextlib.suppress(OSError):
                    while True:
                        kept.append(os.dup(1))
                try:
                    while True:
                        kept.append(client.watch(NAME))
                except holdfast.RejectedError as error:
                    print("ulimit -n" in str(error), lock.wait_lost(6))
                for descriptor in kept[:4]:
                    os.close(descriptor)
        """)
        self.assertEqual(output, "True False\n")
