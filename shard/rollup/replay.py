"""Runs a block of a rollup on nothing but the trie nodes and the code that a witness brings (PROTOCOL 6, "Replay").

Whoever calls chooses the parent, too, and with it a state that no rollup ever had. So this must end in time whatever the nodes say.
"""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

import rlp

from primitives.errors import Interrupted
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.types import ZERO_ROOT
from shard import system
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES, INBOX, OUTBOX
from shard.engine.interface import BadWitness, BlockContext, ExecutionResult, Meter, NodeReader
from shard.engine.reference.rollup import RollupEngine
from shard.engine.trie import MissingNodeError
from shard.executor.rules import child_header
from shard.executor.terms import HeaderTerms
from shard.inbound import InboundBudget
from shard.rollup.rules import CONTRACT, EXTRA, ROLLUP, Output, PostedBlock, parameters_of, reference_of
from shard.transactions import check_stateless, decode_transaction, recover_sender
from shard.transactions.rlp import items, outer_list, text

READ_BYTES_MAX = 90_000
"""What a block and all that it reads may come to. With one more node or contract, and all that a challenge needs besides, this still fits
into a transaction. So every block that is too large can be proven to be."""
WITNESS_BYTES_MAX = 128 * 1024
NODES_MAX = 4096
"""Trie nodes and contracts of a witness."""
_SYSTEM = (OUTBOX, INBOX, BEACON_ROOTS, BLOCK_HASHES)
"""Their code runs with much gas, so it must be the genuine one."""


class InvalidRollupBlock(ValueError):
    """The block is invalid, and its output zero."""


class ReplayedBlock(NamedTuple):
    """A valid block."""

    header: ShardHeader
    output: Output
    result: ExecutionResult


class WitnessRecorder:
    """Counts what a block reads, and keeps it for a witness."""

    def __init__(self, reader: NodeReader, size: int) -> None:
        """`size` is that of the block."""
        self.found: dict[bytes, bytes] = {}
        self._reader, self._size = reader, size

    def get(self, key: bytes) -> bytes | None:
        """See `NodeReader`."""
        if key in self.found:
            return self.found[key]
        node = self._reader.get(key)
        if node is not None:
            self.found[key] = node
            self._size += len(node)
            if self._size > READ_BYTES_MAX:
                raise InvalidRollupBlock("it reads too much")
        return node


def encode_witness(header: bytes, nodes: dict[bytes, bytes]) -> bytes:
    """What a challenge brings: the parent's header and all that the block reads."""
    return bytes(rlp.encode([header, list(nodes.values())]))


def _decode_witness(witness: bytes) -> tuple[bytes, list[bytes]]:
    """Reads two levels only. The memory that `rlp.decode` takes grows with the square of the nesting."""
    if len(witness) > WITNESS_BYTES_MAX:
        raise BadWitness("too large")
    header, listed = items(witness, outer_list(witness, 0), "witness", 2)
    nodes = items(witness, listed, "nodes")
    if len(nodes) > NODES_MAX:
        raise BadWitness("too large")
    return text(witness, header, "header"), [text(witness, node, "node") for node in nodes]


def replay(chain_id: int, gas_limit: int, before: bytes, block: bytes, witness: bytes, meter: Meter | None = None) -> bytes:
    """The output of a block, or zero if it is invalid.

    Args:
        chain_id: of the rollup.
        gas_limit: of its blocks.
        before: output of the parent.
        block: as it was posted.
        witness: see `encode_witness`.
        meter: asked all through the work.

    Raises:
        BadWitness: it is malformed, of another parent, or not complete.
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
    try:
        return execute_block(chain_id, gas_limit, before, block, parent, WitnessRecorder(found, len(block)), meter).output.id
    except InvalidRollupBlock:
        return ZERO_ROOT


def execute_block(
    chain_id: int, gas_limit: int, before: bytes, block: bytes, parent: ShardHeader, reader: WitnessRecorder, meter: Meter | None = None
) -> ReplayedBlock:
    """As `replay`, with the parent's header and the state from a reader.

    Raises:
        InvalidPosted: the block is invalid.
        BadWitness, Interrupted: see `replay`.
    """
    engine = RollupEngine(parameters_of(chain_id, gas_limit), ROLLUP, reader, replay)
    try:
        output = Output.of(parent, engine.summary(parent.state_root))
    except MemoryError:
        raise
    except Exception as error:
        raise BadWitness("the parent's totals are not in the witness") from error
    if output.id != before:
        raise BadWitness("it is about another parent")
    try:
        return _run(engine, parent, block, meter)
    except (Interrupted, MemoryError):
        raise  # these depend on the machine, and say nothing of the block
    except MissingNodeError as error:
        raise BadWitness(str(error)) from error
    except Exception as error:
        # Whatever else stops it, a refusal or an impossible state: no honest sequencer posts such a block.
        raise InvalidRollupBlock(str(error)) from error


def _run(engine: RollupEngine, parent: ShardHeader, data: bytes, meter: Meter | None) -> ReplayedBlock:
    parameters, block = engine.parameters, PostedBlock.decode(data)
    genuine = {account.address: keccak256(account.code) for account in system.genesis_contracts(parameters, ROLLUP)}
    if any(engine.account(parent.state_root, address).code_hash != genuine[address] for address in _SYSTEM):
        raise ValueError("a system contract has other code")
    if not parent.timestamp <= block.timestamp < 2**63:
        raise ValueError("a block is older than its parent")
    terms = HeaderTerms.usual(parameters, parent, reference_of(parent.hash()), block.coinbase)
    context = BlockContext(
        parent.number + 1, block.timestamp, block.coinbase, terms.gas_limit, terms.base_fee, parent.hash(), terms.reference, lambda _: None
    )
    execution, room = engine.begin(parent.state_root, context), InboundBudget.of(parameters)
    for receipt in block.receipts:
        if (receipt.source, receipt.destination) != (CONTRACT, ROLLUP) or not room.take(receipt):
            raise ValueError("a deposit that does not belong here")
        execution.deliver(receipt, meter)
    check = partial(
        check_stateless, chain_id=parameters.chain_id(ROLLUP), chain_id_base=parameters.chain_id_base,
        shard_count=parameters.shard_count, block_gas_limit=parameters.gas_limit,
    )  # fmt: skip
    for raw in block.transactions:
        transaction = decode_transaction(raw)
        check(transaction)
        execution.apply(transaction, recover_sender(transaction), meter)
    executed = execution.finish()
    header = child_header(parent, terms, timestamp=block.timestamp, extra=EXTRA, executed=executed)
    return ReplayedBlock(header, Output.of(header, executed.summary), executed)
