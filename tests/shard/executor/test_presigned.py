"""Well-known deployment transactions have no chain id. From version 2, the rules accept a fixed list of them."""

import pytest
import rlp

from primitives.blocks import ShardBlock
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.rules import VERSIONS
from shard.transactions import decode_transaction, recover_sender
from shard.transactions.rlp import creation_address
from tests.shard.executor.support import COINBASE, build, make_executor, make_genesis, reference, without_time

RAW = rlp.encode([0, 10**11, 100_000, b"", 0, bytes.fromhex("60015ff3"), 27, b"\x22" * 32, b"\x33" * 32])
"""Creates a contract of one byte. As in the well-known deployments, the signature is made up, so nobody has the sender's key."""
CREATED = creation_address(recover_sender(decode_transaction(RAW)), 0)


def deploys(raw, contract, version):
    """Return whether a proposer includes the transaction. A follower must agree, and have the contract exactly then."""
    sender = recover_sender(decode_transaction(raw))
    genesis = make_genesis(rules_version=version, rules_draft=VERSIONS[version].draft)
    genesis = genesis.model_copy(update={"accounts": (*genesis.accounts, GenesisAccount(address=sender, balance=10**17))})
    built = build(make_executor(genesis), [(raw, sender)])
    follower = make_executor(genesis)
    result = follower.execute(built.block, reference(), COINBASE, {})
    assert without_time(result) == without_time(built.result)
    follower.finalize(result.hash)
    block = ShardBlock.decode(built.block)
    assert bool(follower.engine.code(ShardHeader.decode(block.header).state_root, contract)) == bool(block.transactions)
    return bool(block.transactions)


@pytest.mark.parametrize("version", VERSIONS)
def test_deployment_without_chain_id_runs_only_if_the_rules_list_it(version, monkeypatch):
    assert bool(VERSIONS[version].presigned) == (version >= 2)
    assert not deploys(RAW, CREATED, version)
    monkeypatch.setitem(VERSIONS, version, VERSIONS[version]._replace(presigned=frozenset({keccak256(RAW)})))
    assert deploys(RAW, CREATED, version)
