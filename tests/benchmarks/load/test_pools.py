"""Pool selection for a swap load, and that its setup and signed swaps succeed on the EVM."""

import json
from pathlib import Path

import pytest

from benchmarks.load.pools import FACTORY_ARTIFACT, LIBRARY, SWAP_UNITS, UNISWAP, find_pool
from benchmarks.load.signing import Lane, sign, sign_lane
from benchmarks.load.workload import Action, Kind, Workload, address_of
from primitives.errors import UserError
from primitives.forks import AMSTERDAM, OSAKA, Fork
from shard.contracts.artefacts import artefact
from shard.engine.fast import FastEngine
from shard.transactions import decode_transaction, recover_sender
from shard.transactions.rlp import creation_address
from tests.e2e.clients import require_installed
from tests.e2e.harness import ROOT
from tests.shard.engine.support import Shard


def test_uniswap_is_the_default_pool_when_its_npm_package_is_installed(tmp_path: Path) -> None:
    below = tmp_path / "project" / "folder"
    assert find_pool(None, below).name == LIBRARY
    with pytest.raises(UserError, match="npm install --no-save @uniswap/v3-core"):
        find_pool(UNISWAP, below)
    artifact = tmp_path / "project" / FACTORY_ARTIFACT
    artifact.parent.mkdir(parents=True)
    artifact.write_text('{"bytecode": "0x6001"}')
    assert find_pool(None, below).factory_code == b"\x60\x01"
    assert find_pool(LIBRARY, below).name == LIBRARY
    for damaged in ("{", "[]", "{}", '{"bytecode": 1}', '{"bytecode": "0x"}', '{"bytecode": "xyz"}'):
        artifact.write_text(damaged)
        with pytest.raises(UserError, match="holds no bytecode: install @uniswap/v3-core again"):
            find_pool(None, below)


@pytest.mark.parametrize("fork", [OSAKA, AMSTERDAM], ids=lambda fork: fork.name)
@pytest.mark.parametrize("name", [LIBRARY, UNISWAP])
def test_every_planned_swap_moves_both_tokens_in_native_code(name: str, fork: Fork) -> None:
    if name == UNISWAP:
        require_installed("Uniswap v3", ROOT / FACTORY_ARTIFACT)
    shard = Shard(engine=FastEngine, gas_limit=150_000_000, rules_version=3, amsterdam_time=0 if fork is AMSTERDAM else None)
    pool = find_pool(name, ROOT)
    workload = Workload(Kind.SWAP, 6, 1, 2, 0, shard.parameters.chain_id(0), b"", pool, fork.prices)
    deployer, block = address_of(workload.key(2)), shard.begin()
    for account in range(3):
        shard.send(block, 0, address_of(workload.key(account)), 10**20, gas=fork.prices.transfer_max)
    for nonce, (gas, *rest) in enumerate(pool.setup(deployer, 0, workload.chain_id)):
        raw = sign(workload.key(2), workload.chain_id, nonce, fork.prices.enough_for(gas), *rest)
        assert block.apply(decode_transaction(raw), deployer).status == 1

    tokens, bought = {creation_address(deployer, nonce) for nonce in (1, 2)}, set()
    (batch,) = sign_lane(workload, Lane(0, 0, 1), batch_size=6).batches
    for call in json.loads(batch):
        swap = decode_transaction(bytes.fromhex(call["params"][0][2:]))
        native = shard.engine.counts.messages
        outcome = block.apply(swap, recover_sender(swap))
        assert (outcome.status, shard.engine.counts.messages) == (1, native + 1)
        assert outcome.gas_used < workload.gas_of(Action.SWAP) * 0.8, "the gas limit leaves room for a swap that crosses a tick"
        transfers = [log for log in outcome.logs if log.topics[0] == artefact("token").topic("Transfer")]
        assert {log.address for log in transfers} == tokens
        (output,) = [log for log in transfers if log.topics[2][12:] == outcome.sender]
        assert 0.99 * SWAP_UNITS < int.from_bytes(output.data) < 2 * SWAP_UNITS
        bought.add(output.address)
    assert bought == tokens
