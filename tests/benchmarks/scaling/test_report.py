"""Crossing transfers, warnings, the chart and the option checks of `shardnet bench scaling`."""

import sys
from dataclasses import replace
from xml.etree import ElementTree

import pytest

from benchmarks.load.watching import ObservedBlock, ShardObservations
from benchmarks.scaling import command, demand_command
from benchmarks.scaling.comparison import compare
from benchmarks.scaling.measure import Plan, Result, longest_gap, rate_of
from benchmarks.scaling.network import Setup
from benchmarks.scaling.report import find_warnings, make_chart, make_table
from shardnet.cli.main import run_and_exit

PLAN = Plan(0.1, 4.0, 32.0, 50.0, 1500)
SMALL = Result(Setup(4, 1, "sampled"), 100.0, 0.095, 2.0, 50.0, (100.0, 100.0), 0.01, 8.0)
LARGE = Result(Setup(8, 2, "sampled"), 160.0, 0.095, 2.0, 50.0, (155.0, 165.0), 0.02, 8.0)


def shard(credits: int) -> ShardObservations:
    return ShardObservations("", [ObservedBlock(at, at, 0, ("sent",) * 100, ("credit",) * credits) for at in (20, 24, 28)])


@pytest.mark.parametrize(("percent", "credits", "rate"), [(20, 20, 25), (20, 0, 20), (100, 40, 10), (0, 40, 25)])
def test_crossing_transfer_counts_once_and_only_when_credited(percent, credits, rate):
    assert rate_of([shard(credits)], 0, 30, percent) == pytest.approx(rate)


@pytest.mark.parametrize(("begin", "end", "gap"), [(19, 29, 4), (0, 29, 20), (19, 60, 32), (30, 60, 30)])
def test_longest_gap_includes_stalls_at_both_ends(begin, end, gap):
    assert longest_gap([shard(0)], begin, end) == gap


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"idle_share": 0.04}, "take 40% of a node's share, which understates growth: raise --block-time or --share"),
        ({"used_share": 0.05}, "used only 50% of its share"),
        ({"longest_gap_seconds": 30.0, "used_share": 0.05}, "no block for 30 s"),
        ({"halves": (120.0, 200.0)}, "1.20 in the first half and 2.00 in the second"),
    ],
)
def test_spoiled_run_gets_one_warning_and_a_marked_chart(change, words):
    rows = compare([SMALL, replace(LARGE, **change)], 50)
    (warning,) = find_warnings(rows, PLAN)
    assert words in warning
    assert "warnings" in make_chart(rows, PLAN)


def test_drift_that_both_networks_share_gives_no_warning():
    assert find_warnings(compare([replace(SMALL, halves=(70, 130)), replace(LARGE, halves=(112, 208))], 50), PLAN) == []


def test_network_that_mined_nothing_can_be_reported():
    rows = compare([replace(each, per_second=0.0, halves=(0.0, 0.0)) for each in (SMALL, LARGE)], 50)
    assert rows[1].growth_halves == ()
    assert 'height="0.0"' in make_chart(rows, PLAN)


def test_table_gives_the_idle_share_and_applies_the_target_only_to_local_transfers():
    rows = compare([SMALL, LARGE], 50)
    assert "10% with 4 nodes, 20% with 8 nodes" in make_table(rows, PLAN).caption
    cells = [list(make_table(rows, replace(PLAN, cross_percent=percent)).columns[3].cells)[1] for percent in (0, 10)]
    assert cells == ["1.60 (aim: at least 1.7)", "1.60"]


def test_bars_are_proportional_to_their_figures():
    chart = ElementTree.fromstring(make_chart(compare([SMALL, LARGE], 50), PLAN))
    assert [float(bar.get("height")) for bar in chart.findall("{*}rect[@fill]")] == [100, 160, 16, 32]
    assert {"100", "160 (1.60x)", "20%", "8 nodes"} <= set(chart.itertext())


@pytest.mark.parametrize(
    ("benchmark", "words", "error"),
    [
        (command.scaling, "--chart missing/a.svg", "the folder missing does not exist"),
        (demand_command.demand, "--chart missing/a.svg", "the folder missing does not exist"),
        (demand_command.demand, "--chart a.png", "does not end in .svg"),
        (command.scaling, "--chart a.svg --cost-only", "--cost-only does not measure"),
        (command.scaling, "--cross 10% --up-to 4", "no other shard"),
        (command.scaling, "--chart a.svg", "needs Linux: run shardnet bench demand"),
    ],
)
def test_bad_request_is_rejected_before_a_network_starts(benchmark, words, error, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.delattr(command, "measure_all")
    monkeypatch.delattr(demand_command, "serve")
    with pytest.raises(SystemExit) as caught:
        run_and_exit(benchmark, "shardnet bench", words.split())
    assert caught.value.code
    assert error in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


def test_full_outbox_is_named_in_place_of_the_backlog():
    rows = compare([SMALL, replace(LARGE, per_second=500.0, used_share=0.05)], 50)
    (warning,) = find_warnings(rows, replace(PLAN, cross_percent=50, rules=3))
    assert "--messages-per-block" in warning
    (warning,) = find_warnings(rows, replace(PLAN, cross_percent=50))
    assert "--backlog" in warning
