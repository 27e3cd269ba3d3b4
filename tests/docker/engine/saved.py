"""Builds the product's image, and saves it for the Kubernetes tests. The archive is named after its sources, so a stale one is not used."""

from __future__ import annotations

import fcntl
import hashlib
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.docker.dockerfile import ROOT, stages
from tests.docker.engine.engine import Engine
from tests.docker.engine.images import CACHE

IMAGE = "localhost/shardnet:test"
PAUSE_IMAGE = "localhost/pause:test"
"""Holds a pod's namespaces. It shares all layers with the product's image."""
NOT_COPIED = {"__pycache__", "node_modules"}


@contextmanager
def lock() -> Iterator[None]:
    """Wait for a build in another process, and keep others from starting one."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def current_archive() -> Path:
    """Return the path of the archive for the present Dockerfile and the files that it copies."""
    copies = [line.words for stage in stages() for line in stage if line.name == "COPY" and not line.rest.startswith("--from")]
    sources = [ROOT / name for words in copies for name in words[:-1]] + [ROOT / "docker/Dockerfile", ROOT / ".dockerignore"]
    digest = hashlib.sha256()
    for path in sorted({path for source in sources for path in (source, *source.rglob("*"))}):
        name = path.relative_to(ROOT)
        if path.is_file() and NOT_COPIED.isdisjoint(name.parts):
            digest.update(bytes(name) + hashlib.sha256(path.read_bytes()).digest())
    return CACHE / f"images-{digest.hexdigest()[:16]}.tar"


def build_and_save(engine: Engine, archive: Path) -> None:
    """Build `shardnet:latest` on an engine that has the base image, and replace the saved archive. The caller holds the lock."""
    engine.in_clone("docker", "build", "--network", "host", "--file", "docker/Dockerfile", "--tag", "shardnet:latest", "--tag", IMAGE, ".")
    with tempfile.TemporaryDirectory() as context:
        Path(context, "Dockerfile").write_text(f'FROM {IMAGE}\nENTRYPOINT ["sleep", "infinity"]\n')
        engine.docker("build", "--tag", PAUSE_IMAGE, context)
    for stale in CACHE.glob("images-*"):
        stale.unlink()
    unfinished = CACHE / "images-unfinished.tar"
    engine.docker("save", "--output", str(unfinished), IMAGE, PAUSE_IMAGE)
    unfinished.rename(archive)
