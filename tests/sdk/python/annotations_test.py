"""The SDK inspects the signatures of a user's functions, whose annotations may name types that do not exist at run time."""
import asyncio
import dataclasses
import functools
import inspect
import typing

from sdk_case import PATIENCE, SdkCase, holdfast

if typing.TYPE_CHECKING:
    from holdfast import Lock, Snapshot


def job(lock: Lock) -> None:
    pass


def lock_name(lock: Lock) -> str:
    return lock.name


async def async_lock_name(lock: Lock) -> str:
    return lock.name


@dataclasses.dataclass
class Settings:
    snapshot: Snapshot


class Annotations(SdkCase):
    def test_a_locked_method_can_name_its_own_class(self):
        client = self.connect()

        class Account:
            id = 7

            @client.locked("account/{other.id}", ttl=600)
            def merge(self, other: Account) -> tuple[Account, str]:
                return other, holdfast.current_lock().name

            @client.locked("account/{self.id}", ttl=600)
            async def reload(self) -> tuple[Account, str]:
                return self, holdfast.aio.current_lock().name

        account = Account()
        self.assertEqual([account.merge(account), asyncio.run(account.reload())], [(account, "account/7")] * 2)
        # Frameworks read the annotations later, when the class exists.
        self.assertIs(inspect.signature(Account.merge).parameters["other"].annotation, Account)
        self.assertEqual(typing.get_type_hints(Account.reload), {"return": tuple[Account, str]})

    def test_a_locked_function_can_name_an_import_for_type_checkers(self):
        @self.connect().locked("report/{day}", also=["archive/{day}"], once="{day}", ttl=600)
        def report(day: str, settings: Snapshot | None = None) -> str:
            return holdfast.current_lock().name

        self.assertEqual(report("monday"), "report/monday")

    def test_the_blocking_recipes_accept_such_functions(self):
        class Job:
            def __call__(self, lock: Lock) -> None:
                pass

        def invalid_annotation(lock: "Lock" | None) -> None:
            pass

        client = self.connect()
        for run, function in enumerate([job, Job(), Job().__call__, functools.partial(job), invalid_annotation]):
            self.assertEqual(client.run_once(f"{self.name}/{run}", "monday", function, ttl=600), "ran")
        self.assertEqual(client.lead(self.name, lock_name, ttl=600), self.name)
        client.put(self.name + "/workers", "4")
        with client.follow(self.name + "/", validate=Settings) as settings:
            self.assertIsInstance(settings.value, Settings)

    def test_the_asyncio_recipes_accept_such_functions(self):
        async def main():
            async with holdfast.aio.Client(self.endpoint, timeout=PATIENCE) as client:
                self.assertEqual(await client.run_once(self.name + "/job", "monday", async_lock_name, ttl=600), "ran")
                self.assertEqual(await client.lead(self.name, async_lock_name, ttl=600), self.name)
                async with client.follow(self.name + "/", validate=Settings) as settings:
                    self.assertIsInstance(settings.value, Settings)

        asyncio.run(main())

    def test_a_wrong_signature_is_still_rejected(self):
        def work(first: Lock, second: Lock) -> None:
            pass

        client = self.connect()
        self.assertRaisesRegex(ValueError, "must accept one argument", client.lead, self.name, work)
        self.assertRaisesRegex(ValueError, "no such parameter", client.locked("{third}"), work)
