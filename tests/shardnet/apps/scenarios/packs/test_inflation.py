"""The scenario `inflation` compares epochs with the same load, on a simulated network that follows EIP-1559."""

from random import Random

import pytest

from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.script import built_in
from shardnet.apps.scenarios.stage import Stage
from tests.shardnet.apps.scenarios.test_waits import PAYMENT_GAS, simulated_network
from tests.shardnet.staking_results import economy_result


def play(monkeypatch, gas_limit=2_000_000, **values):
    """Return the narration and the story. The vote never takes effect, and a block's fees count in the epoch in which it is made."""
    network, told, paid = simulated_network(monkeypatch), [], [0] * 200
    network.gas_limit = gas_limit
    make_blocks = network.sleep

    def sleep(seconds):
        fee, mined = network.fees[0], network.nonces.total()
        make_blocks(seconds)
        paid[network.heights[0] // 4] += fee * PAYMENT_GAS * (network.nonces.total() - mined)

    def close(epochs):
        fees = paid[epochs.first : epochs.now]
        found = [economy_result(opening={"stakes": 1}, flows=[("fees", "shards", "feePool", wei)]) for wei in fees]
        return Period(found, {}, [], 0)

    network.sleep = sleep
    pack = built_in("inflation").configured({"years": 1, **values}).module
    monkeypatch.setattr(Epochs, "close", close)
    monkeypatch.setattr(Period, "accounts", lambda period, stage: {})
    monkeypatch.setattr(pack, "_proposal", lambda stage: None)
    monkeypatch.setattr(pack, "_vote", lambda stage, burned: network.heights[0] // 4 + 19)
    stage = Stage(network, 2, 1, b"", 10, 0, Random(1), told.append)
    stage.validator_key = lambda index: b""
    story = pack.play(stage, pack.cast(stage))
    return " ".join(told), story


@pytest.mark.parametrize(("epochs", "gas_limit"), [(20, 2_000_000), (30, 2_000_000), (20, 4_000_000)])
def test_users_pay_the_same_in_both_periods(monkeypatch, epochs, gas_limit):
    """At the payers' limit, the four blocks of an epoch are half full on average, at a little under 500 gwei."""
    _, story = play(monkeypatch, gas_limit, epochs=epochs)
    label, before, after = story.tables[0].rows[0]
    assert label == "users pay as fees"
    assert before == pytest.approx(after, rel=0.05)
    assert before == pytest.approx(4 * gas_limit / 2 * 475 * 10**9, rel=0.1)
    assert story.notes == []


def test_report_tells_of_a_vote_without_effect_and_of_fees_that_nobody_can_pay(monkeypatch):
    told, story = play(monkeypatch, more=5_000, less=1_250, fees=10**9)
    assert "proposes to burn 12.5 % of the fees, not 50 %" in told
    assert "The proposal has not taken effect" in told
    assert story.tables[0].columns == ("per epoch", "burning 50 %", "burning 50 %")
    assert story.tables[1].columns == ("after 1 year", "burning 50 %", "burning 12.5 %")
    assert any(note.startswith("Simulation of burning 12.5 %: in 365 epochs") for note in story.notes)


def test_equal_shares_are_rejected():
    with pytest.raises(InvalidParameter, match="more and less are both 5000"):
        built_in("inflation").configured({"more": 5_000})
