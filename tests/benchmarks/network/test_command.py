"""The order of the runs of `bench network`, and what survives a failure."""

import json
import os
import subprocess
import sys
from contextlib import nullcontext

import pytest

from benchmarks.cluster import COMMAND
from benchmarks.network import command
from benchmarks.network.report import Run
from primitives.errors import UserError
from primitives.rules import NEWEST

OTHER = (sys.executable,)


@pytest.fixture
def started(monkeypatch):
    """Replace each network by its number, and return the commands that started them."""
    commands = []

    def start(options, program, flags):
        assert "PYTHONPATH" not in os.environ, "the other installation would import our code"
        commands.append((*program, *flags))
        return nullcontext(len(commands))

    monkeypatch.setattr(os, "environ", {**os.environ, "PYTHONPATH": "ours"})
    monkeypatch.setattr(command, "running_cluster", start)
    monkeypatch.setattr(command, "prepare", lambda cluster, streams: None)
    monkeypatch.setattr(command, "measure", lambda cluster, load, streams: Run({"cpu_cores": cluster}))
    return commands


def run(capsys):
    code = command.network.main(["idle", "lone", "--against", *OTHER, "--pairs", "2", "--json"], standalone_mode=False)
    return code, json.loads(capsys.readouterr().out)["loads"]


def test_only_the_other_side_gets_the_storage_format(started):
    assert command.network.main(["idle", "--against-storage", "full", "--pairs", "1"], standalone_mode=False) == 0
    assert started == [(*COMMAND, "--storage", "full"), COMMAND]


def test_sides_take_turns_and_use_one_network_for_all_loads(started, capsys):
    code, loads = run(capsys)
    other = (*OTHER, "--rules", str(NEWEST))
    assert (code, started) == (0, [other, COMMAND, COMMAND, other])
    assert loads["lone"]["summary"]["cpu_cores"]["ratio"] == {"median": 1.375, "min": 0.75, "max": 2, "count": 2}


@pytest.mark.parametrize(("step", "networks", "lone_pairs"), [("measure", 5, 2), ("prepare", 4, 1)])
def test_failure_keeps_the_other_runs(started, capsys, monkeypatch, step, networks, lone_pairs):
    def fail_once(cluster, *arguments):
        if cluster == 1:
            raise UserError("a node exited")
        return Run({"cpu_cores": 1})

    monkeypatch.setattr(command, step, fail_once)
    code, loads = run(capsys)
    assert (code, len(started)) == (1, networks)
    assert "a node exited" in loads["idle"]["pairs"][0]["other"]["error"]
    assert [loads[name]["summary"]["cpu_cores"]["ratio"]["count"] for name in ("idle", "lone")] == [1, lone_pairs]


def test_source_tree_in_the_current_folder_is_not_run(tmp_path):
    (tmp_path / "shardnet.py").write_text("raise SystemExit(3)")
    assert subprocess.run([*COMMAND, "--version"], cwd=tmp_path, capture_output=True, check=False).returncode == 0
