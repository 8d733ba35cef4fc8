"""Type checks of the SDK, its README and the examples, against the pinned libraries."""
import pathlib
import re
import subprocess
import sys
import sysconfig
import tempfile
import unittest

from sdk_case import ROOT, SDK

# A response must have the type of the library that made the request.
TRANSPORTS = """
import LIBRARY, holdfast.httpx

transport = holdfast.httpx.Transport(holdfast.Client(), LIBRARY.HTTPTransport())
LIBRARY.Client(transport=transport, mounts={holdfast.httpx.SERVICES: transport})
response: LIBRARY.Response = transport.handle_request(LIBRARY.Request("GET", ""))

async def main() -> None:
    transport = holdfast.httpx.AsyncTransport(holdfast.aio.Client(), LIBRARY.AsyncHTTPTransport())
    LIBRARY.AsyncClient(transport=transport, mounts={holdfast.httpx.SERVICES: transport})
    response: LIBRARY.Response = await transport.handle_async_request(LIBRARY.Request("GET", ""))
"""


class Types(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check(self, *arguments: str | pathlib.Path) -> None:
        done = subprocess.run([sys.executable, "-m", "mypy", "--strict", "--cache-dir=/dev/null", *arguments], cwd=self.dir,
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_sdk_the_readme_and_the_examples_pass_strict_checks(self) -> None:
        programs = re.findall(r"```python\n(.*?)```", (SDK / "README.md").read_text(), re.S)
        programs += [TRANSPORTS.replace("LIBRARY", library) for library in ("httpx", "httpx2")]
        for number, program in enumerate(programs):
            (self.dir / f"program_{number}.py").write_text(program)
        self.check(SDK / "holdfast", *self.dir.glob("*.py"), *ROOT.glob("examples/**/*.py"))

    def test_an_application_passes_with_only_one_httpx_library(self) -> None:
        for library, missing in (("httpx", "httpx2"), ("httpx2", "httpx")):
            with self.subTest(library):
                subprocess.run([sys.executable, "-m", "venv", "--without-pip", self.dir / library], check=True)
                site, = (self.dir / library).glob("lib/*/site-packages")
                for package in [*pathlib.Path(sysconfig.get_path("purelib")).iterdir(), SDK / "holdfast"]:
                    if package.name != missing:
                        (site / package.name).symlink_to(package)
                self.check("--python-executable", self.dir / library / "bin/python", "-c", TRANSPORTS.replace("LIBRARY", library))
