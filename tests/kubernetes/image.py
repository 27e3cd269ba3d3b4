"""Provides the cluster's images. It builds them on a private Docker engine, unless `make test-docker` has saved current ones."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from tests.docker.engine import images, saved
from tests.docker.engine.engine import ONLY_BUILDS, Engine
from tests.kubernetes.sandbox import sandboxed


def image_archive(folder: Path) -> Path:
    """Return the archive of the images, built from the present sources. `folder` is for temporary files."""
    with saved.lock():
        archive = saved.current_archive()
        if not archive.exists():
            log = folder / "build.log"
            with sandboxed(sys.executable, "-m", __name__, str(folder), str(archive), log=log) as keeper:
                assert keeper.wait() == 0, log.read_text()
    return archive


def _build(folder: Path, archive: Path) -> None:
    """Build the archive inside a sandbox. All other files are in memory, and disappear with it."""
    # Docker would use the machine's containerd if it found its socket.
    for covered in (folder, Path("/run/containerd")):
        if covered.exists():
            images.run("mount", "-t", "tmpfs", "tmpfs", str(covered))
    os.environ["TMPDIR"] = str(folder)
    engine = Engine(folder)
    with engine.running(*ONLY_BUILDS):
        engine.docker("import", str(images.base_archive()), images.base_name())
        saved.build_and_save(engine, archive)


if __name__ == "__main__":
    _build(*map(Path, sys.argv[1:]))
