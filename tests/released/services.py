"""Runs the commands that serve until they are stopped, such as a payee or the operator of a zk rollup."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.e2e.harness import command_line


@contextmanager
def serving(folder: Path, *arguments: str) -> Iterator[dict[str, Any]]:
    """Run a service on the network in `folder`, on a free port. Yield the line of its JSON output that has its URL."""
    command = command_line(*arguments, "--port", "0", "--json", "--data-dir", str(folder))
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as service:
        try:
            announced = next((line for line in map(json.loads, service.stdout) if "url" in line), None)
            assert announced is not None, f"shardnet {' '.join(arguments)} exited before it listened"
            yield announced
        finally:
            service.terminate()
            service.stdout.read()
