"""Reads the sets of vectors that come as archives. They are in the folder `newer_vectors`, beside the folder of the other vectors."""

from __future__ import annotations

import tarfile
from collections.abc import Iterator
from functools import cache
from pathlib import PurePosixPath

from tests.conformance.cases import VECTORS

ARCHIVES = VECTORS.parent / "newer_vectors"


def read_archive(name: str) -> Iterator[tuple[PurePosixPath, bytes]]:
    """Yield the path and content of each file in `name`.tar.xz. Paths are relative to the archive's top folder, which is `name`."""
    with tarfile.open(ARCHIVES / f"{name}.tar.xz") as archive:
        for member in archive:
            if member.isfile() and (content := archive.extractfile(member)) is not None:
                yield PurePosixPath(member.name).relative_to(name), content.read()


@cache
def _specification() -> dict[PurePosixPath, bytes]:
    return dict(sorted(read_archive("execution-apis")))


def specification_file(path: str) -> bytes:
    """Return one file of ethereum/execution-apis."""
    return _specification()[PurePosixPath(path)]


def specification_files(pattern: str) -> dict[PurePosixPath, str]:
    """Return the text files of ethereum/execution-apis whose paths match a glob pattern, sorted by path."""
    return {path: content.decode() for path, content in _specification().items() if path.match(pattern)}
