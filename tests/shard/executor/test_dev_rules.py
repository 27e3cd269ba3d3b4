"""A node rejects the blocks that only the rules of `dev` allow, even on one shard with developer controls."""

import pytest
from eth_account import Account

from primitives.blocks import ShardBlock
from primitives.errors import InvalidBlock
from primitives.genesis import Genesis, GenesisAccount
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL
from primitives.rules import DRAFT, NEWEST, VERSIONS, Rules
from shard.contracts import DEVELOPER
from shard.edits import encode_edit
from shard.engine.interface import MEMORY_BYTES_MAX
from shard.operations import BlockField, Operation, OperationKind
from shard.pruning.blocks import begin_history_at, delete_blocks
from shard.results import EditStatus
from shardnet.dev.rules import with_dev_rules
from tests.shard.executor.support import COINBASE, GWEI, LOOP, RICH, address, build, key, make_executor, make_genesis, reference, transfer

WITH_CODE = 9
PLAIN = make_genesis(shard_count=1, developer_controls=True, rules_version=NEWEST, rules_draft=DRAFT)
GENESIS = PLAIN.model_copy(update={"accounts": (*PLAIN.accounts, GenesisAccount(address=address(WITH_CODE), balance=RICH, code=b"\0"))})
LENIENT = with_dev_rules(GENESIS, is_anvil=True)
INBOUND = (EMPTY_CHANNEL,) * 2


def without_chain_id(signer) -> bytes:
    fields = {"nonce": 0, "gasPrice": 3 * GWEI, "gas": 21_000, "to": b"\x99" * 20, "value": 1}
    return bytes(Account.sign_transaction(fields, signer.secret).raw_transaction)


@pytest.mark.parametrize(
    ("candidates", "edit", "complaint"),
    [
        ([(without_chain_id(key(0)), address(0))], None, "replay-protected"),
        ([transfer(GENESIS, WITH_CODE, 0)], None, "not an eoa"),
        ([], Operation(OperationKind.NONCE, LOOP, 0), "cannot decrease"),
        ([], Operation(OperationKind.BALANCE, (1).to_bytes(20, "big"), 1), "system contract"),
        ([], Operation(OperationKind.BLOCK, DEVELOPER, 2**50, slot=BlockField.GAS_LIMIT), "gas_limit"),
    ],
    ids=["chain id", "sender with code", "nonce", "precompile", "gas limit"],
)
def test_block_that_needs_the_rules_of_dev_is_valid_only_there(candidates, edit, complaint):
    # A node refuses every block of `shardnet-anvil` for its random value, which would hide the other complaints.
    lenient = with_dev_rules(GENESIS, is_anvil=complaint == "cannot decrease")
    builder = make_executor(lenient)
    assert edit is None or builder.edit([encode_edit(edit)]).status is EditStatus.APPLIED
    built = build(builder, candidates, inbound=INBOUND)
    assert len(ShardBlock.decode(built.block).transactions) == 1
    arguments = (built.block, reference(inbound=INBOUND), COINBASE, {})
    assert make_executor(lenient).execute(*arguments).hash == built.result.hash
    with pytest.raises(InvalidBlock, match=complaint):
        make_executor(GENESIS).execute(*arguments)


def test_node_refuses_the_random_value_of_shardnet_anvil():
    built = build(make_executor(LENIENT), [], inbound=INBOUND)
    with pytest.raises(InvalidBlock, match="bad_randao"):
        make_executor(GENESIS).execute(built.block, reference(inbound=INBOUND), COINBASE, {})


def test_pruning_keeps_the_newer_place_of_a_transaction_that_was_mined_twice():
    executor, sent = make_executor(LENIENT), transfer(GENESIS, 0, 0)
    for view in (1, 2):
        executor.edit([encode_edit(Operation(OperationKind.NONCE, address(0), 0))])
        executor.finalize(build(executor, [sent], view=view, inbound=INBOUND).result.hash)
    begin_history_at(executor.store, 2)
    list(delete_blocks(executor.store, LENIENT.parameters.rules))
    assert executor.store.locate(keccak256(sent[0]))[0] == executor.latest.result.hash


def test_no_genesis_file_has_the_rules_of_dev():
    assert LENIENT.to_json() == GENESIS.to_json()
    parsed = Genesis.model_validate_json(LENIENT.to_json()).parameters
    assert (parsed.rules, parsed.gas_limit_max) == (VERSIONS[NEWEST], parsed.gas_limit)
    extras = [name for name in Rules._fields if getattr(LENIENT.parameters.rules, name) != getattr(parsed.rules, name)]
    assert extras
    assert not [name for name in extras for rules in VERSIONS.values() if getattr(rules, name)]


def test_no_gas_limit_of_a_genesis_file_pays_for_the_memory_limit():
    assert (MEMORY_BYTES_MAX // 32) ** 2 // 512 > Parameters.model_json_schema()["properties"]["gas_limit"]["maximum"]
