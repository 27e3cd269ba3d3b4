"""The arithmetic of `bench network`."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from benchmarks.load.receipts import Receipts
from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.network import measure
from benchmarks.network.effects import follow, latency_figures
from benchmarks.network.loads import GAP_SECONDS, Kind, make_loads
from benchmarks.network.report import OTHER, OURS, Run, Spread, summarize
from benchmarks.network.transactions import sign_load


def summary_of(name, *values):
    sides = OURS, OTHER
    pairs = [{side: Run({} if value is None else {name: value}) for side, value in zip(sides, pair, strict=True)} for pair in values]
    return summarize(pairs, sides)[name]


def test_ratio_is_the_median_of_the_complete_pairs():
    summary = summary_of("per_second", (1, 4), (6, 3), (9, 6), (100, None))
    assert summary.ratio == Spread(1.5, 0.25, 2, 3)
    assert summary.sides == {OURS: Spread(7.5, 1, 100, 4), OTHER: Spread(4, 3, 6, 3)}


def test_totals_include_the_pairs_without_a_ratio():
    summary = summary_of("lost_views", (1, 0), (0, 4), (1, 4), (None, 9))
    assert (summary.totals, summary.ratio_of_totals, summary.ratio.count) == ({OURS: 2, OTHER: 8}, 0.25, 2)
    summary = summary_of("lost_views", (1, 0))
    assert summary.ratio is summary.ratio_of_totals is None


def test_view_that_several_nodes_lose_counts_once():
    after = {(0, 0): 5, (0, 1): 4, (1, 3): 1, (2, 0): 2, (2, 1): 2}
    assert measure.lost_views({(0, 0): 2, (0, 1): 2}, after) == {"lost_views": 6, "lost_shard_views": 4}


@pytest.mark.parametrize("broken", ["order", "call", "result"])
def test_call_succeeds_only_if_every_step_is_mined_and_succeeds(broken):
    def paths(missing=None, failed=()):
        shards = [ShardObservations(""), ShardObservations("")]
        for name, shard, number in [("order", 0, 3), ("call", 1, 8), ("result", 0, 5)]:
            shards[shard].blocks.append(ObservedBlock(number, 0, 0, (), () if name == missing else (name,)))
        return follow(["order"], Kind.CALLBACK, shards, Receipts(set(failed), {"call": "order", "result": "call"}))

    assert paths() == {"order": [(0, 3), (1, 8), (0, 5)]}
    assert paths(missing=broken) == paths(failed=[broken]) == {}


def test_latency_counts_from_sending():
    paths = {str(number): [(0, number), (1, number + 2)] for number in range(1, 21)}
    figures = latency_figures(Kind.CROSS, paths, dict.fromkeys(paths, 100), lambda block: 100 + block[1], lambda block: 101 + block[1])
    for interval, mean, p95 in [("latest", 10.5, 19), ("finalized", 11.5, 20), ("credit", 12.5, 21)]:
        assert [figures[f"{interval}_{name}"] for name in ("samples", "mean_seconds", "p95_seconds")] == [20, mean, p95]


def test_latency_has_four_cases_of_200_samples():
    loads = make_loads(["latency"], 1, GAP_SECONDS)
    assert [(load.block_time_ms, len(load.streams)) for load in loads] == [(1000, 2), (1000, 4), (250, 2), (250, 4)]
    assert {len(stream.due_seconds) for load in loads for stream in load.streams if stream.is_timed} == {200}


def test_transfers_that_are_accepted_but_do_not_arrive_have_failed(monkeypatch):
    def send(cluster, streams, sender):
        sender.results[0].accepted = 8
        sender.sent_at["first"] = 10
        return [ShardObservations("", [ObservedBlock(1, 12, 0, ("a", "b", "c"), ())])] * 2

    monkeypatch.setattr(measure, "_send", send)
    monkeypatch.setattr(measure, "_quantity", lambda *call: 2)
    monkeypatch.setattr(measure, "_wait_finalized", lambda *arguments: None)
    monkeypatch.setattr(measure, "_metered", lambda cluster: nullcontext({"cpu_cores": 0.5, "seconds": 4}))
    (load,) = make_loads(["single"], 0.02, GAP_SECONDS)
    run = measure.measure(SimpleNamespace(url=lambda node, shard: ""), load, sign_load(load))
    assert [run.figures[name] for name in ("failed_transactions", "per_second", "cpu_us_per_transaction")] == [4, 2, 500_000]
    assert run.error == "of 8 transactions, 8 were accepted, 6 mined, 4 successful"


def test_message_of_the_beacon_chain_is_no_delivery_of_the_load(monkeypatch):
    block = {"transactions": [{"sourceShard": "0x1"}, {"sourceShard": "0x2"}, {}]}
    monkeypatch.setattr(measure, "Client", lambda *_: SimpleNamespace(call=lambda *_: block, close=lambda: None))
    seen = ShardObservations("url", [ObservedBlock(1, 0, 0, ("sent",), ("credit", "epoch"))])
    assert measure.count_from_shards(seen, {}) == 1
