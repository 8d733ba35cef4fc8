"""helm lint, without the download of Kubernetes that the chart's other tests need."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster import BIN

CHART = pathlib.Path(__file__).resolve().parents[2] / "packaging/helm/holdfast"


class Chart(unittest.TestCase):
    def test_the_chart_passes_lint(self):
        prefix = BIN.parent / "conda-forge-helm"
        if not (prefix / "bin/helm").exists():
            if not shutil.which("micromamba"):
                self.skipTest("install micromamba to lint the chart with Helm from conda-forge")
            subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge",
                            "kubernetes-helm=4"], timeout=500, check=True)
        home = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run([prefix / "bin/helm", "lint", "--strict", CHART], env={"HOME": home, "KUBECONFIG": os.devnull},
                       timeout=120, check=True)
