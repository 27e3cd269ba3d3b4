"""The steps of the workflow of `shardnet init` that come before the tests. A stand-in for Python records what they would install."""

import os
import subprocess
import tomllib
from pathlib import Path

import yaml
from packaging.specifiers import SpecifierSet

ROOT = Path(__file__).parents[3]
WORKFLOW = yaml.safe_load((ROOT / "shardnet/template-shared/github/workflows/shardnet.yml").read_text())
STEPS = WORKFLOW["jobs"]["test"]["steps"]


def run_setup(folder: Path, source: str) -> subprocess.CompletedProcess[str]:
    script = 'python() { printf "%s\\n" "$@"; }\n' + "".join(step["run"] for step in STEPS if "name" in step)
    variables = {"PATH": os.environ["PATH"], "RUNNER_TEMP": str(folder), "SHARDNET_SOURCE": source}
    return subprocess.run(["bash", "-ec", script], cwd=folder, env=variables, capture_output=True, text=True, check=False)


def test_the_job_fails_without_a_source_because_a_skipped_job_counts_as_passed(tmp_path: Path) -> None:
    assert [each for each in (*WORKFLOW["jobs"].values(), *STEPS) if {"if", "continue-on-error"} & each.keys()] == []
    done = run_setup(tmp_path, "")
    assert done.returncode == 1
    assert done.stdout.startswith("::error::SHARDNET_SOURCE is empty")


def test_the_source_reaches_uv_as_one_argument_and_never_as_a_name_in_a_registry(tmp_path: Path) -> None:
    source = 'my "wheels"/$HOME *.whl'
    assert f"shardnet @ {source}" in run_setup(tmp_path, source).stdout.splitlines()
    assert WORKFLOW["env"] == {"SHARDNET_SOURCE": "${{ vars.SHARDNET_SOURCE }}"}
    assert [step for step in STEPS if "${{" in step.get("run", "")] == []


def test_the_workflow_has_the_overrides_and_a_python_that_shardnet_needs(tmp_path: Path) -> None:
    assert run_setup(tmp_path, "vendor/shardnet").returncode == 0
    wanted = [line for line in (ROOT / "requirements/overrides.txt").read_text().splitlines() if not line.startswith("#")]
    assert (tmp_path / "overrides.txt").read_text().splitlines() == wanted
    (python,) = [step["with"]["python-version"] for step in STEPS if "setup-python" in step.get("uses", "")]
    assert python in SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
