"""The base class of the Python SDK's tests. The tests of a class share one server."""
import json
import os
import pathlib
import subprocess
import sys
import textwrap
import unittest
import urllib.request
import warnings

from cluster import eventually

ROOT = pathlib.Path(__file__).resolve().parents[3]
SDK = pathlib.Path(os.environ.get("SDK_PYTHONPATH", ROOT / "client/python"))  # mutation_test.py sets the variable.
sys.path.insert(0, str(SDK))
for variable in [name for name in os.environ if name.startswith("HOLDFAST_") and name != "HOLDFAST_BIN"]:
    del os.environ[variable]

import holdfast.testing  # noqa: E402

PATIENCE = 30


def create_certificate(folder, name):
    """Returns the paths of a self-signed certificate for the subjectAltName `name`, and of its key."""
    cert, key = f"{folder}/{name}.pem", f"{folder}/{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/O=" + name, "-keyout", key, "-out", cert,
                    "-addext", "subjectAltName=" + name], capture_output=True, check=True)
    return cert, key


def reject_deprecations() -> None:
    """Makes the SDK's use of a deprecated function an error, as an application's tests may do."""
    warnings.filterwarnings("error", category=DeprecationWarning, module=r"holdfast\b")


class SdkCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        reject_deprecations()
        cls.server = holdfast.testing.start_server()
        cls.addClassCleanup(cls.server.close)
        cls.endpoint = cls.server.endpoints[0]

    def setUp(self):
        self.name = self.id().rpartition(".")[2]

    def connect(self, **options):
        client = holdfast.Client(self.server.endpoints, **{"timeout": PATIENCE} | options)
        self.addCleanup(client.close)
        return client

    def api(self, method, **request):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.endpoint}/v1/{method}", json.dumps(request).encode(), PATIENCE) as response:
            return json.load(response)

    def leases(self):
        return {lease["lease"] for lease in self.api("leases/list")["leases"]}

    def claims(self, part):
        """Returns the "holders" or the "queue" of the test's lock."""
        return [claim for lock in self.api("locks/show", lock=self.name)["locks"] for claim in lock[part]]

    def await_no_leases_except(self, leases):
        eventually(lambda: self.leases() <= leases, "the leases are revoked")

    def environment(self):
        return os.environ | {"PYTHONPATH": str(SDK), "HOLDFAST_ENDPOINTS": self.endpoint, "NAME": self.name,
                             "HOLDFAST_TIMEOUT": f"{PATIENCE}s"}

    def run_program(self, source, logs=""):
        """Runs a program that must succeed and log only `logs`, and returns its output. NAME is the test's name."""
        prelude = "import os, sys, threading, time, holdfast\nNAME = os.environ['NAME']\n"
        # Every fork of a process with threads causes a warning.
        filters = ["-W", "error::ResourceWarning", "-W", "ignore:This process:DeprecationWarning"]
        done = subprocess.run([sys.executable, *filters, "-c", prelude + textwrap.dedent(source)],
                              env=self.environment(), capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, logs), done.stdout)
        return done.stdout
