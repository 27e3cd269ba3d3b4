"""Placement advice for contracts that are paid in tokens."""

import json

import pytest

from tests.shardnet.tokens.world import FEE, World

pytestmark = [pytest.mark.e2e, pytest.mark.release]

PAYMENTS = 16


def followed(world):
    """Return the calls through other contracts, by caller and callee."""
    pairs = [pair for pair in world.network.shards[0].rpc("shard_getAffinity") if "through" in pair]
    assert all(pair["through"] == [world.token.address.lower()] for pair in pairs)
    return {tuple(end["address"] for end in pair["contracts"]) for pair in pairs}


@pytest.mark.parametrize("data", [b"accept", b"bounce", b"revert"])
def test_advice_moves_the_contract_that_users_pay_in_tokens(world, shardnet, data):
    shop = world.network.create("Peer", args=[world.token.address], shard=1, value=10**18).address.lower()
    for _ in range(PAYMENTS):
        world.token.on[0].write.sendAndCall(1, shop, 1, data, 400_000, 0, world.network.accounts[0], value=FEE)
    assert followed(world) == {(None, shop)}
    assert f"users on shard 0\n  {shop} on shard 1\n  through {world.token.address.lower()}," in shardnet("placement show")
    advice = shardnet("placement advise")
    assert f"#1 Move {shop} from shard 1 to shard 0." in advice
    assert " to 0 %. Load" in advice
    assert f"pass through {world.token.address.lower()}" in advice
    simulated = json.loads(shardnet(f"placement simulate --move {shop}=0 --json"))
    assert simulated["now"]["crossing"] - simulated["moved"]["crossing"] == PAYMENTS


def test_token_whose_immutables_differ_between_shards_is_followed_too(world):
    world = World.deploy(world.network, "Extended")
    assert len({world.network.shards[shard].rpc("eth_getCode", world.token.address, "latest") for shard in range(2)}) == 2
    for _ in range(PAYMENTS):
        world.token.on[0].write.sendAndCall(1, world.receiver, 1, b"accept", 400_000, 0, world.network.accounts[0], value=FEE)
    assert followed(world) == {(None, world.receiver.address.lower())}


def test_contract_that_cannot_move_is_to_be_deployed_again(world, shardnet):
    shop = world.receiver.address.lower()
    for _ in range(PAYMENTS):
        world.token.on[0].write.sendAndCall(1, shop, 1, b"accept", 400_000, 0, world.network.accounts[0], value=FEE)
    advice = shardnet("placement advise")
    assert f"#1 Deploy {shop} on shard 0 instead of shard 1." in advice
    assert "cannot move. The deterministic deployer created it" in advice
    assert "deploy it again on shard 0" in shardnet("placement apply 1 --from 0", code=1)
    here, there = world.network.shards[:2]
    here.rpc("dev_setCode", shop, there.rpc("eth_getCode", shop, "latest"))
    assert shop not in shardnet("placement advise")


def test_paying_contract_is_paired_with_the_receiver_and_its_notices_are_no_calls(world):
    for _ in range(PAYMENTS):
        world.payer.write.pay(1, world.receiver, 1, b"accept", 100_000, value=FEE)
    assert followed(world) == {(world.payer.address.lower(), world.receiver.address.lower())}
