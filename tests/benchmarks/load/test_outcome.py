"""The summary of a load run, and the comparison of two runs."""

import re
from dataclasses import replace
from unittest.mock import Mock

import pytest

from benchmarks.load import receipts
from benchmarks.load.compare import BLOCKS_MIN, compare, compare_shards
from benchmarks.load.display import make_table
from benchmarks.load.outcome import Outcome, summarize
from benchmarks.load.receipts import Receipts
from benchmarks.load.run import index_places
from benchmarks.load.sending import Sent
from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.load.workload import Kind, Workload
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused

WORKLOAD = Workload(Kind.TRANSFER, 8, 2, 2, 10, 735_700, b"")
PLACES = index_places([["a", "b", "c", "d"], ["e", "f", "g", "h"]])
SENT = [Sent([10.0, 11.0], accepted=4), Sent([10.5, 11.5], accepted=3, refused=1, refusal="no room")]
"""Two batches of two on each lane."""


def summary(receipts: Receipts) -> Outcome:
    first = ShardObservations(
        "", [ObservedBlock(5, 12.0, 0, ("a", "b"), ("x",)), ObservedBlock(6, 14.0, 0, ("c",), ())], [(11.0, 4), (15.0, 6)]
    )
    second = ShardObservations("", [ObservedBlock(2, 13.0, 0, ("e", "f"), ()), ObservedBlock(3, 16.0, 0, (), ("delivery",))], [(14.5, 2)])
    return summarize(WORKLOAD, 2, PLACES, SENT, [first, second], receipts, cpu_seconds=0.001)


def test_summary_counts_only_successful_included_transactions_as_mined() -> None:
    outcome = summary(Receipts(failed={"f"}))
    assert (outcome.mined_transactions, outcome.failed_transactions) == (4, 1)
    assert (outcome.refused_transactions, outcome.lost_transactions) == (1, 2)
    assert outcome.seconds_to_last_mined == 4.0, "from the first batch of all to the block with c"
    assert outcome.mined_per_second == 1.0
    assert outcome.refusal == "no room"
    assert (outcome.blocks, outcome.fullest_block_transactions) == (3, 2)
    assert outcome.client_cpu_us_per_transaction == pytest.approx(200)


def even_run(count: int, first_at: float, network_cpu_seconds: float | None = None) -> Outcome:
    """Summarize a run on a network that handles 100 transactions per second, with a block each second from `first_at` on."""
    names = [str(number) for number in range(count)]
    seen = ShardObservations("")
    done = 0
    while done < count:
        at = first_at + len(seen.blocks)
        seen.blocks.append(ObservedBlock(len(seen.blocks), at, 0, tuple(names[done : round(100 * at)]), ()))
        done = round(100 * at)
    workload = replace(WORKLOAD, transactions=count, shards=1)
    return summarize(workload, count, index_places([names]), [Sent([0.0], accepted=count)], [seen], Receipts(), 0.0, network_cpu_seconds)


@pytest.mark.parametrize("first_at", [0.05, 0.5, 1.0])
@pytest.mark.parametrize("count", [1000, 1001, 1099])
def test_steady_rate_does_not_depend_on_where_the_block_ticks_fall(count: int, first_at: float) -> None:
    assert even_run(count, first_at).steady_per_second == pytest.approx(100)


def test_steady_rate_of_several_shards_ends_when_one_runs_out_of_work() -> None:
    early = [ObservedBlock(1, 12.0, 0, ("a", "b"), ()), ObservedBlock(2, 14.0, 0, ("c",), ())]
    late = [ObservedBlock(1, 12.0, 0, ("e", "f"), ()), ObservedBlock(2, 15.0, 0, ("g",), ()), ObservedBlock(3, 19.0, 0, ("h",), ())]
    shards = [ShardObservations("", early), ShardObservations("", late)]
    assert summarize(WORKLOAD, 2, PLACES, SENT, shards, Receipts(failed={"f"}), 0.0).steady_per_second == 1.5


def test_steady_rate_of_a_single_block_is_the_plain_rate() -> None:
    outcome = even_run(50, 1.0)
    assert outcome.steady_per_second == outcome.mined_per_second == 50


@pytest.mark.parametrize(("count", "blocks", "is_long_enough"), [(900, 9, False), (901, 10, True)])
def test_comparison_says_whether_every_run_had_ten_blocks(count: int, blocks: int, is_long_enough: bool) -> None:
    runs = (lambda: even_run(2000, 1.0), lambda: even_run(count, 1.0))
    for found in (compare(*runs, 1), compare(*runs[::-1], 1), compare_shards({2: runs[0], 1: runs[1]}, 1)):
        assert (found.as_json()["fewest_blocks"], found.as_json()["is_long_enough"]) == (blocks, is_long_enough)
        assert ("TOO SHORT" in str(make_table("", found).caption)) != is_long_enough


@pytest.mark.parametrize("first_at", [0.05, 1.0])
@pytest.mark.parametrize("count", [250, 800])
def test_short_comparison_names_a_number_of_transactions_that_suffices(count: int, first_at: float) -> None:
    def compare_runs(transactions):
        return compare(lambda: even_run(transactions, 1.0), lambda: even_run(transactions, first_at), 1)

    (advised,) = re.findall(r"--transactions (\d+)\.$", str(make_table("", compare_runs(count)).caption))
    assert BLOCKS_MIN <= compare_runs(int(advised)).fewest_blocks <= 3 * BLOCKS_MIN


