"""The rule by which `bench age` decides that an operation grows with age, and the folders that it refuses."""

from dataclasses import replace

import pytest

from benchmarks.age import run
from benchmarks.age.costs import Comparison, Cost
from benchmarks.age.history import YOUNG, write_history
from benchmarks.age.usage import Usage
from primitives.errors import InvalidConfig

YOUNG_COST = Cost(wall_seconds=1, own_seconds=1, node_seconds=0.01, calls=100, refusals=1, memory_megabytes=200)


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"wall_seconds": 50, "own_seconds": 2, "node_seconds": 0.3, "calls": 200}, ""),
        ({"own_seconds": 2.1}, "grows: own_seconds"),
        ({"node_seconds": 0.5, "calls": 201}, "grows: node_seconds, calls"),
        ({"memory_megabytes": 401}, "grows: memory_megabytes"),
        ({"refusals": 2}, "grows: refusals"),
        ({"failure": "refused"}, "fails: refused"),
    ],
)
def test_operation_may_cost_twice_as_much_and_wall_time_and_noise_do_not_count(changes, problem):
    assert Comparison("status", YOUNG_COST, replace(YOUNG_COST, **changes), may_grow=False).problem == problem


def test_operation_on_the_whole_history_may_grow_but_not_fail():
    assert not Comparison("backup", YOUNG_COST, replace(YOUNG_COST, own_seconds=10), may_grow=True).problem
    assert Comparison("backup", Cost(failure="disk full"), YOUNG_COST, may_grow=True).problem == "fails: disk full"


def test_folder_with_one_of_the_two_networks_is_left_alone(tmp_path):
    (tmp_path / YOUNG).mkdir()
    with pytest.raises(InvalidConfig, match="exists without the other network"):
        write_history(tmp_path, 2_000, print)
    assert [path.name for path in tmp_path.iterdir()] == [YOUNG]


def test_only_a_thread_that_writes_as_fast_as_a_compaction_counts_as_one():
    before = Usage(10, {1: (5, 10**9), 2: (5, 10**9)})
    after = Usage(17, {1: (6, 10**9 + 10**6), 2: (7, 10**9 + 10**8), 3: (3, 10**9)})
    assert after.since(before) == (2, 5)


@pytest.mark.parametrize(
    ("old_changes", "problem"),
    [
        ([{}], ""),
        ([{"node_seconds": 1}, {}, {}], ""),
        ([{"node_seconds": 1}, {}, {"node_seconds": 1}], "grows: node_seconds"),
        ([{"own_seconds": 3}, {"own_seconds": 3}, {}], "grows: own_seconds"),
        ([{"node_seconds": 1}, {"failure": "no answer"}, {}], "fails: no answer"),
        ([{"node_seconds": 1, "calls": 201}], "grows: node_seconds, calls"),
    ],
)
def test_median_of_three_pairs_decides_if_only_processor_time_grows(old_changes, problem, monkeypatch, tmp_path):
    remaining = list(old_changes)

    def measure_pair(folder, plan, is_wanted, report):
        assert is_wanted("page")
        return {"page": Comparison("page", YOUNG_COST, replace(YOUNG_COST, **remaining.pop(0)), may_grow=False)}

    monkeypatch.setattr(run, "_measure_pair", measure_pair)
    assert [each.problem for each in run.compare(tmp_path, run.Plan(), print)] == [problem]
    assert remaining == []
