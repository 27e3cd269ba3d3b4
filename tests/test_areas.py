"""Every test runs in the gate or in one area of the release suite, and a change names the areas that it touches."""

import subprocess
from pathlib import Path

import pytest
import yaml

from tests.areas import ALWAYS_QUICK, AREAS, MEASURED_LONG, RELEASE_PATHS, file_of, suite_of
from tests.test_tidy import PACKAGES, TRACKED, name
from tests.touched import changed_files, suites_of_file, touched_areas

ROOT = Path(__file__).parents[1]
FILES = [name(path) for path in TRACKED]


def test_every_collected_test_belongs_to_the_gate_or_to_an_area(suite_of_test):
    assert suite_of_test
    assert not [test for test, suite in suite_of_test.items() if suite is None], "add these tests to an area in tests/areas.py"


def test_every_test_file_belongs_to_the_gate_or_to_an_area():
    files = [file for file in FILES if file.startswith("tests/") and Path(file).match("test_*.py")]
    assert not [file for file in files if None in suites_of_file(file)], "add these files to an area in tests/areas.py"


def test_marker_long_takes_no_test_out_of_the_gate():
    assert {suite_of(file, ["long"]) for file in FILES if suite_of(file, []) == "quick"} == {"long"}


def test_no_path_is_listed_in_two_areas():
    listed = [prefix for area in AREAS.values() for prefix in area.tests]
    assert len(listed) == len(set(listed))


def test_every_listed_path_exists():
    listed = [prefix for area in AREAS.values() for prefix in (*area.tests, *area.sources)]
    listed += [*map(file_of, ALWAYS_QUICK), *RELEASE_PATHS]
    assert not [prefix for prefix in listed if not any(file.startswith(prefix) for file in FILES)]


def test_every_source_file_touches_an_area():
    sources = [file for file in FILES if file.split("/")[0] in (*PACKAGES, "benchmarks", "docker")]
    assert sources
    listed = tuple(prefix for area in AREAS.values() for prefix in area.sources)
    assert not [file for file in sources if not file.startswith(listed)]


def test_measured_list_moves_all_cases_of_a_test_within_the_gate():
    tests = [f"{name}[1]" if "::" in name else f"{name}::test_a" for name in MEASURED_LONG if not name.startswith(RELEASE_PATHS)]
    assert {suite_of(test, ()) for test in tests} == {"long"}


def test_quick_tests_include_a_message_between_shards_on_real_nodes(suite_of_test):
    test = ALWAYS_QUICK[0]
    file, function = test.split("::")
    assert f"def {function}(" in (ROOT / file).read_text()
    assert suite_of_test.get(test, suite_of(test, ())) == "quick"


def test_nightly_workflow_runs_the_long_tests_and_every_area():
    job = yaml.safe_load((ROOT / ".github/workflows/nightly.yml").read_text())["jobs"]["tests"]
    assert job["strategy"]["matrix"]["arguments"] == ["clients test-long", *(f"test-release AREA={area}" for area in AREAS)]


def test_manual_lists_every_area():
    manual = (ROOT / "docs/contributing/testing.md").read_text()
    assert not [area for area in AREAS if f"\n|`{area}`|" not in manual]


@pytest.mark.parametrize(
    ("test", "markers", "suite"),
    [
        ("tests/p2p/test_a.py::test_b", (), "quick"),
        ("tests/p2p/test_a.py::test_b", ("long",), "long"),
        ("tests/p2p/test_a.py::test_b", ("real_time",), "hostile"),
        ("tests/e2e/serving/test_a.py::test_b", (), "quick"),
        ("tests/e2e/serving/test_a.py::test_b", ("long",), "long"),
        ("tests/simulation/test_a.py::test_b", ("long",), "long"),
        ("tests/shardnet/test_a.py::test_b", ("long", "release"), "clients"),
        ("tests/e2e/serving/test_endless_loops.py::test_b", (), "hostile"),
        ("tests/kubernetes/test_a.py::test_b", (), "deploy"),
        ("tests/e2e/test_unlisted.py::test_b", ("release",), None),
    ],
)
def test_suite_follows_from_path_and_markers(test, markers, suite):
    assert suite_of(test, markers) == suite


@pytest.mark.parametrize(
    ("path", "areas"),
    [
        ("LICENSE", []),
        ("benchmarks/__main__.py", ["bench"]),
        ("docker-compose.yml", ["deploy"]),
        ("tests/e2e/test_zk.py", ["apps"]),
        ("tests/test_areas.py", []),
        ("tests/simulation/test_mutations.py", ["simulation"]),
        ("tests/released/data/a1b72c4.tar.xz", ["upgrade"]),
        ("tests/conftest.py", list(AREAS)),
    ],
)
def test_changed_file_touches_its_areas(path, areas):
    assert touched_areas([path]) == areas


@pytest.mark.parametrize(
    ("path", "area"),
    [
        ("tests/e2e/harness.py", "upgrade"),
        ("tests/network/namespaces.py", "deploy"),
        ("benchmarks/load/stage.py", "clients"),
        ("docs/guide/kubernetes.md", "deploy"),
    ],
)
def test_changed_file_touches_the_areas_of_tests_that_use_it_from_another_folder(path, area):
    assert area in touched_areas([path])


def test_changes_include_committed_uncommitted_moved_and_new_files(tmp_path):
    def git(*arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *identity, *arguments], cwd=tmp_path, check=True, capture_output=True)

    git("init")
    for file in ("same", "edited", "moved"):
        (tmp_path / file).write_text(file)
    git("add", ".")
    git("commit", "--message=first")
    git("mv", "moved", "renamed")
    git("commit", "--message=second")
    (tmp_path / "edited").write_text("changed")
    (tmp_path / "new file").write_text("new")
    assert sorted(changed_files(tmp_path, "HEAD~1")) == ["edited", "moved", "new file", "renamed"]
