"""Builds the image once, from a clone with the line-end setting of Windows and a strict umask, and starts a network for each module."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.docker.clones import clone_as_on_windows
from tests.docker.engine import images, saved
from tests.docker.engine.containers import FIRST_START, Containers, examples, reference_examples
from tests.docker.engine.engine import ONLY_BUILDS, Engine


@pytest.fixture(scope="package")
def engine() -> Iterator[Engine]:
    folder = Path(tempfile.mkdtemp(prefix="shardnet-engine-"))
    engine = Engine(folder, clone=folder / "shardnet")
    try:
        archive = saved.current_archive()
        clone_as_on_windows(engine.clone)
        engine.in_clone("sh", "-ec", "chmod -R go= .\n" + reference_examples("File permissions")[0])
        with saved.lock(), engine.running(*ONLY_BUILDS), ThreadPoolExecutor(1) as thread:
            engine.docker("import", str(images.base_archive()), images.base_name())
            prometheus = thread.submit(images.build_prometheus, engine.docker, folder)
            saved.build_and_save(engine, archive)
            prometheus.result()
        yield engine
    finally:
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="module")
def containers(engine: Engine) -> Iterator[Containers]:
    (engine.clone / ".env").write_text(examples("compose", "Rate limits")[0] + "SHARDNET_ALLOWED_HOSTS=host.docker.internal\n")
    with engine.in_namespace() as namespace:
        # The guide's commands must replace a stale image. Their build needs no network, because all layers are cached.
        engine.docker("tag", images.base_name(), "shardnet:latest")
        found = Containers(engine, namespace)
        try:
            found.shell(FIRST_START)
            found.await_ready()
            yield found
        finally:
            # pytest shows it if a test failed
            print(engine.compose("logs", "--no-color", "--tail", "30"))
            engine.compose("down", "--volumes")
