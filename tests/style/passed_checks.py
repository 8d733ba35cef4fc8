"""Remembers which runs of clang found nothing, as ccache remembers compilations. Clones and worktrees share the records."""
import functools
import hashlib
import os
import pathlib
import shlex
import subprocess
from collections.abc import Callable, Sequence

CLANG = pathlib.Path(__file__).resolve().parents[2] / "scripts/clang++"


class PassedChecks:
    def __init__(self, root: pathlib.Path, settings: str) -> None:
        """`settings`: everything that affects all checks, such as the tools' versions."""
        cache = os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache"
        self.directory = pathlib.Path(cache, "holdfast/passed-checks")
        self.root, self.settings = str(root), settings
        self.digest_of = functools.cache(lambda path: self.digest(pathlib.Path(path).read_text(errors="surrogateescape")))

    def digest(self, text: str) -> str:
        return hashlib.sha256(text.replace(self.root, "").encode(errors="surrogateescape")).hexdigest()

    def run(self, kind: str, arguments: Sequence[str], check: Callable[[], str]) -> str:
        """Returns the findings of `check`, unless it has passed with the same compiler `arguments` and the same files."""
        listed = subprocess.run([CLANG, "-M", "-w", *arguments], capture_output=True, text=True)
        if listed.returncode:
            return check()
        files = shlex.split(listed.stdout.replace("\\\n", " ").replace("'", "\\'"))[1:]
        record = self.directory / self.digest("\n".join([self.settings, kind, *arguments, *map(self.digest_of, files)]))
        if record.exists():
            return ""
        findings = check()
        if not findings:
            self.directory.mkdir(parents=True, exist_ok=True)
            record.touch()
        return findings
