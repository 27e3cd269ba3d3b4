"""The archive of the last release's own programs, byte for byte.

It holds `docs/wallets` and `docs/examples`, the project that the release's `init` wrote for each template in `init/TEMPLATE`, and the
output that its manual shows for each script in `transcripts/SCRIPT`. `packs` has the scenarios that the manual tells users to copy.
"""

import io
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from functools import cache
from pathlib import Path

from tests.released.history import DATA, LAST

FOLDERS = ("docs/wallets/", "docs/examples/")
PACKS = ("farming.py", "subscribe.py")
KIT = "lib/shardnet-kit/"
_TRANSCRIPT = re.compile(r"^\$ [^\n]*docs/wallets/(\S+\.\w+)\n(.*?)(?=^```|^\$ )", re.MULTILINE | re.DOTALL)

Files = dict[str, bytes]
"""Contents by relative path."""


def path_of(release: str) -> Path:
    return DATA / f"{release}-programs.tar.xz"


@cache
def read() -> Files:
    with tarfile.open(path_of(LAST)) as archive:
        return {member.name: archive.extractfile(member).read() for member in archive}


def below(files: Files, folder: str) -> Files:
    """Return the files in `folder`, which ends with a slash, by their paths within it."""
    return {name.removeprefix(folder): content for name, content in files.items() if name.startswith(folder)}


def unpack(files: Files, folder: Path) -> None:
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(_mode(content))


def record(tree: Path, release: str) -> None:
    """Archive the programs of the release in `tree`. The same tree always gives the same archive."""
    tracked = subprocess.run(["git", "ls-files", "docs"], cwd=tree, check=True, capture_output=True, text=True).stdout.splitlines()
    files = collect(tree, tracked)
    with tarfile.open(path_of(release), "x:xz") as archive:
        for name, content in sorted(files.items()):
            member = tarfile.TarInfo(name)
            member.size = len(content)
            member.mode = _mode(content)
            archive.addfile(member, io.BytesIO(content))


def collect(tree: Path, tracked: list[str]) -> Files:
    """Return the contents of the archive. `tracked` lists the release's files in `docs`."""
    files = {name: (tree / name).read_bytes() for name in tracked if name.startswith(FOLDERS)}
    manual = "".join((tree / name).read_text() for name in tracked if name.endswith(".md"))
    files |= {f"transcripts/{script}": output.encode() for script, output in _TRANSCRIPT.findall(manual)}
    files |= {f"packs/{name}": (tree / "shardnet/apps/scenarios/packs" / name).read_bytes() for name in PACKS}
    for manifest in tree.glob("shardnet/template*/package.json"):
        template = manifest.parent.name.partition("-")[2] or "counter"
        files |= {f"init/{template}/{name}": content for name, content in _new_project(tree, template).items()}
    return files


def _new_project(tree: Path, template: str) -> Files:
    options = [] if template == "counter" else ["--template", template]
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "shardnet", "init", folder, *options]
        subprocess.run(command, cwd=tree, env=os.environ | {"PYTHONPATH": str(tree)}, check=True, stdout=subprocess.DEVNULL)
        files = {path.relative_to(folder).as_posix(): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}
    assert all((tree / "shardnet/kit" / name).read_bytes() == content for name, content in below(files, KIT).items())
    return files


def _mode(content: bytes) -> int:
    return 0o755 if content.startswith(b"#!") else 0o644
