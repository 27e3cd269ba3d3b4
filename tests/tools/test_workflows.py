"""actionlint accepts the project's workflows, and the one that `shardnet init` writes."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

# The gate has no actionlint, so these tests belong to the area `deploy`, which installs it.
pytestmark = pytest.mark.release

ROOT = Path(__file__).parents[2]
PATH = f"{ROOT / '.venv-actionlint/bin'}{os.pathsep}{os.environ['PATH']}"


def problems(project: Path) -> str:
    """Return actionlint's report on a project's workflows. It is empty if they are valid."""
    program = shutil.which("actionlint", path=PATH) or pytest.skip("actionlint is missing: run tools/setup.sh actionlint")
    workflows = sorted(project.glob(".github/workflows/*.y*ml"))
    assert workflows, f"{project} has no workflow"
    done = subprocess.run([program, "-no-color", *workflows], cwd=project, env=os.environ | {"PATH": PATH}, capture_output=True, text=True)
    assert done.returncode == bool(done.stdout), done.stderr
    return done.stdout


def test_invalid_workflow_is_reported(tmp_path: Path) -> None:
    (workflow := tmp_path / ".github/workflows/check.yml").parent.mkdir(parents=True)
    workflow.write_text((ROOT / ".github/workflows/check.yml").read_text().replace("matrix.runner", "matrix.misspelt"))
    assert "misspelt" in problems(tmp_path)


def test_workflows_of_the_project_are_valid() -> None:
    assert problems(ROOT) == ""


@pytest.mark.parametrize("template", ["counter", "layerzero"])
def test_workflow_of_a_new_project_is_valid(template: str, tmp_path: Path) -> None:
    subprocess.run([sys.executable, "-m", "shardnet", "init", "--template", template, tmp_path / "project"], check=True)
    assert problems(tmp_path / "project") == ""
