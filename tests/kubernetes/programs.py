"""Installs Kubernetes and Helm from conda-forge into the build directory."""
import fcntl
import functools
import pathlib
import shutil
import subprocess
import unittest

from cluster import BIN

TREE = pathlib.Path(__file__).resolve().parents[2]
CHART = TREE / "packaging/helm/holdfast"
# A released chart, from `helm package`. An installation of any released chart must accept the current chart.
OLD_CHART = TREE / "tests/kubernetes/holdfast-0.5.0.tgz"
PACKAGES = ("kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4")


@functools.cache
def program(name):
    """Returns: the program's path. Raises SkipTest if the program is missing and cannot be installed."""
    prefix = BIN.parent / "conda-forge-kubernetes"
    with open(f"{prefix}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several test files start at the same time.
        if not (prefix / "bin" / name).exists():
            if not shutil.which("micromamba"):
                raise unittest.SkipTest("install micromamba to test with Kubernetes and Helm from conda-forge")
            subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", *PACKAGES],
                           timeout=500, check=True)
    return str(prefix / "bin" / name)
