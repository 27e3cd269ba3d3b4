"""The scenario `fees` tells what happened to the base fee, on a simulated network that follows EIP-1559."""

from random import Random
from types import SimpleNamespace

import pytest

from primitives.parameters import Parameters
from shardnet.apps.scenarios.chain import ScenarioShard, WrongNetwork
from shardnet.apps.scenarios.epochs import Epochs, Fee
from shardnet.apps.scenarios.script import built_in
from shardnet.apps.scenarios.stage import Stage
from shardnet.scenario import Table
from tests.shardnet.apps.scenarios.test_waits import simulated_network
from tests.shardnet.beacon_results import parameters_result


def play(monkeypatch, shards, values):
    """Return the narration and the story. Each payment is booked at the base fee of the block after it was sent."""
    network, paid, told = simulated_network(monkeypatch), [], []
    network.shards = shards

    def send(chain, payments, fee):
        network.pools[chain.shard].extend(payments)
        base, block = network.fees[chain.shard], network.heights[chain.shard] + 1
        paid.extend([Fee(str(len(paid) + i), each.to, chain.shard, block, 1, base, base, "") for i, each in enumerate(payments)])
        return [each.hash for each in paid[-len(payments) :]]

    pack = built_in("fees").configured(values).module
    monkeypatch.setattr(ScenarioShard, "send", send)
    monkeypatch.setattr(Epochs, "close", lambda epochs: SimpleNamespace(fees=paid, flow=lambda name: 0, accounts=lambda stage: {}))
    monkeypatch.setattr(pack, "_proposers", lambda stage, period: Table((), []))
    stage = Stage(network, shards, 2, b"", 10, 0, Random(1), told.append)
    story = pack.play(stage, pack.cast(stage))
    return " ".join(told), story


@pytest.mark.parametrize(
    ("shards", "values", "told", "lesson", "phase"),
    [
        (2, {}, "until the fee reaches their limit. Half of the crowd moves", "the fee at the end is lower", "half moved"),
        (2, {"per_block": 0.4}, "3 on the other, for 12 epochs", "the fee did not rise", "half moved"),
        (2, {"per_block": 1.5, "others": 0}, "none on the other", "shard 0 still charges", "half moved"),
        (2, {"crowd": 3}, "sends 1 account to the other shard", "the fee did not rise", "1 moved"),
        (1, {}, "33 accounts pay on the only shard", "nowhere to go", "same shard"),
    ],
)
def test_narration_follows_the_load_and_the_fee(monkeypatch, shards, values, told, lesson, phase):
    narration, story = play(monkeypatch, shards, values)
    assert told in narration
    assert lesson in story.lesson
    assert [row[0] for row in story.tables[0].rows] == ["together"] * shards + [phase] * shards


def test_payers_that_could_run_out_of_coins_are_not_funded():
    """Each of 10 payers spends 0.05 coins per block at its limit, which makes 120 coins in 24 epochs of 100 blocks."""
    rules = parameters_result(Parameters(rules_version=3), gasLimit=hex(2_000_000), epochLength=hex(100), idleBlockTimeMs=hex(250))
    stage = SimpleNamespace(chains=[SimpleNamespace(rpc=SimpleNamespace(call=lambda method: rules))])
    with pytest.raises(WrongNetwork, match="could run out of coins"):
        built_in("fees").configured({"crowd": 10, "per_block": 2.0}).cast(stage)
