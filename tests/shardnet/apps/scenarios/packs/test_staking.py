"""The providers' figures in the scenario `staking`. tests/e2e/test_scenarios.py plays it on a real node."""

from types import SimpleNamespace

import pytest

from shardnet.apps.scenarios.epochs import Period
from shardnet.apps.scenarios.packs import staking
from shardnet.apps.scenarios.parameters import InvalidParameter
from shardnet.apps.scenarios.script import built_in
from tests.shardnet.staking_results import economy_result, stakes_result, validator_stake


def test_providers_earn_only_what_delegators_pay_and_lose_the_evidence_reward_too():
    """A quarter of the stake is delegated, so delegators earn 2,000 of a reward of 8,000 wei, and pay 5 % of that."""
    responses = {
        "beacon_getStakes": stakes_result(validators=[validator_stake(commission=hex(500))]),
        "beacon_getValidatorRewards": [
            {"epoch": "0x1", "owner": hex(6_100), "delegators": hex(1_900), "commission": hex(400)},
            {"epoch": "0x2", "owner": "0x0", "delegators": "0x0", "commission": "0x0"},
        ],
    }
    stage = SimpleNamespace(chains=[SimpleNamespace(rpc=SimpleNamespace(call=lambda method, *arguments: responses[method]))])
    epoch = economy_result(flows=[("slashedOwners", "stakes", None, 450)], parts={"evidenceRewards": 50})
    ada, bo = staking._providers(stage, Period([epoch], {}, [], 0)).rows
    assert ada[2:] == ("5 %", 100, None)
    assert bo[4] == 500


def test_raise_to_a_lower_commission_is_rejected():
    with pytest.raises(InvalidParameter, match="make high greater than low"):
        built_in("staking").configured({"low": 700})
