"""Common OpenAPI tools accept openapi.json."""
import filecmp
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from described_api import DescribedApi

HERE = pathlib.Path(__file__).parent
ENVIRONMENT = os.environ | {"REDOCLY_TELEMETRY": "off", "REDOCLY_SUPPRESS_UPDATE_NOTICE": "true", "NO_COLOR": "1"}


class Tools(DescribedApi):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.folder = pathlib.Path(os.environ["HOLDFAST_NPM_DIR"])
        cls.folder.mkdir(parents=True, exist_ok=True)
        cls.install()
        (cls.folder / "openapi.json").write_text(json.dumps(cls.document, indent=1))

    @classmethod
    def install(cls):
        installed = cls.folder / "node_modules" / "installed-lock.json"
        if installed.exists() and filecmp.cmp(installed, HERE / "package-lock.json", shallow=False):
            return
        for name in ("package.json", "package-lock.json"):
            shutil.copy(HERE / name, cls.folder)
        cls.run_tool("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--prefer-offline")
        shutil.copy(HERE / "package-lock.json", installed)

    @classmethod
    def run_tool(cls, *words):
        done = subprocess.run(words, cwd=cls.folder, env=ENVIRONMENT, capture_output=True, text=True, timeout=200)
        if done.returncode != 0:
            raise AssertionError(f"{' '.join(words)} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def test_redocly_reports_neither_errors_nor_warnings(self):
        report = json.loads(self.run_tool("node_modules/.bin/redocly", "lint", "--format=json", "openapi.json"))
        self.assertEqual(report["problems"], [])

    def test_a_program_compiles_with_the_generated_types(self):
        self.run_tool("node_modules/.bin/openapi-typescript", "openapi.json", "--output", "holdfast.ts")
        shutil.copy(HERE / "program.ts", self.folder)
        self.run_tool("node_modules/.bin/tsc", "--strict", "--noEmit", "--target", "es2024", "--moduleResolution", "bundler",
                      "--skipDefaultLibCheck", "program.ts")

    def test_the_lock_file_names_no_registry(self):
        self.assertNotIn('"resolved"', (HERE / "package-lock.json").read_text())


if __name__ == "__main__":
    unittest.main()
