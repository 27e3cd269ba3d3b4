"""Before a replay starts, its estimate is compared with the limits of the process and its container."""

import re
import resource

import pytest

from shardnet.cli.verify.traffic import machine, outlook
from shardnet.cli.verify.traffic.machine import Machine, this_machine
from shardnet.simulator.traffic.cost import Cost
from tests.simulation.traffic.test_replay import generated

GB = 10**9
LARGE = Machine(cores=2, free_bytes=100 * GB)


@pytest.fixture
def lines_for(monkeypatch):
    """Return the outlook for runs that cost ten minutes and 1 GB per shard."""
    monkeypatch.setattr(outlook, "cost_of", lambda plan, _: Cost(600 * plan.shards, GB * plan.shards))
    return lambda counts, **limits: list(outlook.outlook([generated(20, count) for count in counts], LARGE._replace(**limits)))


@pytest.mark.parametrize(
    ("counts", "cores", "minutes", "size"),
    [([1], 2, 10, 1.0), ([1], 0.5, 20, 1.0), ([1, 2, 4], 1, 70, 4.1), ([1, 2, 4], 2, 40, 6.1), ([1, 2, 4], 8, 40, 7.1)],
)
def test_estimate_adds_the_memory_of_runs_side_by_side_and_the_time_of_the_others(lines_for, counts, cores, minutes, size):
    assert lines_for(counts, cores=cores) == [f"estimate: about {minutes} minutes and {size} GB of memory"]


@pytest.mark.parametrize(
    ("limit", "enough", "too_low", "words"),
    [
        ("free_bytes", 3.2 * GB, 3 * GB, "only 3.0 GB is free"),
        ("container_bytes", 3.2 * GB, 3 * GB, "cgroup has only 3.0 GB left"),
        ("address_space_bytes", 3.3 * GB, 3 * GB, "ulimit -v allows only 3.0 GB"),
        ("data_bytes", 3.3 * GB, 0.5 * GB, "ulimit -d allows only 500 MB"),
        ("cpu_seconds", 1200, 900, "ulimit -t allows only 15 minutes"),
    ],
)
def test_limit_below_the_estimate_gives_a_warning(lines_for, limit, enough, too_low, words):
    assert lines_for([1, 2], **{limit: enough})[1:] == []
    (warning,) = lines_for([1, 2], **{limit: too_low})[1:]
    assert warning.startswith("warning: ")
    assert words in warning


def test_short_run_prints_nothing_and_a_long_one_its_estimate():
    assert list(outlook.outlook([generated(100)], LARGE)) == []
    (line,) = outlook.outlook([generated(1000, rate=0.5)], LARGE)
    assert re.fullmatch(r"estimate: about \d+ (seconds|minutes) and \d+ MB of memory", line)


def test_resource_limits_are_the_soft_ones(monkeypatch):
    limits = {resource.RLIMIT_AS: 5, resource.RLIMIT_DATA: resource.RLIM_INFINITY, resource.RLIMIT_CPU: 7}
    monkeypatch.setattr(resource, "getrlimit", lambda kind: (limits[kind], resource.RLIM_INFINITY))
    assert this_machine()[3:] == (5, None, 7)


CGROUPS = {
    "version 2, limited above the own group": {
        "cgroup": "0::/pod/box",
        "mountinfo": "1 0 0:1 / {root}/all rw shared:9 - cgroup2 cgroup2 rw",
        "all/pod/box/memory.max": "max",
        "all/pod/box/cpu.max": "max 100000",
        "all/pod/memory.max": str(900 * GB),
        "all/pod/memory.stat": f"anon {300 * GB}\nfile {500 * GB}",
        "all/pod/cpu.max": "50000 100000",
    },
    "version 1, with only the own group mounted": {
        "cgroup": "4:memory:/docker/box\n1:cpu,cpuacct:/docker/box\n0::/",
        "mountinfo": "1 0 0:1 /docker/box {root}/m rw - cgroup cgroup rw,memory\n"
        "2 0 0:2 /docker/box {root}/c rw - cgroup cgroup rw,cpu,cpuacct\n"
        "3 0 0:3 / /a\u2028b\rc rw - tmpfs  rw",
        "m/memory.limit_in_bytes": str(900 * GB),
        "m/memory.stat": f"total_cache {500 * GB}\ntotal_rss {300 * GB}",
        "c/cpu.cfs_quota_us": "50000",
        "c/cpu.cfs_period_us": "100000",
    },
}


@pytest.mark.parametrize("files", CGROUPS.values(), ids=CGROUPS)
def test_cgroups_limit_the_cores_and_the_memory(tmp_path, monkeypatch, files):
    monkeypatch.setattr(machine, "PROCESS", tmp_path)
    assert this_machine().container_bytes is None
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text.format(root=tmp_path) + "\n")
    found = this_machine()
    assert (found.cores, found.workers) == (0.5, 1)
    assert 600 * GB < found.container_bytes < 650 * GB
