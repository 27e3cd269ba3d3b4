"""Account edits between blocks: clients see them at once, the next block carries them, and another executor gets the same state."""

from dataclasses import replace

import pytest

from primitives.blocks import ShardBlock
from primitives.errors import BlockReason, InvalidBlock, InvalidTransaction
from primitives.headers import ShardHeader
from primitives.rules import NEWEST, VERSIONS
from shard.contracts import BLOCK_HASHES, BLOCK_HASHES_CODE, DEVELOPER, OUTBOX, SYSTEM_ADDRESS
from shard.edits import encode_edit
from shard.engine.list_root import list_root
from shard.executor.queries.reads import ShardReader
from shard.operations import FREE_CODE_BYTES_MAX, BlockField, Operation, OperationKind, operation_error
from shard.results import EditStatus
from shard.transactions import encode_impersonated, read_transaction, recover_sender
from shard.views import small
from tests.shard.executor.support import COINBASE, GWEI, address, build, make_executor, make_genesis, reference, transfer

EMPTY = b"\x5e" * 20


def genesis_of(version=NEWEST, **parameters):
    return make_genesis(**{"developer_controls": True, "rules_version": version, "rules_draft": VERSIONS[version].draft} | parameters)


def edit(executor, *operations):
    return executor.edit([encode_edit(operation) for operation in operations])


def balance(value, who=EMPTY):
    return Operation(OperationKind.BALANCE, who, value)


def word(value, slot=1):
    return Operation(OperationKind.STORAGE, EMPTY, value, slot=slot)


def mine(builder, follower, candidates=()):
    built = build(builder, candidates, view=builder.latest.result.number + 1)
    assert follower.execute(built.block, reference(), COINBASE).hash == built.result.hash
    for executor in (builder, follower):
        executor.finalize(built.result.hash)
    return built


def test_state_edits_replay_in_one_block_without_appearing_as_transactions():
    genesis = genesis_of()
    builder, follower = make_executor(genesis), make_executor(genesis)
    fee = Operation(OperationKind.BLOCK, DEVELOPER, 7, slot=BlockField.BASE_FEE)
    for operation in (word(5), word(0), word(6, slot=2), balance(3), balance(0), Operation(OperationKind.NONCE, address(0), 9), fee):
        assert edit(builder, operation).status is EditStatus.APPLIED
    assert (builder.latest.result.number, small(builder.latest.result.next_base_fee)) == (0, 7)
    built = mine(builder, follower, [transfer(genesis, 0, 9)])
    assert (built.result.gas_used, small(built.result.base_fee)) == (21_000, 7)
    for reader in map(ShardReader, (builder, follower)):
        assert [transaction.index for transaction in reader.block(1).transactions] == [0]
        assert [small(reader.storage(height, EMPTY, slot)) for height in (0, 1) for slot in (1, 2)] == [0, 6, 0, 6]
        assert [reader.account(height, address(0)).nonce for height in (0, 1)] == [9, 10]
    assert ShardBlock.decode(mine(builder, follower).block).transactions == ()


def test_state_edits_are_refused_if_one_is_invalid_or_a_block_awaits_finality():
    executor = make_executor(genesis_of())
    refused = edit(executor, balance(1), balance(1, OUTBOX))
    assert (refused.status, "system contract" in refused.error) == (EditStatus.INVALID, True)
    assert small(ShardReader(executor).account("latest", EMPTY).balance) == 0
    built = build(executor)
    assert edit(executor, balance(1)).status is EditStatus.LATE
    executor.finalize(built.result.hash)
    assert edit(executor, balance(1)).status is EditStatus.APPLIED


def test_state_edits_are_refused_once_the_next_block_is_full():
    genesis = genesis_of()
    builder, follower = make_executor(genesis), make_executor(genesis)
    codes = [Operation(OperationKind.CODE, bytes([0x70 + i]) * 20, code=bytes([i]) * FREE_CODE_BYTES_MAX) for i in range(8)]
    count = edit(builder, *codes).count
    assert 0 < count < len(codes)
    assert edit(builder, *codes[count:]).status is EditStatus.FULL
    mine(builder, follower, [transfer(genesis, 0, 0)])
    assert edit(builder, *codes[count:]).count == len(codes) - count


