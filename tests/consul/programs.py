"""Finds and runs the third-party programs that the tests use."""
import contextlib
import fcntl
import functools
import os
import shutil
import subprocess
import tempfile
import unittest

from cluster import BIN, Running, eventually, free_ports
from consul_api import Api

ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("CONSUL_")} | {"CHECKPOINT_DISABLE": "1"}


@functools.cache
def conda_program(name):
    """Installs a program from conda-forge into the build directory, unless it is there already. Returns: its path."""
    prefix = BIN.parent / f"conda-forge-{name}"
    with open(f"{prefix}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several test files start at the same time.
        if not (prefix / "bin" / name).exists():
            if not shutil.which("micromamba"):
                raise unittest.SkipTest(f"install micromamba to test with {name} from conda-forge")
            subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", name],
                           timeout=500, check=True)
    return str(prefix / "bin" / name)


def consul(api, *words, status=0, stdin=""):
    """Runs the `consul` command against the server of `api`. Returns: its output, or its error output if `status` is not 0."""
    done = subprocess.run([conda_program("consul"), *map(str, words)], env=ENVIRONMENT | {"CONSUL_HTTP_ADDR": api.endpoint},
                          input=stdin, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == status, done
    return done.stderr if status else done.stdout


def start_consul(api, *words):
    """Starts the `consul` command in the background. The caller closes the result."""
    return Running([conda_program("consul"), *words], ENVIRONMENT | {"CONSUL_HTTP_ADDR": api.endpoint})


def start_lock(api, prefix, guard, *options):
    """Starts `consul lock`. While it holds the lock, its child holds a lock on the file `guard`.

    The child prints "alone", or "overlap" if another child holds that file."""
    child = f"exec 9>{guard}; flock -n 9 && echo alone || echo overlap; exec tail --pid=$PPID -f /dev/null"
    return start_consul(api, "lock", *options, prefix, child)


def if_reachable(function, *arguments):
    """Returns: the function's result, or None while its server is starting."""
    try:
        return function(*arguments)
    except OSError:
        return None


@contextlib.contextmanager
def real_consul():
    """A Consul server that keeps its data in memory and uses only loopback. Yields: an Api."""
    http, server, serf = free_ports(3)
    settings = (f"disable_update_check = true\nconnect {{ enabled = false }}\n"
                f"ports {{ http = {http}, server = {server}, serf_lan = {serf}, serf_wan = -1, dns = -1, grpc = -1 }}")
    words = [conda_program("consul"), "agent", "-dev", "-node=original", "-bind=127.0.0.1", "-log-level=err", "-hcl", settings]
    with tempfile.TemporaryDirectory() as directory, \
            subprocess.Popen(words, cwd=directory, env=ENVIRONMENT, stdout=subprocess.DEVNULL) as process:
        try:
            api = Api(f"127.0.0.1:{http}")
            eventually(lambda: (response := if_reachable(api.get, "health/node/original")) and b"serfHealth" in response.body,
                       "Consul is ready", 60)
            yield api
        finally:
            process.kill()
