"""A failed run names the right tests and keeps their logs, and a failed step does not hide the later ones."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[1]
SAMPLE = """
import gc
import socket

import pytest


@pytest.fixture(scope="module")
def shared_log(tmp_path_factory):
    return tmp_path_factory.mktemp("network") / "node.log"


def test_fails_with_an_open_socket(shared_log, tmp_path):
    connection = socket.socket()
    shared_log.write_text("the node's last words")
    (tmp_path / "000003.log").write_text("a database")
    assert connection.fileno() < 0, "the cause"


def test_innocent_after_a_failure():
    gc.collect()


def test_passes_with_an_open_socket():
    cycle = [socket.socket()]
    cycle.append(cycle)


def test_innocent_after_a_leak():
    gc.collect()


@pytest.fixture
def broken():
    connection = socket.socket()
    yield
    raise OSError(connection.fileno())


def test_fails_in_teardown(broken):
    pass


def test_innocent_after_a_teardown():
    gc.collect()
"""
SKIPPING_SAMPLE = """
import os

import pytest

from tests.needs import need_program

os.geteuid = lambda: {user}


@pytest.mark.parametrize("suite", ["gate", pytest.param("deploy", marks=pytest.mark.{marker})])
def test_needs_a_package(suite):
    need_program(("no-such-program",), "package", "brew install package")


def test_skips_for_an_unlisted_reason():
    pytest.skip("unlisted")


@pytest.mark.long
def test_long():
    pass
"""


@pytest.fixture(scope="module", params=["0", "1"], ids=["one process", "worker"])
def reports(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sample")
    (folder / "test_sample.py").write_text(SAMPLE)
    options = ["-p", "xdist", "-p", "tests.conftest", "-n", request.param, "-W", "error", "--reports=reports", "--basetemp=temporary"]
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest", *options], cwd=folder, env=environment, capture_output=True, check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    return folder / "reports"


def test_leaked_socket_fails_only_the_test_that_opened_it(reports):
    failed = [line.split("::")[1] for line in (reports / "failed.txt").read_text().splitlines() if line.startswith("FAILED")]
    assert failed == ["test_fails_with_an_open_socket", "test_passes_with_an_open_socket", "test_fails_in_teardown"]


def test_list_of_failures_gives_the_cause_and_the_folder_of_the_logs(reports):
    _, cause, logs, *_ = (reports / "failed.txt").read_text().splitlines()
    folder = Path(logs.removeprefix("    logs: "))
    assert "the cause" in cause
    assert "connection.fileno()" in (folder / "report.txt").read_text()
    assert {log.read_text() for log in folder.rglob("*.log")} == {"the node's last words"}


def test_setup_of_a_shared_fixture_is_timed_apart_from_its_first_user(reports):
    timings = json.loads((reports / "durations.json").read_text())
    fixtures = timings["test_sample.py::test_fails_with_an_open_socket"]["fixtures"]
    assert len(timings) == SAMPLE.count("def test_")
    assert fixtures["shared_log"] > fixtures["tmp_path"] == 0


@pytest.mark.long
@pytest.mark.parametrize(
    ("user", "suite", "result"),
    [
        (1000, "gate", "1 failed, 1 passed, 1 skipped, 1 deselected"),
        (0, "gate", "2 failed, 1 passed, 1 deselected"),
        (1000, "deploy", "1 failed, 3 deselected"),
    ],
)
def test_only_the_gate_without_root_may_skip_for_a_missing_system_package(user, suite, result, tmp_path):
    (tmp_path / "tests/docker").mkdir(parents=True)
    (tmp_path / "tests/docker" / "test_sample.py").write_text(SKIPPING_SAMPLE.format(user=user, marker="release"))
    command = [sys.executable, "-P", "-m", "pytest", "-p", "tests.conftest", "-o", "markers=long\nrelease", f"--suite={suite}"]
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "CI": "true"}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert f"= {result} in " in done.stdout, done.stdout + done.stderr


@pytest.mark.long
def test_run_without_tests_says_how_to_run_those_of_other_suites():
    command = [sys.executable, "-m", "pytest", "-n", "1", "--suite=faults", __file__]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == pytest.ExitCode.NO_TESTS_COLLECTED
    assert "The suite faults has no such test" in done.stdout


def run_steps(folder, *targets):
    (folder / "tools").mkdir(exist_ok=True)
    shutil.copy(ROOT / "tools/run_steps.sh", folder / "tools")
    recipes = {
        "good": "echo ran >> good.txt; echo === 2 passed, 1 skipped in 0.10s ===",
        "skips": "printf 'SKIPPED %s\\n' 'the linter' '[2] a.py:1: no cc: get it' '[10] b.py:7: no cc: get it'",
        "reader": "cat pipe; false",
        "writer": "echo met > pipe",
        "bad-check": "echo unused import; false",
        "bad-tests": "echo ran >> bad.txt; echo FAILED test_a > $(REPORTS)/failed.txt; false",
    }
    (folder / "Makefile").write_text("".join(f"{target}:\n\t@{recipe}\n" for target, recipe in recipes.items()))
    return subprocess.run(
        [folder / "tools/run_steps.sh", "ci", *targets], timeout=HANG_TIMEOUT_SECONDS, capture_output=True, text=True, check=False
    )


def test_every_step_runs_once_and_the_failures_are_listed_last(tmp_path):
    done = run_steps(tmp_path, "bad-check", "bad-tests", "good")
    summary = done.stdout.split("in all\n")[1]
    assert done.returncode == 1
    assert (tmp_path / "good.txt").read_text() == (tmp_path / "bad.txt").read_text() == "ran\n"
    assert [line for line in summary.splitlines() if line.startswith("FAILED")] == [
        "FAILED make bad-check",
        "FAILED make bad-tests",
        "FAILED test_a",
    ]
    assert "unused import" in summary


def test_run_passes_if_every_step_does(tmp_path):
    done = run_steps(tmp_path, "good")
    assert done.returncode == 0
    assert "exit code 0: make good (2 passed, 1 skipped)\n" in done.stdout
    assert done.stdout.endswith("ci: every step passed\n")


def test_summary_says_what_was_skipped(tmp_path):
    summary = run_steps(tmp_path, "skips", "good").stdout.split("in all\n")[1]
    assert summary.splitlines() == ["SKIPPED 12 of the tests: no cc: get it", "SKIPPED the linter", "ci: every step passed"]


def test_step_runs_beside_the_later_ones_and_its_failure_counts(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    done = run_steps(tmp_path, "reader&", "writer")
    assert done.returncode == 1
    assert done.stdout.startswith("met\n")
    assert [line for line in done.stdout.splitlines() if line.startswith("FAILED")] == ["FAILED make reader"]
