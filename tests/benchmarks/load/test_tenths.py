"""The tenths of a load run: how it is divided, their figures, their targets, and the peak memory."""

import json
import mmap
import os
from dataclasses import replace
from pathlib import Path

import psutil
import pytest

from benchmarks.load import command
from benchmarks.load.compare import Comparison, Pair, compare_shards
from benchmarks.load.display import make_table
from benchmarks.load.memory import PeakMemory
from benchmarks.load.outcome import Outcome, summarize
from benchmarks.load.receipts import Receipts
from benchmarks.load.run import index_places
from benchmarks.load.sending import Sent
from benchmarks.load.signing import Signed
from benchmarks.load.tenths import Part, Stretch
from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.load.workload import Kind, Workload
from tests.benchmarks.load.test_command import run

PARTS = (Part.FIRST, Part.MIDDLE, Part.LAST)
NAMES = [str(number) for number in range(100)]


def outcome_of(last_cpu_seconds: float = 0.003, failed: tuple[str, ...] = (), parts: int = 3) -> Outcome:
    """Summarize 100 transfers. The tenths take 1 s and 2 s, and the rest runs at 30 per second."""
    spans = {1.0: (0, 10), 3.0: (10, 40), 4.0: (40, 70), 5.0: (70, 90), 7.0: (90, 95), 8.0: (95, 100)}
    blocks = [ObservedBlock(int(at), at, 0, tuple(NAMES[slice(*span)]), ()) for at, span in spans.items()]
    stretches = [Stretch(0.0, 1.9, 0.002), Stretch(2.0, 5.9, 0.02), Stretch(6.0, 8.5, last_cpu_seconds)][:parts]
    sent = [Sent([0.0, *[2.0] * 8, 6.0], accepted=100)]
    workload = Workload(Kind.TRANSFER, 100, 1, 2, 0, 735_700, b"")
    return summarize(
        workload, 10, index_places([NAMES]), sent, [ShardObservations("", blocks)], Receipts(set(failed)), 0.0, 0.025, stretches
    )


@pytest.mark.parametrize("count", [0, 1, 14, 60, 299, 300])
def test_parts_hold_every_transaction_once_in_order(count: int) -> None:
    hashes = [number.to_bytes(2) for number in range(count)]
    signed = Signed(hashes, [b"".join(hashes[at : at + 3]) for at in range(0, count, 3)])
    first, middle, last = (signed.part(part, 3) for part in PARTS)
    assert (
        signed.part(Part.WHOLE, 3)
        == signed
        == Signed(first.hashes + middle.hashes + last.hashes, first.batches + middle.batches + last.batches)
    )
    assert all(b"".join(part.hashes) == b"".join(part.batches) for part in (first, middle, last))
    assert len(first.batches) == len(last.batches) == round(count / 30)


def test_each_tenth_has_its_own_rate_and_cpu_time() -> None:
    assert outcome_of().as_json()["tenths"] == {
        "first_tenth_transactions": 10,
        "last_tenth_transactions": 10,
        "first_tenth_blocks": 1,
        "last_tenth_blocks": 2,
        "first_tenth_per_second": 10,
        "last_tenth_per_second": 5,
        "last_to_first_rate": 0.5,
        "first_tenth_cpu_us": 200,
        "last_tenth_cpu_us": 300,
        "last_to_first_cpu": 1.5,
    }


def test_steady_rate_and_its_blocks_leave_out_the_tenths_and_the_pauses() -> None:
    outcome = outcome_of()
    assert (outcome.steady_per_second, outcome.steady_blocks, outcome.blocks) == (30, 3, 6)
    assert Comparison((Pair(outcome, outcome),), "anvil").fewest_blocks == 3


def test_failed_transactions_cost_cpu_time_but_add_nothing_to_the_rate() -> None:
    last = outcome_of(failed=("98", "99")).tenths.last
    assert (last.per_second, last.cpu_us) == pytest.approx((4, 300))


def test_run_that_ended_early_or_lost_a_whole_tenth_has_no_tenths() -> None:
    assert outcome_of(parts=2).tenths is outcome_of(failed=tuple(NAMES[90:])).tenths is None


