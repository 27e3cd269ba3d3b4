"""The releases, and the files that record what each of them stored."""

import io
import json
import subprocess
import tarfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
VERSIONS = {
    "a1b72c4": "0.1.0",
    "253bf59": "0.1.1",
    "7c36d0c": "0.2.0",
    "c632a9e": "0.3.0",
    "9f190d7": "0.4.0",
    "c7957ad": "0.5.0",
    "a73801b": "0.6.0",
    "ec18f11": "0.7.0",
    "54633cc": "0.8.0",
    "9587d5d": "0.9.0",
    "31c5f48": "0.10.0",
}
"""The number of each release by its commit, oldest first."""
RELEASES = list(VERSIONS)
LAST = RELEASES[-1]
SAME_FORMATS = frozenset({"9587d5d", "31c5f48"})
"""The releases that changed no stored format. Their archives hold only the folders that are new."""
WITH_PROVING_KEY = ("c632a9e", "9f190d7", "c7957ad", "a73801b", "ec18f11", "54633cc")
"""The releases whose archives hold a zk rollup. Its proving key has 5 MB, so a further release stores one only for a new circuit."""
DATA = Path(__file__).parent / "data"
"""Holds archives of the data that releases stored."""
IN_HISTORY = ("7c36d0c", *WITH_PROVING_KEY)
"""The releases whose archives are too large for the checkout. Tests read them from the commit `ARCHIVED_AT`."""
ARCHIVED_AT = "31c5f48"
RECORDS = Path(__file__).parent / "record"
"""Holds one folder per release, named after its commit. Only that of the last release describes an interface."""


def since(version: str) -> list[str]:
    """Return the release with this number, and all later ones."""
    return RELEASES[list(VERSIONS.values()).index(version) :]


def with_all_data(releases: Iterable[str]) -> list[str]:
    """Return the releases whose archives also hold the folders that earlier releases introduced."""
    return [release for release in releases if release not in SAME_FORMATS]


def record_of(release: str, kind: str) -> Any:
    """Return a release's record of one kind."""
    return json.loads((RECORDS / release / f"{kind}.json").read_text())


def read_archive(name: str) -> bytes:
    """Return the bytes of `NAME.tar.xz`, from `DATA` or from the clone's history."""
    path = DATA / f"{name}.tar.xz"
    if name in IN_HISTORY:
        return read_history("cat-file", "blob", f"{ARCHIVED_AT}:{path.relative_to(ROOT).as_posix()}")
    return path.read_bytes()


def extract_source(release: str, folder: Path) -> Path:
    """Write a release's source, without its tests, from the clone's history into `folder`. Return that folder."""
    with tarfile.open(fileobj=io.BytesIO(read_history("archive", release, "--", ".", ":!tests"))) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(folder)
    return folder


def read_history(*words: str) -> bytes:
    """Return the output of a git command that needs the commit of a release."""
    done = subprocess.run(["git", "-c", f"safe.directory={ROOT}", *words], cwd=ROOT, capture_output=True, check=False)
    assert done.returncode == 0, f"this clone lacks the commit of a release, so run `git fetch --unshallow`: {done.stderr.decode()}"
    return done.stdout
