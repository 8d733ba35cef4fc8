"""The clients of the history test: an SDK's adapter, or the holdfast command. Both have the same methods."""
import contextlib
import pathlib
import select
import signal
import subprocess

from cluster import BIN, Running
from driver import Driver
from history import Terms
from members import LIMIT

SERVICE = "web"
ELECTION = "scheduler"
TTL_MS = 2000
# The command ends its work with a signal instead of reading a clock, so it needs CPU time within the last 30% of the TTL.
COMMAND_TTL_MS = 2 * TTL_MS
REGISTRATION_TTL_MS = 2 * TTL_MS  # Only the longest faults cost a registration.
TIMEOUT_MS = 3000
WAIT_MS = 1000  # The limit of a request of the kind "limited".


class SdkClient:
    ttl_ms, registration_ttl_ms = TTL_MS, REGISTRATION_TTL_MS

    def __init__(self, name: str, driver: Driver, **connect_options: object) -> None:
        self.name, self.driver, self.log = name, driver, driver.log
        driver.call("connect", **connect_options)
        self.registration = 0

    def register(self) -> bool:
        self.registration = self.driver.send("register", service=SERVICE, instance=self.name, address="127.0.0.1", port=8081,
                                             ttl_ms=self.registration_ttl_ms)
        return self.driver.outcome(self.registration) == "ok"

    def report(self, health: str) -> bool:
        """Returns whether the report was confirmed."""
        return self.driver.outcome(self.driver.send("set_health", handle=self.registration, health=health)) == "ok"

    def request(self, lock: str, kind: str, terms: Terms, outer: "SdkRequest | None") -> "SdkRequest":
        options = {"unlimited": {}, "limited": {"wait_ms": WAIT_MS}, "try": {"try": True}}[kind]
        options |= {name: value for name, value in vars(terms).items() if value}
        if outer:
            options["inside"] = outer.handle
        if lock == ELECTION:
            return SdkRequest(self.driver, self.driver.send("campaign", name=lock, ttl_ms=self.ttl_ms, value=self.name, **options))
        return SdkRequest(self.driver, self.driver.send("lock", name=lock, ttl_ms=self.ttl_ms, **options))


class SdkRequest:
    def __init__(self, driver: Driver, handle: int) -> None:
        self.driver, self.handle = driver, handle

    def ends_within(self, seconds: float) -> bool:
        return self.driver.responds_within(self.handle, seconds)

    def cancel(self) -> None:
        self.driver.call("cancel", handle=self.handle)

    def result(self) -> tuple[str, int]:
        """Returns the outcome, and the token or 0."""
        outcome = self.driver.outcome(self.handle)
        return outcome, self.driver.token(self.handle) if outcome == "ok" else 0

    def is_safe(self) -> bool:
        return self.driver.is_safe(self.handle)

    def release(self) -> None:
        self.driver.response(self.driver.send("release", handle=self.handle))


class CommandClient:
    name = "command"

    def __init__(self, stack: contextlib.ExitStack, environment: dict[str, str], directory: pathlib.Path) -> None:
        self.stack, self.environment, self.status_file = stack, environment, directory / "check-status"
        self.errors: list[str] = []

    def start(self, *words: str, **variables: str) -> Running:
        return Running([BIN / "holdfast", "--no-discovery", *words], self.environment | variables, subprocess.PIPE)

    def log(self) -> str:
        return "".join(self.errors) + self.registration.errors()

    def register(self) -> bool:
        self.report("passing")
        self.registration = self.start(
            "register", SERVICE, "--id", self.name, "--address", "127.0.0.1:8081", "--ttl", f"{REGISTRATION_TTL_MS}ms",
            "--check", f"exec=read status < '{self.status_file}'; exit $status",
            "--check-interval", "250ms", "--check-failures", "1", "--check-successes", "1")
        self.stack.callback(self.registration.close)
        return True

    def report(self, health: str) -> bool:
        """The command's next check finds the health, so a report is never confirmed."""
        written = self.status_file.with_suffix(".new")
        written.write_text(f"{('passing', 'warning', 'critical').index(health)}\n")
        written.replace(self.status_file)
        return False

    def request(self, lock: str, kind: str, terms: Terms, outer: "CommandRequest | None") -> "CommandRequest":
        words = ["elect", lock, self.name] if lock == ELECTION else ["lock", lock]
        words += {"unlimited": [], "limited": ["--wait", f"{WAIT_MS}ms"], "try": ["--try"]}[kind]
        words += ["--shared"] if terms.shared else []
        words += ["--permits", str(terms.permits)] if terms.permits else []
        words += ["--once", terms.once] if terms.once else []
        words += [word for other in terms.also for word in ("--also", other)]
        variables = {"HOLDFAST_LEASE": outer.lease} if outer else {}
        running = self.start(*words, "--ttl", f"{COMMAND_TTL_MS}ms", "--busy-status", "10", "--lost-status", "11",
                             "--", "sh", "-c", "echo $HOLDFAST_TOKEN $HOLDFAST_LEASE; exec cat", **variables)
        return CommandRequest(running, self.errors, busy="wait_timed_out" if kind == "limited" else "lock_held")


class CommandRequest:
    """The lock counts as safe while the work, which is `cat`, echoes its input."""

    def __init__(self, running: Running, errors: list[str], busy: str) -> None:
        self.running, self.errors, self.lease = running, errors, ""
        # The status 11 without any output means that the work was stopped before it could print its token.
        self.outcomes = {3: "unknown", 10: busy, 11: "unknown", 128 + signal.SIGTERM: "cancelled"}

    def ends_within(self, seconds: float) -> bool:
        return bool(select.select([self.running.process.stdout], [], [], seconds)[0])

    def read_line(self) -> bytes:
        assert self.ends_within(LIMIT), f"{self.running.words} hangs\nstderr: {self.running.errors()}"
        return self.running.process.stdout.readline()

    def cancel(self) -> None:
        self.running.send(signal.SIGTERM)

    def result(self) -> tuple[str, int]:
        if line := self.read_line():
            token, self.lease = line.decode().split()
            return "ok", int(token)
        status = self.release()
        return self.outcomes.get(status, f"status {status}"), 0

    def is_safe(self) -> bool:
        with contextlib.suppress(BrokenPipeError):
            self.running.process.stdin.raw.write(b"\n")
        return bool(self.read_line())

    def release(self) -> int:
        with contextlib.closing(self.running):
            self.running.process.stdin.close()
            status = self.running.end(LIMIT)
            self.errors.append(self.running.errors())
        return status
