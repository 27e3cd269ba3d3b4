"""An interrupted benchmark leaves no network running."""

import os
import signal
import sys
from pathlib import Path

import psutil
import pytest

from tests.e2e.background import background
from tests.e2e.harness import ROOT, wait_for


def processes_of(folder: Path) -> list[int]:
    """Return the ids of the processes whose command line mentions `folder`."""
    found = []
    for process in psutil.process_iter(["cmdline"]):
        if any(str(folder) in word for word in process.info["cmdline"] or ()):
            found.append(process.pid)
    return found


@pytest.mark.long
@pytest.mark.parametrize(("name", "number"), [("latency", signal.SIGTERM), ("load", signal.SIGINT)])
def test_signal_to_a_benchmark_also_stops_its_network(tmp_path: Path, name: str, number: signal.Signals) -> None:
    command = [sys.executable, "-P", "-m", "shardnet", "bench", name]
    environment = {**os.environ, "TMPDIR": str(tmp_path)}
    try:
        with background("the benchmark", command, cwd=ROOT, env=environment) as bench:
            wait_for("nodes of the benchmark", lambda: len(processes_of(tmp_path)) > 2)
            assert bench.stop(number) == 1
        assert processes_of(tmp_path) == []
        assert list(tmp_path.iterdir()) == []
    finally:
        for pid in processes_of(tmp_path):
            os.kill(pid, signal.SIGKILL)
