"""The programs of every release run unedited. Those of earlier releases get EMULATE_SHARDNET."""

import subprocess

import pytest

from tests.released.kept import ROOT, VERSIONS
from tests.released.programs import archive, catalog, scripts
from tests.released.programs.stage import Stage

pytestmark = [pytest.mark.e2e, pytest.mark.release]

RUNS = [
    pytest.param(release, run, id=f"{version}-{run.name}")
    for release, version in VERSIONS.items()
    for run in catalog.runs(archive.read(release))
]


@pytest.mark.parametrize(("stage", "run"), RUNS, indirect=["stage"], scope="module")
def test_program_of_a_release_runs_unedited(stage, run):
    run.execute(stage)


def test_hardhat_2_example_of_0_4_0_passes_only_with_emulation(tmp_path, builds):
    with Stage("9f190d7", tmp_path / "emulated", builds) as stage:
        scripts.hardhat(stage, catalog.HARDHAT_2)
    with (
        Stage("9f190d7", tmp_path / "plain", builds, may_emulate=False) as stage,
        pytest.raises(AssertionError, match=r"(?s) 1 failing.*reports the data of a revert"),
    ):
        scripts.hardhat(stage, catalog.HARDHAT_2)


@pytest.mark.parametrize("release", VERSIONS)
def test_archive_equals_a_new_recording_of_its_commit(release, tmp_path):
    git = ["git", "-c", f"safe.directory={ROOT}"]
    packed = subprocess.run([*git, "archive", release], cwd=ROOT, capture_output=True, check=False)
    assert packed.returncode == 0, f"the clone lacks commit {release}: run git fetch --unshallow"
    subprocess.run(["tar", "-x", "--exclude=tests/*", "-C", tmp_path], input=packed.stdout, check=True)
    names = [path.relative_to(tmp_path).as_posix() for path in sorted(tmp_path.glob("docs/**/*")) if path.is_file()]
    assert archive.collect(tmp_path, names) == archive.read(release)
