"""Block fields set by developer controls appear in the headers, and every executor agrees on them."""

from dataclasses import replace

import pytest

from primitives.errors import InvalidBlock
from primitives.headers import ShardHeader
from shard.contracts import DEVELOPER
from shard.operations import BlockField, Operation, OperationKind
from shard.transactions import encode_impersonated
from shard.views import small
from tests.shard.executor.support import COINBASE, GWEI, build, make_executor, make_genesis, reference, transfer

MINER = b"\x66" * 20


def set_block(genesis, nonce, field, value):
    raw = encode_impersonated(
        chain_id=genesis.parameters.chain_id(0),
        sender=DEVELOPER,
        nonce=nonce,
        fee=3 * GWEI,
        tip=GWEI,
        gas=100_000,
        to=DEVELOPER,
        value=0,
        data=Operation(OperationKind.BLOCK, DEVELOPER, value, slot=field).encode(),
    )
    return raw, DEVELOPER


def test_gas_limit_and_coinbase_overrides_persist_but_prev_randao_lasts_one_block():
    genesis = make_genesis(developer_controls=True)
    builder, follower = make_executor(genesis), make_executor(genesis)
    orders = {
        BlockField.GAS_LIMIT: 5_000_000,
        BlockField.COINBASE: int.from_bytes(MINER, "big"),
        BlockField.BASE_FEE: 7,
        BlockField.PREV_RANDAO: 42,
    }
    operations = [set_block(genesis, nonce, field, value) for nonce, (field, value) in enumerate(orders.items())]
    blocks = (operations, [transfer(genesis, 0, 0)], [transfer(genesis, 0, 1)])
    headers, promised = [], []
    for view, candidates in enumerate(blocks, 1):
        made = build(builder, candidates, view=view)
        assert not made.rejected
        assert follower.execute(made.block, reference(), COINBASE).hash == made.result.hash
        for executor in (builder, follower):
            executor.finalize(made.result.hash)
        headers.append(ShardHeader.decode(made.result.header))
        promised.append(small(made.result.next_base_fee))
    assert [(header.gas_limit, header.coinbase) for header in headers[1:]] == [(5_000_000, MINER)] * 2
    assert (headers[1].base_fee_per_gas, headers[1].prev_randao) == (7, (42).to_bytes(32, "big"))
    assert headers[2].prev_randao == headers[0].prev_randao == reference().mix
    assert promised[:2] == [headers[1].base_fee_per_gas, headers[2].base_fee_per_gas]
    assert headers[2].base_fee_per_gas <= 7


def test_gas_limit_override_is_clamped_to_the_allowed_range():
    genesis = make_genesis(developer_controls=True)
    executor = make_executor(genesis)
    executor.finalize(build(executor, [set_block(genesis, 0, BlockField.GAS_LIMIT, 1)]).result.hash)
    made = build(executor, [set_block(genesis, 1, BlockField.GAS_LIMIT, 10**18)], view=2)
    assert ShardHeader.decode(made.result.header).gas_limit == 100_000
    executor.finalize(made.result.hash)
    assert ShardHeader.decode(build(executor, view=3).result.header).gas_limit == genesis.parameters.gas_limit


def test_block_that_ignores_the_base_fee_override_is_rejected():
    genesis = make_genesis(developer_controls=True)
    executor, other = make_executor(genesis), make_executor(genesis)
    first = build(executor, [set_block(genesis, 0, BlockField.BASE_FEE, 7)])
    for one in (executor, other):
        one.execute(first.block, reference(), COINBASE)
        one.finalize(first.result.hash)
    second = build(executor, view=2)
    header = ShardHeader.decode(second.result.header)
    wrong = second.block.replace(header.encode(), replace(header, base_fee_per_gas=8).encode())
    with pytest.raises(InvalidBlock, match="base_fee_per_gas is 8 instead of 7"):
        other.execute(wrong, reference(), COINBASE)
