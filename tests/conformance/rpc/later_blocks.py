"""Executes the test chain's blocks of Osaka and Amsterdam, which py-evm lacks, on our reference engine.

This module adds the parts of Ethereum that a shard does not have: withdrawals, blob fees and the system calls for requests. Each block
must reach the state root, the receipts root and the gas of its header.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from typing import Any

import msgspec
import rlp
from eth.vm.forks.prague.transactions import PragueTransactionBuilder

from primitives.blocks import ShardReference
from primitives.forks import GENESIS_VERSION
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shard.engine.interface import BlockContext, TransactionOutcome
from shard.engine.list_root import list_root
from shard.engine.reference import messages
from shard.engine.reference.block import ReferenceBlock
from shard.engine.reference.state import ShardState
from shard.engine.state.accounts import Accounts
from shard.rollup.replay import replay
from shard.transactions import decode_transaction, recover_sender
from tests.conformance.state import BLOB_TRANSACTION

GWEI = 10**9
BLOB_GAS = 2**17
"""The gas of one blob. The chain has too few blobs to raise their price above 1 wei per gas."""
REQUEST_CONTRACTS = ("00000961ef480eb55e80d19ad83579a64c007002", "0000bbddc7ce488642fb579f8b00f3a590007251")
"""The queues of withdrawal and consolidation requests (EIP-7002 and EIP-7251)."""
BUILDER_CONTRACTS = ("0000bff46984e3725691fa540a8c7589300d8282", "000064d678505ad48f8ccb093bc65613800e8282")
"""The queues of builder requests, from Amsterdam on (EIP-8282)."""
HEADER_FIELDS = len(fields(ShardHeader))
"""Amsterdam's headers have two more fields, which a shard's header lacks."""


class _Block(ReferenceBlock):
    def _start(self) -> None:
        """Make Ethereum's system calls only."""
        self._record_beacon_root(self._context.reference.root)
        self._record_parent_hash()


def header_of(block: list[Any]) -> ShardHeader:
    """Return the header of a block that is decoded as plain RLP, without Amsterdam's fields."""
    return ShardHeader.decode(rlp.encode(block[0][:HEADER_FIELDS]))


def _apply(block: _Block, accounts: Accounts, raw: bytes) -> TransactionOutcome:
    """Run a transaction. A blob transaction pays for its blobs, and then runs as the same transaction without them."""
    if raw[0] != BLOB_TRANSACTION:
        transaction = decode_transaction(raw)
        return block.apply(transaction, recover_sender(transaction))
    sender = PragueTransactionBuilder.decode(raw).sender
    *common, _, blob_hashes, parity, r, s = rlp.decode(raw[1:])
    plain = decode_transaction(b"\x02" + rlp.encode([*common, parity, r, s]))
    outcome = block.apply(msgspec.structs.replace(plain, type=BLOB_TRANSACTION, raw=raw, hash=keccak256(raw)), sender)
    accounts.set_balance(sender, accounts.get_balance(sender) - BLOB_GAS * len(blob_hashes))
    accounts.end_transaction()
    return outcome


def execute(
    block: list[Any], parent: ShardHeader, nodes: dict[bytes, bytes], parameters: Parameters, block_hash: Callable[[int], bytes]
) -> list[TransactionOutcome]:
    """Execute a block that is decoded as plain RLP, add its state to `nodes`, and return the outcomes of its transactions."""
    header = header_of(block)
    _, transactions, _, withdrawals = block
    accounts = Accounts(nodes, parent.state_root)
    context = BlockContext(
        number=header.number,
        timestamp=header.timestamp,
        coinbase=header.coinbase,
        gas_limit=header.gas_limit,
        base_fee=header.base_fee_per_gas,
        parent_hash=header.parent_hash,
        reference=ShardReference(header.parent_beacon_block_root, 0, 0, header.prev_randao, (), ()),
        block_hash=block_hash,
        version=GENESIS_VERSION,
    )
    state = ShardState(accounts, context, parameters.chain_config(0), replay)
    execution = _Block(state, parameters, 0)
    outcomes = [_apply(execution, accounts, each if isinstance(each, bytes) else rlp.encode(each)) for each in transactions]
    for _, _, address, amount in withdrawals:
        accounts.set_balance(address, accounts.get_balance(address) + int.from_bytes(amount) * GWEI)
    accounts.end_transaction()
    is_amsterdam = len(block[0]) > HEADER_FIELDS
    for contract in REQUEST_CONTRACTS + BUILDER_CONTRACTS if is_amsterdam else REQUEST_CONTRACTS:
        messages.system_call(state, bytes.fromhex(contract), b"")
    assert execution.gas_used == header.gas_used, f"gas of block {header.number}"
    assert list_root([outcome.receipt for outcome in outcomes]) == header.receipts_root, f"receipts root of block {header.number}"
    assert accounts.commit(nodes) == header.state_root, f"state root of block {header.number}"
    return outcomes
