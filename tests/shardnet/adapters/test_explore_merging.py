"""The search over merged states works on the published contracts of Hyperlane and LayerZero."""

from functools import partial

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import OrderFailed, Step
from tests.shardnet.adapters.support import ON_BOTH_KINDS, send_oft, wired_oapp
from tests.shardnet.adapters.test_explore import rebasing_vault
from tests.shardnet.states.support import STATES

pytestmark = [pytest.mark.release, pytest.mark.e2e]
MERGED = STATES | {"orders_max": 1}
"""Only the serial order runs on the real chains, so everything else is the model's finding."""


@ON_BOTH_KINDS
def test_the_bug_of_hyperlane_5_3_0_is_found(network):
    with pytest.raises(OrderFailed, match="shard 1 has an outdated rate") as failed:
        network.explore(*rebasing_vault(network, "5.3.0"), **MERGED)
    assert failed.value.replay == "alice,keeper,keeper>1.1,alice>1.1"


@ON_BOTH_KINDS
def test_hyperlane_5_8_0_passes_with_fewer_states(network):
    explore = partial(network.explore, *rebasing_vault(network, "5.8.0"))
    assert explore(**MERGED).states < explore(**MERGED, merge_adapter_states=False).states


@ON_BOTH_KINDS
def test_the_oft_completes_with_two_users(network):
    endpoint = network.adapter("layerzero")
    token = wired_oapp(network, "OmniToken")
    alice, bob = network.accounts[:2]
    token.on[1].write.transfer(bob, 10 * COIN)
    supply = sum(each.read.totalSupply() for each in token.on)

    def sends(shard, to, amount, sender):
        return Step(f"sends {amount}", partial(send_oft, token.on[shard], endpoint.ids[1 - shard], to, amount * COIN, sender=sender))

    def no_token_is_lost():
        assert network.jobs() == []
        assert sum(each.read.totalSupply() for each in token.on) == supply

    users = {
        "alice": [sends(0, bob, 1, alice), sends(0, bob, 2, alice), sends(1, bob, 3, alice)],
        "bob": [sends(1, alice, 4, bob), sends(1, alice, 5, bob), sends(0, alice, 1, bob)],
    }
    assert network.explore(users, no_token_is_lost, **MERGED).is_complete
