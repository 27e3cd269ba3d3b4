"""The soak's memory figure compares the right quarters, and counts only a process's own memory."""

import mmap

import psutil
import pytest

from benchmarks.soak.memory import Memory, own_bytes
from tests.needs import need_linux

MIB = 1024 * 1024


@pytest.mark.parametrize(
    ("used", "ratio", "is_reached"),
    [(lambda blocks: min(blocks, 250), 1.0, True), (lambda blocks: 1000 + blocks / 5, 1.093, False)],
    ids=["a cache that fills in the first quarter", "a leak"],
)
def test_memory_growth_compares_last_quarter_of_the_run_with_second_quarter(used, ratio, is_reached):
    memory = Memory()
    for blocks in range(1001):
        memory.add("node 0", blocks, used(blocks))
    *_, figure = memory.figures(1000)
    assert (round(figure.value, 3), figure.is_reached) == (ratio, is_reached)


def test_memory_measurement_excludes_pages_of_mapped_files(tmp_path):
    need_linux("telling mapped files apart")
    path, process = tmp_path / "table", psutil.Process()
    path.write_bytes(bytes(32 * MIB))
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as mapped:
        before = own_bytes(process)
        assert not any(mapped[at] for at in range(0, len(mapped), mmap.PAGESIZE))
        assert own_bytes(process) - before < 16 * MIB
