"""Reads many numbers from a contract with one `eth_call`.

Tokens and adapters have counters for every other shard, so a network of 32 shards has thousands. Reading each with its own call would
exceed a node's rate limit. A state override therefore places a small program that makes the calls. Nothing has to be deployed.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.evm.opcodes import Op
from primitives.hashing import keccak256
from shardnet.client.rpc import ShardClient

READER = keccak256(b"shardnet.reader")[12:]
"""The address of the program. It has no account."""
_WORD_BYTES = 32
_LOOP = 3
_END = 50
_REVERT = 54
"""The offsets of the three JUMPDEST instructions."""
_DUP2, _DUP3, _DUP4, _DUP5 = range(Op.DUP1 + 1, Op.DUP1 + 5)
_PROGRAM = (
    # The input is the contract's address, and then the size and the data of each call. The stack starts with: output size, input offset.
    Op.PUSH0, Op.PUSH1, 32,
    Op.JUMPDEST, Op.CALLDATASIZE, _DUP2, Op.LT, Op.ISZERO, Op.PUSH1, _END, Op.JUMPI,
    # Copy the next call's data to the end of the output, where its result overwrites it.
    Op.PUSH1, 32, _DUP2, Op.ADD, Op.SWAP1, Op.CALLDATALOAD,
    Op.DUP1, _DUP3, _DUP5, Op.CALLDATACOPY,
    Op.PUSH1, 32, _DUP4, _DUP3, _DUP2, Op.PUSH0, Op.CALLDATALOAD, Op.GAS, Op.STATICCALL,
    Op.ISZERO, Op.PUSH1, _REVERT, Op.JUMPI,
    Op.ADD,
    # Stop early at a result that is not one word.
    Op.RETURNDATASIZE, Op.PUSH1, 32, Op.XOR, Op.PUSH1, _END, Op.JUMPI,
    Op.SWAP1, Op.PUSH1, 32, Op.ADD, Op.SWAP1, Op.PUSH1, _LOOP, Op.JUMP,
    Op.JUMPDEST, Op.POP, Op.PUSH0, Op.RETURN,
    Op.JUMPDEST, Op.PUSH0, Op.PUSH0, Op.REVERT,
)  # fmt: skip


def read_numbers(rpc: ShardClient, address: str, calls: Sequence[bytes], block: str, gas: int | None = None) -> list[int] | None:
    """Return the results of a contract's view functions, given their call data. Return None if a result is not one word.

    `gas` is for all calls together. Raise `CallRefused` with the code of a revert if one of them fails.
    """
    reader = "0x" + READER.hex()
    parts = [int(address, 16).to_bytes(_WORD_BYTES), *(len(call).to_bytes(_WORD_BYTES) + call for call in calls)]
    query = {"to": reader, "data": "0x" + b"".join(parts).hex()}
    if gas is not None:
        query["gas"] = hex(gas)
    output = bytes.fromhex(rpc.call("eth_call", query, block, {reader: {"code": "0x" + bytes(_PROGRAM).hex()}})[2:])
    if len(output) != _WORD_BYTES * len(calls):
        return None
    return [int.from_bytes(output[at : at + _WORD_BYTES]) for at in range(0, len(output), _WORD_BYTES)]
