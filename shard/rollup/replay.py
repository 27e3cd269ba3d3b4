"""Stateless execution of a rollup block, from the trie nodes and code in a witness (docs/reference/protocol/receipts.md#replay).

A challenger supplies both the witness and the parent block, so the state may be crafted. Execution time must be bounded for any witness.
"""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

import rlp

from primitives.errors import Interrupted
from primitives.forks import GENESIS_VERSION
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.types import ZERO_ROOT
from shard import system
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES, INBOX, OUTBOX
from shard.engine.interface import BadWitness, BlockContext, ExecutionResult, Meter, NodeReader
from shard.engine.reference.rollup import RollupEngine
from shard.engine.trie import MissingNodeError
from shard.executor.blocks.rules import child_header
from shard.executor.blocks.terms import HeaderTerms
from shard.inbound_budget import InboundBudget
from shard.rollup.rules import CONTRACT, EXTRA, ROLLUP, Output, PostedBlock, parameters_of, reference_of
from shard.transactions import check_stateless, decode_transaction, recover_sender
from shard.transactions.rlp import items, outer_list, text

READ_BYTES_MAX = 90_000
"""Size limit in bytes for a rollup block together with all the state that it reads. A block that exceeds the limit is invalid.

The limit is low enough that a challenge fits in one transaction, even with the extra trie node or code that proves an excess.
"""
WITNESS_BYTES_MAX = 128 * 1024
NODES_MAX = 4096
"""Maximum number of trie nodes and code entries in the state witness of a rollup challenge."""
_SYSTEM = (OUTBOX, INBOX, BEACON_ROOTS, BLOCK_HASHES)
"""System contracts whose code must be genuine in a challenged rollup's state. They get so much gas that forged code could stall a node."""


class InvalidRollupBlock(ValueError):
    """Raised when a rollup block breaks the rollup's rules. `replay` catches it and returns a zero hash."""


class ReplayedBlock(NamedTuple):
    """Header, output and execution result of a valid rollup block."""

    header: ShardHeader
    output: Output
    result: ExecutionResult


class WitnessRecorder:
    """Records the trie nodes and code that a rollup block reads, as evidence for a challenge. It also limits their size."""

    def __init__(self, reader: NodeReader, size: int) -> None:
        """Record and limit the trie nodes that a rollup block reads. The block's own `size`, in bytes, counts towards the limit."""
        self.found: dict[bytes, bytes] = {}
        self._reader = reader
        self._size = size

    def get(self, key: bytes) -> bytes | None:
        if key in self.found:
            return self.found[key]
        node = self._reader.get(key)
        if node is not None:
            self.found[key] = node
            self._size += len(node)
            if self._size > READ_BYTES_MAX:
                raise InvalidRollupBlock(f"the rollup block reads too much state: the limit is {READ_BYTES_MAX} bytes")
        return node


def encode_witness(header: bytes, nodes: dict[bytes, bytes]) -> bytes:
    """Encode the witness of a challenge: the parent's header, and all trie nodes and code that the block reads."""
    return bytes(rlp.encode([header, list(nodes.values())]))


def _decode_witness(witness: bytes) -> tuple[bytes, list[bytes]]:
    """Decode a witness into its header and trie nodes. This avoids `rlp.decode`, which needs quadratic memory for deeply nested input."""
    if len(witness) > WITNESS_BYTES_MAX:
        raise BadWitness("too large")
    header, listed = items(witness, outer_list(witness, 0), "witness", 2)
    nodes = items(witness, listed, "nodes")
    if len(nodes) > NODES_MAX:
        raise BadWitness("too large")
    return text(witness, header, "header"), [text(witness, node, "node") for node in nodes]


