"""Neither an earlier run, the environment nor a shallow clone can make `.ci/run` pass."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[1]


@pytest.fixture
def run_gate(tmp_path):
    """A function that runs a copy of the gate with one recipe for all steps."""
    for script in (".ci/run", "tools/run_steps.sh"):
        (tmp_path / script).parent.mkdir()
        shutil.copy(ROOT / script, tmp_path / script)

    def run(recipe, **variables):
        (tmp_path / "Makefile").write_text(f".DEFAULT:\n\t{recipe}\n")
        return subprocess.run([tmp_path / ".ci/run"], env=os.environ | variables, capture_output=True, text=True, check=False)

    return run


def test_gate_fails_if_it_cannot_delete_the_results_of_an_earlier_run(run_gate, tmp_path):
    assert run_gate("true").returncode == 0
    # Permissions would not stop root.
    (tmp_path / "rm").write_text("#!/bin/sh\nexit 1\n")
    (tmp_path / "rm").chmod(0o755)
    done = run_gate("true", PATH=f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    assert done.returncode == 1
    assert "cannot delete the reports" in done.stderr


@pytest.mark.parametrize("variable", ["MAKEFLAGS", "GNUMAKEFLAGS"])
@pytest.mark.parametrize("flags", ["--ignore-errors", "ARGS=tests/p2p"])
def test_flags_of_an_outer_make_hide_no_failure(run_gate, variable, flags):
    assert "FAILED make test\n" in run_gate('test -n "$(ARGS)"', **{variable: flags}).stdout


def test_workflow_gives_the_gate_the_history_of_the_release_records():
    checkout, *_ = yaml.safe_load((ROOT / ".github/workflows/check.yml").read_text())["jobs"]["check"]["steps"]
    assert checkout["with"].get("fetch-depth") == 0
