"""Clones the working tree, including its uncommitted changes."""

import subprocess
import tempfile
from pathlib import Path

from tests.docker.dockerfile import ROOT


def git(*words: str, given: str = "") -> str:
    """Run git in the repository and return its output."""
    done = subprocess.run(["git", "-c", f"safe.directory={ROOT}", *words], cwd=ROOT, input=given, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def clone_as_on_windows(target: Path) -> None:
    """Create a clone with the line-end setting that Git for Windows has by default."""
    with tempfile.TemporaryDirectory() as origin:
        git("init", "--bare", origin)
        options = f"--git-dir={origin}", f"--work-tree={ROOT}", "-c", "user.name=test", "-c", "user.email=test@example.org"
        git(*options, "add", "--all")
        git(*options, "commit", "--no-gpg-sign", "--no-verify", "--message", "Working tree")
        git("clone", "--config", "core.autocrlf=true", origin, str(target))
