"""The assignment of tests to pytest-xdist workers."""

from pathlib import Path

from tests.scheduling import NETWORKS, SHARED_NETWORKS, SLOWEST, group_of, next_group

ROOT = Path(__file__).parents[1]


def test_every_path_in_the_scheduling_lists_exists() -> None:
    assert [path for path in (*NETWORKS, *SHARED_NETWORKS, *SLOWEST) if not (ROOT / path).exists()] == []


def test_tests_that_share_a_network_are_scheduled_as_one_group() -> None:
    for conftest in (*ROOT.glob("tests/e2e/*/conftest.py"), *ROOT.glob("tests/network/*/conftest.py")):
        folder = conftest.parent.relative_to(ROOT).as_posix()
        assert (group_of(f"{folder}/test_a.py::test_b") == folder) == ('scope="package"' in conftest.read_text()), folder


def test_network_tests_run_on_only_two_workers_in_slowest_first_order() -> None:
    groups = ["tests/p2p/test_a.py", "tests/shard/test_a.py", "tests/e2e/test_a.py", "tests/e2e/serving"]
    assert [next_group(groups, worker) for worker in ("gw0", "gw1", "gw2")] == [groups[3], groups[3], groups[0]]
    assert next_group(groups[2:], "gw2") is None
    assert next_group(groups[:1], "gw0") == groups[0]
