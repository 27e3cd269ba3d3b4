"""The assignment of tests to pytest-xdist workers."""

import os
import subprocess
import sys
from pathlib import Path

from tests.scheduling import NETWORKS, SHARED_NETWORKS, SLOWEST, group_of, next_group

ROOT = Path(__file__).parents[1]


def test_every_path_in_the_scheduling_lists_exists() -> None:
    assert [path for path in (*NETWORKS, *SHARED_NETWORKS) if not (ROOT / path).exists()] == []


def test_tests_that_share_a_network_are_scheduled_as_one_group() -> None:
    for conftest in (*ROOT.glob("tests/e2e/*/conftest.py"), *ROOT.glob("tests/network/*/conftest.py")):
        folder = conftest.parent.relative_to(ROOT).as_posix()
        assert (group_of(f"{folder}/test_a.py::test_b") == folder) == ('scope="package"' in conftest.read_text()), folder


def test_containers_run_on_one_of_the_workers_for_networks() -> None:
    [group] = {group_of("tests/docker/engine/test_a.py::test_b"), group_of("tests/kubernetes/test_a.py::test_b")}
    assert next_group([group], may_run_networks=False) is None


def test_network_tests_start_first_and_only_on_workers_that_may_run_them() -> None:
    groups = ["tests/p2p/test_a.py", "tests/shard/test_a.py", "tests/e2e/test_a.py", "tests/e2e/serving"]
    assert next_group(groups, may_run_networks=True) == groups[3]
    assert next_group(groups, may_run_networks=False) == groups[0]
    assert next_group(groups[2:], may_run_networks=False) is None
    assert next_group(groups[:1], may_run_networks=True) == groups[0]


def test_slowest_group_starts_first() -> None:
    slowest = [group for group in SLOWEST if not group.startswith(NETWORKS)]
    assert next_group(["tests/p2p/test_a.py", *reversed(slowest)], may_run_networks=True) == slowest[0]


def test_remaining_network_tests_run_after_a_worker_has_crashed(tmp_path: Path) -> None:
    sample = tmp_path / "tests/e2e/test_sample.py"
    sample.parent.mkdir(parents=True)
    sample.write_text("import os\ndef test_crashes(): os._exit(1)\ndef test_later(): pass\n")
    command = [sys.executable, "-P", "-m", "pytest", "-p", "xdist", "-p", "tests.conftest", "-n", "3", "--dist", "loadgroup"]
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert " 1 failed, 1 passed in " in done.stdout, done.stdout + done.stderr