def test_comparison_reports_the_median_and_range_of_each_side() -> None:
    pairs = tuple(Pair(replace(outcome_of(cpu), peak_memory_mb=9.0), outcome_of(parts=2)) for cpu in (0.002, 0.008, 0.003))
    sides = Comparison(pairs, "anvil").as_json()["sides"]
    assert sides["shardnet"]["last_to_first_cpu"] == {"median": 1.5, "range": [1, 4]}
    assert sides["shardnet"]["peak_memory_mb"]["median"] == 9
    assert sides["anvil"]["last_to_first_cpu"] is sides["anvil"]["peak_memory_mb"] is None


def test_every_table_shows_the_growth_of_cpu_time() -> None:
    outcome = outcome_of()
    for result in (outcome, Comparison((Pair(outcome, outcome),), "anvil"), compare_shards({1: outcome_of, 2: outcome_of}, 1)):
        assert any(cell.startswith("1.50") for column in make_table("", result).columns for cell in column.cells)


@pytest.mark.parametrize(
    ("words", "parts", "batch_size"),
    [
        ("", (Part.WHOLE,), 100),
        ("--tenths --kind erc20", PARTS, 100),
        ("--new-receivers --transactions 400", PARTS, 10),
        ("--new-receivers --transactions 1", PARTS, 1),
        ("--new-receivers --no-tenths --transactions 400", (Part.WHOLE,), 100),
    ],
)
def test_options_select_the_parts(words: str, parts: tuple, batch_size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    requests = []
    monkeypatch.setattr(command, "measure", lambda given, *_: requests.extend(given) or outcome_of())
    assert run(*words.split()) == 0
    assert (requests[0].parts, requests[0].batch_size) == (parts, batch_size)


@pytest.mark.parametrize(
    ("words", "failed", "targets"),
    [
        ("--new-receivers --against anvil", (), [(1.2, True), (1.25, False)]),
        ("--new-receivers --against anvil --kind erc20 --block-time 0.5", (), [(1.2, True)]),
        ("--new-receivers --against osaka", (), [(1.25, False)]),
        ("--new-receivers --transactions 1000000", (), [(1.6, True)]),
        ("--new-receivers --against anvil", ("50",), []),
        ("--new-receivers --against anvil --transactions 20000", (), []),
        ("--new-receivers --against anvil --nodes 4", (), []),
        ("--tenths --against anvil --transactions 200000", (), []),
    ],
)
def test_targets_apply_to_their_own_loads_and_a_miss_exits_with_0(
    words: str, failed: tuple, targets: list, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    ours = outcome_of()
    theirs = replace(outcome_of(failed=failed), steady_per_second=20.0)
    monkeypatch.setattr(command, "find_anvil", str)
    monkeypatch.setattr(command, "measure", lambda _, other, pairs: Comparison((Pair(ours, theirs),), other[0]) if other else ours)
    assert run(*words.split(), "--json") == 0
    assert [(figure["target"], figure["reached"]) for figure in json.loads(capsys.readouterr().out).get("targets", [])] == targets
    assert run(*words.split()) == 0
    assert ("MISSED" in capsys.readouterr().out) == any(not is_reached for _, is_reached in targets)


@pytest.mark.skipif(not psutil.LINUX, reason="only Linux tells mapped files apart")
def test_peak_memory_counts_allocations_but_no_mapped_files_or_exited_processes(tmp_path: Path) -> None:
    def peak() -> float:
        with PeakMemory(lambda: [os.getpid(), 2**31 - 1]) as memory:
            pass
        return memory.megabytes

    before = peak()
    with (tmp_path / "table").open("w+b") as file:
        file.truncate(60_000_000)
        with mmap.mmap(file.fileno(), 0) as mapped, mmap.mmap(-1, 60_000_000, mmap.MAP_PRIVATE) as own:
            own.write(mapped)
            assert peak() - before == pytest.approx(60, abs=25)


def test_peak_memory_of_unknown_processes_is_none() -> None:
    with PeakMemory(None) as memory:
        pass
    assert memory.megabytes is None
