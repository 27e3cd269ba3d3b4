"""The scenario `inflation` after a run that was stopped."""

from types import SimpleNamespace

import pytest

from shardnet.apps.scenarios.packs import inflation
from tests.shardnet.staking_results import proposal, stakes_result


class Proposed(Exception):
    """Raised when the scenario schedules its vote."""


@pytest.mark.parametrize(("over", "waits"), [(0, False), (13, True), (23, True)])
def test_inflation_scenario_waits_for_an_earlier_proposal_and_uses_the_resulting_policy(monkeypatch, over, waits):
    """The earlier proposal is absent, fails in epoch 13, or raises the burned share in epoch 23."""
    told, opened = [], []

    class Epochs:
        now = 5

        def __init__(self, stage):
            opened.append(self.now)

        def wait_for(self, epoch):
            Epochs.now = epoch

    def call(method):
        if method == "beacon_getStakes":
            return stakes_result(policy=stakes_result()["policy"] | {"burn_bp": hex(9000 if Epochs.now >= 23 else 5000)})
        earlier = [proposal(validator="0x0", takesEffect=hex(22))] if Epochs.now < over else []
        return [proposal(validator="0x1"), *earlier]

    def propose(stage, epochs, old, new):
        raise Proposed(Epochs.now, new)

    monkeypatch.setattr(inflation, "Epochs", Epochs)
    monkeypatch.setattr(inflation, "raise_fees", lambda stage: None)
    monkeypatch.setattr(inflation, "_Schedule", propose)
    with pytest.raises(Proposed) as vote:
        inflation.play(SimpleNamespace(chains=[SimpleNamespace(rpc=SimpleNamespace(call=call))], tell=told.append), {})
    assert vote.value.args == (max(5, over), 5000 if over == 23 else 9000)
    assert opened[-1] == max(5, over), "the epochs of waiting are not compared"
    assert ("Waiting until it is over, in epoch 23 at the latest" in told[0]) == waits
