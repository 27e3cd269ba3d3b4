"""The disk warning in the log, `/health` and metrics."""

import json
import logging
import threading
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest
import trio

from node.monitoring.disk import REPEAT_SECONDS, DiskMonitor
from node.monitoring.disk_forecast import CLEAR_SECONDS, SAMPLE_SECONDS

GB = 10**9
REMEDY = ": free some space, or restart with --keep 24h (or less) to prune old history"


@pytest.fixture
def watch(monkeypatch, mock_clock, caplog):
    """Return a function that runs a monitor for some seconds, on a disk whose free space is a function of the time."""
    caplog.set_level(logging.INFO, "shardnet.node")

    async def sleep(seconds):
        mock_clock.jump(seconds)
        await trio.lowlevel.checkpoint()

    # A clock that jumps by itself would also jump while the thread runs.
    monkeypatch.setattr(trio, "sleep", sleep)

    def run(free, seconds, size=100 * GB):
        times, monitor = count(0, SAMPLE_SECONDS), DiskMonitor()

        def disk_usage(folder):
            assert threading.current_thread() is not threading.main_thread()
            return SimpleNamespace(free=free(next(times)), total=size)

        monkeypatch.setattr("shutil.disk_usage", disk_usage)

        async def main():
            with trio.move_on_after(seconds + 1):
                await monitor.run(Path("data"))

        trio.run(main, clock=mock_clock)
        return monitor

    return run


def gauges(monitor: DiskMonitor) -> dict[str, float]:
    return {sample.name.removeprefix("shardnet_disk_"): sample.value for family in monitor.collect() for sample in family.samples}


def test_disk_that_is_filling_up_is_reported_with_the_time_until_it_is_full(watch, caplog):
    monitor = watch(lambda time: 7 * GB - 10**7 * time, 100)
    assert monitor.health_fields()["disk"] == {
        "free_bytes": 6 * GB,
        "size_bytes": 100 * GB,
        "bytes_per_second": 10**7,
        "seconds_left": 600,
        "warning": "the disk has 6.0 GB free and will be full in about 10 minutes at the present rate" + REMEDY,
    }
    assert gauges(monitor) == {"free_bytes": 6 * GB, "size_bytes": 100 * GB, "time_left_seconds": 600, "warning": 1}
    assert caplog.messages == ["disk_low the disk has 6.5 GB free and will be full in about 11 minutes at the present rate" + REMEDY]


def test_disk_warning_repeats_each_time_the_estimated_time_left_halves(watch, caplog):
    watch(lambda time: 7 * GB - 10**7 * time, 650)
    assert [record.msg.fields["seconds_left"] for record in caplog.records] == [650, 320, 150, 70]


def test_disk_warning_repeats_hourly_and_recovery_is_logged(watch, caplog):
    monitor = watch(lambda time: GB // 2 if time <= REPEAT_SECONDS else 50 * GB, REPEAT_SECONDS + 2 * CLEAR_SECONDS)
    assert caplog.messages == ["disk_low the disk has 500 MB free" + REMEDY] * 2 + ["disk_low_over free_bytes=50000000000"]
    disk = json.loads(json.dumps(monitor.health_fields(), allow_nan=False))["disk"]
    assert (disk["seconds_left"], disk["warning"]) == (None, None)
    assert (gauges(monitor)["time_left_seconds"], gauges(monitor)["warning"]) == (float("inf"), 0)


def unreadable(time):
    raise OSError("stale file handle")


@pytest.mark.parametrize(("free", "size"), [(unreadable, GB), (lambda time: 0, 0)])
def test_a_disk_of_unknown_size_reports_nothing(watch, caplog, free, size):
    monitor = watch(free, 60, size)
    assert (monitor.health_fields(), gauges(monitor), caplog.messages) == ({"disk": None}, {}, [])