@pytest.mark.parametrize(
    ("edits", "is_committed", "reason"),
    [
        ((), False, BlockReason.BAD_BODY),
        ((encode_edit(balance(2)),), False, BlockReason.BAD_BODY),
        ((encode_edit(balance(2)),), True, BlockReason.BAD_STATE_ROOT),
        ((encode_edit(balance(1, OUTBOX)),), True, BlockReason.BAD_TRANSACTION),
        ((encode_edit(balance(1))[:-1],), True, BlockReason.BAD_TRANSACTION),
    ],
)
def test_block_with_mismatched_edits_is_rejected_without_changing_state(edits, is_committed, reason):
    builder, follower = make_executor(genesis_of()), make_executor(genesis_of())
    edit(builder, balance(1))
    header = ShardHeader.decode(build(builder).result.header)
    header = replace(header, withdrawals_root=list_root(edits)) if is_committed else header
    with pytest.raises(InvalidBlock) as caught:
        follower.execute(ShardBlock(header.encode(), (), edits).encode(), reference(), COINBASE)
    assert caught.value.reason is reason
    assert small(ShardReader(follower).account("latest", EMPTY).balance) == 0


@pytest.mark.parametrize("genesis", [genesis_of(2), genesis_of(developer_controls=False)], ids=["version 2", "no controls"])
def test_block_with_edits_is_rejected_without_developer_controls(genesis):
    edits = (encode_edit(balance(1)),)
    header = replace(ShardHeader.decode(build(make_executor(genesis)).result.header), withdrawals_root=list_root(edits))
    with pytest.raises(InvalidBlock) as caught:
        make_executor(genesis).execute(ShardBlock(header.encode(), (), edits).encode(), reference(), COINBASE)
    assert caught.value.reason is BlockReason.BAD_HEADER


@pytest.mark.parametrize(
    "operation", [word(1), Operation(OperationKind.CODE, EMPTY, code=bytes(24_577)), Operation(OperationKind.CODE, BLOCK_HASHES)]
)
def test_rules_version_2_rejects_developer_operations_that_version_3_allows(operation):
    errors = [operation_error(operation, nonce=0, balance=0, is_empty=True, bank=0, rules=VERSIONS[version]) for version in (2, 3)]
    assert list(map(bool, errors)) == [True, False]


@pytest.mark.parametrize("version", [2, 3])
def test_impersonated_system_address_can_call_only_the_history_contract(version):
    genesis = genesis_of(version)

    def call(to):
        fields = {"nonce": 0, "fee": 3 * GWEI, "tip": GWEI, "gas": 60_000, "value": 0, "data": bytes(32)}
        return encode_impersonated(chain_id=genesis.parameters.chain_id(0), sender=SYSTEM_ADDRESS, to=to, **fields)

    with pytest.raises(InvalidTransaction):
        recover_sender(read_transaction(call(OUTBOX)))
    funding = transfer(genesis, 0, 0, to=SYSTEM_ADDRESS, value=10**16)
    built = build(make_executor(genesis), [funding, (call(BLOCK_HASHES), recover_sender(read_transaction(call(BLOCK_HASHES))))])
    assert len(built.result.transaction_hashes) == (2 if version == 3 else 1)


def test_block_hash_contract_gets_no_system_call_while_its_code_is_overridden():
    genesis = genesis_of()
    builder, follower = make_executor(genesis), make_executor(genesis)
    edit(builder, Operation(OperationKind.CODE, BLOCK_HASHES, code=bytes.fromhex("5f5ffd")))
    first = mine(builder, follower)
    edit(builder, Operation(OperationKind.CODE, BLOCK_HASHES, code=BLOCK_HASHES_CODE))
    mine(builder, follower)
    assert [ShardReader(follower).storage("latest", BLOCK_HASHES, slot) for slot in (0, 1)] == [bytes(32), first.result.hash]


def test_edit_that_no_block_can_hold_is_invalid_instead_of_waiting_for_room():
    executor = make_executor(genesis_of())
    executor.edits._bytes_max = 1000
    large = Operation(OperationKind.CODE, EMPTY, code=bytes(1000))
    assert edit(executor, large).status is EditStatus.INVALID
    assert [edit(executor, operation).status for operation in (balance(1), large)] == [EditStatus.APPLIED, EditStatus.FULL]
