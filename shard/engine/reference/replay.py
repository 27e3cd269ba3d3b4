"""A custom opcode that re-executes a challenged rollup block (docs/reference/protocol/receipts.md#replay)."""

from __future__ import annotations

from typing import Any, cast

from eth.abc import ComputationAPI
from eth.exceptions import Halt, Revert
from eth.vm.logic.invalid import InvalidOpcode
from eth_abi import decode as abi_decode
from eth_abi.exceptions import DecodingError

from primitives.errors import InvalidTransaction, TransactionReason
from shard.contracts import REPLAY, REPLAY_OPCODE
from shard.engine.interface import BadWitness
from shard.system import REPLAY_GAS_SLOT

INPUT = ("uint256", "bytes32", "bytes", "bytes")
"""ABI types of the input for re-executing a rollup block: chain id, hash of the parent block's result, block, and witness trie nodes."""
WITNESS_BYTE_GAS = 8
INPUT_BYTES_MAX = 256 * 1024


def run_replay(computation: ComputationAPI) -> None:
    """Run the opcode that re-executes a rollup block, given in the call data. Only the Replay system contract may use it.

    Raises:
        InvalidTransaction: REPLAY_TAKEN, if another transaction of this block has already called Replay.
    """
    message = computation.msg
    state = cast(Any, computation.state)
    if bytes(message.storage_address) != REPLAY or cast(Any, computation).is_mandatory:
        InvalidOpcode(REPLAY_OPCODE)(computation)
    data = bytes(message.data_as_bytes)
    gas = state.accounts.get_storage(REPLAY, REPLAY_GAS_SLOT)
    cost = gas + WITNESS_BYTE_GAS * len(data)
    computation.consume_gas(cost, reason="replay")
    if state.replayed_by is computation.transaction_context:
        raise Revert(b"")
    if state.replayed_by is not None:
        raise InvalidTransaction(
            TransactionReason.REPLAY_TAKEN, "another transaction in this block already called Replay (limit: one per block)"
        )
    state.replayed_by = computation.transaction_context
    state.replay_gas = cost
    state.is_replaying = True
    try:
        if len(data) > INPUT_BYTES_MAX:
            raise BadWitness("too large")
        chain_id, before, block, witness = abi_decode(INPUT, data)
        if not 1 < chain_id < state.rules.rollup_chain_id_end:
            raise BadWitness(f"the rollup's chain id {chain_id} is out of range")
        computation.output = state.replay(chain_id, gas, before, block, witness, state.meter)
    except (BadWitness, DecodingError, OverflowError):
        # The ABI decoder overflows at a length of 2**63. Contracts can read revert data, so it must not contain a library's error text.
        raise Revert(b"") from None
    finally:
        state.is_replaying = False
    raise Halt("replay")
