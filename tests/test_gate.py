"""A failed run names the right tests and keeps their logs, and a failed step does not hide the later ones."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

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


def run_steps(folder, *targets):
    (folder / "tools").mkdir(exist_ok=True)
    shutil.copy(ROOT / "tools/run_steps.sh", folder / "tools")
    recipes = {
        "good": "echo ran >> good.txt; echo === 2 passed, 1 skipped in 0.10s ===",
        "bad-check": "echo unused import; false",
        "bad-tests": "echo ran >> bad.txt; echo FAILED test_a > $(REPORTS)/failed.txt; false",
    }
    (folder / "Makefile").write_text("".join(f"{target}:\n\t@{recipe}\n" for target, recipe in recipes.items()))
    return subprocess.run([folder / "tools/run_steps.sh", "ci", *targets], capture_output=True, text=True, check=False)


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