def test_comparison_reports_cpu_time_per_transaction_of_both_sides() -> None:
    (pair,) = compare(lambda: even_run(1000, 1.0, 0.3), lambda: even_run(1000, 1.0, 0.2), 1).pairs
    assert (pair.shardnet.network_cpu_us_per_transaction, pair.cpu_ratio) == pytest.approx((300, 1.5))
    assert even_run(1000, 1.0).network_cpu_us_per_transaction is None


def test_latency_is_measured_from_the_time_the_batch_was_sent() -> None:
    outcome = summary(Receipts())
    assert (outcome.latest_p50_seconds, outcome.latest_p95_seconds) == (2.5, 3.0), "2, 2, 3, 2.5, 2.5"
    assert (outcome.finalized_p50_seconds, outcome.finalized_p95_seconds) == (4.0, 5.0), "5, 5, 4, 4, 4"


def test_cross_shard_transfer_counts_as_credited_once_its_delivery_is_in_a_block() -> None:
    outcome = summary(Receipts(deliveries={"delivery": "a", "on its way": "e"}))
    assert (outcome.crossing_transactions, outcome.credited_transactions) == (2, 1)
    assert outcome.credited_p50_seconds == 6.0


def test_run_that_produced_no_blocks_reports_no_latency() -> None:
    outcome = summarize(WORKLOAD, 2, PLACES, [Sent(refused=8, refusal="closed")], [ShardObservations("")], Receipts(), 0.0)
    assert (outcome.mined_per_second, outcome.latest_p50_seconds, outcome.refused_transactions) == (0.0, None, 8)


def test_receipts_record_failed_transactions_and_cross_shard_deliveries() -> None:
    found = Receipts()
    log = {"address": "0x" + OUTBOX.hex(), "topics": ["0x" + OUTBOX_CONTRACT.topics["Sent"].hex(), "0xid", "0x1", "0x2"]}
    transfer = {"address": "0x" + "11" * 20, "topics": ["0x22"]}
    found.add(
        [
            {"transactionHash": "0xa", "status": "0x1", "logs": [log]},
            {"transactionHash": "0xb", "status": "0x1", "logs": [transfer]},
            {"transactionHash": "0xc", "status": "0x0", "logs": []},
        ]
    )
    assert found == Receipts(failed={"0xc"}, deliveries={"0xid": "0xa"})


class Node:
    """A fake client that serves the receipts of a block with transactions `a`, `b` and one from another sender."""

    def __init__(self, url: str, seconds_max: float) -> None:
        assert seconds_max > 0

    def call(self, method: str, number: str) -> list[dict[str, object]]:
        assert (method, number) == ("eth_getBlockReceipts", "0x5")
        return [receipt_of(name) for name in ("a", "b", "stranger")]

    def batch(self, calls: list[tuple[str, tuple[str]]]) -> list[dict[str, object]]:
        assert {method for method, _ in calls} == {"eth_getTransactionReceipt"}
        return [receipt_of(name) for _, (name,) in calls]

    def close(self) -> None:
        """Do nothing: there is no connection."""


def receipt_of(name: str) -> dict[str, object]:
    return {"transactionHash": name, "status": "0x1" if name == "a" else "0x0", "logs": []}


@pytest.mark.parametrize("at_once_max", [3, 2])
def test_receipts_of_large_blocks_are_read_one_by_one(at_once_max: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(receipts, "Client", Node)
    monkeypatch.setattr(receipts, "BLOCK_RECEIPTS_MAX", at_once_max)
    seen = ShardObservations("", [ObservedBlock(4, 1.0, 0, (), ("x",)), ObservedBlock(5, 2.0, 0, ("a", "b"), ("stranger",))])
    assert receipts.read_receipts([seen]) == Receipts(failed={"b"})


def test_receipts_are_read_one_by_one_if_the_node_refuses_their_block(monkeypatch: pytest.MonkeyPatch) -> None:
    refusal = CallRefused("eth_getBlockReceipts", -32003, "response too large")
    monkeypatch.setattr(receipts, "Client", Node)
    monkeypatch.setattr(Node, "call", Mock(side_effect=refusal))
    seen = ShardObservations("", [ObservedBlock(5, 2.0, 0, ("a", "b"), ())])
    assert receipts.read_receipts([seen]) == Receipts(failed={"b"})


def test_benchmark_reads_only_a_sample_of_the_receipts_from_anvil(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(receipts, "Client", Node)
    monkeypatch.setattr(receipts, "SAMPLE", 2)
    seen = ShardObservations("", [ObservedBlock(4, 1.0, 0, ("a", "b", "c", "d"), ())])
    assert receipts.read_receipts([seen], is_sampled=True) == Receipts(failed={"d"})


def test_comparison_alternates_run_order_and_reports_the_median_ratio() -> None:
    order: list[str] = []
    usual = summary(Receipts())

    def run(name: str, *rates: float) -> Outcome:
        order.append(name)
        return replace(usual, steady_per_second=rates[order.count(name) - 1])

    found = compare(lambda: run("shardnet", 50.0, 60.0, 90.0), lambda: run("anvil", 100.0, 100.0, 100.0), 3)
    assert order == ["shardnet", "anvil", "anvil", "shardnet", "shardnet", "anvil"]
    assert [pair.ratio for pair in found.pairs] == [0.5, 0.6, 0.9]
    assert found.median_ratio == 0.6
    assert found.as_json()["median_ratio"] == 0.6


def test_comparison_has_no_ratio_when_nothing_was_mined() -> None:
    nothing = replace(summary(Receipts()), steady_per_second=0.0)
    assert compare(lambda: nothing, lambda: nothing, 1).median_ratio is None
