"""The number of workers follows the cores and the memory that the tests may use."""

import math

import pytest

from tests.workers import control_group_limits, worker_count


@pytest.mark.parametrize(("cores", "gigabytes", "workers"), [(2, 8, 3), (8, 32, 9), (1.5, 8, 3), (8, 4, 2), (8, 1, 1), (128, 512, 16)])
def test_workers_follow_the_cores_within_the_memory(cores, gigabytes, workers):
    assert worker_count(cores, gigabytes * 10**9) == workers


@pytest.mark.parametrize(
    ("files", "limits"),
    [
        ({}, (math.inf, math.inf)),
        ({"own": "0::/", "cpu.max": "max 100000", "memory.max": "max"}, (math.inf, math.inf)),
        ({"own": "0::/a/b", "a/cpu.max": "150000 100000", "a/b/cpu.max": "400000 100000", "a/b/memory.max": "7"}, (1.5, 7)),
        ({"own": "1:cpu:/", "cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100"}, (math.inf, math.inf)),
        ({"own": "1:cpu:/docker/a", "cpu/cpu.cfs_quota_us": "200", "cpu/cpu.cfs_period_us": "100"}, (2, math.inf)),
        ({"own": "4:memory:/a\n0::/", "memory/a/memory.limit_in_bytes": "7"}, (math.inf, 7)),
    ],
)
def test_lowest_limit_of_a_control_group_and_its_parents_counts(files, limits, tmp_path):
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert control_group_limits(tmp_path / "own", tmp_path) == limits
