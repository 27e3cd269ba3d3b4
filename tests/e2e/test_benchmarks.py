"""Benchmarks on real networks. An interrupted one leaves no network running."""

import json
import os
import signal
import sys
from pathlib import Path

import psutil
import pytest

from node.executors.process_table import scan_processes
from tests.e2e.background import background
from tests.e2e.harness import ROOT, run_command, wait_for


def processes_of(folder: Path) -> list[int]:
    """Return the ids of the processes whose command line mentions `folder`."""
    return [process.pid for process, words in scan_processes(psutil.Process.cmdline) if str(folder) in " ".join(words)]


@pytest.mark.release
@pytest.mark.parametrize(("name", "number"), [("rpc", signal.SIGTERM), ("load", signal.SIGINT)])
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


@pytest.mark.e2e
def test_every_default_load_of_the_network_benchmark_succeeds() -> None:
    ended = run_command("bench", "network", "--scale", "0.05", "--json")
    assert ended.returncode == 0, ended.stderr
    runs = {name: load["pairs"][0]["shardnet"] for name, load in json.loads(ended.stdout)["loads"].items()}
    assert runs.pop("idle")["lost_views"] >= 0
    assert {name: run["transactions"] for name, run in runs.items()} == {
        "lone": 2,
        "single": 20,
        "cross": 150,
        "callback": 20,
        "saturation": 1000,
    }
    for run in runs.values():
        assert (run["failed_transactions"], run["error"]) == (0, None)
        assert run["cpu_us_per_transaction"] > 0
    assert 0 < runs["lone"]["latest_mean_seconds"] < runs["lone"]["finalized_mean_seconds"]
