"""Workloads on `dev`: the figures are those of the blocks, and the right thing is named as the limit."""

import csv
import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from primitives.errors import UserError
from shardnet.cli.verify.workload.report import describe
from shardnet.workload import engines, rows
from shardnet.workload.results import Limit
from tests.benchmarks.workload.support import SETUP, bench, grinding, measure
from tests.e2e.harness import ROOT

pytestmark = pytest.mark.usefixtures("project")


def test_gas_and_coins_are_those_of_the_raw_receipts(monkeypatch):
    blocks, meters = [], []
    step, row_of = engines.Rounds.step, rows._row
    monkeypatch.setattr(engines.Rounds, "step", lambda *arguments: blocks.extend(mined := step(*arguments)) or mined)
    monkeypatch.setattr(rows, "_row", lambda *arguments: meters.append(arguments[2]) or row_of(*arguments))
    monkeypatch.setattr(rows, "STRETCHES", (1,))
    (row,) = measure(grinding(1000, 200_000), [2], cross=[100], blocks=4, gas_limit=2_000_000).rows
    receipts = {each["transactionHash"]: each | {"time": block.time} for block in blocks for each in block.receipts}
    counted = []
    for origin in (each for each in receipts.values() if each["type"] == "0x2" and each["logs"]):
        call = receipts[origin["logs"][0]["topics"][1]]
        result = receipts[call["logs"][-1]["topics"][1]]
        counted += [origin, call, result] * (result["time"] in meters[0].shards[0].times[1:])
    gas = [int(each["gasUsed"], 16) for each in counted]
    wei = [int(each["gasUsed"], 16) * int(each["effectiveGasPrice"], 16) for each in counted]
    count = len(counted) // 3
    assert (row.total.actions_per_second, row.total.gas, row.total.fee_wei) == (count / 4, sum(gas) / count, sum(wei) // count)
    assert (row.total.crossed_share, row.total.local_wait_seconds, row.total.failed) == (1, None, 0)
    assert row.total.crossing_wait_seconds == pytest.approx(2.5, abs=0.5)


def test_bottleneck_tells_contracts_with_the_same_code_apart(monkeypatch):
    monkeypatch.setattr(rows, "STRETCHES", (1,))
    source = """
from pathlib import Path
def setup(net, users):
    mills = [net.deploy_everywhere("Mill") for _ in range(2)]
    Path("busy").write_text(mills[1].address.lower())
    return mills
def action_light(mills, user, shard, random):
    mills[0].on[shard].write.grind(1000)
def action_heavy(mills, user, shard, random):
    mills[1].on[shard].write.grind(200_000)
"""
    (row,) = measure(source, [1], blocks=4, gas_limit=2_000_000).rows
    busy = Path("busy").read_text()
    assert row.bottleneck.function == f"Mill@{busy[:6]}…{busy[-4:]}.grind"


@pytest.mark.release
def test_the_example_prints_the_same_table_twice_with_a_break_even_share(capsys):
    Path("workload.py").write_text((ROOT / "shardnet/template-shared/workload.py.in").read_text())
    first, second = (bench(capsys, "workload.py", "--shards", "1,2") for _ in range(2))
    assert first == second
    code, table, progress = first
    assert code == 0, progress
    assert "gas limit on shard 0, 100% by ShardToken.transfer" in table
    assert table.endswith("2 shards are faster than one if 10% of the actions use another shard, but not if 15% do.\n")
    assert "2 shards: measuring with 10% cross-shard" in progress


@pytest.mark.release
def test_local_work_doubles_on_two_shards_and_the_files_have_the_json_figures(capsys):
    Path("workload.py").write_text(grinding(100_000, 100_000))
    code, output, _ = bench(capsys, "workload.py", "--shards", "1,2", "--cross", "0", "--users", "2", "--out", "results", "--json")
    study = json.loads(output)
    one, two, *others = study["rows"]
    assert (code, one["bottleneck"]["limit"], one["bottleneck"]["function"]) == (0, "gas limit", "Mill.grind")
    assert one["total"]["actions_per_second"] == pytest.approx(study["gas_limit"] / one["total"]["gas"], rel=0.05)
    assert two["total"]["actions_per_second"] == 2 * one["total"]["actions_per_second"]
    (found,) = study["break_even"]
    rates = {row["cross_percent"]: row["total"]["actions_per_second"] for row in others}
    assert rates[found["faster_at_percent"]] > one["total"]["actions_per_second"] >= rates[found["not_faster_at_percent"]]
    with Path("results/workload.csv").open() as file:
        assert [float(line["gas"]) for line in csv.DictReader(file)] == [row["total"]["gas"] for row in study["rows"]]
    assert f"{two['total']['actions_per_second']:.1f}" in ElementTree.parse("results/workload.svg").getroot().itertext()


@pytest.mark.release
@pytest.mark.parametrize("percent", [30, 100])
def test_a_load_that_deliveries_limit_is_steady(percent):
    """Replacing each ended action at once would make calls and results alternate in waves."""
    (row,) = measure(grinding(1000, 250_000), [2], cross=[percent], blocks=16, gas_limit=8_000_000).rows
    assert (row.is_steady, row.bottleneck.limit) == (True, Limit.DELIVERIES)
    assert row.bottleneck.function in ("Mill.grind", "the callback of Mill")
    assert 0.45 < row.bottleneck.delivery_share <= 0.5
    assert row.total.crossed_share == pytest.approx(percent / 100, abs=0.01)


@pytest.mark.release
def test_a_small_outbox_is_named_as_the_limit():
    (row,) = measure(grinding(1000, 1000), [2], cross=[100], gas_limit=8_000_000, options=["--messages-per-block=12"]).rows
    assert row.bottleneck.limit is Limit.OUTBOX
    assert row.total.actions_per_second == pytest.approx(2 * 12, rel=0.05)


@pytest.mark.release
def test_a_workload_that_ignores_the_shard_gets_no_break_even():
    source = f"""{SETUP}
def action_hot(mill, user, shard, random):
    mill.on[0].write.grind(100_000) if user.shard == 0 else mill.on[user.shard].write.grindOn(0, 100_000, value=10**17)
"""
    study = measure(source, [1, 2])
    assert (study.break_even, study.rows[1].bottleneck.shard) == ([], 0)
    assert "0% (really 50%)" in describe(study)
    assert "there is no break-even share.\n2 shards reach 1.00 times the rate of one." in describe(study)


@pytest.mark.release
def test_weights_steps_and_failures_are_reported_by_action():
    source = f"""{SETUP}
WEIGHTS = {{"steps": 3, "jam": 1}}
def action_steps(mill, user, shard, random):
    mill.on[user.shard].write.prepare()
    mill.on[user.shard].write.finish()
def action_jam(mill, user, shard, random):
    mill.on[user.shard].write.jamOn(1 - user.shard, 7 if random.random() < 0.5 else 0, value=10**17)
"""
    study = measure(source, [2], users=8)
    steps, jam = study.rows[0].actions.values()
    assert steps.succeeded / (jam.succeeded + jam.failed) == pytest.approx(3, rel=0.1)
    assert (steps.failed, steps.local_wait_seconds) == (0, pytest.approx(1.5, abs=0.1))
    assert jam.failed == pytest.approx(jam.succeeded, rel=0.4)
    assert "The first failure: workload.py, line 10: its call failed on shard" in " ".join(describe(study).split())
    assert jam.failure.endswith("Jammed(7)")


@pytest.mark.release
def test_a_rate_that_changes_is_marked_as_not_steady(monkeypatch):
    monkeypatch.setattr(rows, "STRETCHES", (1,))
    source = f"""{SETUP}
import itertools
count = itertools.count()
def action_grow(mill, user, shard, random):
    mill.on[shard].write.grind(200 * next(count), gas=600_000)
"""
    study = measure(source, [1], gas_limit=3_000_000)
    first, second = study.rows[0].halves
    assert f"{second:.1f} to {first:.1f}" in describe(study)
    assert "(not steady)" in describe(study)


def through_hyperlane(job_gas, burned_gas):
    return f"""
from eth_abi import encode
def setup(net, users):
    return net.deploy_everywhere("Mill"), net.adapter("hyperlane", strict=False)
def action_send(app, user, shard, random):
    mill, mailbox = app
    metadata = b"\\0\\1" + encode(["uint256", "uint256"], [0, {job_gas}]) + bytes.fromhex(user.address[2:])
    message = mailbox.ids[1 - user.shard], encode(["address"], [mill.address]), encode(["uint256"], [{burned_gas}]), metadata
    mailbox.on[user.shard].write["dispatch(uint32,bytes32,bytes,bytes)"](*message)
"""


@pytest.mark.release
def test_an_action_waits_for_a_job_that_runs_in_its_own_transaction():
    (row,) = measure(through_hyperlane(2_000_000, 1_500_000), [2]).rows
    assert (row.total.failed, row.bottleneck.function) == (0, "an adapter's jobs")
    assert row.total.gas > 1_500_000
    assert row.total.crossing_wait_seconds >= 2


@pytest.mark.release
def test_a_failed_job_fails_its_action():
    with pytest.raises(UserError, match="action_send always fails: its job failed on shard 1"):
        measure(through_hyperlane(100_000, 200_000), [2])


@pytest.mark.release
def test_a_workload_that_sells_out_gets_no_verdict():
    source = f"""{grinding(200_000, 200_000)}
import itertools
count, grind = itertools.count(), action_grind
def action_grind(mill, user, shard, random):
    mill.on[user.shard].write.jam(int(len(mill.on) > 1 and next(count) >= 8), gas=500_000)
    grind(mill, user, shard, random)
"""
    study = measure(source, [1, 2], users=1, blocks=4, gas_limit=2_000_000)
    assert (study.break_even, study.rows[-1].bottleneck.limit) == ([], Limit.FAILURES)
    assert describe(study).endswith("2 shards cannot be compared with one, because a row has no successful action.")


@pytest.mark.release
def test_blocks_have_room_for_the_dearest_call_of_a_function():
    source = f"""{SETUP}
def action_big(mill, user, shard, random):
    mill.on[shard].write.grind(1, gas=4_000_000)
def action_small(mill, user, shard, random):
    mill.on[shard].write.grind(1, gas=50_000)
"""
    with pytest.raises(UserError, match="has a gas limit of 4,000,000"):
        measure(source, [1], gas_limit=3_000_000)
