"""Tokens and receivers that were compiled with the kit of 0.10.0, which has no coins, work with those of today's kit."""

import shutil

import pytest

from shardnet.testing import Reverted
from tests.released.history import read_history
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE, SUPPLY

pytestmark = [pytest.mark.release, pytest.mark.e2e]

COINS = 10**18


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """The folder of the guide's artifacts, compiled with the old kit."""
    folder = create_project(tmp_path_factory.mktemp("old-kit"))
    contracts = folder / "lib/shardnet-kit/contracts"
    shutil.rmtree(contracts)
    (folder / "kit.zip").write_bytes(read_history("archive", "--format=zip", "31c5f48:shardnet/kit/contracts"))
    shutil.unpack_archive(folder / "kit.zip", contracts)
    run(folder, "forge", "build")
    return folder / "out"


def test_old_receiver_takes_tokens_and_rejects_coins(world, old):
    alice, bob = world.network.accounts[:2]
    home = world.token.on[0]
    auction = world.network.deploy(old / "Auction.sol/Auction.json", args=[world.token.address, alice, 1000], shard=1)
    before = home.shard.balance(bob)
    sent = home.write.sendAndCallWithCoins(1, auction, 7, COINS, b"", 150_000, 0, bob, value=COINS + FEE)
    assert world.network.wait_for_messages(sent)[0].error.name == "TokensRefused"
    assert world.held(0, alice) == SUPPLY
    assert home.shard.balance(bob) - before > COINS
    home.write.sendAndCall(1, auction, 5, b"", 150_000, 0, alice, value=FEE)
    assert auction.read.price() == 5


def test_old_token_pays_a_new_receiver_and_takes_no_coins(world, old):
    alice = world.network.accounts[0]
    gold = world.network.deploy_everywhere(old / "Gold.sol/Gold.json", args=[alice])
    auction = world.network.deploy("Auction", args=[gold.address, alice, 1000], shard=1)
    gold.on[0].write.sendAndCall(1, auction, 5, b"", 150_000, 0, alice, value=FEE)
    assert auction.read.price() == 5
    with_new_abi = world.network.contract_at("Gold", gold.address).on[0]
    with pytest.raises(Reverted):
        with_new_abi.write.sendAndCallWithCoins(1, auction, 7, COINS, b"", 150_000, 0, alice, value=COINS + FEE)