def replay(
    chain_id: int, gas_limit: int, before: bytes, block: bytes, witness: bytes, meter: Meter | None = None, *, has_fee_floor: bool = False
) -> bytes:
    """Re-execute a rollup block without a database. Return the hash of its result, or 32 zero bytes if the block is invalid.

    `witness` holds all the state that the block reads (see `encode_witness`). `before` is the hash of the parent block's result.

    Raises:
        BadWitness: the witness is malformed, incomplete or for another parent.
        Interrupted: raised by `meter`.
    """
    try:
        header, nodes = _decode_witness(witness)
        parent = ShardHeader.decode(header)
        found: dict[bytes, bytes] = {bytes(keccak256(node)): node for node in nodes}
    except MemoryError:
        raise
    except Exception as error:
        raise BadWitness(str(error)) from error
    reader = WitnessRecorder(found, len(block))
    try:
        return execute_block(
            chain_id=chain_id,
            gas_limit=gas_limit,
            before=before,
            block=block,
            parent=parent,
            reader=reader,
            meter=meter,
            has_fee_floor=has_fee_floor,
        ).output.id
    except InvalidRollupBlock:
        return ZERO_ROOT


def execute_block(
    chain_id: int,
    gas_limit: int,
    before: bytes,
    block: bytes,
    parent: ShardHeader,
    reader: WitnessRecorder,
    meter: Meter | None = None,
    *,
    has_fee_floor: bool = False,
) -> ReplayedBlock:
    """Validate and execute a rollup block on top of `parent`.

    Raises:
        InvalidRollupBlock: the block is invalid.
        BadWitness: the witness lacks required state, or is for a different parent block.
        Interrupted: the `meter` callback aborted the execution.
    """
    engine = RollupEngine(parameters_of(chain_id, gas_limit, has_fee_floor=has_fee_floor), ROLLUP, reader, replay)
    try:
        output = Output.of(parent, engine.summary(parent.state_root))
    except MemoryError:
        raise
    except Exception as error:
        raise BadWitness("the witness lacks state that is needed to verify the parent block") from error
    if output.id != before:
        raise BadWitness("the witness is for a different parent block")
    try:
        return _run(engine, parent, block, meter)
    except (Interrupted, MemoryError):
        raise  # these depend on the machine, and say nothing about the block
    except MissingNodeError as error:
        raise BadWitness(str(error)) from error
    except Exception as error:
        # Any other error means a broken rule or an impossible state. No honest sequencer posts such a block.
        raise InvalidRollupBlock(str(error)) from error


def _run(engine: RollupEngine, parent: ShardHeader, data: bytes, meter: Meter | None) -> ReplayedBlock:
    parameters = engine.parameters
    block = PostedBlock.decode(data)
    genuine = {account.address: keccak256(account.code) for account in system.genesis_contracts(parameters, ROLLUP)}
    if any(engine.account(parent.state_root, address).code_hash != genuine[address] for address in _SYSTEM):
        raise ValueError("a system contract has unexpected code")
    if not parent.timestamp <= block.timestamp < 2**63:
        raise ValueError("the rollup block's timestamp is before its parent's, or exceeds 63 bits")
    terms = HeaderTerms.usual(parameters, parent, reference_of(parent.hash()), block.coinbase)
    context = BlockContext(
        number=parent.number + 1,
        timestamp=block.timestamp,
        coinbase=block.coinbase,
        gas_limit=terms.gas_limit,
        base_fee=terms.base_fee,
        parent_hash=parent.hash(),
        reference=terms.reference,
        block_hash=lambda _: None,
        version=GENESIS_VERSION,
    )
    execution = engine.begin(parent.state_root, context)
    room = InboundBudget.of(parameters)
    for receipt in block.receipts:
        if (receipt.source, receipt.destination) != (CONTRACT, ROLLUP) or not room.take(receipt):
            raise ValueError("a deposit has the wrong source or destination, or does not fit in the rollup block")
        execution.deliver(receipt, meter)
    check = partial(
        check_stateless,
        chain_id=parameters.chain_id(ROLLUP),
        chain_id_base=parameters.chain_id_base,
        shard_count=parameters.shard_count,
        block_gas_limit=parameters.gas_limit,
    )
    for raw in block.transactions:
        transaction = decode_transaction(raw)
        check(transaction)
        execution.apply(transaction, recover_sender(transaction), meter)
    executed = execution.finish()
    header = child_header(parent, terms, timestamp=block.timestamp, extra=EXTRA, executed=executed)
    return ReplayedBlock(header, Output.of(header, executed.summary), executed)
