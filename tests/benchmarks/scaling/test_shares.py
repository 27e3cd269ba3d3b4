"""Control groups (cgroups) that limit the CPU time of a benchmark's nodes."""

import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest

from benchmarks.scaling.shares import PERIOD_US, ControlGroup, Shares, find_control_groups
from primitives.errors import UserError
from tests.needs import need_linux


def test_cgroup_v1_is_found_by_its_cpu_controller_mount() -> None:
    mounts = "cgroup /sys/fs/cgroup/memory cgroup rw,memory 0 0\ncgroup /sys/fs/cgroup/cpu,cpuacct cgroup rw,cpu,cpuacct 0 0\n"
    root = Path("/sys/fs/cgroup/cpu,cpuacct")
    found = list(find_control_groups(mounts, "9:memory:/other\n4:cpu,cpuacct:/mine\n0::/\n", 7))
    assert found == [ControlGroup(root, is_version_2=False), ControlGroup(root / "mine", is_version_2=False)]


def test_own_cgroup_v2_is_usable_only_if_no_other_process_shares_it(tmp_path: Path) -> None:
    mine = tmp_path / "user" / "run-1.scope"
    mine.mkdir(parents=True)
    for folder in (tmp_path, mine):
        (folder / "cgroup.controllers").write_text("cpu memory\n")
    (mine / "cgroup.procs").write_text("7\n")
    mounts, groups = f"cgroup2 {tmp_path} cgroup2 rw 0 0\n", "0::/user/run-1.scope\n"
    root = ControlGroup(tmp_path, is_version_2=True)
    assert list(find_control_groups(mounts, groups, 7)) == [root, ControlGroup(mine, is_version_2=True, is_own=True)]
    assert list(find_control_groups(mounts, groups, 8)) == [root]
    (tmp_path / "cgroup.controllers").write_text("memory\n")
    assert list(find_control_groups(mounts, "0::/\n", 8)) == []


def test_cgroup_v2_quota_is_written_to_cpu_max(tmp_path: Path) -> None:
    place = ControlGroup(tmp_path, is_version_2=True)
    group = place.make("bench")
    place.limit(group, 0.1)
    assert (group / "cpu.max").read_text() == f"{PERIOD_US // 10} {PERIOD_US}"
    assert (tmp_path / "cgroup.subtree_control").read_text() == (group / "cgroup.subtree_control").read_text() == "+cpu"


@pytest.mark.real_time
def test_busy_process_stays_within_its_cpu_quota_until_the_quota_is_removed() -> None:
    need_linux("a control group")
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as busy:
        try:
            with Shares.of(0.1) as shares:
                shares.apply([lambda: [busy.pid]])
                assert used(busy.pid, 3.0) < 0.2
                assert "shardnet-bench" in groups_of(busy.pid)
                shares.lift()
                assert "shardnet-bench" not in groups_of(busy.pid)
        except UserError as error:
            pytest.skip(str(error))
        finally:
            busy.kill()


def groups_of(process: int) -> str:
    """Return the control groups of a process."""
    return Path(f"/proc/{process}/cgroup").read_text()


def used(process: int, seconds: float) -> float:
    """Return the share of one CPU that a process uses."""
    before, began = psutil.Process(process).cpu_times().user, time.monotonic()
    time.sleep(seconds)
    return (psutil.Process(process).cpu_times().user - before) / (time.monotonic() - began)
