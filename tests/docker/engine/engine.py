"""A private Docker engine for the tests, with its own folder and socket.

It builds images in the machine's network, without changing routes or firewall rules. Containers run in a network namespace, where the
engine may create the bridges and rules that it needs.
"""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

from tests.docker.dockerfile import ROOT
from tests.docker.engine.images import run
from tests.network.namespaces import Namespace
from tests.waiting import HANG_TIMEOUT_SECONDS

ONLY_BUILDS = ("--bridge=none", "--iptables=false", "--ip-forward=false")
NEEDS_ENGINE = [
    pytest.mark.skipif(os.geteuid() != 0, reason="a Docker engine needs root: run make test-docker as root"),
    pytest.mark.timeout(1200),
]


class Engine:
    """Runs one `dockerd` at a time. The image and the compose file come from the folder `clone`."""

    def __init__(self, folder: Path, clone: Path = ROOT) -> None:
        self.clone = clone
        self._folder = folder
        self._socket = f"unix://{folder}/socket"

    @contextmanager
    def running(self, *options: str) -> Iterator[None]:
        """Run the engine in the calling thread's network namespace."""
        log = self._folder / "dockerd.log"
        with log.open("ab") as output:
            process = subprocess.Popen(
                [
                    "dockerd",
                    "--data-root",
                    f"{self._folder}/data",
                    "--exec-root",
                    f"{self._folder}/exec",
                    "--pidfile",
                    f"{self._folder}/pid",
                    "--host",
                    self._socket,
                    *options,
                ],
                stdout=output,
                stderr=output,
            )
        try:
            self._await_answer(process, log)
            yield
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(HANG_TIMEOUT_SECONDS)
            self._unmount()

    def _unmount(self) -> None:
        """Unmount whatever the engine left mounted in its folder, such as its network namespace."""
        left = [mount.mountpoint for mount in psutil.disk_partitions(all=True) if Path(mount.mountpoint).is_relative_to(self._folder)]
        for mountpoint in sorted(left, reverse=True):
            run("umount", mountpoint)

    def _await_answer(self, process: subprocess.Popen[bytes], log: Path) -> None:
        deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
        while subprocess.run(["docker", "--host", self._socket, "version"], capture_output=True).returncode:
            assert process.poll() is None and time.monotonic() < deadline, log.read_text()[-3000:]  # noqa: PT018
            time.sleep(0.1)

    def docker(self, *words: str) -> str:
        """Run a docker command and return its output."""
        return run("docker", "--host", self._socket, *words)

    def compose(self, *words: str) -> str:
        """Run a docker-compose command on the project's compose file and return its output."""
        return self.in_clone("docker-compose", *words)

    def in_clone(self, *command: str) -> str:
        """Run a command in the clone, with this engine as Docker's host, and return its output."""
        return run(*command, folder=self.clone, DOCKER_HOST=self._socket, DOCKER_CONTEXT="", COMPOSE_PROJECT_NAME="shardnet")

    @contextmanager
    def in_namespace(self) -> Iterator[Namespace]:
        """Run the engine in a new network namespace, and move this thread into it."""
        namespace = Namespace()
        try:
            with namespace.inside(), self.running():
                yield namespace
        finally:
            namespace.close()
