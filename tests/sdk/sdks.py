"""The SDKs under test: how their programs are started, and how the suite must treat them differently."""
import atexit
import dataclasses
import functools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from cluster import BIN

ROOT = pathlib.Path(__file__).resolve().parents[2]
PYTHON_SDK = ROOT / "client/python"
PYTHON = [sys.executable, "-B"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
VARIABLES = {
    "PYTHONPATH": os.environ.get("SDK_PYTHONPATH", str(PYTHON_SDK)),
    "GORACE": "halt_on_error=1 atexit_sleep_ms=0",
}


@functools.cache
def build_go(module):
    directory = tempfile.mkdtemp(prefix="holdfast-sdk.")
    atexit.register(shutil.rmtree, directory)
    program = f"{directory}/program"
    subprocess.run(["go", "build", "-race", "-buildvcs=false", "-o", program, "."], cwd=ROOT / module, check=True,
                   env=os.environ | {"GO111MODULE": "on", "GOFLAGS": "", "GOPROXY": "off", "CGO_ENABLED": "1"})
    return program


@functools.cache
def build_js():
    """Returns the application in which the packed SDK is installed. Under ctest, a fixture has built it."""
    directory = os.environ.get("SDK_JS_BUILD")
    if not directory:
        directory = tempfile.mkdtemp(prefix="holdfast-sdk.")
        atexit.register(shutil.rmtree, directory)
        subprocess.run([ROOT / "tests/sdk/js/build.sh", directory], check=True)
    return pathlib.Path(directory, "app")


@functools.cache
def build_java():
    """Returns the JVM options that load the SDK and its programs. Under ctest, a fixture has built them."""
    directory = os.environ.get("SDK_JAVA_BUILD")
    if not directory:
        directory = tempfile.mkdtemp(prefix="holdfast-sdk.")
        atexit.register(shutil.rmtree, directory)
        subprocess.run([ROOT / "tests/sdk/java/check.sh", "build"], check=True, env=os.environ | {"SDK_JAVA_BUILD": directory})
    return [f"-XX:SharedArchiveFile={directory}/classes.jsa", "-cp", f"{directory}/lib/*"]


@dataclasses.dataclass(frozen=True)
class Sdk:
    adapter: object  # Returns the command that starts the adapter.
    uses_http: bool = True
    # The adapter runs each task of `contend` in a thread, because it uses blocking calls.
    needs_thread_per_task: bool = False


SDKS = {
    "python": Sdk(lambda: [*PYTHON, ROOT / "tests/sdk/python/adapter.py", "sync"], needs_thread_per_task=True),
    "asyncio": Sdk(lambda: [*PYTHON, ROOT / "tests/sdk/python/adapter.py", "asyncio"]),
    "go": Sdk(lambda: [build_go("tests/sdk/go")]),
    # By default, the JVM caches the addresses of a name for 30 s.
    "java": Sdk(lambda: [*JAVA, "-Dsun.net.inetaddr.ttl=0", *build_java(), "Adapter"]),
    "js": Sdk(lambda: ["node", build_js() / "adapter.mjs"]),
    "cpp": Sdk(lambda: [BIN / "sdk_adapter"], uses_http=False, needs_thread_per_task=True),
}

# The commands that start the copies of examples/orders.
ORDERS = {
    "python": lambda: [*PYTHON, ROOT / "examples/orders/orders.py"],
    "go": lambda: [build_go("examples/orders/go")],
    "java": lambda: [*JAVA, *build_java(), "Orders"],
    "js": lambda: ["node", build_js() / "orders.mjs"],
    "cpp": lambda: [BIN / "orders"],
}


def selected():
    name = os.environ.get("SDK")
    if name not in SDKS:
        raise RuntimeError(f"set the variable SDK to one of: {', '.join(SDKS)}")
    return SDKS[name]
