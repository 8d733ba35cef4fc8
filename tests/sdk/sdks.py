"""The SDKs under test: how their programs are started, and how the suite must treat them differently."""
import atexit
import dataclasses
import functools
import os
import pathlib
import shutil
import subprocess
import tempfile

from cluster import BIN

ROOT = pathlib.Path(__file__).resolve().parents[2]
PYTHON_SDK = ROOT / "client/python"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
VARIABLES = {
    "PYTHONPATH": os.environ.get("SDK_PYTHONPATH", str(PYTHON_SDK)),
    "GORACE": "halt_on_error=1 atexit_sleep_ms=0",
}


@functools.cache
def build(language: str) -> pathlib.Path:
    """Returns the directory that contains an SDK's programs. Under ctest, a fixture has built them."""
    variable = f"SDK_{language.upper()}_BUILD"
    directory = os.environ.get(variable)
    if not directory:
        directory = tempfile.mkdtemp(prefix="holdfast-sdk.")
        atexit.register(shutil.rmtree, directory)
        script, argument = ("build.sh", directory) if language == "js" else ("check.sh", "build")
        subprocess.run([ROOT / "tests/sdk" / language / script, argument], check=True, env=os.environ | {variable: directory})
    return pathlib.Path(directory)


@functools.cache
def python() -> str:
    """Returns a Python that has the SDK's pinned libraries."""
    return os.environ.get("SDK_PYTHON") or subprocess.check_output(
        [ROOT / "tests/sdk/python/with-libraries", "current", "printenv", "SDK_PYTHON"], text=True).strip()


def java(*arguments: str) -> list[str]:
    directory = build("java")
    return [*JAVA, f"-XX:SharedArchiveFile={directory}/classes.jsa", "-cp", f"{directory}/lib/*", *arguments]


@dataclasses.dataclass(frozen=True)
class Sdk:
    adapter: object  # Returns the command that starts the adapter.
    uses_http: bool = True
    # The adapter runs each task of `contend` in a thread, because it uses blocking calls.
    needs_thread_per_task: bool = False
    # The transport has its own timeout for connecting to an instance.
    limits_connecting: bool = True


SDKS = {
    "python": Sdk(lambda: [python(), ROOT / "tests/sdk/python/adapter.py", "sync"], needs_thread_per_task=True,
                  limits_connecting=False),
    "asyncio": Sdk(lambda: [python(), ROOT / "tests/sdk/python/adapter.py", "asyncio"], limits_connecting=False),
    "go": Sdk(lambda: [build("go") / "adapter"]),
    # By default, the JVM caches the addresses of a name for 30 s.
    "java": Sdk(lambda: java("-Dsun.net.inetaddr.ttl=0", "Adapter")),
    "js": Sdk(lambda: ["node", build("js") / "app/adapter.mjs"]),
    "cpp": Sdk(lambda: [BIN / "sdk_adapter"], uses_http=False, needs_thread_per_task=True),
}

# The commands that start the copies of examples/orders.
ORDERS = {
    "python": lambda: [python(), ROOT / "examples/orders/orders.py"],
    "go": lambda: [build("go") / "orders"],
    "java": lambda: java("Orders"),
    "js": lambda: ["node", build("js") / "app/orders.mjs"],
    "cpp": lambda: [BIN / "orders"],
}


def selected():
    name = os.environ.get("SDK")
    if name not in SDKS:
        raise RuntimeError(f"set the variable SDK to one of: {', '.join(SDKS)}")
    return SDKS[name]
