"""Well-known deployment transactions have no chain id. From version 2, the rules accept a fixed list of them."""

from pathlib import Path

import pytest

from primitives.blocks import ShardBlock
from primitives.genesis import GenesisAccount
from primitives.headers import ShardHeader
from primitives.rules import VERSIONS
from shard.transactions import decode_transaction, recover_sender
from tests.shard.executor.support import COINBASE, build, make_executor, make_genesis, reference, without_time

RAW = bytes.fromhex((Path(__file__).parents[2] / "vectors" / "presigned" / "erc1820.txt").read_text().strip()[2:])
REGISTRY = bytes.fromhex("1820a4b7618bde71dce8cdc73aab6c95905fad24")


def funded(**parameters):
    genesis = make_genesis(**parameters)
    sender = GenesisAccount(address=recover_sender(decode_transaction(RAW)), balance=10**17)
    return genesis.model_copy(update={"accounts": (*genesis.accounts, sender)})


@pytest.fixture(params=VERSIONS)
def built(request):
    genesis = funded(rules_version=request.param, rules_draft=VERSIONS[request.param].draft)
    executor = make_executor(genesis)
    return request.param, build(executor, [(RAW, recover_sender(decode_transaction(RAW)))]), make_executor(genesis)


def test_erc_1820_registry_can_be_deployed_only_from_rules_version_2(built):
    version, block, follower = built
    assert len(ShardBlock.decode(block.block).transactions) == (version >= 2)
    result = follower.execute(block.block, reference(), COINBASE, {})
    assert without_time(result) == without_time(block.result)
    follower.finalize(result.hash)
    root = ShardHeader.decode(ShardBlock.decode(block.block).header).state_root
    assert bool(follower.engine.code(root, REGISTRY)) == (version >= 2)
